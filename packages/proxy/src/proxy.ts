/** Gives programs in any language the SDK's calls by name. docs/reference/proxy.md has its rules. */
import { randomBytes } from 'node:crypto';
import type { AddressInfo, Server, Socket } from 'node:net';
import {
  type CallOptions,
  closeWebSockets,
  DispatcherCall,
  HOST_PARAMETER,
  type LegacyHandler,
  parseServiceHeader,
  SERVICE_HEADER,
  splitClusterName,
} from '@muster/calls';
import { DEFAULT_NAMESPACE, isLoopback, isServiceName, LOCAL_CLUSTER, parseUrl } from '@muster/contract';
import type { Client } from '@muster/sdk';
import type { CallsByName } from '@muster/sdk/calls';
import { checkPage, isPrivateName } from './access.ts';
import { type Exchange, filterTrailers, Refusal } from './exchange.ts';
import { serveHttp1 } from './http1.ts';
import { serveHttp2 } from './http2.ts';
import { DottedNames, removeLane } from './lanes.ts';
import { openPort } from './port.ts';
import { awaitProtocol } from './protocol-detection.ts';
import { Relay } from './relay.ts';
import { splitAuthority } from './request-target.ts';
import { explainFailure, Forwarder, isGrpc, join, sendRefusal, sendText } from './responses.ts';

/**
 * A client that is silent for this long may be waiting for the server's greeting, as MySQL's clients do. The time depends on
 * which side spoke first on the listener's previous connection.
 */
const SILENCE_MS = { unknown: 100, server: 0, client: 1_000 } as const;
const FOLLOW_AGAIN_MS = 5_000;
const WARN_EVERY_MS = 10_000;
/** A client that has sent nothing for this long probably waits for a greeting. */
const SILENT_CLIENT_MS = 2000;
const SERVICE_HOST = /^(.+)\.(muster|localhost)\.?$/;
const WHOLE_URL = /^(https?):\/\/([^/?#]*)(.*)$/i;

/** The settings of a port of the proxy, or of a CONNECT tunnel through such a port. */
type Listener = {
  /** The service that gets all of the listener's traffic. Without it, each request names its service. */
  readonly service: string | undefined;
  /** The service whose calls come through this port, if several services share the proxy. The proxy itself is ''. */
  readonly caller: string | undefined;
  readonly server: Server;
  readonly port: number;
  /** Whether requests for hosts that are not services are relayed. */
  readonly relays: boolean;
  /** Whether a request may choose its lane. */
  readonly allowsLanes: boolean;
  /** The lane that the host of a tunnel names. */
  readonly lane?: string | undefined;
  /** The side that spoke first on the latest connection. */
  first?: 'client' | 'server';
};

type Destination = Partial<Pick<Listener, 'lane' | 'caller'>> & { readonly service: string };

export type ProxyOptions = {
  /** The client with which the proxy lists services and lanes. */
  readonly muster: Client;
  /** The calls by name of that client, which pick an instance for each request and retry it. */
  readonly calls: CallsByName;
  /** Receives the failures that no response can report, such as a TCP connection without an instance. */
  readonly warn: (text: string) => void;
  /** Whether requests may choose their lane also on ports beyond loopback. The default is false. */
  readonly allowsLanes?: boolean | undefined;
  /** The DNS names by which the proxy may be called, as `--allow-host` gives them. */
  readonly hosts?: readonly string[] | undefined;
};

export class ServiceProxy {
  /** When a request or a connection last began. */
  usedAtMs = Number.NEGATIVE_INFINITY;
  readonly #muster: Client;
  readonly #calls: CallsByName;
  readonly #warn: (text: string) => void;
  readonly #allowsLanes: boolean;
  readonly #hosts: ReadonlySet<string>;
  readonly #dottedNames: DottedNames;
  readonly #relay = new Relay(
    process.env,
    (url) => isLoopback(url.origin) && this.#ports.has(Number(url.port)),
  );
  /** The name of this proxy in the `Via` header, by which it recognises a request that has come back. */
  readonly #pseudonym = `muster-${randomBytes(4).toString('hex')}`;
  readonly #ports = new Map<number, Server>();
  readonly #sockets = new Set<Socket>();
  #warnedAtMs = Number.NEGATIVE_INFINITY;

  /** Reads the proxy variables of the environment, and opens no port yet. */
  constructor({ muster, calls, warn, allowsLanes = false, hosts = [] }: ProxyOptions) {
    this.#hosts = new Set(hosts.map((host) => host.toLowerCase()));
    this.#allowsLanes = allowsLanes;
    this.#dottedNames = new DottedNames(muster);
    this.#muster = muster;
    this.#calls = calls;
    this.#warn = warn;
  }

  get connections(): number {
    return this.#sockets.size;
  }

  /**
   * Opens a port for one `service`, or else for all services by their names. Resolves with the port's number. Port 0 takes a free port.
   * The port's calls are reported as those of `caller`. Rejects with an error for the user.
   */
  async listen(host: string, port: number, service?: string, caller?: string): Promise<number> {
    return this.serve(await openPort(host, port, service), service, caller);
  }

  /** Works like `listen`, on a port that `openPort` has opened. */
  serve(server: Server, service?: string, caller?: string): number {
    const bound = server.address() as AddressInfo;
    const relays = isLoopback(bound.address);
    const listener: Listener = {
      service,
      caller,
      server,
      port: bound.port,
      relays,
      allowsLanes: relays || this.#allowsLanes,
    };
    this.#ports.set(bound.port, server);
    server.on('error', ({ message }) => this.#warnRarely(`the proxy cannot accept a connection: ${message}`));
    server.on('drop', () =>
      this.#warnRarely(`the proxy refuses connections beyond ${server.maxConnections} on a port`),
    );
    server.on('connection', (socket) => {
      this.#sockets.add(socket.on('error', () => {}).on('close', () => this.#sockets.delete(socket)));
      this.#accept(socket, listener);
    });
    if (service && caller) this.#calls.declare(service, caller);
    if (service) this.#follow(service);
    return bound.port;
  }

  /** Closes the ports and the WebSockets, and cuts all other connections. */
  async close(): Promise<void> {
    for (const server of this.#ports.values()) server.close();
    this.#ports.clear();
    await closeWebSockets();
    for (const socket of this.#sockets) socket.destroy();
  }

  /** Watches a service's instances before its first call, so that the call succeeds even if the registry is down by then. */
  #follow(service: string): void {
    this.#calls.follow(service).catch(({ code, message }) => {
      if (code === 'CLOSED' || this.#ports.size === 0) return;
      if (code !== 'DEADLINE') this.#warnRarely(`${service} cannot be called: ${message}`);
      setTimeout(() => this.#follow(service), FOLLOW_AGAIN_MS).unref();
    });
  }

  #warnRarely(text: string): void {
    if (performance.now() - this.#warnedAtMs < WARN_EVERY_MS) return;
    this.#warnedAtMs = performance.now();
    this.#warn(text);
  }

  #accept(socket: Socket, listener: Listener): void {
    const { service, lane, caller, first } = listener;
    this.usedAtMs = performance.now();
    let hangUp = () => {};
    const stop = awaitProtocol(socket, (protocol) => {
      hangUp();
      listener.first = 'client';
      const handle = (exchange: Exchange) => this.#handle(exchange, listener);
      if (protocol === 'http2') serveHttp2(socket, handle);
      else if (protocol === 'http1' || !service) serveHttp1(socket, handle);
      else this.#connect({ service, lane, caller }, socket, (instance) => join(socket, instance));
    });
    if (!service) return;
    hangUp = this.#awaitGreeting(
      { service, lane, caller },
      socket,
      SILENCE_MS[first ?? 'unknown'],
      (instance) => {
        stop();
        listener.first = 'server';
        join(socket, instance);
      },
    );
  }

  /** Connects to an instance after `delayMs`, and calls `done` if the instance speaks first. Returns a function that cancels the wait. */
  #awaitGreeting(
    destination: Destination,
    client: Socket,
    delayMs: number,
    done: (instance: Socket) => void,
  ): () => void {
    const wanted = new AbortController();
    const listen = (instance: Socket) => {
      const hangUp = () => void instance.destroy();
      wanted.signal.addEventListener('abort', hangUp);
      instance
        .once('end', () => client.destroy())
        .once('data', (greeting) => {
          wanted.signal.removeEventListener('abort', hangUp);
          instance.pause().removeAllListeners('end').unshift(greeting);
          done(instance);
        });
    };
    const timer = setTimeout(() => this.#connect(destination, client, listen, wanted.signal), delayMs);
    const giveUp = () => {
      clearTimeout(timer);
      wanted.abort();
    };
    client.once('close', giveUp);
    return giveUp;
  }

  /** Connects to an instance for `client`. If no instance can be reached, the client's socket is closed. */
  #connect(
    { service, lane, caller }: Destination,
    client: Socket,
    done: (instance: Socket) => void,
    signal?: AbortSignal,
  ): void {
    const isWanted = () => !client.destroyed && !signal?.aborted;
    const fail = (error: Error) => {
      const { code, message } = explainFailure(error, service, false);
      if (!isWanted()) return;
      // Only the wait for a greeting has a signal. HTTP instances refuse that wait, but their client may still send a request.
      if (signal && code === 'BAD_REQUEST')
        return void setTimeout(() => isWanted() && this.#warnRarely(message), SILENT_CLIENT_MS).unref();
      this.#warnRarely(message);
      client.destroy();
    };
    const onUpgrade = (_status: number, _headers: unknown, instance: Socket) => {
      instance.on('error', () => {});
      const isLoop =
        this.#ports.has(instance.remotePort as number) &&
        (isLoopback(instance.remoteAddress ?? '') || instance.remoteAddress === instance.localAddress);
      if (isLoop) fail(new Error('it is registered at a port of this proxy'));
      if (isWanted()) done(instance);
      else instance.destroy();
    };
    const handler = { onConnect() {}, onUpgrade, onError: fail };
    const call = new DispatcherCall({ method: 'CONNECT', path: '', scheme: 'tcp' }, handler as never);
    call.lane = lane;
    call.caller = caller;
    this.#calls.start(service, call);
  }

  #handle(exchange: Exchange, listener: Listener): void {
    this.usedAtMs = performance.now();
    try {
      this.#route(exchange, listener);
    } catch (error) {
      sendRefusal(exchange, explainFailure(error as Error, 'the destination', false));
    }
  }

  #route(exchange: Exchange, listener: Listener): void {
    if (!listener.server.listening) throw new Refusal(503, 'NO_INSTANCE', 'the proxy is stopping');
    const { method, target, parsedHeaders } = exchange;
    const isTunnel = method === 'CONNECT';
    const [, scheme, named, rest = target] = (target[0] !== '/' && WHOLE_URL.exec(target)) || [];
    const authority = isTunnel ? target : (named ?? parsedHeaders.host ?? '');
    const path = rest[0] === '/' || rest === '*' ? rest : `/${rest}`;
    const { name, port } = splitAuthority(authority) ?? {};
    if (name === undefined) throw new Refusal(400, 'BAD_REQUEST', `expected a host, got ${authority}`);
    const [, label, zone] = SERVICE_HOST.exec(name) ?? [];
    const isProxied = isTunnel || named !== undefined;
    const isOwnAddress = listener.relays && !isProxied && port === listener.port && !this.#hosts.has(name);
    checkPage(exchange, name, isOwnAddress);
    const isByName = zone === 'muster' || (zone && (!isProxied || port === listener.port));
    const imported = isProxied || listener.service ? undefined : this.#readImported(exchange, zone);
    const service = listener.service ?? imported ?? (isByName ? label : undefined);
    if (isTunnel && (listener.service || !exchange.hijack))
      throw new Refusal(405, 'METHOD_NOT_ALLOWED', 'CONNECT needs HTTP/1.1, and the port for all services');
    // The check against DNS rebinding is skipped for requests that cannot come from a web page. A reverse proxy keeps its own `Host`,
    // whose port differs from the listener's, and browsers do not speak gRPC over HTTP/2 without TLS. Another cluster's proxy has
    // checked the host already, and no page can send `Via`.
    const isFromServer = imported
      ? isGrpc(exchange) || parsedHeaders.via?.includes(' muster-')
      : service && (port ?? 80) !== listener.port;
    if (!isProxied && !isPrivateName(name) && !zone && !isFromServer && !this.#hosts.has(name))
      throw new Refusal(
        403,
        'PERMISSION_DENIED',
        `${name} is not a name of this proxy: use its address, NAME.muster or NAME.localhost, or give musterd proxy --allow-host ${name}`,
      );
    if (service === undefined)
      return isProxied
        ? this.#relayTo(`${scheme ?? 'http'}://${authority}`, path, exchange, listener)
        : this.#serveRoot(exchange, port);
    // The host reaches the instance unchanged, because web applications compare `Origin` with `Host` and build redirects from `Host`.
    const how = { path, isSecure: scheme?.length === 5, virtualHost: authority };
    if (listener.service || imported || zone !== 'localhost' || !service.includes('.'))
      return this.#forward(exchange, listener, { service, lane: listener.lane }, how);
    this.#dottedNames
      .split(service)
      .then((destination) => exchange.isOver || this.#forward(exchange, listener, destination, how))
      .catch((error) => sendRefusal(exchange, explainFailure(error, 'the registry', false)));
  }

  /**
   * A caller in another cluster has this proxy's URL for an instance, and names the service in a header. Returns the name of that
   * service's local instances, so that no request bounces between clusters. For the host `orders.muster`, `zone` is `muster`.
   */
  #readImported(exchange: Exchange, zone: string | undefined): string | undefined {
    const { [SERVICE_HEADER]: header, host = '' } = exchange.parsedHeaders;
    // A client that has dialed `xds:///orders` sends no such header, but has that name as its authority.
    const named = header
      ? parseServiceHeader(header)
      : !zone && isGrpc(exchange) && isServiceName(host) && { namespace: DEFAULT_NAMESPACE, service: host };
    if (!named) return undefined;
    const { namespace, service } = named;
    // A host that names a service wins over the header, which a service may have copied from its own request. The exception is a
    // host that the header repeats, which the other cluster's proxy has passed on.
    if (zone && !header?.endsWith(HOST_PARAMETER + host)) return undefined;
    if (namespace === this.#calls.namespace) return `${service}.${LOCAL_CLUSTER}.cluster`;
    throw new Refusal(
      503,
      'NO_INSTANCE',
      `this proxy serves another namespace: start one with --namespace ${namespace}`,
    );
  }

  #forward(
    exchange: Exchange,
    listener: Listener,
    { service, lane: named }: Destination,
    { path, isSecure, virtualHost }: { path: string; isSecure: boolean; virtualHost: string | undefined },
  ): void {
    if (!isServiceName(splitClusterName(service).service))
      throw new Refusal(400, 'BAD_REQUEST', `${service} is not the name of a service`);
    const lane = listener.allowsLanes ? named : undefined;
    if (exchange.method === 'CONNECT')
      return this.#accept(exchange.hijack?.(200, []) as Socket, { ...listener, service, lane });
    if (lane || !listener.allowsLanes) removeLane(exchange);
    if (lane) exchange.headers.push('baggage', `muster-lane=${lane}`);
    const options = this.#toOptions(exchange, service, path);
    options.origin = isSecure ? 'https://service' : 'http://service';
    options.virtualHost = virtualHost;
    const call = new DispatcherCall(options, new Forwarder(exchange, service) as never);
    call.caller = listener.caller;
    this.#calls.start(service, call);
  }

  /**
   * Returns undici's options for a request, and throws a `Refusal` for a loop. A service may pass a request's headers on to another
   * service through the same proxy, so `Via` shows a loop only if it names both this proxy and the same destination.
   */
  #toOptions(exchange: Exchange, destination: string, path: string) {
    const { method, headers, parsedHeaders, body } = exchange;
    const via = `${this.#pseudonym} (${destination})`;
    if (parsedHeaders.via?.includes(via)) throw describeLoop(destination);
    headers.push('via', `${exchange.isHttp2 ? 2 : 1.1} ${via}`);
    const upgrade = (exchange.hijack && parsedHeaders.upgrade) || null;
    const isStreamed = body !== null && !Buffer.isBuffer(body);
    if (isStreamed && parsedHeaders.expect) headers.push('expect', parsedHeaders.expect);
    const scheme = isGrpc(exchange) ? ('grpc' as const) : undefined;
    // The proxy sets no time limits, because the client decides how long it waits.
    const times = { headersTimeout: 0, bodyTimeout: 0 };
    const options = {
      origin: '',
      method,
      path,
      headers,
      body: body as never,
      getTrailers: isStreamed && !scheme ? () => filterTrailers(exchange.trailers) : undefined,
      upgrade,
      scheme,
      virtualHost: undefined as string | undefined,
      ...times,
    };
    return options satisfies CallOptions;
  }

  #relayTo(origin: string, path: string, exchange: Exchange, { relays }: Listener): void {
    const url = parseUrl(origin);
    if (!url) throw new Refusal(400, 'BAD_REQUEST', `expected a host, got ${origin}`);
    if (!relays)
      throw new Refusal(
        403,
        'PERMISSION_DENIED',
        `${url.host} is no service, and this proxy relays other hosts only on loopback`,
      );
    if (exchange.method === 'CONNECT' && isLoopback(url.origin) && this.#ports.has(Number(url.port)))
      throw describeLoop(url.host);
    const handler: LegacyHandler = new Forwarder(exchange, url.host);
    this.#relay.dispatch(url, this.#toOptions(exchange, url.host, path), handler);
  }

  #serveRoot(exchange: Exchange, port: number | undefined): void {
    if (exchange.parsedHeaders.via?.includes(this.#pseudonym))
      throw describeLoop(exchange.parsedHeaders.host ?? '');
    const toUrl = (name: string) => `http://${name}.localhost${port ? `:${port}` : ''}/`;
    if (exchange.target !== '/' || !/^(?:GET|HEAD)$/.test(exchange.method))
      throw new Refusal(404, 'NOT_FOUND', `this is a proxy: name a service, as in ${toUrl('orders')}`);
    this.#muster.services.names().then(
      (names) => {
        const items = names.filter(isServiceName).map((name) => `<li><a href="${toUrl(name)}">${name}</a>\n`);
        const list =
          items.length > 0 ? `<ul>\n${items.join('')}</ul>` : '<p>No service is registered yet.</p>';
        const head =
          '<!doctype html>\n<html lang="en">\n<meta name="color-scheme" content="light dark">\n<title>Services</title>';
        sendText(exchange, 200, 'text/html; charset=utf-8', `${head}\n<h1>Services</h1>\n${list}\n`);
      },
      (error) => sendRefusal(exchange, explainFailure(error, 'the registry', false)),
    );
  }
}

const describeLoop = (destination: string) =>
  new Refusal(
    508,
    'LOOP_DETECTED',
    `the request for ${destination} has come back to this proxy: check the URLs of its instances`,
  );

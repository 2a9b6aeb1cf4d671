/** Gives programs in any language the SDK's calls by name. docs/reference/proxy.md has its rules. */
import { randomBytes } from 'node:crypto';
import type { AddressInfo, Server, Socket } from 'node:net';
import {
  type CallOptions,
  DispatcherCall,
  type LegacyHandler,
  parseServiceHeader,
  SERVICE_HEADER,
  splitClusterName,
  startsWithSettings,
} from '@muster/calls';
import { DEFAULT_NAMESPACE, isLoopback, isServiceName, LOCAL_CLUSTER, parseUrl } from '@muster/contract';
import type { Client } from '@muster/sdk';
import { CALLS_OF_CLIENTS, type CallsByName } from '@muster/sdk/calls';
import { checkPage, isPrivateName, splitAuthority } from './access.ts';
import { type Exchange, Refusal } from './exchange.ts';
import { Http1Connection } from './http1.ts';
import { serveHttp2 } from './http2.ts';
import { DottedNames, setLane } from './lanes.ts';
import { openPort } from './port.ts';
import { awaitProtocol } from './protocol-detection.ts';
import { Relay } from './relay.ts';
import { explainFailure, Forwarder, isGrpc, join, sendRefusal, sendText } from './responses.ts';

/** A client that is silent for this long may await a greeting, as with MySQL. It depends on who spoke first last time. */
const SILENCE_MS = { unknown: 100, server: 0, client: 1_000 } as const;
const FOLLOW_AGAIN_MS = 5_000;
const WARN_EVERY_MS = 10_000;
const SERVICE_HOST = /^(.+)\.(muster|localhost)\.?$/;
const WHOLE_URL = /^(https?):\/\/([^/?#]*)(.*)$/i;
/** Some clients offer these with ordinary requests, and go on without them. */
const OPTIONAL_UPGRADE = /^(?:h2c|TLS\/)/i;

/** A port of the proxy, or a tunnel through one. With a `service`, all that arrives is for it. */
type Entrance = {
  readonly service: string | undefined;
  readonly port: number;
  readonly relays: boolean;
  /** Whether a request may choose its lane. */
  readonly allowsLanes: boolean;
  /** The lane that the host of a tunnel names. */
  readonly lane?: string | undefined;
  /** The side that has been seen to speak first. */
  first?: 'client' | 'server';
};

type Destination = { readonly service: string; readonly lane?: string | undefined };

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
  /** Names this proxy in `Via`. */
  readonly #pseudonym = `muster-${randomBytes(4).toString('hex')}`;
  readonly #ports = new Map<number, Server>();
  readonly #sockets = new Set<Socket>();
  #warnedAtMs = Number.NEGATIVE_INFINITY;

  /**
   * `warn` hears what no response can say. With `allowsLanes`, requests may choose their lane also beyond loopback. The proxy
   * variables of the environment are read now. `hosts` are the DNS names by which it may be called.
   */
  constructor(
    muster: Client,
    warn: (text: string) => void,
    allowsLanes = false,
    hosts: readonly string[] = [],
  ) {
    this.#hosts = new Set(hosts.map((host) => host.toLowerCase()));
    this.#allowsLanes = allowsLanes;
    this.#dottedNames = new DottedNames(muster);
    this.#muster = muster;
    this.#calls = CALLS_OF_CLIENTS.get(muster) as CallsByName;
    this.#warn = warn;
  }

  get connections(): number {
    return this.#sockets.size;
  }

  /**
   * Opens a port for one `service`, or else for all by their names. Resolves with its number, which is a free one for 0.
   * Rejects with an error for the user.
   */
  async listen(host: string, port: number, service?: string): Promise<number> {
    return this.serve(await openPort(host, port, service), service);
  }

  /** Works like `listen`, on a port that `openPort` has opened. */
  serve(server: Server, service?: string): number {
    const bound = server.address() as AddressInfo;
    const relays = isLoopback(bound.address);
    const entrance: Entrance = {
      service,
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
      this.#accept(socket, entrance);
    });
    if (service) this.#follow(service);
    return bound.port;
  }

  /** Closes the ports, and cuts all connections. */
  close(): void {
    for (const server of this.#ports.values()) server.close();
    this.#ports.clear();
    for (const socket of this.#sockets) socket.destroy();
  }

  /** A service that is known before its first call can be called although the registry is down by then. */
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

  #accept(socket: Socket, entrance: Entrance): void {
    const { service, lane, first } = entrance;
    this.usedAtMs = performance.now();
    let hangUp = () => {};
    const stop = awaitProtocol(socket, (protocol) => {
      hangUp();
      entrance.first = 'client';
      const handle = (exchange: Exchange) => this.#handle(exchange, entrance);
      if (protocol === 'http2') serveHttp2(socket, handle);
      else if (protocol === 'http1' || !service) new Http1Connection(socket, handle);
      else this.#connect({ service, lane }, socket, (instance) => join(socket, instance));
    });
    if (!service) return;
    hangUp = this.#awaitGreeting({ service, lane }, socket, SILENCE_MS[first ?? 'unknown'], (instance) => {
      stop();
      entrance.first = 'server';
      join(socket, instance);
    });
  }

  /** Connects to an instance after `delayMs`, and calls `done` if that speaks first. The result gives up. */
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
          // A server of HTTP/2 greets too, but its calls are balanced one by one.
          if (startsWithSettings(greeting.toString('latin1'))) return hangUp();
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

  /** Connects to an instance for `client`, which is closed if there is none. */
  #connect(
    { service, lane }: Destination,
    client: Socket,
    done: (instance: Socket) => void,
    signal?: AbortSignal,
  ): void {
    const isWanted = () => !client.destroyed && !signal?.aborted;
    const fail = (error: Error) => {
      if (!isWanted()) return;
      this.#warnRarely(explainFailure(error, service, false).message);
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
    this.#calls.start(service, call);
  }

  #handle(exchange: Exchange, entrance: Entrance): void {
    this.usedAtMs = performance.now();
    try {
      this.#route(exchange, entrance);
    } catch (error) {
      sendRefusal(exchange, explainFailure(error as Error, 'the destination', false));
    }
  }

  #route(exchange: Exchange, entrance: Entrance): void {
    const { method, target, known } = exchange;
    const isTunnel = method === 'CONNECT';
    const [, scheme, named, rest = target] = (target[0] !== '/' && WHOLE_URL.exec(target)) || [];
    const authority = isTunnel ? target : (named ?? known.host ?? '');
    const path = rest[0] === '/' || rest === '*' ? rest : `/${rest}`;
    const { name, port } = splitAuthority(authority) ?? {};
    if (name === undefined) throw new Refusal(400, 'BAD_REQUEST', `expected a host, got ${authority}`);
    checkPage(known);
    const [, label, zone] = SERVICE_HOST.exec(name) ?? [];
    const isProxied = isTunnel || named !== undefined;
    const isByName = zone === 'muster' || (zone && (!isProxied || port === entrance.port));
    const imported = isProxied || entrance.service ? undefined : this.#readImported(exchange, label, zone);
    const service = entrance.service ?? imported ?? (isByName ? label : undefined);
    if (isTunnel && (entrance.service || !exchange.hijack))
      throw new Refusal(405, 'METHOD_NOT_ALLOWED', 'CONNECT needs HTTP/1.1, and the port for all services');
    // A server that passes on a request keeps its own `Host`, which has another port. No page speaks HTTP/2 without TLS.
    const isFromServer = imported ? isGrpc(exchange) : service && (port ?? 80) !== entrance.port;
    if (!isProxied && !isPrivateName(name) && !zone && !isFromServer && !this.#hosts.has(name))
      throw new Refusal(
        403,
        'PERMISSION_DENIED',
        `${name} is not a name of this proxy: use its address, NAME.muster or NAME.localhost, or give musterd proxy --allow-host ${name}`,
      );
    if (service === undefined)
      return isProxied
        ? this.#relayTo(`${scheme ?? 'http'}://${authority}`, path, exchange, entrance)
        : this.#serveRoot(exchange, port);
    // A page's server compares `Origin` with `Host`, and builds its redirects from it.
    const how = {
      path,
      isSecure: scheme?.length === 5,
      virtualHost: zone === 'localhost' ? authority : undefined,
    };
    if (
      entrance.service ||
      zone !== 'localhost' ||
      !service.includes('.') ||
      splitClusterName(service).cluster
    )
      return this.#forward(exchange, entrance, { service, lane: entrance.lane }, how);
    this.#dottedNames
      .split(service)
      .then((destination) => exchange.isOver || this.#forward(exchange, entrance, destination, how))
      .catch((error) => sendRefusal(exchange, explainFailure(error, 'the registry', false)));
  }

  /**
   * A caller in another cluster has this proxy's URL for an instance, and names the service in a header. Returns the name of that
   * service's local instances, so that no request bounces between clusters. `label` and `zone` are what the host says.
   */
  #readImported(exchange: Exchange, label: string | undefined, zone: string | undefined): string | undefined {
    const { [SERVICE_HEADER]: header, host = '' } = exchange.known;
    // A client that has dialed `xds:///orders` sends no such header, but has that name as its authority.
    const named = header
      ? parseServiceHeader(header)
      : !zone && isGrpc(exchange) && isServiceName(host) && { namespace: DEFAULT_NAMESPACE, service: host };
    if (!named) return undefined;
    const { namespace, service } = named;
    // The other cluster's proxy keeps a host under `.localhost`. With any other name, a service has passed on its own header.
    if (zone && !(zone === 'localhost' && `${label}.`.startsWith(`${service}.`))) return undefined;
    if (namespace === this.#calls.namespace) return `${service}.${LOCAL_CLUSTER}.cluster`;
    throw new Refusal(
      503,
      'NO_INSTANCE',
      `this proxy serves another namespace: start one with --namespace ${namespace}`,
    );
  }

  #forward(
    exchange: Exchange,
    entrance: Entrance,
    { service, lane: named }: Destination,
    { path, isSecure, virtualHost }: { path: string; isSecure: boolean; virtualHost: string | undefined },
  ): void {
    if (!isServiceName(splitClusterName(service).service))
      throw new Refusal(400, 'BAD_REQUEST', `${service} is not the name of a service`);
    const lane = entrance.allowsLanes ? named : undefined;
    if (exchange.method === 'CONNECT')
      return this.#accept(exchange.hijack?.(200, []) as Socket, { ...entrance, service, lane });
    if (lane || (!entrance.allowsLanes && exchange.known.baggage)) setLane(exchange, lane);
    const options = this.#toOptions(exchange, service, path);
    options.origin = isSecure ? 'https://service' : 'http://service';
    options.virtualHost = virtualHost;
    this.#calls.start(service, new DispatcherCall(options, new Forwarder(exchange, service) as never));
  }

  /** A service may pass a request's headers on to another through the same proxy, so only the same destination makes a loop. */
  #toOptions(exchange: Exchange, destination: string, path: string) {
    const { method, headers, known, body } = exchange;
    const via = `${this.#pseudonym} (${destination})`;
    if (known.via?.includes(via)) throw describeLoop(destination);
    headers.push('via', `${exchange.isHttp2 ? 2 : 1.1} ${via}`);
    const upgrade = known.upgrade && !body && !OPTIONAL_UPGRADE.test(known.upgrade) ? known.upgrade : null;
    const scheme = isGrpc(exchange) ? ('grpc' as const) : undefined;
    // The client decides how long it waits.
    const times = { headersTimeout: 0, bodyTimeout: 0 };
    const options = {
      origin: '',
      method,
      path,
      headers,
      body: body as never,
      upgrade,
      scheme,
      virtualHost: undefined as string | undefined,
      ...times,
    };
    return options satisfies CallOptions;
  }

  #relayTo(origin: string, path: string, exchange: Exchange, { relays }: Entrance): void {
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
    if (exchange.known.via?.includes(this.#pseudonym)) throw describeLoop(exchange.known.host ?? '');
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

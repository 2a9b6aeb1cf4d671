/** The proxy's ports and connections. `#accept` takes each connection, and `#route` lists the steps of each request. */
import { randomBytes } from 'node:crypto';
import type { AddressInfo, Server, Socket } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { InFlightSet } from '@muster/base';
import { closeWebSockets, DispatcherCall } from '@muster/calls';
import { DEFAULT_FINISH_MS, resetSocket } from '@muster/calls/finish';
import { isLoopback, parseUrl } from '@muster/contract';
import type { Client } from '@muster/sdk';
import type { CallsByName } from '@muster/sdk/calls';
import type { RegisteredProtocol } from '@muster/services';
import { buildCallOptions } from './call-options.ts';
import { findDestination, routeToService, type ServiceDestination } from './destination.ts';
import { DottedNames } from './dotted-names.ts';
import { type Exchange, ProxyRefusal } from './exchange.ts';
import { serveHttp1 } from './http1.ts';
import { serveHttp2 } from './http2.ts';
import { applyLane } from './lanes.ts';
import type { ProxyIdentity, ProxyListener } from './listener.ts';
import { checkAndAddVia, isOwnUrl } from './loops.ts';
import { openPort } from './port.ts';
import {
  awaitProtocol,
  type DetectedProtocol,
  detectAfterFirstLine,
  detectProtocol,
} from './protocol-detection.ts';
import { Relay } from './relay.ts';
import { parseTarget, type RequestTarget } from './request-target.ts';
import { explainFailure, Forwarder, sendRefusal, sendText } from './responses.ts';
import { formatServiceList, listCallableServices } from './service-list.ts';
import { SILENT_CLIENT_MS, TcpForwarder } from './tcp.ts';
import { followConnection, type Transfers } from './transfers/transfers.ts';

/**
 * A client that is silent for this long may be waiting for the server's greeting, as MySQL's clients do. The time depends on
 * which side spoke first on the listener's previous connection.
 */
const SILENCE_MS = { unknown: 100, server: 0, client: 1_000 } as const;
/** A connection waits this long for the first list of its service's instances. After that, its first bytes tell its protocol. */
const REGISTRY_WAIT_MS = 5_000;
const FOLLOW_AGAIN_MS = 5_000;
const WARN_EVERY_MS = 10_000;
/** A closing proxy looks at its unfinished work this often. */
const FINISH_POLL_MS = 50;

type OpenListener = ProxyListener & {
  /** The server of the port, which stops listening when the proxy closes. */
  readonly server: Server;
  /** The side that spoke first on the latest connection. */
  firstSpeaker: keyof typeof SILENCE_MS;
};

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
  /** The foreign origins whose pages may use the proxy, as `--allowed-origins` gives them. */
  readonly origins?: readonly string[] | undefined;
};

/** Gives programs in any language the SDK's calls by name. docs/reference/proxy.md has its rules. */
export class ServiceProxy {
  /** When a request or a connection last began, by `performance.now()`. */
  usedAtMs = Number.NEGATIVE_INFINITY;
  readonly #muster: Client;
  readonly #calls: CallsByName;
  readonly #warn: (text: string) => void;
  readonly #allowsLanes: boolean;
  readonly #identity: ProxyIdentity;
  readonly #dottedNames: DottedNames;
  readonly #relay: Relay;
  readonly #ports = new Map<number, Server>();
  readonly #sockets = new Set<Socket>();
  readonly #transfers: Transfers = new InFlightSet();
  #hasCut = false;
  #warnedAtMs = Number.NEGATIVE_INFINITY;

  /** Reads the proxy variables of the environment, and opens no port yet. */
  constructor({ muster, calls, warn, allowsLanes = false, hosts = [], origins = [] }: ProxyOptions) {
    this.#muster = muster;
    this.#calls = calls;
    this.#warn = warn;
    this.#allowsLanes = allowsLanes;
    this.#identity = {
      namespace: calls.namespace,
      hosts: new Set(hosts.map((host) => host.toLowerCase())),
      origins: new Set(origins.map((origin) => parseUrl(origin)?.origin ?? origin)),
      pseudonym: `muster-${randomBytes(4).toString('hex')}`,
      hasPort: (port) => this.#ports.has(port),
    };
    this.#dottedNames = new DottedNames(muster);
    this.#relay = new Relay(process.env, (url) => isOwnUrl(url, this.#identity));
  }

  /** The number of open connections from clients. */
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
    const { address, port } = server.address() as AddressInfo;
    const listener: OpenListener = {
      port,
      isLoopback: isLoopback(address),
      allowsLanes: isLoopback(address) || this.#allowsLanes,
      service,
      caller,
      server,
      firstSpeaker: 'unknown',
    };
    this.#ports.set(port, server);

    server.on('error', ({ message }) => this.#warnRarely(`the proxy cannot accept a connection: ${message}`));
    server.on('drop', () =>
      this.#warnRarely(`the proxy refuses connections beyond ${server.maxConnections} on a port`),
    );
    server.on('connection', (socket) => {
      this.#sockets.add(socket);
      socket.on('error', () => {});
      socket.on('close', () => this.#sockets.delete(socket));
      this.#accept(socket, listener);
    });

    if (service && caller) this.#calls.declare(service, caller);
    if (service) this.#follow(service);
    return port;
  }

  /** Whether a request or a connection through this proxy still waits for the draining instance with that identity. */
  awaits(identity: string): boolean {
    return [...this.#transfers].some(
      (transfer) => transfer.drainingInstance?.identity === identity && transfer.isOwed,
    );
  }

  /** Call this before a draining instance is stopped. The clients that still wait for it then get an error, even without a registry. */
  expectCut(identity: string): void {
    for (const { drainingInstance } of this.#transfers)
      if (drainingInstance?.identity === identity) drainingInstance.isCut = true;
  }

  /** Closes the ports, and gives the accepted work `finishMs` to finish. Resolves with false if some of that work was cut. */
  async close(finishMs = DEFAULT_FINISH_MS): Promise<boolean> {
    const endMs = performance.now() + finishMs;
    for (const server of this.#ports.values()) server.close();
    this.#ports.clear();

    await closeWebSockets();
    while (this.#drainTransfers() && performance.now() < endMs) await pause(FINISH_POLL_MS);

    this.cut();
    return !this.#hasCut;
  }

  /** Ends all connections at once, which also ends the wait of `close`. Those on which something is owed are reset. */
  cut(): void {
    const owed = [...this.#transfers].filter(({ isOwed }) => isOwed);
    this.#transfers.clear();
    for (const transfer of owed) transfer.cut?.();

    // A connection that still waits for an instance has its bytes unread.
    const unread = [...this.#sockets].filter((socket) => !socket.destroyed && socket.readableLength > 0);
    for (const socket of unread) resetSocket(socket);
    for (const socket of this.#sockets) socket.destroy();

    if (this.#hasCut || owed.length + unread.length === 0) return;
    this.#hasCut = true;
    this.#warn('the proxy has cut connections that were still in use');
  }

  /** Returns whether anything is still to be waited for. A response may turn out to be an event stream at any time, so this is repeated. */
  #drainTransfers(): boolean {
    for (const transfer of this.#transfers) transfer.drain?.();
    return [...this.#transfers].some(({ isOwed, isShuttingDown }) => isOwed || isShuttingDown);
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

  /** Serves a new connection, or the inside of a tunnel. */
  #accept(socket: Socket, listener: OpenListener): void {
    this.usedAtMs = performance.now();

    // Only HTTP can name a service.
    if (listener.service) void this.#serveAsRegistered(socket, listener, listener.service);
    else
      awaitProtocol(socket, detectAfterFirstLine, (protocol) => this.#serveHttp(socket, listener, protocol));
  }

  async #serveAsRegistered(socket: Socket, listener: OpenListener, service: string): Promise<void> {
    const registered = await this.#findRegisteredProtocol(service);
    if (socket.destroyed) return;

    const warn = (text: string) => this.#warnRarely(text);
    const tcp = new TcpForwarder(socket, {
      service,
      listener,
      calls: this.#calls,
      proxy: this.#identity,
      transfers: this.#transfers,
      warn,
    });

    if (registered === 'tcp') tcp.forward();
    else if (registered === 'http') this.#expectHttp(socket, listener);
    else this.#serveFirstSpeaker(socket, listener, tcp);
  }

  #findRegisteredProtocol(service: string): Promise<RegisteredProtocol | undefined> {
    return new Promise((resolve) => {
      const timer = setTimeout(() => resolve(undefined), REGISTRY_WAIT_MS).unref();
      void this.#calls
        .follow(service)
        .then((pool) => resolve(pool.protocols.common))
        // The connection's call reports the error.
        .catch(() => resolve(undefined))
        .finally(() => clearTimeout(timer));
    });
  }

  /** Serves HTTP, whatever the client sends. A client that is silent or speaks another protocol hints at a wrong registration. */
  #expectHttp(socket: Socket, listener: OpenListener): void {
    const remedy = 'if it speaks another protocol, register it with a scheme such as tcp';
    const warn = () => this.#warnRarely(`${listener.service} gets only HTTP requests: ${remedy}`);
    const timer = setTimeout(warn, SILENT_CLIENT_MS).unref();
    socket.once('close', () => clearTimeout(timer));

    awaitProtocol(socket, detectAfterFirstLine, (protocol) => {
      clearTimeout(timer);
      if (protocol === 'tcp') warn();
      this.#serveHttp(socket, listener, protocol);
    });
  }

  /** Where the registrations leave the protocol open, the side that speaks first tells it. */
  #serveFirstSpeaker(socket: Socket, listener: OpenListener, tcp: TcpForwarder): void {
    const stopAwaitingClient = awaitProtocol(socket, detectProtocol, (protocol) => {
      stopAwaitingInstance();
      listener.firstSpeaker = 'client';

      if (protocol === 'tcp') tcp.forward();
      else this.#serveHttp(socket, listener, protocol);
    });

    const stopAwaitingInstance = tcp.awaitGreeting(SILENCE_MS[listener.firstSpeaker], () => {
      stopAwaitingClient();
      listener.firstSpeaker = 'server';
    });
  }

  #serveHttp(socket: Socket, listener: OpenListener, protocol: DetectedProtocol): void {
    const handle = (exchange: Exchange) => this.#handle(exchange, listener);

    const connection = protocol === 'http2' ? serveHttp2(socket, handle) : serveHttp1(socket, handle);
    followConnection(this.#transfers, socket, connection);
  }

  #handle(exchange: Exchange, listener: OpenListener): void {
    this.usedAtMs = performance.now();

    try {
      this.#route(exchange, listener);
    } catch (error) {
      sendRefusal(exchange, explainFailure(error as Error, 'the destination'));
    }
  }

  /** The steps of a request. A step refuses the request by throwing a `ProxyRefusal`. */
  #route(exchange: Exchange, listener: OpenListener): void {
    // GOAWAY tells a client of HTTP/2 which of its requests are the last.
    if (!exchange.isHttp2) checkListening(listener);
    const target = parseTarget(exchange);
    const destination = findDestination(exchange, target, listener, this.#identity);

    switch (destination.kind) {
      case 'service':
        return this.#callService(exchange, target, listener, destination);
      case 'dotted-name':
        return void this.#callDottedName(exchange, target, listener, destination.labels);
      case 'other-host':
        return this.#relayToHost(exchange, target, destination.url);
      case 'service-list':
        return void this.#sendServiceList(exchange, target);
    }
  }

  #callService(
    exchange: Exchange,
    target: RequestTarget,
    listener: OpenListener,
    { service, lane }: ServiceDestination,
  ): void {
    if (target.form === 'tunnel') return this.#openTunnel(exchange, { ...listener, service, lane });

    applyLane(exchange, lane, listener.allowsLanes);
    checkAndAddVia(exchange, service, this.#identity);
    const options = buildCallOptions(exchange, target, service);

    const forwarder = new Forwarder(exchange, service, this.#transfers);
    const call = new DispatcherCall(options, forwarder);
    forwarder.call = call;
    call.caller = listener.caller;
    this.#calls.start(service, call);
  }

  /** A tunnel to a service ends in the proxy, which serves it like an upstream port, so that each request in it is balanced. */
  #openTunnel(exchange: Exchange, tunnel: OpenListener): void {
    const socket = exchange.hijack?.(200, []) as Socket;
    this.#accept(socket, tunnel);
  }

  async #callDottedName(
    exchange: Exchange,
    target: RequestTarget,
    listener: OpenListener,
    labels: string,
  ): Promise<void> {
    try {
      const { service, lane } = await this.#dottedNames.split(labels);
      if (exchange.isOver) return;

      this.#callService(exchange, target, listener, routeToService(service, lane, listener));
    } catch (error) {
      sendRefusal(exchange, explainFailure(error as Error, 'the registry'));
    }
  }

  #relayToHost(exchange: Exchange, target: RequestTarget, url: URL): void {
    checkAndAddVia(exchange, url.host, this.#identity);
    const options = buildCallOptions(exchange, target, url.origin);

    this.#relay.dispatch(url, options, new Forwarder(exchange, url.host, this.#transfers));
  }

  async #sendServiceList(exchange: Exchange, target: RequestTarget): Promise<void> {
    try {
      const names = await listCallableServices(this.#muster);
      sendText(exchange, 200, 'text/html; charset=utf-8', formatServiceList(names, target.port));
    } catch (error) {
      sendRefusal(exchange, explainFailure(error as Error, 'the registry'));
    }
  }
}

function checkListening({ server }: OpenListener): void {
  if (!server.listening) throw new ProxyRefusal(503, 'NO_INSTANCE', 'the proxy is stopping');
}

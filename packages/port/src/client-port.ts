/** The client port: gRPC, HTTP/1.1 and HTTP/2 with WebSocket upgrades on every listen URL, plain or over TLS. */
import {
  createServer as createHttpServer,
  type IncomingMessage,
  type Server,
  type ServerResponse,
} from 'node:http';
import {
  createServer as createHttp2Server,
  type Http2Server,
  type ServerHttp2Session,
  type ServerOptions,
} from 'node:http2';
import { createServer as createHttpsServer } from 'node:https';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { TLSSocket } from 'node:tls';
import { assert, type ByteBudget } from '@muster/base';
import { bind, bindAddress } from './bind.ts';
import { closeServers, takeWaiting } from './close-servers.ts';
import { serveHttp2 } from './http2/connection.ts';
import { serveHttp2Requests } from './http2/requests.ts';
import { InputTurns } from './input-turns.ts';
import { NodeClock } from './node-clock.ts';
import type { Places } from './places.ts';
import { sniff } from './sniff.ts';
import { guardTls } from './tls/guard.ts';
import type { TlsIdentity } from './tls/identity.ts';

/** What answers HTTP on the port. */
export type HttpHandler = {
  /** The port looks this up for every request, so its owner can replace it. */
  request(req: IncomingMessage, res: ServerResponse): void;
  upgrade(req: IncomingMessage, socket: Duplex, head: Buffer): void;
  /** Chooses the upgrade offers that go to `upgrade`. Other offers are ignored and the request is served as usual. */
  readonly shouldUpgrade: (req: IncomingMessage) => boolean;
};

/** What answers gRPC on the port: it takes the streams whose content type is gRPC's, and leaves the others alone. */
export type GrpcHandler = {
  readonly http2Options: ServerOptions;
  attach(server: Http2Server): void;
  /** Ends streaming calls, now and from now on. Unary calls are still served. */
  endStreams(): void;
};

type ListenOptions = {
  readonly urls: readonly string[];
  /** Without one, nothing but gRPC is answered. */
  readonly http: HttpHandler | undefined;
  /** Without one, nothing but HTTP is answered. */
  readonly grpc?: GrpcHandler | undefined;
  /** For the URLs with https and unixs; there must be one when there are such. */
  readonly tls?: TlsIdentity | undefined;
  /** Other processes may bind the same addresses; the kernel spreads connections among them. */
  readonly reusePort?: boolean;
  /** Turns HTTP/2 off, and gRPC with it. */
  readonly http1Only?: boolean;
  /** For its connections; other ports may have theirs there too. */
  readonly places: Places;
  /** For what its clients have sent and nobody reads yet. */
  readonly budget?: ByteBudget | undefined;
  readonly limits: {
    readonly headerBytes: number;
    readonly headersTimeoutMs: number;
  };
};

/** Idle connections are kept for reuse this long; load balancers close theirs after 60 s. */
const KEEP_ALIVE_MS = 75_000;
/** A connection that is silent for this long is probed, as by Go's servers. */
const PROBE_MS = 15_000;
/** How often Node looks for connections whose headers are late. */
const CHECK_MS = 1000;
/** A client that was refused has this long to read it and to close. */
const REFUSED_MS = 1000;

/** Servers that share one http. */
export class ClientPort {
  readonly #servers: Server[] = [];
  /** Those that listen nowhere: they are handed what speaks TLS on a port that serves both. */
  readonly #behind: Server[] = [];
  readonly #http2: Http2Server;
  /** For each HTTP/2 connection, the function that shuts it down gracefully. */
  readonly #shutdowns = new Set<() => void>();
  readonly #sockets = new Set<Socket>();
  /** Those of them that have not said yet what they speak. */
  readonly #undecided = new Set<Socket>();
  readonly #options: ListenOptions;
  readonly #inputs: InputTurns;
  #closing = false;

  private constructor(options: ListenOptions) {
    this.#options = options;
    this.#inputs = new InputTurns(new NodeClock(), options.budget);
    this.#http2 = this.#createHttp2();
  }

  /** Binds every URL, or none. Throws `StartRefused` with etcd's sentence for a port in use. */
  static async open(options: ListenOptions): Promise<ClientPort> {
    const port = new ClientPort(options);
    try {
      for (const urls of byAddress(options.urls)) await port.#listen(urls);
    } catch (error) {
      port.destroy();
      throw error;
    }
    return port;
  }

  /** `host:port`, or the path of a Unix socket, of every server, in the order of the URLs. */
  get addresses(): readonly string[] {
    return this.#servers.map((server) => {
      const address = server.address();
      if (typeof address === 'string') return address;
      return address === null ? '' : `${address.address}:${address.port}`;
    });
  }

  get connections(): number {
    return this.#sockets.size;
  }

  /** Before `close`: serves those who are connected and whom Node has not taken yet. */
  takeWaiting(): Promise<void> {
    return takeWaiting(this.#servers);
  }

  /**
   * Takes no more connections, closes idle ones after a moment, and waits for the rest for `graceMs`; then cuts them.
   * Requests are answered with `Connection: close`; over HTTP/2, after a GOAWAY.
   */
  async close(graceMs: number): Promise<void> {
    this.#closing = true;
    const cut = setTimeout(() => this.destroy(), graceMs);
    const closed = closeServers(this.#servers, graceMs, () => {
      for (const server of [...this.#servers, ...this.#behind]) server.closeIdleConnections();
      for (const socket of this.#undecided) socket.destroy();
    });
    // GOAWAY goes first, so that clients open their streams again on another member.
    for (const shutDown of this.#shutdowns) shutDown();
    this.#shutdowns.clear();
    this.#options.grpc?.endStreams();
    await closed;
    clearTimeout(cut);
    this.destroy();
  }

  /** Cuts every connection, upgraded ones too, and takes no more. */
  destroy(): void {
    for (const server of this.#servers) server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  /** Cuts every connection and refuses new ones. Returns what binds the same addresses again. */
  suspend(): () => Promise<void> {
    const { reusePort = false } = this.#options;
    const bound = this.#servers.map((server) => [server, server.address()] as const);
    this.destroy();
    return async () => {
      for (const [server, at] of bound) {
        assert(at !== null, 'a port is suspended while it listens');
        await bind(
          server,
          typeof at === 'string' ? { path: at } : { host: at.address, port: at.port },
          reusePort,
        );
      }
    };
  }

  /** Binds URLs of one address: with TLS, without, or both. */
  async #listen(urls: readonly string[]): Promise<void> {
    const secure = urls.some(wantsTls) ? this.#answering(this.#tlsServer()) : undefined;
    const server =
      secure !== undefined && urls.every(wantsTls) ? secure : this.#answering(this.#plainServer(secure));
    if (secure !== undefined && secure !== server) {
      this.#behind.push(secure);
      // With this event Node begins to look after a server's connections.
      secure.emit('listening');
    }
    await bind(server, bindAddress(urls[0] as string), this.#options.reusePort ?? false);
    this.#servers.push(server);
  }

  #answering(server: Server): Server {
    const { http, places } = this.#options;
    const inputs = this.#inputs;
    server.on('request', (req, res) => {
      if (http === undefined) return void req.socket.destroy();
      if (this.#closing) res.setHeader('Connection', 'close');
      const { socket } = req;
      const place = places.of(socket);
      place?.begin();
      inputs.begin(socket);
      res.once('close', () => {
        place?.end();
        inputs.end(socket);
      });
      http.request(req, res);
    });
    server.on('upgrade', (req, socket, head) => {
      places.of(req.socket)?.begin();
      if (http === undefined) socket.destroy();
      else http.upgrade(req, socket, inputs.behind(req.socket, head));
    });
    server.on('clientError', (error, socket) => refuseBadRequest(error, socket));
    return server;
  }

  #httpOptions() {
    const { limits } = this.#options;
    return {
      maxHeaderSize: limits.headerBytes,
      headersTimeout: limits.headersTimeoutMs,
      // Bodies of watches stay open for as long as the watch: the gateway guards bodies itself.
      requestTimeout: 0,
      keepAliveTimeout: KEEP_ALIVE_MS,
      connectionsCheckingInterval: Math.min(CHECK_MS, limits.headersTimeoutMs),
      noDelay: true,
      // HTTP/2 has no idle time: of a client's machine that is gone without a word nobody else would hear.
      keepAlive: true,
      keepAliveInitialDelay: PROBE_MS,
      shouldUpgradeCallback: this.#options.http?.shouldUpgrade ?? (() => false),
    };
  }

  /** HTTP/1.1 as Node serves it, after a look at what comes first. What speaks TLS is for `secure`, if that is there. */
  #plainServer(secure: Server | undefined): Server {
    const server = createHttpServer(this.#httpOptions());
    const serveHttp1 = takeListener(server, 'connection');
    server.on('connection', (socket: Socket) => {
      if (!this.#admit(socket)) return;
      this.#undecided.add(socket);
      socket.once('close', () => this.#undecided.delete(socket));
      const { headersTimeoutMs } = this.#options.limits;
      sniff(socket, headersTimeoutMs, (what) => {
        // HTTP/1.1 lets clients close their side first. Node's other servers do not count on that, and would never end it.
        if (what !== 'http1') socket.allowHalfOpen = false;
        this.#undecided.delete(socket);
        if (what === 'http2' && !this.#options.http1Only) this.#serveHttp2(socket);
        else if (what === 'tls' && secure !== undefined) secure.emit('connection', socket);
        else if (what !== 'late') this.#inputs.serve(socket, serveHttp1);
        else refuseBadRequest(Object.assign(new Error('late'), { code: 'ERR_HTTP_REQUEST_TIMEOUT' }), socket);
      });
    });
    return server;
  }

  /** The same with the question left to ALPN; who does not take part in that speaks HTTP/1.1. */
  #tlsServer(): Server {
    const { tls, limits } = this.#options;
    assert(tls !== undefined, 'a URL with TLS has an identity');
    const server = createHttpsServer({
      ...this.#httpOptions(),
      ...tls.serverOptions,
      ALPNProtocols: this.#options.http1Only ? ['http/1.1'] : ['h2', 'http/1.1'],
      handshakeTimeout: limits.headersTimeoutMs,
    });
    const shakeHands = takeListener(server, 'connection');
    server.on('connection', (socket: Socket) => {
      if (this.#admit(socket)) shakeHands(socket);
    });
    const serveHttp1 = takeListener(server, 'secureConnection');
    guardTls(server, tls, (socket: TLSSocket) => {
      if (socket.alpnProtocol === 'h2') this.#serveHttp2(socket);
      else this.#inputs.serve(socket, serveHttp1);
    });
    return server;
  }

  #serveHttp2(socket: Socket): void {
    const { headersTimeoutMs } = this.#options.limits;
    this.#inputs.serve(socket, () => {
      const shutDown = serveHttp2(this.#http2, socket, headersTimeoutMs);
      if (this.#closing) return shutDown();
      this.#shutdowns.add(shutDown);
      socket.once('close', () => this.#shutdowns.delete(shutDown));
    });
  }

  /** Listens nowhere: it is handed the connections that speak HTTP/2. */
  #createHttp2(): Http2Server {
    const { grpc, http } = this.#options;
    const server = createHttp2Server({ ...grpc?.http2Options });
    server.on('session', (session) => {
      session.on('error', () => {});
      this.#placeStreams(session);
    });
    serveHttp2Requests(server, http && ((req, res) => http.request(req, res)), grpc !== undefined);
    grpc?.attach(server);
    return server;
  }

  /**
   * A session is idle without streams, and then ended after a GOAWAY: its client calls again on another one. Node would wait
   * for the client to close.
   */
  #placeStreams(session: ServerHttp2Session): void {
    const place = this.#options.places.of(session.socket);
    if (place === undefined) return;
    const cut = place.close;
    place.close = () => {
      session.close();
      setImmediate(cut);
    };
    session.on('stream', (stream) => {
      place.begin();
      stream.once('close', () => place.end());
    });
  }

  #admit(socket: Socket): boolean {
    if (this.#sockets.has(socket)) return true;
    if (this.#closing) {
      socket.destroy();
      return false;
    }
    // Whoever serves it listens for himself; but between two of them, and after a refusal, an error that nobody hears
    // would end the process.
    socket.on('error', () => {});
    if (!this.#options.places.admit(socket)) {
      socket.destroy();
      return false;
    }
    this.#sockets.add(socket);
    socket.once('close', () => this.#sockets.delete(socket));
    return true;
  }
}

const wantsTls = (url: string): boolean => url.startsWith('https:') || url.startsWith('unixs:');

/** URLs that name one address with both schemes are served by one port, as in etcd. */
function byAddress(urls: readonly string[]): readonly (readonly string[])[] {
  const groups = new Map<string, string[]>();
  for (const url of urls) {
    const address = bindAddress(url);
    // Any free port is another one each time.
    const key = 'port' in address && address.port === 0 ? url : JSON.stringify(address);
    groups.set(key, [...(groups.get(key) ?? []), url]);
  }
  return [...groups.values()];
}

/** Takes a server's own listener away, for a stand-in that calls it. */
function takeListener(server: Server, event: string): (socket: Socket) => void {
  const [listener] = server.listeners(event);
  assert(listener !== undefined, () => `the server listens to ${event}`);
  server.removeAllListeners(event);
  return (socket) => void listener.call(server, socket);
}

const STATUS_OF: Readonly<Record<string, string>> = {
  HPE_HEADER_OVERFLOW: '431 Request Header Fields Too Large',
  ERR_HTTP_REQUEST_TIMEOUT: '408 Request Timeout',
};

type ClientError = NodeJS.ErrnoException & { readonly rawPacket?: Buffer };

function refuseBadRequest(error: ClientError, socket: Duplex): void {
  // What begins neither as HTTP/1.1 nor as HTTP/2 would not understand an answer; etcd closes it too.
  const isForeign = error.code === 'HPE_INVALID_METHOD' && error.rawPacket?.includes(' HTTP/') === false;
  if (error.code === 'ECONNRESET' || isForeign || !socket.writable) {
    socket.destroy();
    return;
  }
  const status = STATUS_OF[error.code ?? ''] ?? '400 Bad Request';
  const text = `${status.slice(4)}\n`;
  const head = `HTTP/1.1 ${status}\r\nContent-Type: text/plain; charset=utf-8\r\nContent-Length: ${text.length}\r\n`;
  socket.end(`${head}Connection: close\r\n\r\n${text}`);
  // The connection ends with what the client sends, which must be read for that, and which need not end.
  socket.resume();
  setTimeout(() => socket.destroy(), REFUSED_MS).unref();
}

/** Serves gRPC, HTTP/1.1, HTTP/2 and WebSocket upgrades on every listen URL, with or without TLS. */

import {
  createServer as createHttpServer,
  type IncomingMessage,
  type Server,
  type ServerResponse,
} from 'node:http';
import { createServer as createHttpsServer } from 'node:https';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { TLSSocket } from 'node:tls';
import { MemoryBudget, type SchedulingPriority } from '@muster/admission';
import { assert } from '@muster/base';
import { encodeFields, Http2Code, ServerConnection, type ServerStream, shutDown } from '@muster/http2';
import { bind, bindAddress } from './connections/bind.ts';
import type { ConnectionLimiter } from './connections/connection-limiter.ts';
import { acceptBacklog, closeServers } from './connections/graceful-close.ts';
import { getCurrentResponse } from './connections/private-names.ts';
import { detectProtocol } from './connections/protocol-detection.ts';
import { ReadPacer } from './connections/read-pacing.ts';
import { takeListener } from './connections/take-listener.ts';
import { ChunkPerWriteResponse } from './http1/chunk-per-write.ts';
import { FastPathConnection, type FastPathHandler, type FastPathOptions } from './http1/fast-path.ts';
import { refuse, serveRequest } from './http2/http1-compat.ts';
import { acceptTls } from './tls/acceptor.ts';
import type { TlsIdentity } from './tls/identity.ts';

/** Handles the port's HTTP requests, of both HTTP versions. */
export type HttpHandler = {
  /** The port looks this up for every request, so its owner can replace it. */
  request(req: IncomingMessage, res: ServerResponse): void;
  /** Is offered small, plain HTTP/1.1 requests before `node:http` has parsed them. */
  readonly fastPath?: FastPathHandler | undefined;
  upgrade(req: IncomingMessage, socket: Duplex, head: Buffer): void;
  /** Chooses the upgrade offers that go to `upgrade`. Other offers are ignored and the request is served as usual. */
  readonly shouldUpgrade: (req: IncomingMessage) => boolean;
};

/** Handles the HTTP/2 streams that have gRPC's content type. */
export type GrpcHandler = {
  /** The most open streams on one connection, of gRPC or not. */
  readonly concurrentStreams: number;
  /** Takes a call whose headers have arrived. */
  serve(stream: ServerStream): void;
  /** Ends streaming calls, now and from now on. Unary calls are still served. */
  endStreams(): void;
};

type ListenOptions = {
  readonly urls: readonly string[];
  /** If absent, the port serves only gRPC. */
  readonly http: HttpHandler | undefined;
  /** If absent, the port serves only HTTP. */
  readonly grpc?: GrpcHandler | undefined;
  /** Required if any URL has the scheme https or unixs. */
  readonly tls?: TlsIdentity | undefined;
  /** Other processes may bind the same addresses; the kernel spreads connections among them. */
  readonly reusePort?: boolean;
  /** Turns HTTP/2 off, and gRPC with it. */
  readonly http1Only?: boolean;
  /** The scheduler's class for reading its connections. The default is `input`. */
  readonly priority?: SchedulingPriority;
  /** Limits the open connections. Several ports can share it. */
  readonly connectionLimiter: ConnectionLimiter;
  /** Limits unparsed input, HTTP/2's buffers, and open HTTP/2 requests other than gRPC. Default: a new budget. */
  readonly budget?: MemoryBudget | undefined;
  readonly limits: {
    readonly headerBytes: number;
    readonly headersTimeoutMs: number;
  };
};

/** Idle connections are kept for reuse this long; load balancers close theirs after 60 s. */
const KEEP_ALIVE_MS = 75_000;
/** The idle time before a TCP keepalive probe, as in Go's servers. */
const PROBE_MS = 15_000;
/** How often Node looks for connections whose headers are late. */
const CHECK_MS = 1000;
/** A refused client has this long to read the response and close. */
const REFUSED_MS = 1000;
/** The largest value of a setting in HTTP/2. */
const UNLIMITED = 0xffff_ffff;
/** How much of a request's body a client of HTTP/2 may send ahead of its handler. It fits etcd's largest message. */
const STREAM_WINDOW = 2.5 * 1024 * 1024;
/** No client needs DATA frames that are shorter than this. */
const GRPC_PREFIX_BYTES = 5;

/** A group of listening sockets that share their handlers. */
export class ClientPort {
  readonly #servers: Server[] = [];
  /** These TLS servers do not listen. They take the TLS connections of addresses that serve both schemes. */
  readonly #behind: Server[] = [];
  /** The HTTP/2 connections that have not been told to shut down. */
  readonly #http2 = new Set<ServerConnection>();
  readonly #fastPathConnections = new Set<FastPathConnection>();
  readonly #sockets = new Set<Socket>();
  /** The connections whose protocol is not known yet. */
  readonly #undecided = new Set<Socket>();
  readonly #options: ListenOptions;
  readonly #budget: MemoryBudget;
  readonly #inputs: ReadPacer;
  #closing = false;

  private constructor(options: ListenOptions) {
    this.#options = options;
    this.#budget = options.budget ?? new MemoryBudget();
    this.#inputs = new ReadPacer(options.priority ?? 'input', this.#budget);
  }

  /** Binds every URL, or none. Throws `StartRefused` if an address is not available. */
  static async open(options: ListenOptions): Promise<ClientPort> {
    const port = new ClientPort(options);
    try {
      for (const urls of groupByAddress(options.urls)) await port.#listen(urls);
    } catch (error) {
      port.destroy();
      throw error;
    }
    return port;
  }

  /** The bound addresses, as `host:port` or a socket path, in the order of the URLs. */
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

  /** Accepts the kernel's backlog, which `close` would reset. Call it immediately before `close`. */
  acceptBacklog(): Promise<void> {
    return acceptBacklog(this.#servers);
  }

  /**
   * Stops listening, closes idle connections after a moment, and cuts off the rest after `graceMs`. Meanwhile HTTP/1.1
   * responses carry `Connection: close`, and HTTP/2 clients get a GOAWAY. `lingerMs` prolongs that moment.
   */
  async close(graceMs: number, lingerMs = 0): Promise<void> {
    this.#closing = true;
    const cut = setTimeout(() => this.destroy(), graceMs);
    const sweep = () => {
      for (const server of [...this.#servers, ...this.#behind]) server.closeIdleConnections();
      for (const connection of this.#fastPathConnections) connection.closeIfIdle();
      for (const socket of this.#undecided) socket.destroy();
    };
    const closed = closeServers(this.#servers, graceMs, sweep, lingerMs);
    // GOAWAY goes first, so that clients open their streams again on another member.
    for (const connection of this.#http2) shutDown(connection);
    this.#http2.clear();
    this.#options.grpc?.endStreams();
    await closed;
    clearTimeout(cut);
    this.destroy();
  }

  /** Stops listening and destroys every connection, including upgraded ones. */
  destroy(): void {
    for (const server of this.#servers) server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  /** Like `destroy`, but returns a function that binds the same addresses again. */
  suspend(): () => Promise<void> {
    const { reusePort = false } = this.#options;
    const bound = this.#servers.map((server) => [server, server.address()] as const);
    this.destroy();
    return async () => {
      for (const [server, at] of bound) {
        assert(at !== null, 'a port is suspended while it listens');
        const address = typeof at === 'string' ? { path: at } : { host: at.address, port: at.port };
        await bind(server, address, reusePort);
      }
    };
  }

  /** Binds URLs of one address: with TLS, without, or both. */
  async #listen(urls: readonly string[]): Promise<void> {
    const secure = urls.some(wantsTls) ? this.#createTlsServer() : undefined;
    const server = secure !== undefined && urls.every(wantsTls) ? secure : this.#createPlainServer(secure);
    if (secure !== undefined && secure !== server) {
      this.#behind.push(secure);
      // This event makes Node track the server's connections and enforce its timeouts.
      secure.emit('listening');
    }
    await bind(server, bindAddress(urls[0] as string), this.#options.reusePort ?? false);
    this.#servers.push(server);
  }

  #addListeners(server: Server): Server {
    const { http, connectionLimiter } = this.#options;
    const inputs = this.#inputs;
    server.on('request', (req, res) => {
      if (http === undefined) return void req.socket.destroy();
      if (this.#closing) res.setHeader('Connection', 'close');
      const { socket } = req;
      if (req.httpVersion === '1.1' && req.headers.host === undefined)
        return refuseBadRequest(NO_HOST, socket, req);
      if (!CHUNKED.test(req.headers['transfer-encoding'] ?? 'chunked'))
        return refuseBadRequest(BAD_CODING, socket, req);
      // A request behind a refused one would get no response. Counting it bounds how many more are read.
      if (socket.writableEnded) return inputs.begin(socket);
      const slot = connectionLimiter.of(socket);
      slot?.begin();
      inputs.begin(socket);
      res.once('close', () => {
        slot?.end();
        inputs.end(socket);
      });
      http.request(req, res);
    });
    server.on('upgrade', (req, socket, head) => {
      connectionLimiter.of(req.socket)?.begin();
      http?.upgrade(req, socket, inputs.behind(req.socket, head));
    });
    server.on('checkExpectation', (req) => refuseBadRequest(BAD_EXPECT, req.socket, req));
    server.on('clientError', (error, socket) => refuseBadRequest(error, socket));
    return server;
  }

  #httpOptions() {
    const { limits } = this.#options;
    return {
      ServerResponse: ChunkPerWriteResponse as typeof ServerResponse,
      maxHeaderSize: limits.headerBytes,
      headersTimeout: limits.headersTimeoutMs,
      // A watch's request body stays open. The gateway enforces the deadline of other bodies.
      requestTimeout: 0,
      // The port checks this itself: see `NO_HOST`.
      requireHostHeader: false,
      keepAliveTimeout: KEEP_ALIVE_MS,
      connectionsCheckingInterval: Math.min(CHECK_MS, limits.headersTimeoutMs),
      noDelay: true,
      // HTTP/2 has no idle timeout, so only TCP keepalive detects a vanished client.
      keepAlive: true,
      keepAliveInitialDelay: PROBE_MS,
      // An upgrade would overtake the responses before it. Behind one, it is served as an ordinary request, as HTTP allows.
      shouldUpgradeCallback: (req: IncomingMessage) =>
        !this.#inputs.hasUnanswered(req.socket) && (this.#options.http?.shouldUpgrade(req) ?? false),
    };
  }

  /** Dispatches each connection by its first bytes. TLS connections go to `secure`, if it is given. */
  #createPlainServer(secure: Server | undefined): Server {
    const server = createHttpServer(this.#httpOptions());
    const serveHttp1 = this.#createHttp1Reader(takeListener(server, 'connection'));
    server.on('connection', (socket: Socket) => {
      if (!this.#admit(socket)) return;
      this.#undecided.add(socket);
      socket.once('close', () => this.#undecided.delete(socket));
      const submit = (work: () => void) => this.#inputs.open(socket, work);
      detectProtocol(socket, { timeoutMs: this.#options.limits.headersTimeoutMs, submit }, (what) => {
        // Only Node's HTTP/1.1 server handles half-closed connections. The others would leak them.
        if (what !== 'http1') socket.allowHalfOpen = false;
        this.#undecided.delete(socket);
        if (what === 'http2' && !this.#options.http1Only) this.#serveHttp2(socket);
        else if (what === 'tls' && secure !== undefined) secure.emit('connection', socket);
        else if (what !== 'late') this.#inputs.serve(socket, serveHttp1);
        else refuseBadRequest({ code: 'ERR_HTTP_REQUEST_TIMEOUT' }, socket);
      });
    });
    return this.#addListeners(server);
  }

  /** Dispatches each connection by ALPN. A client without ALPN gets HTTP/1.1. */
  #createTlsServer(): Server {
    const { tls, limits } = this.#options;
    assert(tls !== undefined, 'a URL with TLS has an identity');
    const server = createHttpsServer({
      ...this.#httpOptions(),
      ...tls.serverOptions,
      ALPNProtocols: this.#options.http1Only ? ['http/1.1'] : ['h2', 'http/1.1'],
      handshakeTimeout: limits.headersTimeoutMs,
    });
    const serveHttp1 = this.#createHttp1Reader(takeListener(server, 'secureConnection'));
    const serve = (socket: TLSSocket): void => {
      if (socket.alpnProtocol === 'h2') this.#serveHttp2(socket);
      else this.#inputs.serve(socket, serveHttp1);
    };
    acceptTls(server, tls, serve, { admit: (socket) => this.#admit(socket), budget: this.#budget });
    return this.#addListeners(server);
  }

  /** Returns the reader of HTTP/1.1 connections, which tries the fast path before `parse`. */
  #createHttp1Reader(parse: (socket: Socket) => void): (socket: Socket) => void {
    const { http, limits, connectionLimiter } = this.#options;
    const passOn = (socket: Socket): void => {
      parse(socket);
      // Without a second listener, Node's parser would bypass the socket's events, and with them the pacing.
      socket.on('data', () => {});
    };
    if (http?.fastPath === undefined) return passOn;
    const options: FastPathOptions = {
      serve: http.fastPath,
      passOn,
      isClosing: () => this.#closing,
      all: this.#fastPathConnections,
      budget: this.#budget,
      headerBytes: limits.headerBytes,
      firstMs: Math.ceil(limits.headersTimeoutMs / 10),
      keepAliveMs: KEEP_ALIVE_MS,
    };
    return (socket) => void new FastPathConnection(socket, connectionLimiter.of(socket), options);
  }

  #serveHttp2(socket: Socket): void {
    const { grpc, limits } = this.#options;
    this.#inputs.serve(socket, () => {
      const connection = new ServerConnection(socket, {
        onStream: (stream) => this.#serveStream(stream),
        onOversized: refuseOversized,
        concurrentStreams: grpc?.concurrentStreams ?? UNLIMITED,
        streamWindow: { initial: STREAM_WINDOW, max: STREAM_WINDOW },
        dataBytesMin: GRPC_PREFIX_BYTES,
        prefaceTimeoutMs: limits.headersTimeoutMs,
        budget: this.#budget,
        later: (work) => this.#inputs.later(socket, work),
      });
      this.#trackSlot(connection);
      if (this.#closing) return shutDown(connection);
      this.#http2.add(connection);
      connection.once('close', () => this.#http2.delete(connection));
    });
  }

  #serveStream(stream: ServerStream): void {
    const { grpc, http, limits } = this.#options;
    if (grpc !== undefined && isGrpc(stream)) grpc.serve(stream);
    else if (http === undefined) refuse(stream, 415);
    else serveRequest(stream, (req, res) => http.request(req, res), limits.headerBytes);
  }

  /** Marks a connection as busy while it has streams. An idle one is evicted with a GOAWAY, without waiting for the client. */
  #trackSlot(connection: ServerConnection): void {
    const slot = this.#options.connectionLimiter.of(connection.socket);
    if (slot === undefined) return;
    const cut = slot.close;
    slot.close = () => {
      connection.abort(Http2Code.NO_ERROR, 'the server has too many connections');
      setImmediate(cut);
    };
    connection.on('busy', () => slot.begin());
    connection.on('idle', () => slot.end());
  }

  #admit(socket: Socket): boolean {
    if (this.#sockets.has(socket)) return true;
    // The socket has no other error listener between two owners or after a refusal, and an unhandled error ends the
    // process.
    socket.on('error', () => {});
    if (this.#closing || !this.#options.connectionLimiter.admit(socket)) {
      socket.destroy();
      return false;
    }
    this.#inputs.paceResets(socket);
    this.#sockets.add(socket);
    socket.once('close', () => this.#sockets.delete(socket));
    return true;
  }
}

const wantsTls = (url: string): boolean => url.startsWith('https:') || url.startsWith('unixs:');

/** URLs that name one address with both schemes are served by one port, as in etcd. */
function groupByAddress(urls: readonly string[]): readonly (readonly string[])[] {
  const groups = Map.groupBy(urls, (url) => {
    const address = bindAddress(url);
    // Port 0 binds a different port each time.
    return 'port' in address && address.port === 0 ? url : JSON.stringify(address);
  });
  return [...groups.values()];
}

const STATUS_OF: Readonly<Record<string, string>> = {
  HPE_HEADER_OVERFLOW: '431 Request Header Fields Too Large',
  ERR_HTTP_REQUEST_TIMEOUT: '408 Request Timeout',
  BAD_EXPECT: '417 Expectation Failed',
  BAD_CODING: '501 Not Implemented',
};

type ClientError = Partial<NodeJS.ErrnoException> & {
  readonly rawPacket?: Buffer;
  readonly reason?: string;
};

/**
 * Node would refuse these two itself, but only after the earlier requests. Behind an endless stream, their unread
 * bodies would pause the connection for ever, and no handler would know.
 */
const NO_HOST: ClientError = { reason: 'a request of HTTP/1.1 needs a Host header' };
const BAD_EXPECT: ClientError = { code: 'BAD_EXPECT', reason: 'Expect can only be 100-continue' };

/** Node accepts other codings before this one but does not remove them, so the encoded bytes would be stored. */
const CHUNKED = /^chunked$/i;
const BAD_CODING: ClientError = { code: 'BAD_CODING', reason: 'Transfer-Encoding can only be chunked' };

/**
 * Whether a client would take a refusal for the response to an earlier request, which may have taken effect, or for a
 * part of that response. `refused` is the request, if its head could be parsed.
 */
function isOutOfOrder(socket: Duplex, refused: IncomingMessage | undefined): boolean {
  const current = getCurrentResponse(socket);
  if (!current || current.req === refused) return false;
  return current.req.complete || (current.headersSent && !current.writableEnded);
}

function refuseBadRequest(error: ClientError, socket: Duplex, refused?: IncomingMessage): void {
  // A client that does not speak HTTP would not understand a response. etcd just closes too.
  const isForeign = error.code === 'HPE_INVALID_METHOD' && error.rawPacket?.includes(' HTTP/') === false;
  if (error.code === 'ECONNRESET' || isForeign || !socket.writable) {
    socket.destroy();
    return;
  }
  const status = STATUS_OF[error.code ?? ''] ?? '400 Bad Request';
  const detail =
    error.code === 'HPE_HEADER_OVERFLOW'
      ? 'the URL, with any key in it, and the headers are too long for --max-header-bytes'
      : error.reason;
  // A problem document, so that the SDK shows the reason.
  const text = `${JSON.stringify({ title: status.slice(4), detail })}\n`;
  const head = `HTTP/1.1 ${status}\r\nContent-Type: application/problem+json\r\nContent-Length: ${text.length}\r\n`;
  socket.end(isOutOfOrder(socket, refused) ? '' : `${head}Connection: close\r\n\r\n${text}`);
  // Keep reading to see the client's close, but do not wait for it forever.
  socket.resume();
  setTimeout(() => socket.destroy(), REFUSED_MS).unref();
}

const GRPC_INTERNAL = '13';

const isGrpc = ({ headers }: ServerStream): boolean =>
  headers['content-type']?.startsWith('application/grpc') === true;

/** A client of gRPC would report a status of HTTP as UNKNOWN, without a text. */
function refuseOversized(stream: ServerStream): void {
  if (!isGrpc(stream)) return refuse(stream, 431);

  const status = ['grpc-status', GRPC_INTERNAL, 'grpc-message', 'the metadata of the call is too large'];
  stream.end(encodeFields([':status', '200', 'content-type', 'application/grpc', ...status]));
}

/** Keeps track of a server's connections, and ends each in its protocol's way when the server closes. */
import type { Server as HttpServer, IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http';
import type { ServerHttp2Session, ServerHttp2Stream } from 'node:http2';
import type { Server, Socket } from 'node:net';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { GOING_AWAY, STREAMS_MS } from '@muster/calls';
import { resetSocket } from '@muster/calls/finish';
import { BACKLOG_MS, HANG_UP_MS, IDLE_CHECK_MS, IDLE_LINGER_MS } from '../../core/limits.ts';
import { readHead } from '../process/private-names.ts';

type ClosableServer = Server & Partial<Pick<HttpServer, 'closeIdleConnections' | 'closeAllConnections'>>;

/** A connection, or an HTTP/2 stream. */
type Exchange = {
  /** Whether it would go on for ever, and its client expects to reconnect. */
  isEndless(): boolean;
  /** Whether its response is complete, but has not left this process. */
  isFlushing?(): boolean;
  /** Tells the client that it is over, with an error unless it is endless. Whatever the application writes afterwards is dropped. */
  end(): void;
};

const UNAVAILABLE = 'HTTP/1.1 503 Service Unavailable\r\nconnection: close\r\ncontent-length: 0\r\n\r\n';
const GRPC_UNAVAILABLE = { 'grpc-status': '14', 'grpc-message': 'the server is shutting down' };
const EVENT_STREAM = /^text\/event-stream/i;
const NGHTTP2_CANCEL = 8;

export class OpenConnections {
  readonly #server: ClosableServer;
  readonly #close: Server['close'];
  readonly #closeIdle: (() => void) | undefined;
  /** Each socket or stream with its latest exchange, unless it has been ended or only carries others. */
  readonly #open = new Map<Socket | ServerHttp2Stream, Exchange | undefined>();
  readonly #sessions = new Set<ServerHttp2Session>();
  #events = 0;
  #isEnding = false;
  #closing: Promise<boolean> | undefined;

  /** A listener for `upgrade` or `request` would change what the server does, so this replaces its `emit`. */
  constructor(server: ClosableServer) {
    this.#server = server;
    this.#close = server.close.bind(server);
    const closeIdle = server.closeIdleConnections?.bind(server);
    this.#closeIdle = closeIdle;
    // Node's `close` calls this, and so do many programs, while callers may still be about to use a connection.
    if (closeIdle) server.closeIdleConnections = () => void (this.#isEnding || closeIdle());
    const emit = server.emit as (event: string | symbol, ...values: unknown[]) => boolean;
    server.emit = (event: string | symbol, ...values: unknown[]) => {
      this.#note(event, values[0], values[1]);
      return emit.call(server, event, ...values);
    };
  }

  /** Adds `Connection: close` to further responses, so that keep-alive clients reconnect elsewhere. */
  announceEnd(): void {
    this.#isEnding = true;
  }

  /** Stops listening, and resolves when no connection is left, with whether one was cut. Requests get `timeoutMs` to finish. */
  close(timeoutMs: number): Promise<boolean> {
    if (this.#server.listening) this.#closing ??= this.#finish(performance.now() + timeoutMs);
    return this.#closing ?? Promise.resolve(false);
  }

  #note(event: string | symbol, first: unknown, second: unknown): void {
    const server = this.#server;
    this.#events++;
    switch (event) {
      case 'listening':
        this.#isEnding = false;
        this.#closing = undefined;
        return;
      case 'connection':
      case 'secureConnection': {
        const socket = first as Socket;
        const isCarrier =
          'updateSettings' in server || (event === 'connection' && 'setSecureContext' in server);
        // Browsers open HTTP connections in advance. Nothing is known of other protocols.
        const isHttp = this.#closeIdle !== undefined;
        const unused = { isEndless: () => isHttp, end: () => (isHttp ? hangUp(socket) : cut(socket)) };
        return this.#add(socket, isCarrier ? undefined : unused);
      }
      case 'request':
      case 'checkContinue':
      case 'checkExpectation': {
        const request = first as IncomingMessage;
        const response = second as ServerResponse;
        if (request.httpVersionMajor !== 1) return;
        if (this.#isEnding) response.setHeader('connection', 'close');
        return this.#add(request.socket, new Http1Exchange(request, response));
      }
      case 'upgrade':
      case 'connect':
        if ((first as IncomingMessage).httpVersionMajor !== 1) return;
        return this.#add(second as Socket, createUpgraded(first as IncomingMessage, second as Socket));
      case 'session': {
        const session = first as ServerHttp2Session;
        return void this.#sessions.add(session.once('close', () => this.#sessions.delete(session)));
      }
      case 'stream': {
        const stream = first as ServerHttp2Stream;
        return this.#add(stream, new Http2Exchange(stream, second as IncomingHttpHeaders));
      }
    }
  }

  #add(carrier: Socket | ServerHttp2Stream, exchange: Exchange | undefined): void {
    if (carrier.destroyed) return;
    if (!this.#open.has(carrier)) carrier.once('close', () => this.#open.delete(carrier));
    this.#open.set(carrier, exchange);
  }

  async #finish(endMs: number): Promise<boolean> {
    this.#isEnding = true;
    await this.#acceptBacklog();
    const sinceMs = performance.now();
    const closed = Promise.withResolvers<void>();
    this.#close(() => closed.resolve());
    let endedMs = Number.POSITIVE_INFINITY;
    let hasCut = false;
    const sweep = () => {
      const nowMs = performance.now();
      if (nowMs - endedMs >= HANG_UP_MS) return closed.resolve();
      const isLate = nowMs >= endMs;
      if (isLate) endedMs = Math.min(endedMs, nowMs);
      if (isLate || nowMs - sinceMs >= IDLE_LINGER_MS) {
        // Node takes a connection for idle as soon as `end` was called, however much a slow reader has yet to get.
        if (!this.#listExchanges().some((exchange) => exchange.isFlushing?.())) this.#closeIdle?.();
        for (const session of this.#sessions) session.close();
      }
      hasCut ||= isLate && this.#listExchanges().some((exchange) => !exchange.isEndless());
      if (isLate || nowMs - sinceMs >= STREAMS_MS) this.#end(isLate);
    };
    // Timers run before I/O, so a connection would look idle although its request has arrived.
    const timer = setInterval(() => setImmediate(sweep), IDLE_CHECK_MS);
    await closed.promise;
    clearInterval(timer);
    if (endedMs === Number.POSITIVE_INFINITY) return false;
    for (const carrier of this.#open.keys()) carrier.destroy();
    // This covers the connections from before the registration.
    this.#server.closeAllConnections?.();
    return hasCut;
  }

  #listExchanges(): Exchange[] {
    return [...this.#open].flatMap(([carrier, exchange]) => (exchange && !carrier.destroyed ? exchange : []));
  }

  /** Closing the port resets the connections in the kernel's backlog, of which Node may accept only one in each iteration. */
  async #acceptBacklog(): Promise<void> {
    const endMs = performance.now() + BACKLOG_MS;
    for (let before = -1; before !== this.#events && performance.now() < endMs;) {
      before = this.#events;
      // The first iteration may be past its poll already.
      await nextIteration();
      await nextIteration();
    }
  }

  #end(all: boolean): void {
    for (const [carrier, exchange] of this.#open) {
      if (!exchange || carrier.destroyed || !(all || exchange.isEndless())) continue;
      this.#open.set(carrier, undefined);
      exchange.end();
    }
  }
}

class Http1Exchange implements Exchange {
  readonly #request: IncomingMessage;
  readonly #response: ServerResponse;

  constructor(request: IncomingMessage, response: ServerResponse) {
    this.#request = request;
    this.#response = response;
  }

  /** An event stream that answers a POST is the result of a call, which its client would not repeat. */
  isEndless(): boolean {
    return this.#request.method === 'GET' && this.#isEventStream();
  }

  isFlushing(): boolean {
    return this.#response.writableEnded && this.#request.socket.writableLength > 0;
  }

  /** Any other body stays without its end, so that the client does not take a part for the whole. */
  end(): void {
    const response = this.#response;
    const { socket, httpVersionMinor } = this.#request;
    if (this.isEndless()) response.on('error', () => {}).end();
    // The application may still set headers, which would throw if the response had been used for this.
    else if (!response.headersSent && response.socket) hangUp(socket, UNAVAILABLE);
    // In HTTP/1.0 a body may end with its connection, so only a reset shows that the body is incomplete.
    else if (httpVersionMinor === 0) cut(socket);
    else hangUp(socket);
  }

  #isEventStream(): boolean {
    const response = this.#response;
    if (!response.headersSent || response.writableEnded) return false;
    const type = /^content-type: *(.*)/im.exec(readHead(response))?.[1] ?? response.getHeader('content-type');
    return EVENT_STREAM.test(String(type));
  }
}

function createUpgraded({ headers }: IncomingMessage, socket: Socket): Exchange {
  const isWebSocket = headers.upgrade?.toLowerCase() === 'websocket';
  const before = socket.bytesWritten;
  const end = () => {
    if (socket.bytesWritten === before) return hangUp(socket, UNAVAILABLE);
    if (!isWebSocket) return cut(socket);
    // Libraries write whole frames, but a proxy's pipe may be in the middle of one.
    hangUp(socket, socket.listenerCount('unpipe') === 0 ? GOING_AWAY : undefined);
  };
  return { isEndless: () => isWebSocket, end };
}

class Http2Exchange implements Exchange {
  readonly #stream: ServerHttp2Stream;
  readonly #headers: IncomingHttpHeaders;

  constructor(stream: ServerHttp2Stream, headers: IncomingHttpHeaders) {
    this.#stream = stream;
    this.#headers = headers;
  }

  isEndless(): boolean {
    return this.#headers[':method'] === 'GET' && this.#isEventStream();
  }

  end(): void {
    const stream = this.#stream;
    if (stream.closed) return;
    // The rest of the response waits for a slow reader, and the end of the stream would follow a part of it.
    if (stream.writableEnded) return void stream.on('error', () => {}).close(NGHTTP2_CANCEL);
    const isGrpc = /^application\/grpc($|[+;])/.test(this.#headers['content-type'] ?? '');
    stream.on('error', () => {});
    if (!stream.headersSent) {
      const grpc = { ':status': 200, 'content-type': 'application/grpc', ...GRPC_UNAVAILABLE };
      stream.respond(isGrpc ? grpc : { ':status': 503 }, { endStream: true });
      // Node's compatibility API would throw when the application sets a header.
      Object.defineProperty(stream, 'headersSent', { value: false });
    } else if (isGrpc) {
      stream.removeAllListeners('wantTrailers');
      stream.once('wantTrailers', () => stream.sendTrailers(GRPC_UNAVAILABLE)).end();
    } else if (this.isEndless()) stream.end();
    else return void stream.close(NGHTTP2_CANCEL);
    Object.assign(stream, { respond() {}, write: () => false, end: () => stream });
  }

  #isEventStream(): boolean {
    const sent = Object.entries(this.#stream.sentHeaders ?? {});
    return sent.some(
      ([name, value]) => name.toLowerCase() === 'content-type' && EVENT_STREAM.test(String(value)),
    );
  }
}

/** Resets a connection. Whatever the application writes afterwards is dropped. */
function cut(socket: Socket): void {
  socket.write = () => false;
  resetSocket(socket);
}

/** Sends the last bytes and closes this side. A write after that would destroy the socket, perhaps before they have left. */
function hangUp(socket: Socket, last: Uint8Array | string = ''): void {
  if (socket.writable) socket.end(last);
  socket.write = () => false;
  setTimeout(() => socket.destroy(), HANG_UP_MS).unref();
}

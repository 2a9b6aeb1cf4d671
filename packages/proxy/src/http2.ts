/** Serves HTTP/2 without TLS, as gRPC's clients speak it. */
import type { Socket } from 'node:net';
import { RelayedBody } from '@muster/calls';
import {
  DEFAULT_LIMITS,
  encodeHeaders,
  Http2Code,
  type RequestListener,
  ServerConnection,
  type ServerStream,
} from '@muster/http2';
import { type Exchange, type Head, splitHeaders } from './exchange.ts';
import { countChunk } from './garbage.ts';
import { PATIENCE_MS } from './http1.ts';

const STREAMS_MAX = 10_000;
const NO_TRAILERS: readonly string[] = [];

/** Calls `handle` for each request on `socket`, from which the connection's preface must not have been consumed. */
export function serveHttp2(socket: Socket, handle: (exchange: Exchange) => void): void {
  new ServerConnection(socket, {
    ...DEFAULT_LIMITS,
    concurrentStreams: STREAMS_MAX,
    prefaceTimeoutMs: PATIENCE_MS,
    onStream: (stream) => handle(new Http2Exchange(stream)),
  });
  socket.resume();
}

class Http2Exchange implements Exchange {
  readonly method: string;
  readonly target: string;
  readonly headers: string[];
  readonly parsedHeaders: Head['parsedHeaders'];
  readonly body: RelayedBody | null;
  trailers = NO_TRAILERS;
  readonly isHttp2 = true;
  isOver = false;
  hasResponded = false;
  onCancel: Exchange['onCancel'];
  onDrain: Exchange['onDrain'];
  readonly #stream: ServerStream;

  constructor(stream: ServerStream) {
    this.#stream = stream;
    this.method = stream.headers[':method'] as string;
    this.target = stream.headers[':path'] ?? '';

    const { headers, parsedHeaders } = splitHeaders(listRegularHeaders(stream));
    parsedHeaders.host = stream.headers[':authority'] ?? parsedHeaders.host ?? '';
    this.headers = headers;
    this.parsedHeaders = parsedHeaders;

    this.body = stream.isInputComplete ? null : new RelayedBody(stream);
    stream.listener = new ExchangeListener(this);
  }

  respond(status: number, { headers }: Head): void {
    if (this.isOver) return;
    this.#stream.respond(encodeHeaders([':status', String(status)], headers));
    this.hasResponded = status >= 200;
  }

  write(chunk: Buffer): boolean {
    return this.isOver || this.method === 'HEAD' || this.#stream.write(chunk);
  }

  end(trailers: readonly string[]): void {
    if (this.isOver) return;
    const fields = trailers.length > 0 ? encodeHeaders([], trailers) : undefined;
    this.isOver = true;
    this.#stream.end(fields);
    this.body?.discard();
  }

  destroy(rstCode: number = Http2Code.INTERNAL_ERROR): void {
    this.#stream.reset(rstCode);
  }
}

/** Passes the events of a client's stream to its exchange. */
class ExchangeListener implements RequestListener {
  readonly #exchange: Http2Exchange;

  constructor(exchange: Http2Exchange) {
    this.#exchange = exchange;
  }

  onData(chunk: Buffer): void {
    countChunk(chunk);
    if (!this.#exchange.isOver) this.#exchange.body?.push(chunk);
  }

  onTrailers(trailers: string[]): void {
    this.#exchange.trailers = trailers;
  }

  onEnd(): void {
    this.#exchange.body?.end();
  }

  onDrain(): void {
    this.#exchange.onDrain?.();
  }

  /** The rest of the request is read and dropped, because some clients discard a response if a reset follows. */
  onEarlyResponse(): void {}

  onClose(): void {
    if (this.#exchange.isOver) return;
    this.#exchange.isOver = true;
    this.#exchange.onCancel?.();
  }
}

/** HTTP/2 may split the cookies over several headers, but HTTP/1.1 allows only one. */
function listRegularHeaders({ rawHeaders, headers }: ServerStream): string[] {
  const list: string[] = [];
  for (let i = 0; i < rawHeaders.length; i += 2) {
    const name = rawHeaders[i] as string;
    if (!name.startsWith(':') && name !== 'cookie') list.push(name, rawHeaders[i + 1] as string);
  }
  if (headers.cookie) list.push('cookie', headers.cookie);
  return list;
}

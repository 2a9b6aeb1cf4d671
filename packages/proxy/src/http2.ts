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
  shutDown,
} from '@muster/http2';
import { type Exchange, type MessageHead, ProxyRefusal, splitHeaders } from './exchange.ts';
import { PATIENCE_MS } from './http1.ts';
import { sendRefusal } from './responses.ts';
import type { ServedConnection } from './transfers/transfers.ts';

const STREAMS_MAX = 10_000;
/** A call that holds less than this is not worth charging to the budget of memory. */
const CHARGED_BYTES_MIN = 8 * 1024;
/** What a header's name or value takes in memory besides its text. */
const STRING_OVERHEAD_BYTES = 32;
const NO_TRAILERS: readonly string[] = [];

/** Calls `handle` for each request on `socket`, from which the connection's preface must not have been consumed. */
export function serveHttp2(socket: Socket, handle: (exchange: Exchange) => void): ServedConnection {
  const connection = new ServerConnection(socket, {
    ...DEFAULT_LIMITS,
    concurrentStreams: STREAMS_MAX,
    prefaceTimeoutMs: PATIENCE_MS,
    onStream(stream) {
      const exchange = new Http2Exchange(stream);
      exchange.charge();
      if (!exchange.isOver) handle(exchange);
    },
    onOversized(stream) {
      const refusal = new ProxyRefusal(
        431,
        'BAD_REQUEST',
        'the headers or the metadata of the request are too large',
      );
      sendRefusal(new Http2Exchange(stream), refusal);
    },
  });

  const served = {
    isResponding: false,
    isShuttingDown: false,
    drain() {
      if (!served.isShuttingDown) shutDown(connection);
      served.isShuttingDown = true;
    },
  };
  connection.on('busy', () => (served.isResponding = true));
  connection.on('idle', () => (served.isResponding = false));
  socket.resume();
  return served;
}

class Http2Exchange implements Exchange {
  readonly method: string;
  readonly target: string;
  readonly headers: string[];
  readonly parsedHeaders: MessageHead['parsedHeaders'];
  readonly body: RelayedBody | null;
  trailers = NO_TRAILERS;
  readonly isHttp2 = true;
  isOver = false;
  hasResponded = false;
  onCancel: Exchange['onCancel'];
  onDrain: Exchange['onDrain'];
  readonly #stream: ServerStream;
  readonly #headerBytes: number;
  #isCharged = false;

  constructor(stream: ServerStream) {
    this.#stream = stream;
    this.#headerBytes = measureHeaders(stream.rawHeaders);
    this.method = stream.headers[':method'] as string;
    this.target = stream.headers[':path'] ?? '';

    const { headers, parsedHeaders } = splitHeaders(listRegularHeaders(stream));
    parsedHeaders.host = stream.headers[':authority'] ?? parsedHeaders.host ?? '';
    this.headers = headers;
    this.parsedHeaders = parsedHeaders;

    this.body = stream.isInputComplete ? null : new RelayedBody(stream);
    stream.listener = new ExchangeListener(this);
  }

  /** Charges the client for what the call keeps of its request. The budget may reset the stream at once. */
  charge(): void {
    const bytes = this.#headerBytes + measureHeaders(this.trailers) + (this.body?.recordedBytes ?? 0);
    this.#isCharged ||= bytes >= CHARGED_BYTES_MIN;
    if (this.#isCharged) this.#stream.charge(bytes);
  }

  respond(status: number, { headers }: MessageHead): void {
    if (this.isOver) return;
    this.#stream.respond(encodeHeaders([':status', String(status)], headers));
    this.hasResponded = status >= 200;
  }

  write(chunk: Buffer): boolean {
    // The recording for a retry has been freed by now.
    if (this.#isCharged) this.charge();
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
    if (!this.#exchange.isOver) this.#exchange.body?.push(chunk);
    this.#exchange.charge();
  }

  onTrailers(trailers: string[]): void {
    this.#exchange.trailers = trailers;
    this.#exchange.charge();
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

/** A call keeps its headers twice: as text, and encoded for the instance. */
function measureHeaders(list: readonly string[]): number {
  let bytes = 0;
  for (const text of list) bytes += 2 * text.length + STRING_OVERHEAD_BYTES;
  return bytes;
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

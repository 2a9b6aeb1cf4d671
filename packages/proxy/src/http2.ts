/** Serves HTTP/2 without TLS, as gRPC's clients speak it. */
import { createServer, type IncomingHttpHeaders, type ServerHttp2Stream } from 'node:http2';
import type { Socket } from 'node:net';
import { groupHeaders, HTTP2_OPTIONS, HTTP2_WINDOW } from '@muster/calls';
import { type Exchange, type Head, splitHeaders } from './exchange.ts';
import { countChunks } from './garbage.ts';

const STREAMS_MAX = 10_000;

/** Calls `handle` for each request on `socket`, from which the connection's preface must not have been consumed. */
export function serveHttp2(socket: Socket, handle: (exchange: Exchange) => void): void {
  const settings = { ...HTTP2_OPTIONS.settings, maxConcurrentStreams: STREAMS_MAX };
  // Each connection gets its own server, which is cheap because the server never listens and only holds the options.
  const server = createServer({ ...HTTP2_OPTIONS, settings });
  server.on('session', (session) =>
    session.once('connect', () => session.destroyed || session.setLocalWindowSize(HTTP2_WINDOW)),
  );
  server.on(
    'stream',
    (stream: ServerHttp2Stream, pseudo: IncomingHttpHeaders, _flags: number, raw: string[]) =>
      handle(new Http2Exchange(stream, pseudo, raw)),
  );
  socket.allowHalfOpen = false;
  server.emit('connection', socket);
}

class Http2Exchange implements Exchange {
  readonly method: string;
  readonly target: string;
  readonly headers: string[];
  readonly parsedHeaders: Head['parsedHeaders'];
  readonly body: Exchange['body'];
  trailers: readonly string[] = [];
  readonly isHttp2 = true;
  isOver = false;
  hasResponded = false;
  onCancel: Exchange['onCancel'];
  onDrain: Exchange['onDrain'];
  readonly #stream: ServerHttp2Stream;
  /** The response's unsent headers. Headers with `grpc-status` are held until `end`, because gRPC expects their frame to end the stream. */
  #head: Record<string, unknown> | undefined;
  #responseTrailers: readonly string[] = [];

  constructor(stream: ServerHttp2Stream, pseudo: IncomingHttpHeaders, raw: readonly string[]) {
    this.#stream = stream;
    this.method = pseudo[':method'] as string;
    this.target = pseudo[':path'] ?? '';
    // HTTP/2 may split the cookies over several headers, but HTTP/1.1 allows only one. Node has joined them in `pseudo.cookie`.
    const fields = raw.filter((_, i) => !/^(?::|cookie$)/.test(raw[i - (i % 2)] as string));
    const { headers, parsedHeaders } = splitHeaders(
      pseudo.cookie ? [...fields, 'cookie', pseudo.cookie] : fields,
    );
    this.headers = headers;
    this.parsedHeaders = { ...parsedHeaders, host: pseudo[':authority'] ?? parsedHeaders.host ?? '' };
    this.body = stream.endAfterHeaders ? null : countChunks(stream.iterator({ destroyOnReturn: false }));
    stream.on('trailers', (_fields, _flags, list: string[]) => (this.trailers = list));
    const cancel = () => {
      if (this.isOver) return;
      this.isOver = true;
      this.onCancel?.();
    };
    stream.on('error', cancel).on('aborted', cancel).on('close', cancel);
    // The reset of another stream can emit `drain` inside undici's parser, which must not be entered again.
    stream.on('drain', () => process.nextTick(() => this.onDrain?.()));
  }

  get #isGone(): boolean {
    return this.isOver || this.#stream.closed || this.#stream.destroyed;
  }

  respond(status: number, { headers }: Head): void {
    if (this.#isGone) return;
    const head = { ...groupHeaders(headers), ':status': status };
    if (status < 200) return this.#stream.additionalHeaders(head);
    this.hasResponded = true;
    this.#head = head;
    if (!('grpc-status' in head)) this.#sendHead(false);
  }

  write(chunk: Buffer): boolean {
    if (this.#isGone) return true;
    this.#sendHead(false);
    // Node ends the response to a HEAD with its headers, so a body is dropped.
    return this.#stream.writableEnded || this.#stream.write(chunk);
  }

  end(trailers: readonly string[]): void {
    if (this.#isGone) return;
    const stream = this.#stream;
    this.#responseTrailers = trailers;
    this.#sendHead(trailers.length === 0);
    this.isOver = true;
    stream.end().resume();
  }

  destroy(rstCode?: number): void {
    if (rstCode) this.#stream.close(rstCode);
    if (!this.#isGone) this.#stream.destroy(new Error('the response was cut short'));
  }

  #sendHead(isAll: boolean): void {
    const stream = this.#stream;
    const head = this.#head;
    if (!head) return;
    this.#head = undefined;
    stream.once('wantTrailers', () => {
      try {
        stream.sendTrailers(groupHeaders(this.#responseTrailers));
      } catch (error) {
        stream.destroy(error as Error);
      }
    });
    try {
      stream.respond(head as never, { endStream: isAll, waitForTrailers: !isAll, sendDate: false } as never);
      // Node ends a response such as a 304 with its head, and the stream's closing is then no cancellation.
      if (stream.writableEnded) this.onCancel = undefined;
    } catch (error) {
      // Node refuses some headers, such as two of `ETag`.
      stream.destroy(error as Error);
    }
  }
}

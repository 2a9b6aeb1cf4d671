import { Readable } from 'node:stream';
import {
  type ClientConnection,
  type ClientStream,
  encodeHeaders,
  Http2Code,
  InvalidHeaderError,
  type ResponseListener,
} from '@muster/http2';
import { AnnouncedRequest } from './announced-request.ts';
import type { LegacyHandler } from './handler.ts';
import { readHeader, toBuffers } from './headers.ts';
import { createError, explainStreamFailure } from './http2-errors.ts';
import type { ProxyOptions } from './node-request.ts';
import { type BodySink, RelayedBody } from './relayed-body.ts';

/** The pseudo-headers that name an instance. A request's `Host` replaces the authority. */
export type Origin = { readonly scheme: string; readonly authority: string };

/** Runs one request on a stream, and passes the response to a handler of undici. An error that the handler throws fails the request. */
export class Http2Request implements ResponseListener, BodySink {
  readonly #options: ProxyOptions;
  readonly #handler: LegacyHandler;
  /** The request as tracers see it, if the process has any. */
  readonly #announced: AnnouncedRequest | undefined;
  #fields!: Buffer;
  #connection!: ClientConnection;
  #stream: ClientStream | undefined;
  /** The source of a body that is not in memory. */
  #source: RelayedBody | Readable | undefined;
  #trailers: string[] | undefined;
  #isOver = false;

  /** The request's headers must be a list of alternating names and values. */
  constructor(options: ProxyOptions, handler: LegacyHandler) {
    this.#options = options;
    this.#handler = handler;
    this.#announced = AnnouncedRequest.announce(options);
  }

  /** The size of the encoded headers. */
  get headerBytes(): number {
    return this.#fields.length;
  }

  /** Encodes the headers at once, because the call's next attempt changes their list. Returns false if the request has failed. */
  prepare({ scheme, authority }: Origin): boolean {
    const { method, path } = this.#options;
    const headers = this.#announced?.headers ?? (this.#options.headers as string[]);
    const host = readHeader(headers, 'host') || authority;
    try {
      this.#fields = encodeHeaders(
        [':method', method, ':scheme', scheme, ':authority', host, ':path', path],
        headers,
      );
    } catch (error) {
      this.fail(error);
    }
    return !this.#isOver;
  }

  send(connection: ClientConnection): void {
    const { method, body, upgrade } = this.#options;
    try {
      this.#handler.onConnect((reason) => this.#abort(reason));
      if (this.#isOver) return;
      if (upgrade)
        throw createError('UND_ERR_NOT_SUPPORTED', 'an instance that speaks only HTTP/2 takes no upgrade');

      this.#connection = connection;
      const request = { fields: this.#fields, hasBody: Boolean(body), isHead: method === 'HEAD' };
      this.#stream = connection.request(request, this);
      if (body) this.#upload(body);
    } catch (error) {
      this.fail(error);
    }
  }

  /** Ends the request with an error, unless it is over. A reset keeps the instance from taking a partial body for the whole. */
  fail(error: unknown): void {
    if (this.#isOver) return;
    this.#stopUpload();
    this.#stream?.reset(Http2Code.CANCEL);

    this.#announced?.announceFailure(error);
    const isInvalid = error instanceof InvalidHeaderError;
    this.#handler.onError(isInvalid ? createError('UND_ERR_INVALID_ARG', error.message) : (error as Error));
  }

  #abort(reason: Error | undefined): void {
    if (!this.#isOver) this.fail(reason ?? createError('UND_ERR_ABORTED', 'the request was aborted'));
  }

  #upload(body: unknown): void {
    if (body instanceof RelayedBody) {
      this.#source = body;
      body.attach(this);
    } else if (typeof body === 'string' || body instanceof Uint8Array) {
      this.write(toBuffer(body));
      this.end();
    } else {
      // This also checks the chunks' type, and reports a stream that closes before its end.
      const source = Readable.from(body as AsyncIterable<unknown>, { objectMode: false });
      this.#source = source;
      source.on('data', (chunk: Buffer) => this.write(chunk) || source.pause());
      source.on('end', () => this.end());
      source.on('error', (error) => this.fail(error));
    }
  }

  #stopUpload(): void {
    this.#isOver = true;
    if (this.#source instanceof RelayedBody) return this.#source.detach(this);
    if (!this.#source) return;

    const { body } = this.#options;
    this.#source.destroy();
    if (body instanceof Readable) body.destroy();
  }

  write(chunk: Buffer): boolean {
    return this.#isOver || (this.#stream as ClientStream).write(chunk);
  }

  end(): void {
    if (this.#isOver) return;
    try {
      const trailers = this.#options.getTrailers?.();
      this.#stream?.end(trailers?.length ? encodeHeaders([], trailers) : undefined);
    } catch (error) {
      this.fail(error);
    }
  }

  onDrain(): void {
    this.#source?.resume();
  }

  onHead(status: number, headers: string[]): void {
    const stream = this.#stream as ClientStream;
    this.#announced?.announceHead(status, headers);
    try {
      const hasRoom = this.#handler.onHeaders(status, this.#present(headers), () => stream.resume(), '');
      if (hasRoom === false && status >= 200) stream.pause();
    } catch (error) {
      this.fail(error);
    }
  }

  onData(chunk: Buffer): void {
    try {
      // Other calls' bytes lie beside the chunk, and a program may transfer or keep the whole buffer.
      const own = this.#options.isRelayed ? chunk : toBuffer(new Uint8Array(chunk));
      if (this.#handler.onData(own) === false) this.#stream?.pause();
    } catch (error) {
      this.fail(error);
    }
  }

  onTrailers(trailers: string[]): void {
    this.#trailers = trailers;
  }

  onEnd(): void {
    this.#announced?.announceEnd(this.#trailers ?? []);
    try {
      this.#handler.onComplete(this.#present(this.#trailers ?? []) as never);
    } catch (error) {
      return this.fail(error);
    }
    this.#stopUpload();

    const stream = this.#stream as ClientStream;
    if (stream.isOutputEnded) return;
    // A server of Node closes a connection with many resets. A gRPC call is over with its status, so its request may end in order.
    if (this.#options.scheme === 'grpc' && stream.unsentBytes === 0) stream.end();
    else stream.reset(Http2Code.CANCEL);
  }

  onClose(): void {
    if (this.#isOver) return;

    const stream = this.#stream as ClientStream;
    // The connection has reached a limit of the server, such as Node's `maxSessionMemory`, and further requests on it would fail too.
    if (stream.peerResetCode === Http2Code.ENHANCE_YOUR_CALM) this.#connection.drain();
    this.fail(explainStreamFailure(stream, this.#connection));
  }

  #present(headers: string[]): Buffer[] {
    return this.#options.isRelayed ? (headers as never) : toBuffers(headers);
  }
}

function toBuffer(body: string | Uint8Array): Buffer {
  return typeof body === 'string'
    ? Buffer.from(body)
    : Buffer.from(body.buffer, body.byteOffset, body.length);
}

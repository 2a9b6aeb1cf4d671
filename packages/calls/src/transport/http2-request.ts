import {
  type ClientConnection,
  type ClientStream,
  encodeHeaders,
  Http2Code,
  InvalidHeaderError,
  type ResponseListener,
} from '@muster/http2';
import type { Dispatcher } from 'undici';
import { AnnouncedRequest } from './announced-request.ts';
import { RequestController } from './handler.ts';
import { deductFromGrpcTimeout, readHeader, rewriteHeader, toBuffers } from './headers.ts';
import { createError, explainStreamFailure } from './http2-errors.ts';
import type { ProxiedRequestOptions } from './node-request.ts';
import { type BodySink, RelayedBody } from './relayed-body.ts';
import { type RequestContent, readContent } from './request-content.ts';
import { ResponseTimer } from './response-timer.ts';
import { StreamedBody } from './streamed-body.ts';

/** The pseudo-headers that name an instance. A request's `Host` replaces the authority. */
export type Http2Origin = { readonly scheme: string; readonly authority: string };

/** Runs one request on a stream, and passes the response to a handler of undici. An error that the handler throws fails the request. */
export class Http2Request implements ResponseListener, BodySink {
  readonly borrowsData = true;
  readonly #options: ProxiedRequestOptions;
  readonly #handler: Dispatcher.DispatchHandler;
  readonly #controller: RequestController;
  /** The request as tracers see it, if the process has any. */
  #announced: AnnouncedRequest | undefined;
  readonly #timer: ResponseTimer;
  #pseudoHeaders!: string[];
  #content!: RequestContent;
  #fields!: Buffer;
  #connection!: ClientConnection;
  #stream: ClientStream | undefined;
  /** The source of a body that is not in memory. */
  #source: RelayedBody | StreamedBody | undefined;
  #trailers: string[] | undefined;
  #hasHead = false;
  #isOver = false;

  /** The request's headers must be a list of alternating names and values. */
  constructor(options: ProxiedRequestOptions, handler: Dispatcher.DispatchHandler) {
    this.#options = options;
    this.#handler = handler;
    this.#controller = new RequestController(
      handler,
      (reason) => this.#abort(reason),
      () => this.#resume(),
    );
    this.#timer = new ResponseTimer(options, (error) => this.fail(error));
  }

  /** The size of the encoded headers. */
  get headerBytes(): number {
    return this.#fields.length;
  }

  /** Reads the options at once, because the call's next attempt changes the list of headers. Returns false if the request has failed. */
  prepare({ scheme, authority }: Http2Origin): boolean {
    const options = this.#options;
    try {
      const { path, body, headers: given } = options.isRelayed ? copyContent(options) : readContent(options);
      this.#announced = AnnouncedRequest.announce(options, path, given);
      const headers = this.#announced?.headers ?? given;
      const host = readHeader(headers, 'host') || authority;

      this.#content = { path, body, headers };
      this.#pseudoHeaders = [':method', options.method, ':scheme', scheme, ':authority', host, ':path', path];
      this.#fields = encodeHeaders(this.#pseudoHeaders, headers);
    } catch (error) {
      this.fail(error);
    }
    return !this.#isOver;
  }

  send(connection: ClientConnection): void {
    const { method, upgrade } = this.#options;
    const { body } = this.#content;
    try {
      this.#controller.reportStart();
      if (this.#isOver) return;
      if (upgrade)
        throw createError('UND_ERR_NOT_SUPPORTED', 'an instance that speaks only HTTP/2 takes no upgrade');

      this.#connection = connection;
      this.#deductWait();
      const request = { fields: this.#fields, hasBody: Boolean(body), isHead: method === 'HEAD' };
      this.#stream = connection.request(request, this);
      if (body) this.#upload(body);
      else this.#noteSent();
    } catch (error) {
      this.fail(error);
    }
  }

  /** `grpc-timeout` is the time that is left, so it must not include the wait for an instance or a connection. */
  #deductWait(): void {
    const { arrivedAtMs } = this.#options;
    const { headers } = this.#content;
    const waitedMs = arrivedAtMs === undefined ? 0 : performance.now() - arrivedAtMs;
    if (waitedMs < 1) return;

    rewriteHeader(headers, 'grpc-timeout', (value) => deductFromGrpcTimeout(value, waitedMs));
    this.#fields = encodeHeaders(this.#pseudoHeaders, headers);
  }

  /** Ends the request with an error, unless it is over. A reset keeps the instance from taking a partial body for the whole. */
  fail(error: unknown): void {
    if (this.#isOver) return;
    this.#stop();
    this.#stream?.reset(Http2Code.CANCEL);

    this.#announced?.announceFailure(error);
    const isInvalid = error instanceof InvalidHeaderError;
    this.#controller.reportError(
      isInvalid ? createError('UND_ERR_INVALID_ARG', error.message) : (error as Error),
    );
  }

  #abort(reason: Error | undefined): void {
    if (!this.#isOver) this.fail(reason ?? createError('UND_ERR_ABORTED', 'the request was aborted'));
  }

  #upload(body: unknown): void {
    if (body instanceof RelayedBody) {
      this.#source = body;
      body.attach(this);
    } else if (Buffer.isBuffer(body)) {
      this.write(body);
      this.end();
    } else {
      this.#source = new StreamedBody(body, this, (error) => this.fail(error));
    }
  }

  #stop(): void {
    this.#isOver = true;
    this.#timer.stop();
    this.#source?.detach(this);
  }

  /** As in undici, the time for the response's headers runs while the instance is waited for, and not while the body's source is. */
  #awaitHead(): void {
    if (!this.#hasHead && !this.#isOver) this.#timer.awaitHead();
  }

  #noteSent(): void {
    this.#awaitHead();
    this.#handler.onRequestSent?.();
  }

  write(chunk: Buffer): boolean {
    if (this.#isOver) return true;

    const hasRoom = (this.#stream as ClientStream).write(chunk);
    if (!hasRoom) this.#awaitHead();
    try {
      this.#handler.onBodySent?.(chunk);
    } catch (error) {
      this.fail(error);
    }
    return hasRoom;
  }

  end(): void {
    if (this.#isOver) return;
    try {
      const trailers = this.#options.getTrailers?.();
      this.#stream?.end(trailers?.length ? encodeHeaders([], trailers) : undefined);
      this.#noteSent();
    } catch (error) {
      this.fail(error);
    }
  }

  onDrain(): void {
    if (!this.#hasHead) this.#timer.stop();
    this.#source?.resume();
  }

  onHead(status: number, headers: string[]): void {
    this.#hasHead = status >= 200;
    if (this.#hasHead) this.#timer.awaitBody();
    this.#announced?.announceHead(status, headers);
    try {
      this.#controller.reportHead(status, this.#present(headers));
      if (this.#controller.paused && this.#hasHead) this.#pause();
    } catch (error) {
      this.fail(error);
    }
  }

  #pause(): void {
    this.#timer.stop();
    this.#stream?.pause();
  }

  #resume(): void {
    if (this.#hasHead && !this.#isOver) this.#timer.awaitBody();
    this.#stream?.resume();
  }

  onData(chunk: Buffer): void {
    this.#timer.awaitBody();
    try {
      // The chunk is borrowed. Its copy has a buffer to itself, because a program may transfer or keep the whole buffer.
      const own = this.#options.borrowsData ? chunk : Buffer.from(new Uint8Array(chunk).buffer);
      this.#controller.reportData(own);
      if (this.#controller.paused) this.#pause();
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
      this.#controller.reportEnd(this.#present(this.#trailers ?? []));
    } catch (error) {
      return this.fail(error);
    }
    this.#stop();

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

  #present(headers: string[]): Buffer[] | string[] {
    return this.#options.isRelayed ? headers : toBuffers(headers);
  }
}

/** A proxy's request is passed on as it has come. */
function copyContent({ path, headers, body }: ProxiedRequestOptions): RequestContent {
  return { path, headers: [...(headers as string[])], body: body as RequestContent['body'] };
}

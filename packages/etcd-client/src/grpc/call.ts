import { EventEmitter } from 'node:events';
import type { Timer } from '@muster/base';
import { GrpcCode } from '@muster/contract';
import { encodeFramed, type ProtoCodec } from '@muster/etcd';
import { MessageReader } from '@muster/etcd/message-reader';
import { type ClientConnection, type ClientStream, Http2Code, type ResponseListener } from '@muster/http2';
import { CallFailure, canceled, deadlineExceeded, undecodable } from './call-failure.ts';
import { findField, fromClosedStream, fromHttpStatus, readStatus } from './status.ts';
import { backgroundTimers } from './timers.ts';

/** A response is charged once it is complete, and to the client that has asked for it. */
const UNCHARGED = { hold: () => true };

type CallDescription<Request, Response> = {
  /** The encoded headers. */
  readonly head: Buffer;
  readonly request: ProtoCodec<Request>;
  /** Decodes one response. If it throws, the call fails. */
  readonly decode: (bytes: Uint8Array) => Response;
  /** The call fails after this many milliseconds, if they are given. */
  readonly timeoutMs: number | undefined;
};

/** A call ends with either `end` or `error`, which never comes from inside one of its methods. */
type CallEvents<Response> = {
  /** The response's headers have arrived, as alternating names and values. */
  head: [headers: readonly string[]];
  data: [response: Response];
  end: [];
  error: [failure: CallFailure];
};

/** One gRPC call of any kind. It takes requests before it has a stream, and ignores them once it is over. */
export class GrpcCall<Request, Response> extends EventEmitter<CallEvents<Response>> {
  readonly #description: CallDescription<Request, Response>;
  readonly #reader = new MessageReader(Number.POSITIVE_INFINITY, UNCHARGED, undefined);
  readonly #deadline: Timer | undefined;
  #stream: ClientStream | undefined;
  /** The requests that wait for the stream. */
  #unsent: Buffer[] = [];
  #hasAllRequests = false;
  /** The response's latest headers or trailers. The last ones have its status. */
  #fields: readonly string[] = [];
  #hasAllResponses = false;
  #isPaused = false;
  #isOver = false;

  constructor(description: CallDescription<Request, Response>) {
    super();
    this.#description = description;
    const { timeoutMs } = description;
    if (timeoutMs === undefined) return;

    const expire = () => this.fail(deadlineExceeded(this.#stream === undefined));
    if (timeoutMs > 0) this.#deadline = backgroundTimers.schedule(timeoutMs, expire);
    else expire();
  }

  /** Sends the call, unless it is over. `onClosed` is called when its stream has closed. */
  open(connection: ClientConnection, onClosed: () => void): void {
    if (this.#isOver) return;
    const request = { fields: this.#description.head, hasBody: true, isHead: false };
    this.#stream = connection.request(request, this.#createListener(onClosed));

    for (const frame of this.#unsent) this.#stream.write(frame);
    this.#unsent = [];
    if (this.#hasAllRequests) this.#stream.end();
  }

  write(request: Request): void {
    if (this.#isOver) return;
    try {
      const frame = encodeFramed(this.#description.request, request);
      if (this.#stream) this.#stream.write(frame);
      else this.#unsent.push(frame);
    } catch (thrown) {
      this.fail(
        new CallFailure(GrpcCode.INTERNAL, `the request cannot be encoded: ${(thrown as Error).message}`),
      );
    }
  }

  /** Sends the last request. */
  end(request: Request): void {
    this.write(request);
    this.#hasAllRequests = true;
    if (!this.#isOver) this.#stream?.end();
  }

  /** Stops `data` at once. Flow control passes the pause on to the server. */
  pause(): void {
    this.#isPaused = true;
    this.#stream?.pause();
  }

  resume(): void {
    this.#isPaused = false;
    this.#stream?.resume();
    queueMicrotask(() => this.#deliver());
  }

  cancel(): void {
    if (!this.#isOver) this.fail(canceled());
  }

  /** Ends the call with `failure`, and cancels it at the server. */
  fail(failure: CallFailure): void {
    this.#finish(failure);
  }

  #createListener(onClosed: () => void): ResponseListener {
    return {
      onHead: (status, headers) => this.#takeHead(status, headers),
      onData: (chunk) => {
        if (this.#isOver) return;
        this.#reader.push(chunk);
        this.#deliver();
      },
      onTrailers: (trailers) => {
        this.#fields = trailers;
      },
      onEnd: () => {
        this.#hasAllResponses = true;
        this.#deliver();
      },
      onDrain() {},
      onClose: () => {
        if (!this.#hasAllResponses && !this.#isOver)
          this.fail(fromClosedStream(this.#stream as ClientStream));
        onClosed();
      },
    };
  }

  #takeHead(status: number, headers: readonly string[]): void {
    if (status < 200) return;
    this.#fields = headers;
    if (status === 200 || findField(headers, 'grpc-status') !== undefined) this.emit('head', headers);
    else this.fail(fromHttpStatus(status));
  }

  /** Emits the responses that have arrived, and after the last one the status. */
  #deliver(): void {
    while (!this.#isPaused && !this.#isOver) {
      const response = this.#readResponse();
      if (response !== undefined) this.emit('data', response);
      else if (this.#hasAllResponses) this.#finish(this.#readOutcome());
      else return;
    }
  }

  #readResponse(): Response | undefined {
    try {
      const bytes = this.#reader.next();
      return bytes && this.#description.decode(bytes);
    } catch (thrown) {
      this.fail(undecodable(thrown));
      return undefined;
    }
  }

  #readOutcome(): CallFailure | undefined {
    const failure = readStatus(this.#fields);
    if (failure || this.#reader.whole) return failure;
    return new CallFailure(GrpcCode.UNAVAILABLE, 'Call ended within a message');
  }

  #finish(failure: CallFailure | undefined): void {
    if (this.#isOver) return;
    this.#isOver = true;
    if (this.#deadline) backgroundTimers.cancel(this.#deadline);
    this.#unsent = [];
    this.#reader.release();
    if (this.#stream) leaveStream(this.#stream);
    queueMicrotask(() => (failure ? this.emit('error', failure) : this.emit('end')));
  }
}

/** Resets a stream only if it cannot end in order, because servers limit the rate of resets. */
function leaveStream(stream: ClientStream): void {
  if (stream.isInputComplete && !stream.isOutputEnded) stream.end();
  if (stream.isInputComplete && stream.isOutputComplete) stream.resume();
  else stream.reset(Http2Code.CANCEL);
}

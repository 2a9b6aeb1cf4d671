import { getScheduler, whileWanted } from '@muster/admission';
import type { Steps } from '@muster/base';
import { GrpcCode } from '@muster/contract';
import { chargedRoute } from '../charged-route.ts';
import { callWhenDecoded, LONG_REQUEST_BYTES } from '../messages/incremental-decoding.ts';
import { GrpcStatus } from '../messages/status.ts';
import { encodeFramed, framed } from '../protobuf/codec.ts';
import type { UnaryRoute } from '../routes.ts';
import { decodeFailure, type MessageReader, wholeMessage } from './message-reader.ts';
import { begin, finish, refuse } from './reply.ts';
import { type CallHost, type CallStart, ServerCall } from './server-call.ts';

/** A call with one request and one response. */
export class UnaryServerCall extends ServerCall {
  readonly #unary: UnaryRoute;
  /** Created only if the request arrives in pieces or compressed. */
  #reader: MessageReader | undefined;
  /** True once the request has arrived, even if it is still being decompressed. */
  #hasRequest = false;
  readonly #gzip: boolean;

  constructor(host: CallHost, route: UnaryRoute, start: CallStart) {
    super(host, route.method, start);
    this.#unary = route;
    this.#gzip = start.gzip;
  }

  stop(): void {}

  onDrain(): void {}

  protected sendError(status: GrpcStatus): void {
    refuse(this.stream, status);
  }

  protected release(): void {
    this.#reader?.release();
  }

  /** Reads the one request of the call and ignores any input after it. */
  onData(chunk: Buffer): void {
    if (this.#hasRequest || this.aborted) return;
    this.connection.heard();
    // Nearly all requests arrive in a single chunk.
    const whole = this.#reader === undefined ? wholeMessage(chunk, this.host.limits.messageBytes) : undefined;
    if (whole === undefined) {
      this.#reader ??= this.openReader(this.#gzip, () => this.#read());
      this.#reader.push(chunk);
    }
    this.#read(whole);
  }

  #read(whole?: Uint8Array): void {
    if (this.aborted) return;
    try {
      const message = whole ?? this.#reader?.next();
      this.#hasRequest = message !== undefined || this.#reader?.unread === true;
      if (message === undefined) return this.#hasRequest ? this.#reader?.keep() : undefined;
      this.#reader?.release();
      this.noteReceived(message.length);
      this.#ask(message);
    } catch (thrown) {
      this.fail(thrown);
    }
  }

  #ask(message: Uint8Array): void {
    const { length } = message;
    const codec = this.#unary.method.request;
    const steps =
      length < LONG_REQUEST_BYTES ? undefined : codec.readInSteps?.(message, this.host.limits.txnItems);
    const call = (request: unknown) => this.#call(request, length);
    let answer: Promise<unknown>;
    if (steps !== undefined) {
      answer = callWhenDecoded(
        getScheduler(this.host.clock),
        { steps: withStatus(steps), length },
        this,
        call,
      );
    } else {
      let request: unknown;
      try {
        request = codec.read(message);
      } catch (thrown) {
        return this.fail(decodeFailure(thrown, true));
      }
      answer = call(request);
    }
    answer.then(
      (response) => this.#answer(response),
      (thrown) => this.fail(thrown),
    );
  }

  #call(request: unknown, length: number): Promise<unknown> {
    this.isRepeatable = this.#unary.method.repeatable(request);
    const route = chargedRoute(this.#unary, length, this.host.budget, this.connection.clientId);
    return route.call(request, this.options);
  }

  #answer(response: unknown): void {
    if (this.aborted) return;
    const codec = this.#unary.method.response;
    try {
      const steps = codec.inSteps?.(response);
      if (steps === undefined) return this.#send([encodeFramed(codec, response)]);
      const parts = getScheduler(this.host.clock).run(whileWanted(framed(steps), this), this);
      if (!(parts instanceof Promise)) return this.#send(parts);
      parts.then(
        (all) => this.#send(all),
        (thrown) => this.fail(thrown),
      );
    } catch (thrown) {
      this.fail(thrown);
    }
  }

  /** `parts` are the response's buffers, including its prefix. */
  #send(parts: readonly Buffer[]): void {
    if (this.aborted) return;
    const length = parts.reduce((sum, part) => sum + part.length, 0);
    this.conclude(GrpcCode.OK);
    this.noteSent(length);
    const { stream } = this;
    begin(stream, this.epoch);
    for (const part of parts) stream.write(part);
    finish(stream);
    if (length > SHORT_ANSWER_BYTES && !stream.closed) this.holdUnsent(length);
  }

  onEnd(): void {
    if (this.#hasRequest || this.aborted) return;
    const text = this.#reader?.whole !== false ? 'EOF' : 'unexpected EOF';
    this.fail(new GrpcStatus(GrpcCode.INTERNAL, text));
  }
}

function* withStatus(decoding: Steps<unknown>): Steps<unknown> {
  try {
    return yield* decoding;
  } catch (thrown) {
    throw decodeFailure(thrown, true);
  }
}

/** Responses up to this length are not charged to the budget, because the open call itself takes more memory. */
const SHORT_ANSWER_BYTES = 1024;

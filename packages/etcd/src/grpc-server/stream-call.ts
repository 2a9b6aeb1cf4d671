import { type BudgetShare, keyCharge } from '@muster/admission';
import { GrpcCode, KvError } from '@muster/contract';
import type { GrpcStatus } from '../messages/status.ts';
import type { StreamRoute } from '../routes.ts';
import type { StreamMethod } from '../rpc/methods.ts';
import type { CallStream, StreamSession } from '../streams/session.ts';
import { decodeFailure, type MessageReader } from './message-reader.ts';
import { begin, finish, refuse } from './reply.ts';
import { type CallHost, type CallStart, ServerCall } from './server-call.ts';

/** A streaming call. It passes requests to its session one at a time, no faster than the session accepts them. */
export class StreamCall extends ServerCall implements CallStream<Buffer> {
  readonly #session: StreamSession<Uint8Array>;
  readonly #reader: MessageReader;
  #inputEnded = false;
  #begun = false;
  #full = false;
  #retained: BudgetShare | undefined;
  /** The charge for the request of a server stream. */
  #requestBytes: number | undefined;

  constructor(host: CallHost, route: StreamRoute<Uint8Array, Buffer, StreamMethod>, start: CallStart) {
    super(host, route.method, start);
    this.#reader = this.openReader(start.gzip, () => this.resumeInput());
    this.#session = route.open(this);
  }

  send(frame: Buffer): boolean {
    if (this.aborted) return true;
    if (!this.#begun) begin(this.stream, this.epoch);
    this.#begun = true;
    this.noteSent(frame.length);
    if (this.stream.write(frame)) return !this.#full;
    const { limits, budget } = this.host;
    const waiting = this.stream.unsentBytes;
    this.holdUnsent(waiting);
    if (waiting >= limits.streamBufferBytes || budget.crowded) this.#full = true;
    return !this.#full;
  }

  end(error?: GrpcStatus): void {
    if (error !== undefined) return this.fail(error);
    if (this.aborted) return;
    this.conclude(GrpcCode.OK);
    if (!this.#begun) begin(this.stream, this.epoch);
    finish(this.stream);
    this.holdUnsent(this.stream.unsentBytes);
  }

  retain(bytes: number): boolean {
    if (this.aborted) return false;
    const total = (this.#requestBytes ?? 0) + bytes;
    if (total > 0) this.#retained ??= this.share();
    this.#retained?.hold(total);
    return !this.aborted;
  }

  stop(): void {
    this.fail(new KvError('STOPPED'));
  }

  protected sendError(status: GrpcStatus): void {
    if (!this.#begun) refuse(this.stream, status);
    else finish(this.stream, status);
  }

  protected release(): void {
    this.#reader.release();
    this.#retained?.hold(0);
    this.#session.close();
    // The rest of the input is dropped while the response's end waits for the client.
    this.stream.resume();
  }

  onEnd(): void {
    this.#inputEnded = true;
    this.resumeInput();
  }

  onData(chunk: Buffer): void {
    if (this.aborted) return;
    this.connection.heard();
    this.#reader.push(chunk);
    this.resumeInput();
  }

  resumeInput(): void {
    try {
      while (!this.aborted && this.#session.ready) {
        const message = this.#reader.next();
        if (message === undefined) break;
        this.noteReceived(message.length);
        // A server stream keeps its first request and ignores the others.
        if (this.#session.single && this.#requestBytes === undefined) {
          this.#requestBytes = keyCharge(message.length);
          if (!this.retain(0)) return;
        }
        this.#session.message(message);
      }
    } catch (thrown) {
      const error = decodeFailure(thrown, this.#session.single === true);
      if (this.#session.inputFailed) this.#session.inputFailed(error);
      else this.fail(error);
    }
    if (this.aborted) return;
    // The stream is paused while requests wait for the session.
    if (this.#reader.unread) {
      this.stream.pause();
      this.#reader.keep();
    } else if (this.#inputEnded) this.#session.inputEnded();
    else this.stream.resume();
  }

  onDrain(): void {
    this.holdUnsent(0);
    if (!this.#full) return;
    this.#full = false;
    if (!this.aborted) this.#session.room();
  }
}

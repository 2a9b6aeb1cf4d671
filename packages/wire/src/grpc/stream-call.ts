import { type BudgetShare, keyCharge, type Timer } from '@muster/base';
import { GrpcCode, KvError } from '@muster/contract';
import type { CallStream, GrpcStatus, StreamRoute, StreamSession } from '@muster/etcd';
import { decodeFailure, MessageReader } from './message-reader.ts';
import { begin, finish, refuse } from './reply.ts';
import { type CallHost, type CallStart, ServerCall } from './server-call.ts';

/** A streaming call. It passes requests to its session one at a time, no faster than the session accepts them. */
export class StreamCall extends ServerCall implements CallStream<Buffer> {
  readonly #session: StreamSession<Uint8Array>;
  readonly #reader: MessageReader;
  #inputEnded = false;
  #begun = false;
  #full = false;
  /** Accounts for the input that HTTP/2 buffers while the stream is paused, up to the stream's window. */
  readonly #unread: BudgetShare;
  #retained: BudgetShare | undefined;
  #pausedLook: Timer | undefined;

  constructor(host: CallHost, route: StreamRoute<Uint8Array, Buffer>, start: CallStart) {
    super(host, route.method, start);
    this.#reader = new MessageReader(host.limits.messageBytes, this.share(), start.gzip);
    this.#unread = this.share();
    this.#session = route.open(this);
    this.stream.on('data', (chunk: Buffer) => this.#take(chunk));
    this.stream.once('end', () => {
      this.#inputEnded = true;
      this.resumeInput();
    });
    this.stream.on('drain', () => this.#drained());
  }

  send(frame: Buffer): boolean {
    if (this.over || this.stream.destroyed) return true;
    if (!this.#begun) begin(this.stream, this.epoch);
    this.#begun = true;
    this.connection.sent();
    this.noteSent(frame.length);
    // Node emits `drain` only after a write has returned false.
    if (this.stream.write(frame)) return !this.#full;
    const { limits, budget } = this.host;
    const waiting = this.stream.writableLength;
    this.holdUnsent(waiting);
    if (waiting >= limits.streamBufferBytes || budget.crowded) this.#full = true;
    return !this.#full;
  }

  end(error?: GrpcStatus): void {
    if (error !== undefined) return this.fail(error);
    if (this.over) return;
    this.conclude(GrpcCode.OK);
    this.connection.sent();
    if (this.stream.destroyed) return;
    if (!this.#begun) begin(this.stream, this.epoch);
    finish(this.stream);
  }

  retain(bytes: number): boolean {
    if (bytes > 0) this.#retained ??= this.share();
    this.#retained?.hold(bytes);
    return !this.over;
  }

  stop(): void {
    this.fail(new KvError('STOPPED'));
  }

  protected sendError(status: GrpcStatus): void {
    if (!this.#begun) refuse(this.stream, status);
    else if (!this.stream.destroyed) finish(this.stream, status);
  }

  protected release(): void {
    this.#reader.release();
    this.#unread.hold(0);
    this.#retained?.hold(0);
    if (this.#pausedLook !== undefined) this.host.clock.cancel(this.#pausedLook);
    this.#session.close();
    // Unread input would keep the stream open, and with it the connection.
    this.stream.resume();
  }

  #take(chunk: Buffer): void {
    if (this.over) return;
    this.connection.heard();
    this.#reader.push(chunk);
    this.resumeInput();
  }

  resumeInput(): void {
    try {
      while (!this.over && this.#session.ready) {
        const message = this.#reader.next();
        if (message === undefined) break;
        this.noteReceived(message.length);
        // A server stream keeps its first request and ignores the others.
        const isKept = this.#session.single && this.#retained === undefined;
        if (isKept && !this.retain(keyCharge(message.length))) return;
        this.#session.message(message);
      }
    } catch (thrown) {
      return this.fail(decodeFailure(thrown, this.#session.single === true));
    }
    if (this.over) return;
    // The stream is paused while requests wait for the session.
    if (this.#reader.unread) this.#pause();
    else if (this.#inputEnded) this.#session.inputEnded();
    else if (this.stream.isPaused()) this.stream.resume();
  }

  #pause(): void {
    this.stream.pause();
    this.#pausedLook ??= this.host.clock.schedule(PAUSED_LOOK_MS, () => {
      this.#pausedLook = undefined;
      const paused = !this.over && this.stream.isPaused();
      this.#unread.hold(paused ? this.stream.readableLength : 0);
      if (paused) this.#pause();
    });
  }

  #drained(): void {
    this.holdUnsent(0);
    if (!this.#full) return;
    this.#full = false;
    if (!this.over) this.#session.room();
  }
}

/** How often the buffered input of a paused stream is measured. */
const PAUSED_LOOK_MS = 250;

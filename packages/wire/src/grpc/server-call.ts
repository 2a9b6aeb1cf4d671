import { constants, type ServerHttp2Stream } from 'node:http2';
import type { BudgetShare, ByteBudget, Clock, Shares, Timer } from '@muster/base';
import { GrpcCode, KvError } from '@muster/contract';
import {
  FRAME_BYTES,
  type GrpcObserver,
  GrpcStatus,
  type Method,
  statusOf,
  tooManyRequests,
} from '@muster/etcd';
import type { Caller, CallOptions } from '@muster/kv';
import type { GrpcConnection } from './connection.ts';
import type { GrpcLimits } from './grpc-limits.ts';

/** What every call needs of its server. */
export type CallHost = {
  readonly clock: Clock;
  readonly limits: GrpcLimits;
  /** Of messages of which a part has come, and answers that have not gone out. */
  readonly budget: ByteBudget;
  readonly observer: GrpcObserver | undefined;
  /** Of the store that answers, where it has one. */
  readonly epoch: () => string | undefined;
  /** Every call whose stream is open. */
  readonly calls: Set<ServerCall>;
  /** How many of them each address has. */
  readonly shares: Shares;
  /** Of what is not the request's fault: a bug, a failure of the store, a full disk. */
  readonly onFault: (error: KvError, path: string) => void;
};

export type CallStart = {
  readonly stream: ServerHttp2Stream;
  readonly connection: GrpcConnection;
  readonly options: CallOptions;
  /** As the client's metadata has it. */
  readonly clientVersion: string | undefined;
  readonly wantsEpoch: boolean;
  /** Messages may be compressed with it. Answers never are: that is each side's own choice. */
  readonly gzip: boolean;
};

const TOO_MUCH = tooManyRequests();
const DEADLINE = new GrpcStatus(GrpcCode.DEADLINE_EXCEEDED, 'context deadline exceeded');

/**
 * What calls of either kind have in common: they end once, by an answer, by their deadline, or because the client is
 * gone; and they are counted.
 */
export abstract class ServerCall implements Caller {
  protected readonly stream: ServerHttp2Stream;
  protected readonly host: CallHost;
  readonly connection: GrpcConnection;
  readonly options: CallOptions;
  readonly #method: Method;
  readonly #startedMs: number;
  readonly #wantsEpoch: boolean;
  readonly #abort: AbortController | undefined;
  #unsent: BudgetShare | undefined;
  #deadline: Timer | undefined;
  #over = false;

  constructor(host: CallHost, method: Method, start: CallStart) {
    const { stream, connection, options, clientVersion } = start;
    this.host = host;
    this.#wantsEpoch = start.wantsEpoch;
    this.#method = method;
    this.stream = stream;
    this.connection = connection;
    this.#startedMs = host.clock.nowMs();
    this.#abort = method.duration === 'brief' ? undefined : new AbortController();
    const signal = this.#abort?.signal;
    this.options = signal === undefined ? { ...options, caller: this } : { ...options, caller: this, signal };
    connection.callOpened();
    host.observer?.grpcStarted(method, clientVersion);
    if (options.timeoutMs !== undefined) {
      this.#deadline = host.clock.schedule(options.timeoutMs, () => this.#expire());
    }
    host.calls.add(this);
    host.shares.take(connection.source);
    // A stream that is reset is closed only after what came before has been read, for which the call may never be ready.
    stream.on('aborted', () => this.#gone());
    stream.on('close', () => this.#gone());
    // Of a reset without an error that comes while the answer goes out, Node says only that the input has ended.
    stream.on('end', () => {
      if (stream.closed) stream.destroy();
    });
  }

  /** Counts bytes that are held for this call, until it is cut. */
  protected share(): BudgetShare {
    const { source, session } = this.connection;
    return this.host.budget.share({ address: source ?? '', connection: session }, () => this.#cut());
  }

  /** Notes a message from the client, which is so long without its prefix. */
  protected noteReceived(bytes: number): void {
    this.host.observer?.grpcReceived?.(this.#method, bytes + FRAME_BYTES);
  }

  /** Notes a message to the client, which is so long with its prefix. */
  protected noteSent(bytes: number): void {
    this.host.observer?.grpcSent?.(this.#method, bytes);
  }

  /** What is read for an answer counts like one that waits, until that is sent. */
  hold(bytes: number): void {
    if (!this.#over) this.holdUnsent(bytes);
  }

  /** So many bytes of answers wait for the client. */
  protected holdUnsent(bytes: number): void {
    if (bytes > 0) this.#unsent ??= this.share();
    this.#unsent?.hold(bytes);
  }

  get address(): string | undefined {
    return this.connection.source;
  }

  get over(): boolean {
    return this.#over;
  }

  /** What the client is told with the first headers; `undefined` for etcd's clients. */
  protected get epoch(): string | undefined {
    return this.#wantsEpoch ? this.host.epoch() : undefined;
  }

  /** The server stops: streams end, calls with one answer may finish. */
  abstract stop(): void;

  /** Sends the end of a call that failed. */
  protected abstract sendError(status: GrpcStatus): void;
  /** Everything held is released; nothing is sent any more. */
  protected abstract release(): void;

  fail(thrown: unknown): void {
    if (this.#over) return;
    const status = statusOf(thrown);
    if (status.fault !== undefined) this.host.onFault(status.fault, this.#method.path);
    this.conclude(status.code);
    this.sendError(status);
    this.connection.sent();
  }

  /** Notes that the call is over; what is sent for its end is sent right after. */
  protected conclude(code: number): void {
    if (this.#over) return;
    this.#over = true;
    if (this.#deadline !== undefined) this.host.clock.cancel(this.#deadline);
    this.connection.callClosed();
    this.holdUnsent(0);
    const seconds = (this.host.clock.nowMs() - this.#startedMs) / 1000;
    this.host.observer?.grpcHandled(this.#method, code, seconds);
    this.release();
  }

  #cut(): void {
    this.fail(TOO_MUCH);
    // What waits goes with its stream alone.
    const { stream } = this;
    if (!stream.destroyed && stream.writableLength > 0) stream.close(constants.NGHTTP2_ENHANCE_YOUR_CALM);
  }

  #expire(): void {
    this.#deadline = undefined;
    if (this.#over) return;
    this.fail(DEADLINE);
    this.#abort?.abort(new KvError('DEADLINE'));
  }

  #gone(): void {
    if (this.host.calls.delete(this)) this.host.shares.leave(this.connection.source);
    this.holdUnsent(0);
    if (this.#over) return;
    this.conclude(GrpcCode.CANCELLED);
    this.#abort?.abort(new KvError('CANCELED'));
  }
}

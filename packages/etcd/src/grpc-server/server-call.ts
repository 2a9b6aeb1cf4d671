import type { BudgetShare, Limiter, MemoryBudget, RunQueue } from '@muster/admission';
import type { Clock, Timer } from '@muster/base';
import { GrpcCode, isRefusal, KvError } from '@muster/contract';
import { Http2Code, type RequestListener, type ServerStream } from '@muster/http2';
import type { Caller, EtcdCallOptions } from '@muster/kv';
import { evicted, GrpcStatus, toGrpcStatus } from '../messages/status.ts';
import { FRAME_BYTES } from '../protobuf/codec.ts';
import type { StreamMethod } from '../rpc/methods.ts';
import type { GrpcObserver } from '../rpc/observer.ts';
import type { GrpcConnection } from './connection.ts';
import type { GrpcLimits } from './grpc-limits.ts';
import type { Gunzipper } from './gunzipper.ts';
import { MessageReader } from './message-reader.ts';

/** The state that a server shares with its calls. */
export type CallHost = {
  readonly clock: Clock;
  readonly limits: GrpcLimits;
  /** Accounts for partly received requests and unsent responses. */
  readonly budget: MemoryBudget;
  readonly gunzipper: Gunzipper;
  readonly observer: GrpcObserver | undefined;
  /** Returns the store's epoch, if it has one. */
  readonly epoch: () => string | undefined;
  /** Every call whose stream is open. */
  readonly calls: Set<ServerCall>;
  /** Counts the open calls per client address. */
  readonly limiter: Limiter;
  /** Paces the ends of calls, because a client can give all of them the same deadline. */
  readonly expiries: RunQueue;
  /** Receives failures of the server itself: a bug, a storage error, a full disk. */
  readonly onFault: (error: KvError, path: string) => void;
};

export type CallStart = {
  readonly stream: ServerStream;
  readonly connection: GrpcConnection;
  readonly options: EtcdCallOptions;
  /** The API version from the client's metadata. */
  readonly clientVersion: string | undefined;
  readonly wantsEpoch: boolean;
  /** True if requests can be compressed. Responses never are, which gRPC permits. */
  readonly gzip: boolean;
};

const DEADLINE = new GrpcStatus(GrpcCode.DEADLINE_EXCEEDED, 'context deadline exceeded');

/**
 * The base of unary and streaming calls. It reports to the metrics, and ends the call exactly once: with a response, at
 * the deadline, or when the client is gone.
 */
export abstract class ServerCall implements Caller, RequestListener {
  protected readonly stream: ServerStream;
  protected readonly host: CallHost;
  readonly connection: GrpcConnection;
  readonly options: EtcdCallOptions;
  /** False once the store has been given a request that must not be sent twice. */
  protected isRepeatable = true;
  readonly #method: StreamMethod;
  readonly #startedMs: number;
  readonly #wantsEpoch: boolean;
  readonly #abort: AbortController | undefined;
  #unsent: BudgetShare | undefined;
  #deadline: Timer | undefined;
  #over = false;

  constructor(host: CallHost, method: StreamMethod, start: CallStart) {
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
      this.#deadline = host.clock.schedule(options.timeoutMs, () =>
        host.expiries.submit(connection.clientId, () => this.#expire()),
      );
    }
    host.calls.add(this);
    host.limiter.take(connection.clientId.address);
    stream.listener = this;
  }

  /** Opens an account in the memory budget. The call fails if the budget evicts it. */
  protected share(): BudgetShare {
    return this.host.budget.share(this.connection.clientId, () => this.#cut());
  }

  /** `onReady` is called when the reader has a message that it could not return at once. */
  protected openReader(gzip: boolean, onReady: () => void): MessageReader {
    const { limits, gunzipper } = this.host;
    return new MessageReader(
      limits.messageBytes,
      this.share(),
      gzip ? { gunzipper, call: this, onReady } : undefined,
    );
  }

  /** Counts a request; `bytes` excludes the prefix. */
  protected noteReceived(bytes: number): void {
    this.host.observer?.grpcReceived?.(this.#method, bytes + FRAME_BYTES);
  }

  /** Counts a response; `bytes` includes the prefix. */
  protected noteSent(bytes: number): void {
    this.host.observer?.grpcSent?.(this.#method, bytes);
  }

  /** Charges the data that the store has read for this call as if it were an unsent response. */
  hold(bytes: number): void {
    if (!this.#over) this.holdUnsent(bytes);
  }

  /** Sets the number of response bytes that are charged to the client. */
  protected holdUnsent(bytes: number): void {
    if (bytes > 0) this.#unsent ??= this.share();
    this.#unsent?.hold(bytes);
  }

  get address(): string | undefined {
    return this.connection.clientId.address;
  }

  get aborted(): boolean {
    return this.#over;
  }

  /** The epoch for the response headers; `undefined` unless the client asked for it. */
  protected get epoch(): string | undefined {
    return this.#wantsEpoch ? this.host.epoch() : undefined;
  }

  abstract onData(chunk: Buffer): void;
  abstract onEnd(): void;
  abstract onDrain(): void;

  /** Called at shutdown. Streams end, while unary calls are allowed to finish. */
  abstract stop(): void;

  /** Sends the end of a call that failed. */
  protected abstract sendError(status: GrpcStatus): void;
  /** Releases everything that the call holds, without sending anything. */
  protected abstract release(): void;

  fail(thrown: unknown): void {
    if (this.#over) return;
    const status = toGrpcStatus(thrown);
    if (this.#wantsEpoch && needsDetail(thrown)) status.detail = thrown.detail;
    if (status.fault !== undefined) this.host.onFault(status.fault, this.#method.path);
    this.conclude(status.code);
    this.sendError(status);
    this.holdUnsent(this.stream.unsentBytes);
  }

  /** Marks the call as ended. The caller sends the final frames right afterwards. */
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
    const status = evicted(this.isRepeatable);
    if (this.stream.unsentBytes === 0) return this.fail(status);
    // Only closing the stream frees its unsent data.
    this.conclude(status.code);
    this.stream.reset(Http2Code.ENHANCE_YOUR_CALM);
  }

  #expire(): void {
    this.#deadline = undefined;
    if (this.#over) return;
    this.fail(DEADLINE);
    this.#abort?.abort(new KvError('DEADLINE'));
  }

  /** Tells a client that is still sending to stop. */
  onEarlyResponse(): void {
    this.stream.reset(Http2Code.NO_ERROR);
  }

  onClose(): void {
    if (this.host.calls.delete(this)) this.host.limiter.release(this.address);
    this.holdUnsent(0);
    if (this.#over) return;
    this.conclude(GrpcCode.CANCELLED);
    this.#abort?.abort(new KvError('CANCELED'));
  }
}

/** etcd's text for these errors does not say what the client has to do. */
function needsDetail(thrown: unknown): thrown is KvError {
  return thrown instanceof KvError && (isRefusal(thrown) || thrown.code === 'NOT_CAPABLE');
}

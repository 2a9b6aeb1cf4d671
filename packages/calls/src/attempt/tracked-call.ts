import { type CallStatus, classifyStatus, GrpcCode, isError } from '@muster/contract';
import type { Target } from '../pick/target.ts';
import type { Operation } from '../route/operation.ts';
import { LONG_MS } from './attempt.ts';
import type { CallClock } from './connect-timer.ts';
import { GRPC_STATUSES } from './response-progress.ts';
import type { TrafficMeter } from './traffic-meter.ts';

type Context = {
  readonly clock: CallClock;
  readonly meter: TrafficMeter | undefined;
  readonly target: Target | undefined;
  readonly operation: Operation;
  /** See `random` of `ReportRow`. */
  readonly isRandom: boolean;
};

/** A gRPC call of a client that connects by itself. It is timed as `ResponseProgress` times a call through the proxy. */
export class TrackedCall {
  readonly #context: Context;
  readonly #sinceMs: number;
  readonly #unwatch: (() => void) | undefined;
  /** These two times count from the call's start. */
  #headersMs: number | undefined;
  #firstMessageMs: number | undefined;
  #isStream = false;
  #isCounted = false;

  constructor(context: Context) {
    this.#context = context;
    this.#sinceMs = context.clock.nowMs();
    this.#unwatch = context.meter?.watch(() => this.#reportIfLong());
  }

  recordHeaders(): void {
    this.#headersMs = this.#elapsedMs;
  }

  /** Only a second message tells a stream from a unary call. */
  recordMessage(): void {
    this.#isStream = this.#firstMessageMs !== undefined;
    this.#firstMessageMs ??= this.#elapsedMs;
  }

  end(code: number): void {
    this.#unwatch?.();
    const isCancelled = code === GrpcCode.CANCELLED;
    const latencyMs = this.#measureLatencyMs(!isCancelled && code !== GrpcCode.DEADLINE_EXCEEDED);
    if (code === GrpcCode.OK) this.#context.operation.addLatency(latencyMs);

    this.#count(isCancelled ? 'cancelled' : (GRPC_STATUSES[code] ?? 'UNKNOWN'), latencyMs);
  }

  get #elapsedMs(): number {
    return this.#context.clock.nowMs() - this.#sinceMs;
  }

  /** A stream is timed to its headers. A call that stays open after one message may be a quiet stream, and is timed to that message. */
  #measureLatencyMs(isComplete: boolean): number {
    if (this.#firstMessageMs === undefined) return this.#elapsedMs;
    if (this.#isStream) return this.#headersMs ?? this.#firstMessageMs;
    return isComplete ? this.#elapsedMs : this.#firstMessageMs;
  }

  /** Counts a stream without waiting for its end, and a call that hangs. Returns whether it has. */
  #reportIfLong(): boolean {
    const excessMs = this.#elapsedMs - LONG_MS;
    const hasData = this.#firstMessageMs !== undefined;
    const isLong = hasData ? excessMs >= 0 : this.#context.operation.isOverdue(excessMs);
    if (!isLong) return false;

    if (hasData) this.#count('OK', this.#measureLatencyMs(false));
    else this.#count('pending');
    return true;
  }

  /** A stream that fails after it was counted as a success counts again. */
  #count(status: CallStatus, latencyMs?: number): void {
    if (this.#isCounted && !isError(classifyStatus(status))) return;
    this.#isCounted = status !== 'pending';

    const { meter, target, operation, isRandom } = this.#context;
    meter?.record(target, operation.name, status, latencyMs, isRandom);
  }
}

import { assert } from '@muster/base';
import { mayOverlap, mergeKinds, type RequestKind } from '../route/operation.ts';
import { RECHECK_MS } from './ejection.ts';

/** A request counts as long, like a stream or a long poll, if the instance first answers a request that was sent this much later. */
const LONG = { leastMs: 10, latencies: 8 } as const;
/**
 * An instance is stalled if it has left `requests` requests without a response, which span `ms` and `latencies` times its latency. A
 * stalled instance gets a single request after `recheckMs`, and further ones after pauses that double up to `RECHECK_MS`.
 */
const STALL = { requests: 3, ms: 250, latencies: 4, recheckMs: 1_000 } as const;

/** The requests that this client has in flight at one instance. */
export class Load {
  /** The number of unfinished requests, including the long ones. */
  inFlight = 0;
  /** The number of requests since the last response, and the times of the first and the last of these requests. */
  #unanswered = 0;
  #firstAskedMs = 0;
  #lastAskedMs = 0;
  /** What these requests have in common. The instance is not stalled for other requests. */
  #asked: RequestKind = {};
  /** The start times of the requests in flight, except for requests that have turned out to be long. */
  readonly #queued: number[] = [];

  /** The time at which the latest request began. */
  get lastAskedMs(): number {
    return this.#lastAskedMs;
  }

  add(nowMs: number, kind: RequestKind): void {
    if (this.inFlight === 0 || this.#unanswered === 0) {
      this.#unanswered = 1;
      this.#firstAskedMs = nowMs;
      this.#asked = kind;
    } else {
      this.#unanswered++;
      this.#asked = mergeKinds(this.#asked, kind);
    }

    this.inFlight++;
    this.#lastAskedMs = nowMs;
    this.#queued.push(nowMs);
  }

  /** Removes the request that began at `sinceMs`, and returns whether it was long. `latencyMs` is the instance's usual latency. */
  remove(sinceMs: number, isAnswered: boolean, latencyMs: number): boolean {
    assert(this.inFlight > 0, 'only a request in flight can end');
    this.inFlight--;

    const queued = this.#queued;
    const index = queued.indexOf(sinceMs);
    if (index < 0) return true;

    // `copyWithin` has no fast path for plain arrays, and `splice` allocates.
    for (let i = index + 1; i < queued.length; i++) queued[i - 1] = queued[i] as number;
    queued.pop();

    const longBeforeMs = isAnswered ? sinceMs - getLongMs(latencyMs) : Number.NEGATIVE_INFINITY;
    while ((queued[0] as number) < longBeforeMs) queued.shift();
    return false;
  }

  /** Counts the requests in flight, except for requests that have turned out to be long. */
  countQueued(): number {
    return this.#queued.length;
  }

  /**
   * Counts the requests that a new request may have to wait for, in a service whose calls usually take `latencyMs`. If all requests in
   * flight are overdue, only a new request can show whether they are long, so the result is 0 after growing pauses.
   */
  estimate(latencyMs: number, nowMs: number): number {
    const queued = this.#queued;
    if (queued.length === 0) return 0;

    const pauseMs = getLongMs(latencyMs) + LONG.latencies * (this.#lastAskedMs - (queued[0] as number));
    return nowMs - this.#lastAskedMs > Math.min(pauseMs, RECHECK_MS) ? 0 : queued.length;
  }

  /** Takes the requests that still wait for merely slow, which ends a stall. */
  clearStall(): void {
    this.#unanswered = 0;
  }

  /** Whether requests pile up without a response. If the instance `isOnTrial`, a single unanswered request is enough. */
  isStalled(nowMs: number, kind: RequestKind | undefined, latencyMs: number, isOnTrial: boolean): boolean {
    if (this.inFlight === 0 || this.#unanswered < (isOnTrial ? 1 : STALL.requests)) return false;
    // The requests may be long polls, which only a further request can show.
    const pauseMs = STALL.recheckMs + this.#lastAskedMs - this.#firstAskedMs;
    if (nowMs - this.#lastAskedMs > Math.min(pauseMs, RECHECK_MS)) return false;

    const patienceMs = Math.max(STALL.ms, STALL.latencies * latencyMs);
    const isOverdue = this.#lastAskedMs - this.#firstAskedMs >= patienceMs;
    return isOnTrial || (isOverdue && mayOverlap(this.#asked, kind));
  }
}

const getLongMs = (latencyMs: number) => Math.max(LONG.leastMs, LONG.latencies * latencyMs);

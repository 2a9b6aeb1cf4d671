/**
 * Decides what the status of an attempt does to its instance. `attempt/failure.ts` says which status a failed attempt has.
 *
 * | status                               | error rate     | ejection                                                     |
 * |--------------------------------------|----------------|--------------------------------------------------------------|
 * | `refused`, `unreachable`             | rises          | begins at once                                               |
 * | `reset`, `timeout`, a server's error | rises          | begins at `CONSECUTIVE_FAILURES`, or at `ERROR_RATE.ejected` |
 * | 429, `RESOURCE_EXHAUSTED`            | rises          | ends                                                         |
 * | a client's error                     | rises a little | ends                                                         |
 * | a success                            | falls          | ends                                                         |
 * | `cancelled`                          | stays          | stays                                                        |
 *
 * Failures of the second row eject an instance only if such requests succeed meanwhile, because the request may be at fault.
 */
import { type CallStatus, isError, type Outcome } from '@muster/contract';
import { mayOverlap, mergeKinds, type RequestKind } from '../route/operation.ts';
import type { Ejection } from './ejection.ts';

/** The time constant with which an error rate decays. */
const ERROR_DECAY_MS = 10_000;
/** An instance is ejected after this many consecutive failures, or after one failure to connect. */
export const CONSECUTIVE_FAILURES = 5;
/** This many of those failures must count against the instance, because other instances succeeded meanwhile. See `FailureLog`. */
const OWN_FAILURES = 3;
/** The weight of one request in an instance's error rate. */
const ERROR_WEIGHT = 0.1;
/**
 * A call avoids an instance whose error rate is `tolerated` above the rate of another instance, which takes two recent errors. The
 * other instance's rate must be at most `reliable`. An instance is ejected at the rate `ejected`. Failures that may be the
 * request's raise the rate only to `doubtful`.
 */
export const ERROR_RATE = { tolerated: 0.15, doubtful: 0.19, reliable: 0.25, ejected: 0.45 } as const;
/** A status from 400 to 499 counts as this fraction of an error, because it is usually the request's fault. */
const CLIENT_ERROR_WEIGHT = 0.2;

/** The result of one attempt. */
export type AttemptResult = {
  /** An HTTP status, a status of gRPC, or a word such as `reset`. */
  readonly status: CallStatus;
  /** The time at which the attempt began. */
  readonly sinceMs: number;
  /** The time until the headers, or `NaN` for a long request. Default: the time until now. */
  readonly latencyMs?: number | undefined;
  /** The operation and the path of the request. */
  readonly kind?: RequestKind;
  /** Whether the response began with good headers. */
  readonly hasBegun?: boolean;
};

export const isConnectFailure = (status: CallStatus): boolean =>
  status === 'refused' || status === 'unreachable';

/** An instance that asks for fewer requests is avoided, but it is alive. */
const isThrottled = (status: CallStatus) => status === '429' || status === 'RESOURCE_EXHAUSTED';

/** Returns how much of an error an outcome is, from 0 to 1. */
function weighError(outcome: Outcome): number {
  if (outcome === 'success') return 0;
  return isError(outcome) ? 1 : CLIENT_ERROR_WEIGHT;
}

/** Counts the failures of one instance, and begins and ends its ejections. */
export class OutlierDetector {
  /** The status of the latest failed request. A good response clears it. */
  lastFailure: CallStatus | undefined;
  /** Whether the next request like the failed ones is to go elsewhere, to show whether they fail everywhere. */
  needsComparison = false;
  readonly #ejection: Ejection;
  /** The moving average of errors per request, now and at the last error. It holds for the `kind` of the recent errors. */
  #errorRate = 0;
  readonly #lastError = { rate: 0, atMs: 0, kind: {} as RequestKind };
  /** The time at which the latest request with an error was sent. A timeout ends long after that. */
  #lastErrorSentMs = 0;
  /** The number of requests in a row that have failed without good headers. */
  #failures = 0;
  /** Broken responses are counted separately, because the good headers of the next response reset `#failures`. */
  #broken = 0;
  /** The number of failures of both kinds that have counted against the instance. */
  #ownFailures = 0;
  /** Whether the last result was a failure that did not count against the instance. */
  #wasExcused = false;
  /** The times of the first failure since the last success, and since the last success or comparison. */
  readonly #failingSinceMs = { success: 0, comparison: 0 };

  constructor(ejection: Ejection) {
    this.#ejection = ejection;
  }

  /** Returns whether the result has started or ended an ejection. `isOwn` says whether an error counts against the instance. */
  record(
    { status, sinceMs, kind = {}, hasBegun }: AttemptResult,
    outcome: Outcome,
    isOwn: boolean,
    nowMs: number,
  ): boolean {
    if (outcome === 'unfinished') return false;

    // An earlier spell of requests that failed everywhere does not add up with the next. A spell that led to an ejection does.
    const isNewSpell = this.#wasExcused && nowMs - this.#lastError.atMs > ERROR_DECAY_MS;
    if (isNewSpell && this.#ejection.count === 0) this.#ownFailures = 0;
    this.#updateErrorRate(weighError(outcome), nowMs, kind, isOwn);
    if (outcome !== 'success') this.#lastErrorSentMs = Math.max(this.#lastErrorSentMs, sinceMs);
    if (!isError(outcome) || isThrottled(status)) return this.#recover(sinceMs, nowMs);

    this.lastFailure = status;
    if (hasBegun) {
      this.#broken++;
      return this.#ejectIfFailing(this.#broken, 'broken responses', isOwn, nowMs);
    }

    this.#failures++;
    if (!isConnectFailure(status)) return this.#ejectIfFailing(this.#failures, 'failures', isOwn, nowMs);

    // Without a connection, requests of every kind fail.
    this.#lastError.kind = {};
    return this.#eject(status === 'refused' ? 'it was not at its address' : 'no connection', nowMs);
  }

  /** Records good headers. Their response may be a stream that never ends. */
  recordHead(nowMs: number): void {
    if (!this.#ejection.isActive(nowMs)) this.#failures = 0;
  }

  /** Forgets all failures, and ends an ejection. */
  reset(): void {
    this.#resetFailures();
    this.#errorRate = 0;
    this.#lastError.rate = 0;
  }

  get isFailing(): boolean {
    return this.#failures >= CONSECUTIVE_FAILURES;
  }

  /** Whether the recent errors may concern requests of this kind. */
  concerns(kind: RequestKind | undefined): boolean {
    return mayOverlap(this.#lastError.kind, kind);
  }

  /**
   * Returns the error rate, from 0 to 1. Between errors, it falls with time and not with successes. So an avoided instance is tried
   * again, and the first instance to recover from a common outage does not attract all requests.
   */
  getErrorRate(nowMs: number): number {
    const { rate, atMs } = this.#lastError;
    return rate && rate * Math.exp((atMs - nowMs) / ERROR_DECAY_MS);
  }

  /** Whether this instance has failed no request that was sent while `other` was failing, since the last success or comparison of `other`. */
  isUntriedBeside(other: OutlierDetector, since: 'success' | 'comparison'): boolean {
    return this.#lastErrorSentMs < other.#failingSinceMs[since];
  }

  #updateErrorRate(error: number, nowMs: number, kind: RequestKind, isOwn: boolean): void {
    // A failure that does not count takes one success with it. Otherwise an instance that fails half of its calls would look better.
    const isSkipped = this.#wasExcused && error === 0;
    this.#wasExcused = !isOwn;
    if (isSkipped) return;

    const most = isOwn ? 1 : Math.max(this.#errorRate, ERROR_RATE.doubtful);
    this.#errorRate = Math.min(most, this.#errorRate + (error - this.#errorRate) * ERROR_WEIGHT);
    if (error === 0) return;

    const isFirst = this.getErrorRate(nowMs) < ERROR_WEIGHT / 2;
    this.#lastError.kind = isFirst ? kind : mergeKinds(this.#lastError.kind, kind);
    this.#lastError.rate = this.#errorRate;
    this.#lastError.atMs = nowMs;
  }

  #ejectIfFailing(inRow: number, what: string, isOwn: boolean, nowMs: number): boolean {
    if (isOwn) this.#ownFailures++;
    if (isOwn && this.#ownFailures >= OWN_FAILURES && inRow >= CONSECUTIVE_FAILURES)
      return this.#eject(`${inRow} ${what} in a row`, nowMs);

    this.#planComparison(inRow, isOwn, nowMs);

    if (!isOwn || this.#errorRate < ERROR_RATE.ejected) return false;
    return this.#eject(`errors in ${Math.round(this.#errorRate * 100)} % of its recent calls`, nowMs, true);
  }

  /** Asks for a comparison with another instance after each round of failures that has not ejected this instance. */
  #planComparison(inRow: number, isOwn: boolean, nowMs: number): void {
    const inRound = inRow % (CONSECUTIVE_FAILURES + 1);
    if (inRow === 1) this.#failingSinceMs.success = nowMs;
    if (inRound === 1) this.#failingSinceMs.comparison = nowMs;
    if (inRound === 0 || (isOwn && inRow > CONSECUTIVE_FAILURES)) this.needsComparison = true;
  }

  #recover(sinceMs: number, nowMs: number): boolean {
    const wasEjected = this.#ejection.isActive(nowMs);
    // A request sent before the ejection does not prove that the instance has recovered.
    if (wasEjected && sinceMs < this.#ejection.sinceMs) return false;
    this.#resetFailures();
    return wasEjected;
  }

  #eject(reason: string, nowMs: number, isByRate = false): boolean {
    const hasBegun = this.#ejection.begin(reason, nowMs, isByRate);
    if (hasBegun) this.#lastError.rate = Math.max(this.#lastError.rate, ERROR_RATE.ejected);
    return hasBegun;
  }

  #resetFailures(): void {
    this.lastFailure = undefined;
    this.needsComparison = false;
    this.#failures = 0;
    this.#broken = 0;
    this.#ownFailures = 0;
    this.#ejection.reset();
  }
}

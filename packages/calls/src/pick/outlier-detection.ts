import { assert } from '@muster/base';
import {
  type CallStatus,
  classifyStatus,
  instanceIdentity,
  isError,
  REGISTRATION_TTL_MS,
} from '@muster/contract';
import { Listeners, type Off } from '@muster/contract/client';
import { hashText } from '../route/hash.ts';
import { mayOverlap, mergeKinds, type RequestKind } from '../route/operation.ts';
import type { Instance } from '../source/source.ts';

/** The time constant with which a measured latency or error rate decays. */
const LATENCY_DECAY_MS = 10_000;
/**
 * A sample's weight in the average latency is the time since the previous sample as a part of `fullMs`, between `least` and `most`. A
 * sample counts as at most `ratio` times the average.
 */
const SAMPLE = { fullMs: 5_000, least: 0.03, most: 0.25, ratio: 4 } as const;
/** A request counts as long, like a stream or a long poll, if the instance first answers a request that was sent this much later. */
const LONG = { leastMs: 10, latencies: 8 } as const;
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
/**
 * An instance is stalled if it has left `requests` requests without a response, which span `ms` and `latencies` times its latency. A
 * stalled instance gets a trial request after `trialMs`, and further trial requests after doubling pauses.
 */
const STALL = { requests: 3, ms: 250, latencies: 4, trialMs: 1_000 } as const;
/** The duration of an ejection. The first ejection outlasts a dead instance's default ttl, and each further ejection lasts twice as long. */
export const EJECTION = { firstMs: 2 * REGISTRATION_TTL_MS, maxMs: 300_000 } as const;

/** The result of one attempt. */
export type Result = {
  readonly status: CallStatus;
  readonly sinceMs: number;
  /** The time until the headers, or `NaN` for a long request. Default: the time until now. */
  readonly latencyMs?: number | undefined;
  readonly kind?: RequestKind;
  /** Whether the response began with good headers. */
  readonly hasBegun?: boolean;
};

export const isConnectFailure = (status: CallStatus): boolean =>
  status === 'refused' || status === 'unreachable';

let targetsMade = 0;

/** An instance, with the load, latency and failures that this client has observed. */
export class Target {
  instance: Instance;
  readonly identity: string;
  /** A unique number, which orders targets that are otherwise equal. */
  readonly serial = targetsMade++;
  /** The hash of `identity`, for affinity. */
  readonly hash: number;
  /** The instance's weight, which is reduced during slow start. */
  weight: number;
  inFlight = 0;
  #drains: Listeners<void> | undefined;
  /** The reason for the last ejection. */
  ejectionReason = '';
  ejectedUntilMs = 0;
  /** Whether a connection broke before its response, and no response has begun since. The instance's process may be dead. */
  isCutOff = false;
  /** The status of the latest failed request. A good response clears it. */
  lastFailure: CallStatus | undefined;
  /** Whether the next request like the failed ones is to go elsewhere, to show whether they fail everywhere. */
  needsComparison = false;
  /** The number of requests since the last response, and the times of the first and the last of these requests. */
  #unanswered = 0;
  #firstAskedMs = 0;
  #lastAskedMs = 0;
  /** What these requests have in common. The instance is not stalled for other requests. */
  #asked: RequestKind = {};
  /** The start times of the requests in flight, except for requests that have turned out to be long. */
  readonly #queued: number[] = [];
  /** The moving average of errors per request, now and at the last error. It holds for the `kind` of the recent errors. */
  #errorRate = 0;
  readonly #lastError = { rate: 0, atMs: 0, kind: {} as RequestKind };
  #ejectedAtMs = 0;
  #ejections = 0;
  #isEjectedByRate = false;
  #failures = 0;
  #ownFailures = 0;
  #wasExcused = false;
  /** The times of the first failure since the last success, and since the last success or comparison. */
  readonly #failingSinceMs = { success: 0, comparison: 0 };
  /** Broken responses are counted separately, because the good headers of the next response reset `#failures`. */
  #broken = 0;
  /** The geometric moving average of the time until response headers. */
  latencyMs: number | undefined;
  #latencyAtMs = 0;
  #samples = 0;
  /** The last three latencies. The average takes minutes to reach those of an instance that is avoided. */
  readonly latestMs: number[] = [];

  constructor(instance: Instance) {
    this.instance = instance;
    this.weight = instance.weight;
    this.identity = instanceIdentity(instance);
    this.hash = hashText(this.identity);
  }

  get isRemote(): boolean {
    return this.instance.cluster !== undefined;
  }

  /** A new registration or URL may be a new process, so earlier failures are forgotten. */
  update(instance: Instance): void {
    if (instance.status === 'draining' && this.instance.status !== 'draining') this.#drains?.emit();
    const { createRevision, url } = this.instance;
    this.instance = instance;
    if (instance.createRevision === createRevision && instance.url === url) return;
    this.#resetFailures();
    this.#errorRate = this.#lastError.rate = 0;
    this.isCutOff = false;
  }

  onDrain(listener: () => void): Off {
    return (this.#drains ??= new Listeners()).add(listener);
  }

  /** Records that a request begins to wait for its response. */
  requestStarted(nowMs: number, kind: RequestKind = {}): void {
    if (this.inFlight++ === 0) this.#unanswered = 0;
    this.#asked = this.#unanswered === 0 ? kind : mergeKinds(this.#asked, kind);
    if (this.#unanswered++ === 0) this.#firstAskedMs = nowMs;
    this.#lastAskedMs = nowMs;
    this.#queued.push(nowMs);
  }

  /** Records the end of the request that began at `sinceMs`. Returns whether it was long, so that its latency says nothing. */
  requestEnded(sinceMs: number, isAnswered: boolean): boolean {
    assert(this.inFlight-- > 0, 'only a request in flight can end');
    const queued = this.#queued;
    const index = queued.indexOf(sinceMs);
    if (index < 0) return true;
    // `copyWithin` has no fast path for plain arrays, and `splice` allocates.
    for (let i = index + 1; i < queued.length; i++) queued[i - 1] = queued[i] as number;
    queued.pop();
    const longBeforeMs = isAnswered ? sinceMs - getLongMs(this.latencyMs ?? 0) : Number.NEGATIVE_INFINITY;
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
  getLoad(latencyMs: number, nowMs: number): number {
    const queued = this.#queued;
    if (queued.length === 0) return 0;
    const pauseMs = getLongMs(latencyMs) + LONG.latencies * (this.#lastAskedMs - (queued[0] as number));
    return nowMs - this.#lastAskedMs > pauseMs ? 0 : queued.length;
  }

  /** Records that a response has ended or is flowing, so that the requests which still wait are merely slow. */
  responded(): void {
    this.#unanswered = 0;
  }

  /** Whether requests pile up without a response. After an ejection, a single unanswered request makes the instance count as stalled. */
  isStalled(nowMs: number, kind?: RequestKind): boolean {
    const isOnTrial = this.wasEjected;
    if (this.inFlight === 0 || this.#unanswered < (isOnTrial ? 1 : STALL.requests)) return false;
    // The requests may be long polls, which only a further request can show.
    if (nowMs - this.#lastAskedMs > STALL.trialMs + this.#lastAskedMs - this.#firstAskedMs) return false;
    const patienceMs = Math.max(STALL.ms, STALL.latencies * (this.latencyMs ?? 0));
    const isOverdue = this.#lastAskedMs - this.#firstAskedMs >= patienceMs;
    return isOnTrial || (isOverdue && mayOverlap(this.#asked, kind));
  }

  /**
   * Estimates the chance that a request fails, from 0 to 1. Between errors, the estimate falls with time and not with successes. So an
   * avoided instance is tried again, and the first instance to recover from a common outage does not attract all requests.
   */
  errorRate(nowMs: number, kind?: RequestKind): number {
    if (this.isEjected(nowMs) || this.isStalled(nowMs, kind)) return 1;
    return mayOverlap(this.#lastError.kind, kind) ? this.#decayErrorRate(nowMs) : 0;
  }

  #decayErrorRate(nowMs: number): number {
    const { rate, atMs } = this.#lastError;
    return rate && rate * Math.exp((atMs - nowMs) / LATENCY_DECAY_MS);
  }

  /** Whether this instance has had no error while `other` was failing, since the last success or comparison of `other`. */
  isUntriedBeside(other: Target, since: 'success' | 'comparison'): boolean {
    return this.#lastError.atMs < other.#failingSinceMs[since];
  }

  /** Whether the instance is stalled, or ejected for failures in a row, in requests of this kind. An instance that is ejected for its rate of errors is not down. */
  isDown(nowMs: number, kind?: RequestKind): boolean {
    const hasFailed = !this.#isEjectedByRate && mayOverlap(this.#lastError.kind, kind);
    return (this.isEjected(nowMs) && hasFailed) || this.isStalled(nowMs, kind);
  }

  get isFailing(): boolean {
    return this.#failures >= CONSECUTIVE_FAILURES;
  }

  /** Whether the instance has been ejected, and has not recovered since. */
  get wasEjected(): boolean {
    return this.#ejections > 0;
  }

  isEjected(nowMs: number): boolean {
    return nowMs < this.ejectedUntilMs;
  }

  /** Whether the instance would have been tried again by now, if this client had calls for it. */
  isUnused(nowMs: number): boolean {
    return nowMs - Math.max(this.#lastAskedMs, this.ejectedUntilMs) > 10 * LATENCY_DECAY_MS;
  }

  /** Returns how much the last latency still counts, from 1 to 0. */
  fade(nowMs: number): number {
    return Math.exp((this.#latencyAtMs - nowMs) / LATENCY_DECAY_MS);
  }

  /** Whether `latencyMs` rests on more than the first request. */
  get isMeasured(): boolean {
    return this.#samples > 1;
  }

  /** Records good headers. Their response may be a stream that never ends. */
  recordHead(nowMs: number): void {
    if (!this.isEjected(nowMs)) this.#failures = 0;
  }

  /** Returns whether the result has started or ended an ejection. `isOwn` says whether an error counts against the instance. */
  record(result: Result, nowMs: number, isOwn = true): boolean {
    const { status, sinceMs, latencyMs = nowMs - sinceMs, kind = {}, hasBegun } = result;
    const outcome = classifyStatus(status);
    if (/^(?:[12]|304|OK|cancelled)/.test(status)) this.#measure(latencyMs, nowMs);
    else if (!isError(outcome)) this.measureNoFaster(latencyMs, nowMs);
    if (outcome === 'unfinished') return false;
    // An earlier spell of requests that failed everywhere does not add up with the next.
    if (this.#wasExcused && nowMs - this.#lastError.atMs > LATENCY_DECAY_MS) this.#ownFailures = 0;
    this.#count(isError(outcome) ? 1 : outcome === 'success' ? 0 : CLIENT_ERROR_WEIGHT, nowMs, kind, isOwn);
    // An instance that asks for fewer requests is avoided, but it is alive.
    if (!isError(outcome) || status === '429' || status === 'RESOURCE_EXHAUSTED')
      return this.#recover(sinceMs, nowMs);
    this.lastFailure = status;
    if (hasBegun) return this.#ejectIfFailing(++this.#broken, 'broken responses', isOwn, nowMs);
    this.#failures++;
    if (!isConnectFailure(status)) return this.#ejectIfFailing(this.#failures, 'failures', isOwn, nowMs);
    this.#lastError.kind = {};
    return this.#eject(status === 'refused' ? 'it was not at its address' : 'no connection', nowMs);
  }

  #count(error: number, nowMs: number, kind: RequestKind, isOwn: boolean): void {
    // A failure that does not count takes one success with it. Otherwise an instance that fails half of its calls would look better.
    const isSkipped = this.#wasExcused && error === 0;
    this.#wasExcused = !isOwn;
    if (isSkipped) return;
    const most = isOwn ? 1 : Math.max(this.#errorRate, ERROR_RATE.doubtful);
    this.#errorRate = Math.min(most, this.#errorRate + (error - this.#errorRate) * ERROR_WEIGHT);
    if (error === 0) return;
    const isFirst = this.#decayErrorRate(nowMs) < ERROR_WEIGHT / 2;
    this.#lastError.kind = isFirst ? kind : mergeKinds(this.#lastError.kind, kind);
    this.#lastError.rate = this.#errorRate;
    this.#lastError.atMs = nowMs;
  }

  #ejectIfFailing(inRow: number, what: string, isOwn: boolean, nowMs: number): boolean {
    if (isOwn && ++this.#ownFailures >= OWN_FAILURES && inRow >= CONSECUTIVE_FAILURES)
      return this.#eject(`${inRow} ${what} in a row`, nowMs);
    const inRound = inRow % (CONSECUTIVE_FAILURES + 1);
    if (inRow === 1) this.#failingSinceMs.success = nowMs;
    if (inRound === 1) this.#failingSinceMs.comparison = nowMs;
    if (inRound === 0 || (isOwn && inRow > CONSECUTIVE_FAILURES)) this.needsComparison = true;
    if (!isOwn || this.#errorRate < ERROR_RATE.ejected) return false;
    return this.#eject(`errors in ${Math.round(this.#errorRate * 100)} % of its recent calls`, nowMs, true);
  }

  #recover(sinceMs: number, nowMs: number): boolean {
    const wasFailing = this.isEjected(nowMs);
    // A request sent before the ejection does not prove that the instance has recovered.
    if (wasFailing && sinceMs < this.#ejectedAtMs) return false;
    this.#resetFailures();
    return wasFailing;
  }

  #eject(ejectionReason: string, nowMs: number, isByRate = false): boolean {
    this.#isEjectedByRate = isByRate && (this.#isEjectedByRate || !this.isEjected(nowMs));
    if (this.isEjected(nowMs)) return false;
    this.ejectionReason = ejectionReason;
    this.#lastError.rate = Math.max(this.#lastError.rate, ERROR_RATE.ejected);
    this.#ejectedAtMs = nowMs;
    this.ejectedUntilMs = nowMs + Math.min(EJECTION.firstMs * 2 ** this.#ejections++, EJECTION.maxMs);
    return true;
  }

  #resetFailures(): void {
    this.lastFailure = undefined;
    this.needsComparison = false;
    this.#failures = this.#broken = this.#ownFailures = 0;
    this.#ejections = 0;
    this.ejectedUntilMs = 0;
  }

  #measure(tookMs: number, nowMs: number): void {
    if (Number.isNaN(tookMs)) return;
    const average = this.latencyMs ?? tookMs;
    this.latestMs[this.#samples % 3] = tookMs;
    // The first samples may include connecting, and code that runs for the first time.
    if (++this.#samples <= 2) this.latencyMs = Math.min(average, tookMs);
    else {
      const base = (tookMs < average ? Math.max(tookMs, average * this.fade(nowMs)) : average) + 1;
      const weight = clamp((nowMs - this.#latencyAtMs) / SAMPLE.fullMs, SAMPLE.least, SAMPLE.most);
      this.latencyMs = base * clamp((tookMs + 1) / base, 1 / SAMPLE.ratio, SAMPLE.ratio) ** weight - 1;
    }
    this.#latencyAtMs = nowMs;
  }

  /**
   * Measures a redirect or a client error as no faster than the average. They take no work, and their speed must not attract
   * requests. Skipping the sample would let the average decay to zero.
   */
  measureNoFaster(tookMs: number, nowMs: number): void {
    if (this.latencyMs !== undefined) this.#measure(Math.max(tookMs, this.latencyMs), nowMs);
  }
}

const clamp = (value: number, least: number, most: number) => Math.min(most, Math.max(least, value));

const getLongMs = (latencyMs: number) => Math.max(LONG.leastMs, LONG.latencies * latencyMs);

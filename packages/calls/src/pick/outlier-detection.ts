import { assert } from '@muster/base';
import { instanceIdentity, REGISTRATION_TTL_MS } from '@muster/contract';
import { hashText } from '../route/hash.ts';
import type { Instance } from '../source/source.ts';

/** The time constant with which a measured latency or error rate decays. */
const LATENCY_DECAY_MS = 10_000;
/** The weight of one latency in the average is the time since the last, in these bounds. It counts as at most `ratio` times the average. */
const SAMPLE = { fullMs: 5_000, least: 0.03, most: 0.25, ratio: 4 } as const;
/** A request is long, like a stream or a long poll, if one that was sent this much later is answered before it. */
const LONG = { leastMs: 10, latencies: 8 } as const;
/** An instance is ejected after this many consecutive failures, or after one failure to connect. */
export const CONSECUTIVE_FAILURES = 5;
/** The weight of one request in an instance's error rate. */
const ERROR_WEIGHT = 0.1;
/**
 * An instance is avoided if its error rate exceeds that of a `reliable` one by `tolerated`, which two recent errors do.
 * It is ejected at the rate `ejected`.
 */
export const ERROR_RATE = { tolerated: 0.15, reliable: 0.25, ejected: 0.45 } as const;
/** A status from 400 to 499 counts as this fraction of an error, because it is usually the request's fault. */
const CLIENT_ERROR_WEIGHT = 0.2;
/**
 * An instance is stalled if it has not responded to so many requests, for `ms` and for `latencies` times its latency. It gets
 * another request after `trialMs`, and further ones after doubling pauses.
 */
const STALL = { requests: 3, ms: 250, latencies: 4, trialMs: 1_000 } as const;
/** Two aborts come from a timer if they waited at least `leastMs`, equally long within `part`, and ended `apartMs` apart. */
const TIMED_ABORT = { leastMs: 50, part: 0.1, apartMs: 10 } as const;
/**
 * The duration of an ejection. It outlasts the default ttl of a dead instance, and doubles until the instance responds
 * again.
 */
export const EJECTION = { firstMs: 2 * REGISTRATION_TTL_MS, maxMs: 300_000 } as const;

/** What a request has shown about an instance. */
export type Outcome =
  /** Headers arrived with a status below 500. Another outcome follows when the response ends. */
  | 'began'
  /** A response with a status below 300, or 304, was complete, or went on for as long as the application wanted it. */
  | 'answered'
  /** The same with a redirect. */
  | 'redirected'
  /** The same with a status from 400 to 499. */
  | 'clientError'
  /** The same with the status 429, by which an instance asks for fewer requests. */
  | 'throttled'
  /** The instance cut or stalled a response that had begun, or its body could not be decompressed. */
  | 'broken'
  /** A response that had begun did not complete, and the instance may or may not be at fault. */
  | 'unclear'
  /** A response arrived with status 500 or above, or the connection broke or the caller's time ran out before a response. */
  | 'failed'
  /** No connection could be made. */
  | 'unreachable'
  /** The instance's port is closed, or a server of another service has it. */
  | 'connectionRefused'
  /** The application aborted the request while it was waiting for the instance. */
  | 'aborted'
  /** The same while it was waiting for the rest of a response. */
  | 'bodyAborted';

/** What an outcome adds to the error rate. The others say nothing about it. */
const ERRORS: Partial<Record<Outcome, number>> = {
  answered: 0,
  redirected: 0,
  clientError: CLIENT_ERROR_WEIGHT,
  throttled: 1,
  broken: 1,
  failed: 1,
  unreachable: 1,
  connectionRefused: 1,
};

let targetsMade = 0;

/** An instance, with the load, latency and failures that this client has observed. */
export class Target {
  instance: Instance;
  readonly identity: string;
  /** This orders targets that are otherwise equal. */
  readonly serial = targetsMade++;
  /** The hash of `identity`, for affinity. */
  readonly hash: number;
  /** The instance's weight, as slow start leaves it. */
  weight: number;
  inFlight = 0;
  /** The reason for the last ejection. */
  ejectionReason = '';
  ejectedUntilMs = 0;
  /** A connection has broken instead of a response, and no response has begun since. The process may be dead. */
  isCutOff = false;
  /** How the latest request failed, unless a response has been good since. */
  lastFailure: Outcome | undefined;
  /** The number of requests since the last response, and the times of the first and the last of them. */
  #unanswered = 0;
  #firstAskedMs = 0;
  #lastAskedMs = 0;
  /** When the requests in flight began, without those that have turned out to be long. */
  readonly #queued: number[] = [];
  #lastAbort = { waitedMs: 0, atMs: 0 };
  /** The moving average of errors per request, now and at the last error. */
  #errorRate = 0;
  readonly #lastError = { rate: 0, atMs: 0 };
  #ejectedAtMs = 0;
  #ejections = 0;
  #isEjectedByRate = false;
  #failures = 0;
  /** Broken responses are counted apart, because the good headers of the next one must not excuse them. */
  #broken = 0;
  /** The geometric moving average of the time until response headers. */
  latencyMs: number | undefined;
  #latencyAtMs = 0;
  #samples = 0;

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
    const { createRevision, url } = this.instance;
    this.instance = instance;
    if (instance.createRevision === createRevision && instance.url === url) return;
    this.#resetFailures();
    this.#errorRate = this.#lastError.rate = 0;
    this.isCutOff = false;
  }

  /** Records that a request begins to wait for its response. */
  requestStarted(nowMs: number): void {
    if (this.inFlight++ === 0) this.#unanswered = 0;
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

  /** Counts the requests in flight, without those that have turned out to be long. */
  countQueued(): number {
    return this.#queued.length;
  }

  /**
   * Counts the requests that a further one may have to wait for, in a service whose calls usually take `latencyMs`. If they
   * are all overdue, only a further request can show whether they are long, so the result is 0 after growing pauses.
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

  /** Whether requests pile up without a response. After an ejection, one request at a time has to prove the instance. */
  isStalled(nowMs: number): boolean {
    const isOnTrial = this.wasEjected;
    if (this.inFlight === 0 || this.#unanswered < (isOnTrial ? 1 : STALL.requests)) return false;
    // The requests may be long polls, which only a further request can show.
    if (nowMs - this.#lastAskedMs > STALL.trialMs + this.#lastAskedMs - this.#firstAskedMs) return false;
    return (
      isOnTrial || nowMs - this.#firstAskedMs >= Math.max(STALL.ms, STALL.latencies * (this.latencyMs ?? 0))
    );
  }

  /**
   * Estimates the chance that a request fails, from 0 to 1. Between errors it falls with time and not with successes. So an
   * avoided instance is tried again, and the first to recover from a common outage does not attract all requests.
   */
  errorRate(nowMs: number): number {
    if (this.isEjected(nowMs) || this.isStalled(nowMs)) return 1;
    const { rate, atMs } = this.#lastError;
    return rate && rate * Math.exp((atMs - nowMs) / LATENCY_DECAY_MS);
  }

  /** Whether it answers nothing or nothing well. One that is ejected for its rate of errors is not down. */
  isDown(nowMs: number): boolean {
    return (this.isEjected(nowMs) && !this.#isEjectedByRate) || this.isStalled(nowMs);
  }

  /** Whether it has been ejected, and has not recovered since. */
  get wasEjected(): boolean {
    return this.#ejections > 0;
  }

  isEjected(nowMs: number): boolean {
    return nowMs < this.ejectedUntilMs;
  }

  /** Returns how much the last latency still counts, from 1 to 0. */
  fade(nowMs: number): number {
    return Math.exp((this.#latencyAtMs - nowMs) / LATENCY_DECAY_MS);
  }

  /** Whether `latencyMs` rests on more than the first request. */
  get isMeasured(): boolean {
    return this.#samples > 1;
  }

  /**
   * Records the outcome of a request that began at `sinceMs`. Returns whether that started or ended an ejection.
   * `latencyMs` is `NaN` for a long request.
   */
  record(outcome: Outcome, sinceMs: number, nowMs: number, latencyMs: number): boolean {
    const error = ERRORS[outcome];
    this.#count(error, nowMs);
    if (error === 1) this.lastFailure = outcome;
    switch (outcome) {
      case 'began':
        if (!this.isEjected(nowMs)) this.#failures = 0;
        return false;
      case 'answered':
        this.#measure(latencyMs, nowMs);
        return this.#recover(sinceMs, nowMs);
      case 'redirected':
      case 'clientError':
      case 'throttled':
        this.#measureNoFaster(latencyMs, nowMs);
        return this.#recover(sinceMs, nowMs);
      case 'unclear':
        this.#measureNoFaster(latencyMs, nowMs);
        return false;
      case 'aborted':
      case 'bodyAborted':
        if (this.#isTimeout(nowMs - sinceMs, nowMs))
          return this.record(outcome === 'aborted' ? 'failed' : 'broken', sinceMs, nowMs, latencyMs);
        // An aborted request gives a lower bound for the latency.
        this.#measure(nowMs - sinceMs, nowMs);
        return false;
      case 'broken':
        return this.#ejectIfFailing(++this.#broken, 'broken responses', nowMs);
      case 'failed':
        return this.#ejectIfFailing(++this.#failures, 'failures', nowMs);
      case 'unreachable':
      case 'connectionRefused':
        this.#failures++;
        return this.#eject(
          outcome === 'connectionRefused' ? 'it was not at its address' : 'no connection',
          nowMs,
        );
    }
  }

  /** A timeout that is made of a timer and a plain abort looks like a user who cancels, except that it always takes as long. */
  #isTimeout(waitedMs: number, atMs: number): boolean {
    const last = this.#lastAbort;
    this.#lastAbort = { waitedMs, atMs };
    const { leastMs, part, apartMs } = TIMED_ABORT;
    return (
      waitedMs >= leastMs &&
      Math.abs(waitedMs - last.waitedMs) <= part * waitedMs &&
      atMs - last.atMs >= apartMs
    );
  }

  #count(error: number | undefined, nowMs: number): void {
    if (error === undefined) return;
    this.#errorRate += (error - this.#errorRate) * ERROR_WEIGHT;
    if (error === 0) return;
    this.#lastError.rate = this.#errorRate;
    this.#lastError.atMs = nowMs;
  }

  #ejectIfFailing(inRow: number, what: string, nowMs: number): boolean {
    if (inRow >= CONSECUTIVE_FAILURES) return this.#eject(`${inRow} ${what} in a row`, nowMs);
    if (this.#errorRate < ERROR_RATE.ejected) return false;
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
    this.#failures = 0;
    this.#broken = 0;
    this.#ejections = 0;
    this.ejectedUntilMs = 0;
  }

  #measure(tookMs: number, nowMs: number): void {
    if (Number.isNaN(tookMs)) return;
    const average = this.latencyMs ?? tookMs;
    // The first samples may include connecting, and code that runs for the first time.
    if (++this.#samples <= 2) this.latencyMs = Math.min(average, tookMs);
    else {
      const base = (tookMs < average ? Math.max(tookMs, average * this.fade(nowMs)) : average) + 1;
      const weight = clamp((nowMs - this.#latencyAtMs) / SAMPLE.fullMs, SAMPLE.least, SAMPLE.most);
      this.latencyMs = base * clamp((tookMs + 1) / base, 1 / SAMPLE.ratio, SAMPLE.ratio) ** weight - 1;
    }
    this.#latencyAtMs = nowMs;
  }

  /** Doing no work is quick, and must not attract requests. Skipping the sample would let the average decay to zero. */
  #measureNoFaster(tookMs: number, nowMs: number): void {
    if (this.latencyMs !== undefined) this.#measure(Math.max(tookMs, this.latencyMs), nowMs);
  }
}

const clamp = (value: number, least: number, most: number) => Math.min(most, Math.max(least, value));

const getLongMs = (latencyMs: number) => Math.max(LONG.leastMs, LONG.latencies * latencyMs);

import { classifyStatus, isError } from '@muster/contract';
import { instanceIdentity, type KnownInstance } from '@muster/services';
import { hashText } from '../route/hash.ts';
import type { RequestKind } from '../route/operation.ts';
import { Ejection } from './ejection.ts';
import { LATENCY_DECAY_MS, Latency } from './latency.ts';
import { Load } from './load.ts';
import { type AttemptResult, OutlierDetector } from './outlier-detection.ts';

/** The instance has worked on a request with one of these statuses, so the time is a sample of its latency. */
const MEASURED_STATUS = /^(?:[12]|304|OK|cancelled)/;

let targetsMade = 0;

/** An instance, with the load, latency and failures that this client has observed. */
export class Target {
  /** The instance's latest registration. */
  instance: KnownInstance;
  /** The key of the instance, which outlasts a new registration. */
  readonly identity: string;
  /** A unique number, which orders targets that are otherwise equal. */
  readonly serial = targetsMade++;
  /** The hash of `identity`, for affinity. */
  readonly hash: number;
  /** The instance's weight, which is reduced during slow start. */
  weight: number;
  /** The requests in flight. */
  readonly load = new Load();
  /** The time until the headers of responses. */
  readonly latency = new Latency();
  /** Whether the instance is left out, and until when. */
  readonly ejection = new Ejection();
  /** The recent failures, which decide on the ejection. */
  readonly detector = new OutlierDetector(this.ejection);
  /**
   * Whether a connection broke before its response, and no response has begun since. The instance's process may be dead, so a call
   * that picks the instance has the source refreshed, and is not taken for the cause if its connection breaks too.
   */
  isCutOff = false;
  /** Whether the instance is trying a new configuration. It then keeps its share of the calls for longer, so that they show any harm. */
  isOnTrial = false;
  /** The number of its errors that are still to be overlooked for that purpose. */
  spareErrors = 0;

  constructor(instance: KnownInstance) {
    this.instance = instance;
    this.weight = instance.weight;
    this.identity = instanceIdentity(instance);
    this.hash = hashText(this.identity);
  }

  get isRemote(): boolean {
    return this.instance.cluster !== undefined;
  }

  /** A new registration or URL may be a new process, and an instance that is resumed may have been mended, so earlier failures are forgotten. */
  update(instance: KnownInstance): void {
    const { createRevision, url, status } = this.instance;
    const isResumed = status !== 'up' && instance.status === 'up';
    this.instance = instance;
    if (instance.createRevision === createRevision && instance.url === url && !isResumed) return;

    this.detector.reset();
    this.isCutOff = false;
  }

  /** Records that a request begins to wait for its response. */
  requestStarted(nowMs: number, kind: RequestKind = {}): void {
    this.load.add(nowMs, kind);
  }

  /** Records the end of the request that began at `sinceMs`. Returns whether it was long, so that its latency says nothing. */
  requestEnded(sinceMs: number, isAnswered: boolean): boolean {
    return this.load.remove(sinceMs, isAnswered, this.latency.averageMs ?? 0);
  }

  /** Records that a response has ended or is flowing, so that the requests which still wait are merely slow. */
  responded(): void {
    this.load.clearStall();
  }

  /** Returns whether the result has started or ended an ejection. `isOwn` says whether an error counts against the instance. */
  record(result: AttemptResult, nowMs: number, isOwn = true): boolean {
    const { status, sinceMs, latencyMs = nowMs - sinceMs } = result;
    const outcome = classifyStatus(status);
    if (MEASURED_STATUS.test(status)) this.latency.measure(latencyMs, nowMs);
    else if (!isError(outcome)) this.latency.measureNoFaster(latencyMs, nowMs);

    return this.detector.record(result, outcome, isOwn, nowMs);
  }

  /** Whether requests pile up without a response. After an ejection, a single unanswered request makes the instance count as stalled. */
  isStalled(nowMs: number, kind?: RequestKind): boolean {
    return this.load.isStalled(nowMs, kind, this.latency.averageMs ?? 0, this.wasEjected);
  }

  /** Estimates the chance that a request fails, from 0 to 1. */
  errorRate(nowMs: number, kind?: RequestKind): number {
    if (this.isEjected(nowMs) || this.isStalled(nowMs, kind)) return 1;
    return this.detector.concerns(kind) ? this.detector.getErrorRate(nowMs) : 0;
  }

  /** Whether the instance is stalled, or ejected for failures in a row, in requests of this kind. An instance that is ejected for its rate of errors is not down. */
  isDown(nowMs: number, kind?: RequestKind): boolean {
    const hasFailed = !this.ejection.isByRate && this.detector.concerns(kind);
    return (this.isEjected(nowMs) && hasFailed) || this.isStalled(nowMs, kind);
  }

  /** Whether the instance has been ejected, and has not recovered since. */
  get wasEjected(): boolean {
    return this.ejection.count > 0;
  }

  isEjected(nowMs: number): boolean {
    return this.ejection.isActive(nowMs);
  }

  /** Whether the instance would have been tried again by now, if this client had calls for it. */
  isUnused(nowMs: number): boolean {
    return nowMs - Math.max(this.load.lastAskedMs, this.ejection.untilMs) > 10 * LATENCY_DECAY_MS;
  }
}

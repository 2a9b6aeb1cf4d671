import { instanceIdentity } from '../core/kv-shape.ts';
import { FAILURES_IN_ROW, LATENCY_MEMORY_MS, LEFT_OUT } from '../core/limits.ts';
import type { Instance } from '../core/service-view.ts';
import { hashOf } from './rendezvous.ts';

/** What a request has shown about an instance. */
export type Outcome =
  /** Headers arrived with a status below 500. Another outcome follows when the response ends. */
  | 'began'
  /** A response with a status below 300, or 304, was complete, or went on for as long as the application wanted it. */
  | 'answered'
  /** The same with a redirect, or a status from 400 to 499. */
  | 'refused'
  /** The instance cut or stalled a response that had begun, or its body could not be decompressed. */
  | 'broken'
  /** A response that had begun did not complete, and the instance may or may not be at fault. */
  | 'unclear'
  /** A response arrived with status 500 or above, or the connection broke before a response. */
  | 'failed'
  /** No connection could be made. */
  | 'unreachable'
  /** The application aborted the request while it was waiting for the instance. */
  | 'aborted';

/** An instance, with the load, latency and failures that this client has observed. */
export class Target {
  instance: Instance;
  readonly identity: string;
  /** The hash of `identity`, which `ownerOf` uses. */
  readonly hash: number;
  inFlight = 0;
  /** The reason for the last ejection. */
  trouble = '';
  #leftOutAtMs = 0;
  #leftOutUntilMs = 0;
  #timesLeftOut = 0;
  #failures = 0;
  /** Broken responses are counted apart, because the good headers of the next one must not excuse them. */
  #broken = 0;
  #latencyMs: number | undefined;
  #latencyAtMs = 0;

  constructor(instance: Instance) {
    this.instance = instance;
    this.identity = instanceIdentity(instance);
    this.hash = hashOf(this.identity);
  }

  /** A new registration or URL may be a new process, so earlier failures are forgotten. */
  update(instance: Instance): void {
    const { createRevision, url } = this.instance;
    if (instance.createRevision !== createRevision || instance.url !== url) this.#forgive();
    this.instance = instance;
  }

  get failingUntilMs(): number {
    return this.#leftOutUntilMs;
  }

  isFailing(nowMs: number): boolean {
    return nowMs < this.#leftOutUntilMs;
  }

  /** Returns the average time until response headers. It decays, so that a slow instance is eventually tried again. */
  latencyMs(nowMs: number): number | undefined {
    return this.#latencyMs === undefined ? undefined : this.#latencyMs * this.#kept(nowMs);
  }

  /** Records the outcome of a request that began at `sinceMs`. Returns whether that started or ended an ejection. */
  heard(outcome: Outcome, sinceMs: number, nowMs: number, latencyMs: number): boolean {
    switch (outcome) {
      case 'began':
        if (!this.isFailing(nowMs)) this.#failures = 0;
        return false;
      case 'answered':
        this.#measured(latencyMs, nowMs);
        return this.#recovered(sinceMs, nowMs);
      case 'refused':
        this.#measuredNoFaster(latencyMs, nowMs);
        return this.#recovered(sinceMs, nowMs);
      case 'unclear':
        this.#measuredNoFaster(latencyMs, nowMs);
        return false;
      case 'aborted':
        // An aborted request gives a lower bound for the latency.
        this.#measured(nowMs - sinceMs, nowMs);
        return false;
      case 'broken':
        if (++this.#broken < FAILURES_IN_ROW) return false;
        return this.#leaveOut(`${this.#broken} broken responses in a row`, nowMs);
      case 'failed':
        if (++this.#failures < FAILURES_IN_ROW) return false;
        return this.#leaveOut(`${this.#failures} failures in a row`, nowMs);
      case 'unreachable':
        this.#failures++;
        return this.#leaveOut('no connection', nowMs);
    }
  }

  #recovered(sinceMs: number, nowMs: number): boolean {
    const wasFailing = this.isFailing(nowMs);
    // A request sent before the ejection does not prove that the instance has recovered.
    if (wasFailing && sinceMs < this.#leftOutAtMs) return false;
    this.#forgive();
    return wasFailing;
  }

  #leaveOut(trouble: string, nowMs: number): boolean {
    if (this.isFailing(nowMs)) return false;
    this.trouble = trouble;
    this.#leftOutAtMs = nowMs;
    this.#leftOutUntilMs = nowMs + Math.min(LEFT_OUT.firstMs * 2 ** this.#timesLeftOut++, LEFT_OUT.maxMs);
    return true;
  }

  #forgive(): void {
    this.#failures = 0;
    this.#broken = 0;
    this.#timesLeftOut = 0;
    this.#leftOutUntilMs = 0;
  }

  #measured(tookMs: number, nowMs: number): void {
    const kept = this.#latencyMs === undefined ? 0 : this.#kept(nowMs);
    this.#latencyMs = (this.#latencyMs ?? 0) * kept + tookMs * (1 - kept);
    this.#latencyAtMs = nowMs;
  }

  /** Doing no work is quick, and must not attract requests. Skipping the sample would let the average decay to zero. */
  #measuredNoFaster(tookMs: number, nowMs: number): void {
    if (this.#latencyMs !== undefined) this.#measured(Math.max(tookMs, this.#latencyMs), nowMs);
  }

  #kept(nowMs: number): number {
    return Math.exp((this.#latencyAtMs - nowMs) / LATENCY_MEMORY_MS);
  }
}

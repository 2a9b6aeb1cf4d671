import { instanceIdentity } from '../core/kv-shape.ts';
import { FAILURES_IN_ROW, LATENCY_MEMORY_MS, LEFT_OUT } from '../core/limits.ts';
import type { Instance } from '../core/service-view.ts';
import { hashOf } from './rendezvous.ts';

/** The result of one request to an instance. */
export type Outcome =
  /** A response arrived with a status below 500. */
  | 'answered'
  /** A response arrived with status 500 or above, or the connection broke. */
  | 'failed'
  /** No connection could be made. */
  | 'unreachable'
  /** The application aborted the request before a response arrived. */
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
  #latencyMs: number | undefined;
  #latencyAtMs = 0;

  constructor(instance: Instance) {
    this.instance = instance;
    this.identity = instanceIdentity(instance);
    this.hash = hashOf(this.identity);
  }

  /** A new registration may be a new process, so earlier failures are forgotten. */
  update(instance: Instance): void {
    if (instance.createRevision !== this.instance.createRevision) this.#forgive();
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
  heard(outcome: Outcome, sinceMs: number, nowMs: number): boolean {
    // An aborted request gives a lower bound for the latency.
    if (outcome === 'answered' || outcome === 'aborted') this.#measured(nowMs - sinceMs, nowMs);
    if (outcome === 'aborted') return false;
    if (outcome === 'answered') {
      const wasFailing = this.isFailing(nowMs);
      // A request sent before the ejection does not prove that the instance has recovered.
      if (wasFailing && sinceMs < this.#leftOutAtMs) return false;
      this.#forgive();
      return wasFailing;
    }
    this.#failures++;
    if (this.isFailing(nowMs) || (outcome === 'failed' && this.#failures < FAILURES_IN_ROW)) return false;
    this.trouble = outcome === 'unreachable' ? 'no connection' : `${this.#failures} failures in a row`;
    this.#leftOutAtMs = nowMs;
    this.#leftOutUntilMs = nowMs + Math.min(LEFT_OUT.firstMs * 2 ** this.#timesLeftOut++, LEFT_OUT.maxMs);
    return true;
  }

  #forgive(): void {
    this.#failures = 0;
    this.#timesLeftOut = 0;
    this.#leftOutUntilMs = 0;
  }

  #measured(tookMs: number, nowMs: number): void {
    const kept = this.#latencyMs === undefined ? 0 : this.#kept(nowMs);
    this.#latencyMs = (this.#latencyMs ?? 0) * kept + tookMs * (1 - kept);
    this.#latencyAtMs = nowMs;
  }

  #kept(nowMs: number): number {
    return Math.exp((this.#latencyAtMs - nowMs) / LATENCY_MEMORY_MS);
  }
}

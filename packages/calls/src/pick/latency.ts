import { RECHECK_MS } from './ejection.ts';

/** The time constant with which a measured latency decays. */
export const LATENCY_DECAY_MS = 10_000;
/**
 * A sample's weight in the average latency is the time since the previous sample as a part of `fullMs`, between `least` and `most`. A
 * sample counts as at most `ratio` times the average.
 */
const SAMPLE = { fullMs: 5_000, least: 0.03, most: 0.25, ratio: 4 } as const;

/** The time that one instance takes until the headers of a response, as this client has measured it. */
export class Latency {
  /** The geometric moving average, or `undefined` before the first sample. */
  averageMs: number | undefined;
  /** The last three latencies. The average takes minutes to reach those of an instance that is avoided. */
  readonly latestMs: number[] = [];
  #measuredAtMs = 0;
  #samples = 0;

  /** Returns how much the last latency still counts, from 1 to 0. */
  fade(nowMs: number): number {
    const ageMs = nowMs - this.#measuredAtMs;
    return ageMs > RECHECK_MS ? 0 : Math.exp(-ageMs / LATENCY_DECAY_MS);
  }

  /** Whether `averageMs` rests on more than the first request. */
  get isMeasured(): boolean {
    return this.#samples > 1;
  }

  /** Adds a sample. A long request has the latency `NaN`, which is ignored. */
  measure(tookMs: number, nowMs: number): void {
    if (Number.isNaN(tookMs)) return;

    this.latestMs[this.#samples % 3] = tookMs;
    this.#samples++;
    this.averageMs = this.#computeAverage(tookMs, nowMs);
    this.#measuredAtMs = nowMs;
  }

  #computeAverage(tookMs: number, nowMs: number): number {
    const average = this.averageMs ?? tookMs;
    // The first samples may include connecting, and code that runs for the first time.
    if (this.#samples <= 2) return Math.min(average, tookMs);

    const base = (tookMs < average ? Math.max(tookMs, average * this.fade(nowMs)) : average) + 1;
    const weight = clamp((nowMs - this.#measuredAtMs) / SAMPLE.fullMs, SAMPLE.least, SAMPLE.most);
    return base * clamp((tookMs + 1) / base, 1 / SAMPLE.ratio, SAMPLE.ratio) ** weight - 1;
  }

  /**
   * Measures a redirect or a client error as no faster than the average. They take no work, and their speed must not attract
   * requests. Skipping the sample would let the average decay to zero.
   */
  measureNoFaster(tookMs: number, nowMs: number): void {
    if (this.averageMs !== undefined) this.measure(Math.max(tookMs, this.averageMs), nowMs);
  }
}

const clamp = (value: number, least: number, most: number) => Math.min(most, Math.max(least, value));

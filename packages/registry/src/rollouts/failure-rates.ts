/** Follows which side of a rollout fails more of its calls, in whatever way. */
import type { Sides } from './analysis.ts';
import { CohortCounters } from './cohorts.ts';
import { computeRate } from './sequential-test.ts';

const INTERVAL_MIN_MS = 1000;
const INTERVALS_KEPT = 120;

/** The part of each side's calls that failed during one interval, which ended `ageMs` ago. */
export type Interval = Sides<number> & { readonly ageMs: number };

const createCounts = () => ({ canary: new CohortCounters(), baseline: new CohortCounters() });

/**
 * An interval lasts until both sides have had calls, and all intervals weigh the same. Totals would mislead, because callers avoid a
 * version that fails: its few trials would vanish among its earlier successes.
 */
export class FailureRates {
  readonly #intervals: (Sides<number> & { readonly endedMs: number })[] = [];
  #counts = createCounts();

  add(side: 'canary' | 'baseline', calls: number, haveFailed: boolean, cohort?: number): void {
    this.#counts[side].all += calls;
    if (haveFailed) this.#counts[side].bad += calls;
    if (cohort !== undefined) this.#counts[side].assign(cohort, haveFailed ? calls : 0, calls);
  }

  /** Ends the present interval if it is complete. */
  closeInterval(nowMs: number): void {
    const { canary } = this.#counts;
    // One visitor must not make the old version look broken.
    const baseline = this.#counts.baseline.trim();
    const last = this.#intervals.at(-1);
    if (canary.all === 0 || baseline.all === 0) return;
    if (last && nowMs - last.endedMs < INTERVAL_MIN_MS) return;

    this.#intervals.push({ canary: computeRate(canary), baseline: computeRate(baseline), endedMs: nowMs });
    if (this.#intervals.length > INTERVALS_KEPT) this.#intervals.shift();
    this.#counts = createCounts();
  }

  list(nowMs: number): Interval[] {
    return this.#intervals.map(({ endedMs, ...rates }) => ({ ...rates, ageMs: nowMs - endedMs }));
  }
}

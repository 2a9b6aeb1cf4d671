/** Looks at when the bad calls came. Each function returns the part of the candidate's bad calls that time does not explain. */
import { groupBy } from '@muster/base';
import type { Interval } from './collector.ts';
import { sum } from './counters.ts';
import { computeRate } from './statistics.ts';
import type { Symptom } from './symptoms.ts';

const countBad = (intervals: readonly Interval[], symptom: Symptom): number =>
  sum(intervals, ({ candidate }) => symptom.count(candidate, 'candidate').bad);

/** The `spared` worst seconds count only as much as the next worst. */
export function discountPauses(intervals: readonly Interval[], symptom: Symptom, spared: number): number {
  const seconds = groupBy(intervals, ({ second }) => Math.floor(second));
  const counts = [...seconds.values()].map((own) => countBad(own, symptom)).sort((a, b) => b - a);
  const most = counts[spared] ?? 0;
  return sum(counts, (bad) => Math.min(bad, most)) / (sum(counts, Number) || 1);
}

/** The calls of the open interval and of the one before it do not count yet. */
export function discountNews(intervals: readonly Interval[], symptom: Symptom): number {
  return countBad(intervals.slice(0, -2), symptom) / (countBad(intervals, symptom) || 1);
}

/**
 * Callers shift their calls during an outage, so one side may get more of it than the other. While `outageRate` of the control's calls
 * are bad, those of the candidate count only as far as they exceed the control's rate.
 */
export function discountOutages(intervals: readonly Interval[], symptom: Symptom, outageRate: number): number {
  const counts = intervals.map(({ control }) => symptom.count(control, 'control'));
  const rates = counts.map((count) => (count.all > 0 ? computeRate(count) : undefined));
  const fromBefore = fillGaps(rates);
  const fromAfter = fillGaps(rates.toReversed()).reverse();

  const forgiven = sum(intervals.entries(), ([at, { candidate }]) => {
    const rate = Math.max(fromBefore[at] as number, fromAfter[at] as number);
    return rate >= outageRate ? rate * symptom.count(candidate, 'candidate').all : 0;
  });
  return Math.max(0, 1 - forgiven / (countBad(intervals, symptom) || 1));
}

/** A second in which the control had no calls gets the rate of the last one in which it had. */
function fillGaps(rates: readonly (number | undefined)[]): number[] {
  let last = 0;
  return rates.map((rate) => (last = rate ?? last));
}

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
 * Callers shift their calls during an outage, so one side may get more of it than the other. The candidate is forgiven as many bad
 * calls as the control would have had more, if its calls had come in the candidate's seconds (indirect standardization).
 */
export function discountOutages(intervals: readonly Interval[], symptom: Symptom): number {
  const own = intervals.map(({ candidate }) => symptom.count(candidate, 'candidate'));
  const others = intervals.map(({ control }) => symptom.count(control, 'control'));
  const usualRate = sum(others, ({ bad }) => bad) / (sum(others, ({ all }) => all) || 1);
  if (usualRate === 0) return 1;

  const rates = others.map((count) => (count.all > 0 ? computeRate(count) : undefined));
  const fromBefore = fillGaps(rates);
  const fromAfter = fillGaps(rates.toReversed()).reverse();
  const forgiven = sum(own.entries(), ([at, { all }]) => {
    const rate = Math.max(fromBefore[at] as number, fromAfter[at] as number);
    return all * (rate - usualRate);
  });
  return 1 - Math.min(1, Math.max(0, forgiven) / (sum(own, ({ bad }) => bad) || 1));
}

/** A second in which the control had no calls gets the rate of the last one in which it had. */
function fillGaps(rates: readonly (number | undefined)[]): number[] {
  let last = 0;
  return rates.map((rate) => (last = rate ?? last));
}

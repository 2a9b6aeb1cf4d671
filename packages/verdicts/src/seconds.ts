/** Looks at when the bad calls came. Each function returns the part of the candidate's bad calls that time does not explain. */
import type { Interval } from './collector.ts';
import { sum } from './counters.ts';
import { type Count, computeRate } from './statistics.ts';
import type { Symptom } from './symptoms.ts';
import { LASTING_INTERVALS } from './thresholds.ts';

const countBad = (intervals: readonly Interval[], symptom: Symptom): number =>
  sum(intervals, ({ candidate }) => symptom.count(candidate, 'candidate').bad);

/** Says whether a symptom has been steady, throughout the step or lately. */
export function isLasting(intervals: readonly Interval[], symptom: Symptom): boolean {
  const counts = intervals.map(({ candidate }) => symptom.count(candidate, 'candidate'));
  return isSteady(counts) || isSteady(counts.slice(-2 * LASTING_INTERVALS));
}

/** Says whether a symptom has lately been at least half as frequent as in the whole step. */
export function isOngoing(intervals: readonly Interval[], symptom: Symptom): boolean {
  const counts = intervals.map(({ candidate }) => symptom.count(candidate, 'candidate'));
  const latest = addUp(counts.slice(-LASTING_INTERVALS));
  return latest.bad > 0 && 2 * computeRate(latest) >= computeRate(addUp(counts));
}

/** Each third must have had the symptom at least half as often as the whole. */
function isSteady(counts: readonly Count[]): boolean {
  const thirds = Map.groupBy([...counts.entries()], ([at]) => Math.floor((3 * at) / counts.length));
  const whole = addUp(counts);
  const parts = [...thirds.values()].map((third) => addUp(third.map(([, count]) => count)));
  return whole.bad > 0 && parts.every(({ bad, all }) => 2 * bad >= computeRate(whole) * all);
}

const addUp = (counts: readonly Count[]): Count => ({
  bad: sum(counts, ({ bad }) => bad),
  all: sum(counts, ({ all }) => all),
});

/** Leaves out the open interval and the one before it, so that the other side has had a whole interval to report the same. */
export const omitNews = (intervals: readonly Interval[]): Interval[] => intervals.slice(0, -2);

export function discountNews(intervals: readonly Interval[], symptom: Symptom): number {
  return countBad(omitNews(intervals), symptom) / (countBad(intervals, symptom) || 1);
}

/**
 * Callers shift their calls during an outage, so one side may get more of it than the other. While `outageRate` of the control's calls
 * are bad, those of the candidate count only as far as they exceed the control's rate.
 */
export function discountOutages(
  intervals: readonly Interval[],
  symptom: Symptom,
  outageRate: number,
): number {
  const isOutage = ({ control }: Interval): boolean =>
    computeRate(symptom.count(control, 'control')) >= outageRate;
  if (!intervals.some(isOutage)) return 1;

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

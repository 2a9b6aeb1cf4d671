/** Finds out whether the old version works, because a rollback sends all calls to it. */
import { groupBy } from '@muster/base';
import type { Rollout } from '@muster/contract';
import type { Findings, Sample, Sides } from './analysis.ts';
import type { Capacity } from './capacity.ts';
import { countByCohort, countCalls, sum } from './comparison.ts';
import type { Interval } from './failure-rates.ts';

/** The part of all calls by which the old version's failures must exceed the new version's. */
const EXCESS = { worse: 0.1, down: 0.5 };
/** A version that fails this part of its calls is of no use. */
const USELESS_RATE = 0.9;
/** The `latest` intervals show that a version has just broken, and the `lasting` ones that it stays so. */
const INTERVALS = { latest: 3, lasting: 10 };
/** Quick failures of this part of an operation's calls make every real answer look slow. */
const BROKEN_OPERATION_RATE = 0.3;

/** What is wrong with the old version. */
export type BaselineFault = {
  /** No instance serves, no instance stays up, or calls fail. */
  readonly kind: 'absent' | 'restarting' | 'failing';
  /** Whether users fare better with the new version, as far as is known. */
  readonly isCanaryBetter: boolean;
  /** Whether the fault is so grave, and has lasted so long, that further comparing would only prolong the outage. */
  readonly isProven: boolean;
};

/** `present` has the samples of the rollout's present step. `changedRate` is the part of the calls that the new version answers in another way. */
export function findBaselineFault(
  { every }: Rollout,
  findings: readonly Findings[],
  present: readonly Sample[],
  { warm, warming, uptimeSeconds, baselineUptimeSeconds }: Capacity,
  changedRate: number,
): BaselineFault | undefined {
  const mayCanaryWork = warm + warming > 0 && computeFailureRate(present, 'canary') !== 1;
  const intervals = findings.flatMap((finding) => finding.intervals).sort((a, b) => a.ageMs - b.ageMs);
  const recent = intervals.filter(({ ageMs }) => ageMs < every * 1000);
  if (baselineUptimeSeconds === undefined) {
    const isProven = recent.length === 0 || computeMissedRate(present) > EXCESS.down;
    return { kind: 'absent', isCanaryBetter: mayCanaryWork, isProven };
  }

  // An answer that nobody has accepted is of no more use than a failure.
  const latest = intervals.slice(0, INTERVALS.latest);
  if (averageExcess(latest) - changedRate >= EXCESS.down) {
    const lasting = intervals.slice(0, Math.max(INTERVALS.lasting, recent.length));
    const isProven = lasting.length >= INTERVALS.lasting && averageExcess(lasting) >= EXCESS.down;
    return { kind: 'failing', isCanaryBetter: mayCanaryWork, isProven };
  }

  const excess = averageExcess(intervals) - changedRate - computeRefusedExcess(findings);
  if (excess >= EXCESS.worse) return { kind: 'failing', isCanaryBetter: mayCanaryWork, isProven: false };
  if (average(latest, 'baseline') >= USELESS_RATE)
    return { kind: 'failing', isCanaryBetter: false, isProven: false };

  const isRestarting = baselineUptimeSeconds < Math.min(every, uptimeSeconds);
  if (isRestarting && (excess > -EXCESS.down || isAwayMoreThanCanaryFails(findings)))
    return { kind: 'restarting', isCanaryBetter: mayCanaryWork, isProven: false };

  // The first intervals have few calls of the new version, so they cannot clear an old version that fails much.
  const isUnclear = intervals.length < INTERVALS.lasting && failsMuchAndMore(present);
  return isUnclear ? { kind: 'failing', isCanaryBetter: false, isProven: false } : undefined;
}

/**
 * Returns the further part of the calls that the old version answers with a client error. Such an answer may be right, as for an
 * operation that only the new version has, so it excuses no defect. Only a version that refuses half of all calls is taken for broken.
 */
function computeRefusedExcess(findings: readonly Findings[]): number {
  const samples = findings.flatMap((finding) => finding.samples);
  const computeRate = (side: keyof Sides<unknown>) =>
    sum(samples, (sample) => countCalls(sample[side], 'clientError')) /
    sum(samples, (sample) => sample[side].calls);

  const excess = computeRate('baseline') - computeRate('canary');
  return excess > 0 && computeRate('baseline') < EXCESS.down ? excess : 0;
}

/** Intervals show a version in a crash loop only while it is up. After a rollback, the calls that it misses would fail. */
function isAwayMoreThanCanaryFails(findings: readonly Findings[]): boolean {
  const samples = findings.flatMap((finding) => finding.samples);
  return computeMissedRate(samples) > computeFailureRate(samples, 'canary');
}

function failsMuchAndMore(present: readonly Sample[]): boolean {
  const rate = computeFailureRate(present, 'baseline');
  return rate >= BROKEN_OPERATION_RATE && rate > computeFailureRate(present, 'canary');
}

/** Returns the part of the old version's share that has gone to the new version, as it does while the old version has no instance. */
function computeMissedRate(samples: readonly Sample[]): number {
  const due = sum(
    samples,
    ({ canary, baseline, share }) => (canary.calls + baseline.calls) * (1 - share / 100),
  );
  return 1 - sum(samples, ({ baseline }) => baseline.calls) / due;
}

const average = (intervals: readonly Interval[], side: keyof Sides<unknown>) =>
  sum(intervals, (interval) => interval[side]) / (intervals.length || 1);

const averageExcess = (intervals: readonly Interval[]) =>
  average(intervals, 'baseline') - average(intervals, 'canary');

/** Leaves out the operations that the new version adds or repairs, because the old version's failures are no standard for them. */
export function omitRepairedOperations(samples: readonly Sample[]): Sample[] {
  const operations = [...groupBy(samples, ({ operation }) => operation).values()];
  return operations.filter((operation) => !isRepaired(operation)).flat();
}

/** Every step must show the repair, because a common outage may strike the two sides of one step unequally. */
function isRepaired(operation: readonly Sample[]): boolean {
  const steps = [...groupBy(operation, ({ changedAt }) => changedAt).values()]
    .map((step) => ({ fresh: computeFailureRate(step, 'canary'), old: computeFailureRate(step, 'baseline') }))
    .filter(({ fresh, old }) => !Number.isNaN(fresh + old));
  return steps.length > 0 && steps.every(({ fresh, old }) => old - fresh >= BROKEN_OPERATION_RATE);
}

/** Returns NaN if the side has had no calls. One visitor cannot make the old version look broken. */
export function computeFailureRate(samples: readonly Sample[], side: keyof Sides<unknown>): number {
  const counters = countByCohort(
    samples,
    side,
    (results) => countCalls(results) - countCalls(results, 'success'),
  );
  const { bad, all } = side === 'baseline' ? counters.trim() : counters;
  return bad / all;
}

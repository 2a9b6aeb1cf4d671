/** Finds out whether the old version works, because a rollback sends all calls to it. */
import type { Rollout } from '@muster/contract';
import { addSides, computeFailureRate, isControlBroken } from '@muster/verdicts';
import type { Findings } from '../evidence/question.ts';
import type { Capacity } from './capacity.ts';

/** What is wrong with the old version. */
export type BaselineFault = {
  /** No instance serves, no instance stays up, or calls fail. */
  readonly kind: 'absent' | 'restarting' | 'failing';
  /** Whether users fare better with the new version, as far as is known. */
  readonly isCanaryBetter: boolean;
  /** Whether the fault is so grave, and has lasted so long, that further comparing would only prolong the outage. */
  readonly isProven: boolean;
};

export function findBaselineFault(
  { every }: Rollout,
  { calls: { evidence }, quietMs }: Findings,
  { warm, warming, uptimeSeconds, baselineUptimeSeconds }: Capacity,
): BaselineFault | undefined {
  const { candidate } = addSides(evidence.samples);
  const isCanaryBetter = warm + warming > 0 && computeFailureRate(candidate) !== 1;

  const nowSeconds = (evidence.intervals.at(-1)?.second ?? 0) + quietMs / 1000;
  const recent = evidence.intervals.filter(({ second }) => second > nowSeconds - every);
  if (baselineUptimeSeconds === undefined) {
    const hasServed = recent.some(({ control }) => control.outcomes.success > 0);
    return { kind: 'absent', isCanaryBetter, isProven: !hasServed };
  }

  if (isControlBroken(evidence)) return { kind: 'failing', isCanaryBetter, isProven: true };

  const isRestarting = baselineUptimeSeconds < Math.min(every, uptimeSeconds);
  return isRestarting ? { kind: 'restarting', isCanaryBetter, isProven: false } : undefined;
}

/** Works out the facts about a rollout's present step, on which the rules of `verdict.ts` decide. */
import type { Rollout } from '@muster/contract';
import type { ServiceId } from '@muster/services';
import {
  addSides,
  type CallCounters,
  type Comparison,
  evaluate,
  OVERLOAD,
  type Sample,
  STANDARDS,
} from '@muster/verdicts';
import type { EvidenceQuestion, Findings } from '../evidence/question.ts';
import { type BaselineFault, findBaselineFault } from './baseline.ts';
import type { Capacity } from './capacity.ts';

/** The default, as for `progressDeadlineSeconds` in Kubernetes. */
export const DEADLINE_SECONDS = 600;
/** Suspicious evidence prolongs a step by `every`, or by at least this time. */
const PROLONGED_SECONDS = 10;
/**
 * A step needs `step` calls on each side. Before a promotion, an operation that the old version has served `regular` times must have
 * succeeded on the new one, and so must one that has failed there twice.
 */
export const CALLS = { step: 30, regular: 10 };

export type CanaryAssessment = Required<Pick<Rollout, 'version' | 'share' | 'every' | 'deadline'>> & {
  /** The share of the next step, in percent. 100 is the promotion. */
  readonly nextShare: number;
  /** The time by which the step has outlasted `every`. It is negative until then. */
  readonly overtimeSeconds: number;
  /** Whether the overtime has reached the deadline. */
  readonly isLate: boolean;

  /** The new version's instances. */
  readonly capacity: Capacity;
  /** The value of `capacity.percent` when the step began. */
  readonly percentBefore: number;
  /** The calls of a new instance, as a multiple of the calls of an old instance. */
  readonly load: number;
  /** The calls of a new instance in the next step, as a multiple of what an old instance would get without the rollout. */
  readonly nextLoad: number;

  /** What is wrong with the old version, if anything. */
  readonly baselineFault: BaselineFault | undefined;
  /** A comparison that proves that the new version fails more often. */
  readonly failing: Comparison | undefined;
  /** A comparison that proves that the new version is slower. */
  readonly slow: Comparison | undefined;
  /** Whether the new version is slower, or is suspected of that. */
  readonly mayBeSlow: boolean;
  /** A comparison that proves that the new version answers an operation in another way. */
  readonly changed: Comparison | undefined;
  /** The value of `accept` with which the proven differences would pass. It is empty if there are none, or if errors are among them. */
  readonly toAccept: readonly string[];
  /** A comparison that needs more calls before the step may end. */
  readonly inconclusive: Comparison | undefined;
  /** Whether that comparison speaks against the new version. */
  readonly isSuspicious: boolean;
  /** Whether any caller has reported calls in this step. */
  readonly hasReports: boolean;
  /** Whether the new version has answered `CALLS.step` calls in this step, and the old one has had as many. At the deadline, the first will do. */
  readonly hasEnoughCalls: boolean;
  /** In the last step, an operation that must still succeed on the new version. */
  readonly untried: string | undefined;
};

export const findNextShare = ({ steps, share }: Rollout): number => steps.find((step) => step > share) ?? 100;

export function toQuestion({ ns, service }: ServiceId, rollout: Rollout): EvidenceQuestion {
  const { version, accept, startedAt, changedAt } = rollout;
  return { ns, service, id: startedAt, step: changedAt, candidate: { version, accept } };
}

export function assess(rollout: Rollout, findings: Findings, capacity: Capacity): CanaryAssessment {
  const { version, share, every, deadline = DEADLINE_SECONDS } = rollout;
  const nextShare = findNextShare(rollout);
  const isLastStep = nextShare === 100;
  const oldPerNew = 100 / capacity.percent - 1;

  // Servers that have all restarted have lost their figures, so the step's time begins again too.
  const overtimeSeconds = findings.elapsedMs / 1000 - every;
  const isLate = overtimeSeconds >= deadline;
  const mayProlong = overtimeSeconds < Math.max(every, PROLONGED_SECONDS);

  const { evidence } = findings.calls;
  const { proven, suspicious, uncleared } = evaluate({ evidence, standard: STANDARDS.version, isLate });
  const findProven = (...aspects: string[]) => proven.find(({ symptom }) => aspects.includes(symptom.aspect));
  const inconclusive = (mayProlong ? suspicious : undefined) ?? (isLastStep ? uncleared : undefined);
  const { candidate, control } = addSides(evidence.samples);

  return {
    version,
    share,
    every,
    deadline,
    nextShare,
    overtimeSeconds,
    isLate,
    capacity,
    percentBefore: rollout.capacity ?? 100,
    load: oldPerNew * findCallRatio(share, findings),
    nextLoad: (oldPerNew * nextShare) / 100,
    baselineFault: findBaselineFault(rollout, findings, capacity),
    failing: findProven('errors', 'client errors'),
    slow: findProven('speed'),
    mayBeSlow: [...proven, suspicious].some((found) => found?.symptom.aspect === 'speed'),
    changed: findProven('answer'),
    toAccept: listOperationsToAccept(rollout, proven),
    inconclusive,
    isSuspicious: inconclusive !== undefined && inconclusive === suspicious,
    hasReports: candidate.calls + control.calls > 0,
    hasEnoughCalls: countAnswered(candidate) >= CALLS.step && (isLate || control.calls >= CALLS.step),
    untried: isLastStep ? findUntried(evidence.samples) : undefined,
  };
}

const countAnswered = (counters: CallCounters): number =>
  counters.outcomes.success + counters.outcomes.clientError;

/** Returns the new version's calls as a multiple of the old version's. A very busy visitor, or a failover, gives it far more than its share. */
function findCallRatio(share: number, { calls: { totals } }: Findings): number {
  const due = share / (100 - share);
  const measured = totals.candidate.calls / (totals.control.calls || 1);
  return measured > OVERLOAD * due ? measured : due;
}

function listOperationsToAccept({ accept = [] }: Rollout, proven: readonly Comparison[]): string[] {
  const operations = proven.flatMap(({ operation }) => operation ?? []);
  if (operations.length === 0 || proven.some(({ symptom }) => symptom.aspect === 'errors')) return [];
  return [...new Set([...accept, ...operations])];
}

function findUntried(samples: readonly Sample[]): string | undefined {
  for (const [operation, group] of Map.groupBy(samples, (sample) => sample.operation)) {
    const { candidate, control } = addSides(group);
    const needed = candidate.calls > 1 ? 1 : CALLS.regular;
    if (control.outcomes.success >= needed && candidate.outcomes.success === 0) return operation;
  }
  return undefined;
}

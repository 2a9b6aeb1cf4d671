/** Decides the next step of a rollout from the findings of all servers. */
import type { Rollout, TrafficCounts } from '@muster/contract';
import { OVERLOAD } from '@muster/verdicts';
import type { Findings } from '../evidence/question.ts';
import { type StoredCounts, TrafficCounters } from '../traffic/counters.ts';
import { assess, type CanaryAssessment } from './assessment.ts';
import type { Capacity } from './capacity.ts';
import { adviseAccepting, appendFigures, describeHold, REASONS } from './reasons.ts';

/** No new instance is to get more calls than an old one would have without the rollout. The fraction allows for rounding errors. */
const NEXT_LOAD_MAX = 1 + 1e-8;
/** Callers avoid an instance that was slow until its latency has decayed, and that takes up to this long. */
const REBALANCING_SECONDS = 10;

export type RolloutDecision = Required<Pick<Rollout, 'reason' | 'canary' | 'baseline' | 'capacity'>> & {
  /** `wait` lets the present step go on, and `repeat` begins it again. */
  readonly action: 'wait' | 'repeat' | 'advance' | 'roll back';
};

type Rule = {
  /** The key of the rule's wording in `reasons.ts`. */
  readonly name: keyof typeof REASONS;
  /** `hold` waits until the deadline, and then rolls back. */
  readonly action: RolloutDecision['action'] | 'hold';
  /** A rule is asked only if no rule before it applies. */
  applies(step: CanaryAssessment): boolean;
};

/** The first rule that applies gives the verdict. */
const RULES: readonly Rule[] = [
  // A rollback needs an old version that is worth going back to.
  { name: 'repairs', action: 'advance', applies: isRepairDue },
  {
    name: 'baselineIsBroken',
    action: 'hold',
    applies: ({ baselineFault, failing, changed, slow, capacity, hasEnoughCalls }) =>
      Boolean(baselineFault) &&
      (Boolean(failing ?? changed ?? slow) || (capacity.warm > 0 && !hasEnoughCalls)),
  },

  // Nothing else excuses failures, or an answer that the operator has not accepted.
  { name: 'failsMoreOften', action: 'roll back', applies: ({ failing }) => Boolean(failing) },
  { name: 'answersDifferently', action: 'roll back', applies: ({ changed }) => Boolean(changed) },

  // Slowness counts only if the new version has had enough warm instances throughout the step.
  {
    name: 'warmingUp',
    action: 'hold',
    applies: ({ capacity, slow }) => capacity.warming > 0 && (Boolean(slow) || capacity.warm === 0),
  },
  { name: 'noInstance', action: 'hold', applies: ({ capacity }) => capacity.warm === 0 },
  { name: 'rebalancing', action: 'wait', applies: isRebalancing },
  {
    name: 'capacityHasGrown',
    action: 'repeat',
    applies: ({ capacity, percentBefore, mayBeSlow }) =>
      capacity.percent > percentBefore && (mayBeSlow || percentBefore === 0),
  },
  { name: 'overloaded', action: 'hold', applies: ({ slow, load }) => Boolean(slow) && load > OVERLOAD },
  { name: 'slower', action: 'roll back', applies: ({ slow }) => Boolean(slow) },

  // A step needs calls on both sides, and its time.
  { name: 'tooFewCalls', action: 'hold', applies: ({ hasEnoughCalls }) => !hasEnoughCalls },
  { name: 'tooEarly', action: 'wait', applies: ({ overtimeSeconds }) => overtimeSeconds < 0 },

  // The new version must be fit for the next step.
  { name: 'restarting', action: 'hold', applies: ({ capacity, every }) => capacity.uptimeSeconds < every },
  { name: 'tooFewInstances', action: 'hold', applies: ({ nextLoad }) => nextLoad > NEXT_LOAD_MAX },
  { name: 'untriedOperation', action: 'hold', applies: ({ untried }) => Boolean(untried) },
  {
    name: 'inconclusive',
    action: 'wait',
    applies: ({ inconclusive, isLate }) => Boolean(inconclusive) && !isLate,
  },

  { name: 'noWorse', action: 'advance', applies: () => true },
];

/** The better version goes on at the deadline, whatever it lacks. During a plain outage it only has to stay up for the step's time. */
function isRepairDue({ baselineFault, isLate, overtimeSeconds, capacity, every }: CanaryAssessment): boolean {
  if (!baselineFault?.isCanaryBetter) return false;
  if (isLate) return true;
  return baselineFault.isProven && overtimeSeconds >= 0 && capacity.uptimeSeconds >= every;
}

/**
 * After instances are added, callers still avoid those that were overloaded, and so overload the added ones. A step that began again
 * at once would count that against the version.
 */
function isRebalancing({ mayBeSlow, capacity, percentBefore, isLate }: CanaryAssessment): boolean {
  const wereInstancesAdded = percentBefore > 0 && capacity.percent > percentBefore;
  return mayBeSlow && wereInstancesAdded && capacity.newestUptimeSeconds < REBALANCING_SECONDS && !isLate;
}

export function decide(rollout: Rollout, findings: Findings, capacity: Capacity): RolloutDecision {
  const step = assess(rollout, findings, capacity);
  const { action, reason } = applyRules(step);

  const { candidate, control } = findings.calls.totals;
  const counts = { canary: summarize(candidate), baseline: summarize(control) };
  const advice = action === 'roll back' ? adviseAccepting(step) : '';
  return {
    action,
    reason: appendFigures(reason, step, counts) + advice,
    ...counts,
    capacity: capacity.percent,
  };
}

export function applyRules(step: CanaryAssessment): Pick<RolloutDecision, 'action' | 'reason'> {
  const { name, action } = RULES.find((rule) => rule.applies(step)) as Rule;
  const reason = REASONS[name](step);
  if (action !== 'hold') return { action, reason };

  return { action: step.isLate ? 'roll back' : 'wait', reason: describeHold(step, reason) };
}

const summarize = (counts: StoredCounts): TrafficCounts => new TrafficCounters().add(counts).summarize();

/** Works out the facts about a rollout's present step, on which the rules of `verdict.ts` decide. */
import { groupBy } from '@muster/base';
import type { Outcome, Rollout } from '@muster/contract';
import type { Findings, Sample } from './analysis.ts';
import { type BaselineFault, findBaselineFault, omitRepairedOperations } from './baseline.ts';
import type { Capacity } from './capacity.ts';
import { type Comparison, compare, compareAnswers, countByCohort, countCalls, sum } from './comparison.ts';
import { boundExcess, type Table, weighEvidence } from './sequential-test.ts';

/** The default, as for `progressDeadlineSeconds` in Kubernetes. */
export const DEADLINE_SECONDS = 600;
/** The chance that a version is rolled back although it is no worse. All comparisons and steps share it (Bonferroni's correction). */
const ALPHA = 0.01;
/** `suspicious` evidence prolongs a step by `every`, or by at least `seconds`. At the deadline, `strong` evidence is enough for a rollback. */
const EVIDENCE = { suspicious: 3, seconds: 10, strong: 100 };
/**
 * A step needs `step` calls on each side. Before a promotion, an operation that the old version has served `regular` times must have
 * succeeded on the new one, and so must one that has failed there twice. One with `frequent` calls must be shown to lose less than `MARGIN` of them.
 */
export const CALLS = { step: 30, regular: 10, frequent: 200 };
const MARGIN = 0.1;

type GroupComparison = Comparison & {
  /** The operation whose calls were compared, or `undefined` for all calls of the service. */
  readonly operation: string | undefined;
  /** Whether the calls come from all callers, and number at least `CALLS.frequent`. */
  readonly isFrequent: boolean;
};

export type Assessment = Required<Pick<Rollout, 'version' | 'share' | 'every' | 'deadline'>> & {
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
  /** A comparison that proves that the new version answers an operation in another way. */
  readonly changed: Comparison | undefined;
  /** The value of `accept` with which the proven differences would pass. It is empty if there are none, or if errors are among them. */
  readonly toAccept: readonly string[];
  /** A comparison that needs more calls before the step may end. */
  readonly inconclusive: GroupComparison | undefined;
  /** A caller's report that it has ejected a new instance, unless an old instance is ejected too. */
  readonly ejection: string | undefined;
  /** Whether any caller has reported calls in this step. */
  readonly hasReports: boolean;
  /** Whether each side has had `CALLS.step` calls in this step. At the deadline, that many successes of the new version will do. */
  readonly hasEnoughCalls: boolean;
  /** In the last step, an operation that must still succeed on the new version. */
  readonly untried: string | undefined;
};

export const findNextShare = ({ steps, share }: Rollout): number => steps.find((step) => step > share) ?? 100;

export const isSuspicious = ({ evidence }: Comparison): boolean => evidence >= EVIDENCE.suspicious;

export function assess(rollout: Rollout, findings: readonly Findings[], capacity: Capacity): Assessment {
  const { version, share, every, steps, changedAt, deadline = DEADLINE_SECONDS } = rollout;
  const nextShare = findNextShare(rollout);
  const isLastStep = nextShare === 100;
  const oldPerNew = 100 / capacity.percent - 1;
  const loadByShare = (oldPerNew * share) / (100 - share);

  // Servers that have all restarted have lost their figures, so the step's time begins again too.
  const overtimeSeconds = Math.max(0, ...findings.map(({ elapsedMs }) => elapsedMs / 1000)) - every;
  const isLate = overtimeSeconds >= deadline;
  const mayProlong = overtimeSeconds < Math.max(every, EVIDENCE.seconds);

  const samples = findings.flatMap((finding) => finding.samples);
  const present = samples.filter((sample) => sample.changedAt === changedAt);
  const comparisons = compareAll(omitRepairedOperations(samples), changedAt);
  const worse = comparisons.filter((comparison) =>
    isWorse(comparison, comparisons.length * steps.length, isLate),
  );

  const calls = { canary: countSide(present, 'canary'), baseline: countSide(present, 'baseline') };
  const successes = countSide(present, 'canary', 'success');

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
    load: loadByShare * measureVisitorLoad(present),
    nextLoad: (oldPerNew * nextShare) / 100,
    baselineFault: findBaselineFault(
      rollout,
      findings,
      present,
      capacity,
      computeChangedRate(samples, worse),
    ),
    failing: worse.find(({ aspect }) => aspect === 'errors' || aspect === 'client errors'),
    slow: worse.find(({ aspect }) => aspect === 'speed'),
    changed: worse.find(({ aspect }) => aspect === 'answer'),
    toAccept: listOperationsToAccept(rollout, worse),
    inconclusive: comparisons.find((comparison) => isInconclusive(comparison, mayProlong, isLastStep)),
    ejection: findEjection(findings),
    hasReports: present.length > 0,
    hasEnoughCalls:
      Math.min(calls.canary, calls.baseline) >= CALLS.step || (isLate && successes >= CALLS.step),
    untried: isLastStep ? findUntried(samples) : undefined,
  };
}

/** Whether a comparison proves the new version worse. `tests` is the number of comparisons in all steps, which share `ALPHA`. */
export function isWorse(
  { evidence, isClear, table, aspect }: Comparison,
  tests: number,
  isLate: boolean,
): boolean {
  if (isLate && aspect === 'errors' && hasKeptFailing(table)) return true;
  if (isLate && boundExcess(table) >= MARGIN) return evidence >= EVIDENCE.strong;
  return isClear && evidence >= tests / ALPHA;
}

/** A comparison's `evidence` excuses an ejection that may be left over from a common outage. That excuse ends at the deadline. */
function hasKeptFailing(table: Table): boolean {
  return boundExcess(table) >= MARGIN && Math.exp(weighEvidence(table)) >= EVIDENCE.strong;
}

/** A very busy visitor stays with one version, whatever the share. Returns the factor by which such visitors raise the new version's load. */
function measureVisitorLoad(present: readonly Sample[]): number {
  const measureSide = (side: 'canary' | 'baseline') => {
    const calls = countByCohort(present, side, () => 0);
    return calls.all / calls.trim().all || 1;
  };
  return Math.max(1, measureSide('canary') / measureSide('baseline'));
}

/** Returns the part of the new version's calls that go to operations which it is proven to answer in another way. */
function computeChangedRate(samples: readonly Sample[], worse: readonly GroupComparison[]): number {
  const operations = new Set(
    worse.filter(({ aspect }) => aspect === 'answer').map(({ operation }) => operation),
  );
  if (operations.size === 0) return 0;

  const changed = samples.filter(({ operation }) => operations.has(operation));
  return countSide(changed, 'canary') / countSide(samples, 'canary');
}

function listOperationsToAccept({ accept = [] }: Rollout, worse: readonly GroupComparison[]): string[] {
  const operations = worse.flatMap(({ operation }) => operation ?? []);
  if (operations.length === 0 || worse.some(({ aspect }) => aspect === 'errors')) return [];
  return [...new Set([...accept, ...operations])];
}

function isInconclusive(comparison: GroupComparison, mayProlong: boolean, isLastStep: boolean): boolean {
  if (mayProlong && isSuspicious(comparison)) return true;

  const needsProof = isLastStep && (comparison.isFrequent || isSuspicious(comparison));
  return needsProof && boundExcess(comparison.table) >= MARGIN;
}

/** Compares the calls of each caller to each operation. To find what is spread thinly, it also compares each operation, and all calls. */
export function compareAll(samples: readonly Sample[], changedAt: string): GroupComparison[] {
  const byOperation = [...groupBy(samples, ({ operation }) => operation).values()];
  const byCaller = byOperation.map((group) => [
    ...groupBy(group, ({ user, caller }) => `${user}\n${caller}`).values(),
  ]);
  const groups = [
    ...byCaller.filter(({ length }) => length > 1).flat(),
    ...byOperation,
    ...(byOperation.length > 1 ? [samples] : []),
  ];

  const pooled = new Set([...byOperation, samples]);
  return groups.flatMap((group) => {
    const fresh = countSide(group, 'canary');
    const old = countSide(group, 'baseline');
    if (fresh === 0 || old === 0) return [];

    const about = {
      operation: group === samples ? undefined : group[0]?.operation,
      isFrequent: pooled.has(group) && fresh + old >= CALLS.frequent,
    };
    const isOneOperation = about.operation !== undefined && about.operation !== 'other';
    const answers = isOneOperation ? compareAnswers(group) : [];
    return [...compare(group, changedAt), ...answers].map((comparison) => ({ ...comparison, ...about }));
  });
}

export const countSide = (samples: readonly Sample[], side: 'canary' | 'baseline', outcome?: Outcome) =>
  sum(samples, (sample) => countCalls(sample[side], outcome));

export function findEjection(findings: readonly Findings[]): string | undefined {
  const ejections: Findings['ejections'] = Object.assign({}, ...findings.map((finding) => finding.ejections));
  return ejections.baseline ? undefined : ejections.canary;
}

function findUntried(samples: readonly Sample[]): string | undefined {
  for (const [operation, group] of groupBy(samples, (sample) => sample.operation)) {
    const needed = countSide(group, 'canary') > 1 ? 1 : CALLS.regular;
    const isExpected = countSide(group, 'baseline', 'success') >= needed;
    if (isExpected && countSide(group, 'canary', 'success') === 0) return operation;
  }
  return undefined;
}

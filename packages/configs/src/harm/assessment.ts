/** Works out, from the findings of all servers, what the calls say about a trial. */
import { groupBy } from '@muster/base';
import {
  CALLS,
  type Comparison,
  compare,
  compareAll,
  computeFailureRate,
  computeRate,
  countSide,
  type Findings,
  findEjection,
  isSuspicious,
  isWorse,
  type Sample,
  sum,
} from '@muster/registry/verdicts';
import type { TrialFindings } from './question.ts';
import { STEP } from './sides.ts';

/** Changes are far more frequent than releases, so a harmless one is this many times less likely to be rolled back than a canary. */
const CAUTION = 20;
/** An operation that fails `rate` of its calls without the change is in an outage. It is compared only if the change adds `excess` to that. */
const OUTAGE = { rate: 0.3, excess: 0.2 };
/** Nothing shows whether a difference from the past has another cause. So it must concern `excess` of the calls, and last for `ms`. */
const FROM_PAST = { excess: 0.15, ms: 2000 };
/** With fewer calls, the other instances are no standard. */
const PEER_CALLS_MIN = 5;
/** With nothing to compare them with, at least `calls` errors in `rate` of all calls are harm. */
const TOTAL_FAILURE = { calls: 5, rate: 0.9 };
/** Callers that expect data get none with these answers. Any other success is taken for what the setting is meant to do. */
const WITHOUT_DATA = /^(?:204|3\d\d|HTML|an empty body)$/;

/** A difference to the trial's disadvantage. */
export type Difference = Comparison & {
  /** What the trial's calls were compared with. */
  readonly standard: 'peers' | 'past';
  readonly isProven: boolean;
};

export type Assessment = {
  /** A difference that is proven, or else one that is suspicious. */
  readonly difference: Difference | undefined;
  /** A caller's report that it has ejected an instance on trial, unless the other instances or the past explain that. */
  readonly ejection: string | undefined;
  /** Whether nearly all calls fail, while none is known from before the change or to another instance. */
  readonly failsWithoutStandard: boolean;
  /** The calls to the trial's instances, and how many of them were errors. */
  readonly calls: number;
  readonly errors: number;
};

/** `isLate` says that the step cannot be prolonged any further, so that less evidence must do. */
export function assess(all: readonly TrialFindings[], isLate: boolean): Assessment {
  const byVersion = groupBy(
    all.flatMap(({ peers }) => peers),
    ({ version }) => version,
  );
  const versions = [...byVersion.values()].map((parts) => parts.map(({ findings }) => findings));
  const withPeers = versions.map((findings) => findings.flatMap(({ samples }) => samples));
  const own = all.flatMap((findings) => findings.own);
  const before = all.flatMap((findings) => findings.before);
  const hasPeers = withPeers.some((samples) => countSide(samples, 'baseline') >= PEER_CALLS_MIN);
  const hasLasted = all.some(({ elapsedMs }) => elapsedMs >= FROM_PAST.ms);

  const fromPast = findDifferences(own, 'past', isLate).filter(isLarge);
  const fromPeers = withPeers.flatMap((samples) => findDifferences(samples, 'peers', isLate));
  const differences = [
    ...omitOldWeaknesses(fromPeers, before, fromPast),
    ...(hasPeers ? [] : fromPast.map((found) => ({ ...found, isProven: found.isProven && hasLasted }))),
  ];

  const calls = countSide(own, 'canary');
  const errors = countErrors(own);
  const hasStandard = hasPeers || countSide(own, 'baseline') > 0;
  const failsTotally = errors >= Math.max(TOTAL_FAILURE.calls, TOTAL_FAILURE.rate * calls);
  return {
    difference: differences.find(({ isProven }) => isProven) ?? differences[0],
    ejection: all.some(({ wasAvoided }) => wasAvoided)
      ? undefined
      : versions.map(findOwnEjection).find(Boolean),
    failsWithoutStandard: failsTotally && hasLasted && !hasStandard,
    calls,
    errors,
  };
}

/** Lists the comparisons that are suspicious at least. */
function findDifferences(
  samples: readonly Sample[],
  standard: Difference['standard'],
  isLate: boolean,
): Difference[] {
  const comparisons = compareAll(omitOutages(samples), STEP);
  return comparisons
    .filter(({ answer }) => answer === undefined || WITHOUT_DATA.test(answer))
    .map((comparison) => ({
      ...comparison,
      standard,
      isProven: isWorse(comparison, CAUTION * comparisons.length, isLate),
    }))
    .filter((difference) => difference.isProven || isSuspicious(difference));
}

/** Leaves out the operations that a change repairs, or that fail with it and without it. Their failures are no standard, not even for speed. */
function omitOutages(samples: readonly Sample[]): Sample[] {
  const isOutage = (operation: readonly Sample[]) => {
    const rate = computeFailureRate(operation, 'baseline');
    return rate >= OUTAGE.rate && computeFailureRate(operation, 'canary') < rate + OUTAGE.excess;
  };
  return [...groupBy(samples, ({ operation }) => operation).values()]
    .filter((group) => !isOutage(group))
    .flat();
}

const isLarge = ({ table }: Comparison) =>
  computeRate(table.canary) >= computeRate(table.baseline) + FROM_PAST.excess;

/** Where the trial's instances were worse than the others before the change, they must also have become worse than they were. */
function omitOldWeaknesses(
  fromPeers: readonly Difference[],
  before: readonly Sample[],
  fromPast: readonly Difference[],
): Difference[] {
  if (fromPeers.length === 0 || countSide(before, 'baseline') === 0) return [...fromPeers];

  const weaknesses = compare(before, STEP).filter(isSuspicious);
  return fromPeers.flatMap((difference) => {
    const isAlike = ({ aspect }: Comparison) => aspect === difference.aspect;
    if (!weaknesses.some(isAlike)) return difference;
    return fromPast.some((found) => isAlike(found) && found.isProven) ? difference : [];
  });
}

/** One refused connection ejects an instance, and it then gets no calls that could prove more. The others must have failed far less. */
function findOwnEjection(findings: readonly Findings[]): string | undefined {
  const peerCalls = sum(findings, ({ baseline }) => baseline.calls);
  const peerErrors = sum(findings, ({ baseline }) => baseline.errors);
  const errors = sum(findings, ({ canary }) => canary.errors);
  return peerCalls >= CALLS.step && errors > 0 && peerErrors <= errors / 10
    ? findEjection(findings)
    : undefined;
}

function countErrors(samples: readonly Sample[]): number {
  const outcomes = ['serverError', 'timeout', 'connectionError'] as const;
  return sum(samples, ({ canary }) => sum(outcomes, (outcome) => canary.outcomes[outcome]?.count ?? 0));
}

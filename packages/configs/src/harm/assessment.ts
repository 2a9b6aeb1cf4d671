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
  isWorse,
  type Sample,
  sum,
} from '@muster/registry/verdicts';
import type { TrialFindings, VersionFindings } from './question.ts';
import { type Side, STEP } from './sides.ts';

/** Changes are far more frequent than releases, so a harmless one is this many times less likely to be rolled back than a canary. */
const CAUTION = 20;
/** An operation that fails `rate` of its calls without the change is in an outage. It is compared only if the change adds `excess` to that. */
const OUTAGE = { rate: 0.3, excess: 0.2 };
/** Nothing shows whether a difference from the past has another cause. So it must concern `excess` of the calls, and last for `ms`. */
const FROM_PAST = { excess: 0.15, ms: 2000 };
/** With this much evidence, a difference prolongs a step. */
const SUSPICIOUS = 20;
/** Slow calls and timeouts come in runs, behind a pause or a queue, so they must number `calls`, and be `excess` more of all calls. A usual latency must also be `times` as frequent. */
const SLOW = { calls: 12, excess: 0.35, times: 2.5 };
/** The other instances have had an outage if they failed `rate` of their calls in some second. Only `excess` more failures count then, and no slowness if `timeouts` of all their calls have timed out. */
const COMMON = { rate: 0.3, excess: 0.35, timeouts: 0.1 };
/** The instances on trial are far worse if they have failed `excess` more of their calls in the average of at least so many seconds. */
const FAR_WORSE = { excess: 0.5, intervals: 2 };
/** An instance that has others beside it is compared with its past only if they have had no calls for this long. */
const PEERS_AWAITED_MS = 5000;
/**
 * An instance on trial may be slow because of its load if it has had `times` the calls of another, beyond the deviations of chance. Those are
 * more for the `earlier` seconds, of which any one will do, than for `now`.
 */
const OVERLOAD = { times: 1.2, deviations: { now: 2, earlier: 3 } };
/** An instance that was congested at the change gets this long to work off its queue. */
const BACKLOG_MS = 4000;
/** It may have a backlog if it had this many times the calls of another before the change. */
const FAR_BUSIER = 1.56;
/** Callers stop calling an instance that hangs, so it proves little. A suspicion is enough if at least `calls` calls have had at most `successes`. */
const STARVED = { calls: 3, successes: 1 };
/** A fault that is less frequent than this is no habit of the service. */
const RARE_RATE = 0.2;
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
  const own = all.flatMap((findings) => findings.own);
  const hasPeers = versions.some(
    (findings) => countSide(listSamples(findings), 'baseline') >= PEER_CALLS_MIN,
  );
  const isAlone = all.some((findings) => findings.isAlone);
  const lastingMs = isAlone ? FROM_PAST.ms : PEERS_AWAITED_MS;
  const hasLasted = (ms: number) => all.some(({ elapsedMs }) => elapsedMs >= ms);
  const mayUsePast = !hasPeers && hasLasted(lastingMs);

  const pastLoad = countSide(own, 'baseline') / sum(all, ({ pastPeerCalls }) => pastPeerCalls);
  const fromPeers = [...byVersion.values()].flatMap((parts) => compareWithPeers(parts, pastLoad, isLate));
  const wasAvoided = all.some((findings) => findings.wasAvoided);
  const mayBeBacklog = (difference: Difference) =>
    !hasLasted(BACKLOG_MS) && concernsTime(difference) && (wasAvoided || hadTimeoutsBefore(difference, own));
  const differences = [
    ...fromPeers
      .filter((difference) => isNew(difference, own))
      .map((difference) => ({ ...difference, isProven: difference.isProven && !mayBeBacklog(difference) })),
    ...(mayUsePast ? compareWithPast(own, { isAlone, wasAvoided }, isLate) : []),
  ];

  const calls = countSide(own, 'canary');
  const errors = countErrors(own);
  const failsTotally = errors >= Math.max(TOTAL_FAILURE.calls, TOTAL_FAILURE.rate * calls);
  const isStarved =
    hasLasted(PEERS_AWAITED_MS) &&
    calls >= STARVED.calls &&
    countSide(own, 'canary', 'success') <= STARVED.successes;
  const arePeersFailing = computeFailureRate(listSamples(versions.flat()), 'baseline') >= RARE_RATE;
  const [first] = differences;
  return {
    difference:
      differences.find(({ isProven }) => isProven) ??
      (first && { ...first, isProven: isStarved && isRare(first) && !arePeersFailing }),
    ejection: wasAvoided ? undefined : versions.map(findOwnEjection).find(Boolean),
    failsWithoutStandard: failsTotally && mayUsePast && countSide(own, 'baseline') === 0,
    calls,
    errors,
  };
}

const listSamples = (findings: readonly Findings[]) => findings.flatMap(({ samples }) => samples);

/** Callers share their calls unequally when they avoid some instances, so the totals of the two sides can mislead. `pastLoad` is the ratio of their calls before the change. */
function compareWithPeers(
  parts: readonly VersionFindings[],
  pastLoad: number,
  isLate: boolean,
): Difference[] {
  const findings = parts.map((part) => part.findings);
  const samples = listSamples(findings);
  const intervals = findings.flatMap((part) => part.intervals);
  const excess = sum(intervals, ({ canary, baseline }) => canary - baseline) / intervals.length;
  const isCommonOutage = intervals.some(({ baseline }) => baseline >= COMMON.rate) && excess < COMMON.excess;
  // An outage that consists of timeouts makes calls slow as well.
  const arePeersTimingOut =
    countSide(samples, 'baseline', 'timeout') + countSide(samples, 'baseline', 'unfinished') >=
    COMMON.timeouts * countSide(samples, 'baseline');

  // The calls that an ejected instance has missed count in its favour, unless it has failed far more in the same seconds.
  const isFarWorse = intervals.length >= FAR_WORSE.intervals && excess >= FAR_WORSE.excess;
  const counted = isFarWorse ? samples.map((sample) => ({ ...sample, share: 0 })) : samples;

  const called = new Map(parts.flatMap((part) => part.called));
  const trialSize = [...called.values()].filter(Boolean).length;
  const odds = trialSize / (called.size - trialSize);
  const isOverloaded = (calls: number, peerCalls: number, deviations = OVERLOAD.deviations.now) => {
    const due = odds * peerCalls;
    return calls > OVERLOAD.times * due + deviations * Math.sqrt(due);
  };
  const isBusier = isOverloaded(countSide(samples, 'canary'), countSide(samples, 'baseline'));
  // A queue outlasts the load that has caused it, and its slow calls stay in the totals when callers have long evened those out.
  const wasBusier = addLoads(parts).some(({ canary, baseline }) =>
    isOverloaded(canary, baseline, OVERLOAD.deviations.earlier),
  );
  const wasFarBusier = pastLoad > FAR_BUSIER * odds;
  const isExcused = (difference: Difference) => {
    const { canary, baseline } = difference.table;
    if (isCommonOutage && (difference.outcome || arePeersTimingOut)) return true;
    return (
      concernsTime(difference) &&
      (isBusier || wasBusier || wasFarBusier || isOverloaded(canary.all, baseline.all))
    );
  };
  return findDifferences(counted, 'peers', isLate).filter((difference) => !isExcused(difference));
}

function addLoads(parts: readonly VersionFindings[]): VersionFindings['load'] {
  return (parts[0]?.load ?? []).map((_, second) => ({
    canary: sum(parts, ({ load }) => load[second]?.canary ?? 0),
    baseline: sum(parts, ({ load }) => load[second]?.baseline ?? 0),
  }));
}

function compareWithPast(
  own: readonly Sample[],
  { isAlone, wasAvoided }: Pick<TrialFindings, 'isAlone' | 'wasAvoided'>,
  isLate: boolean,
): Difference[] {
  const differences = findDifferences(own, 'past', isLate).filter(isLargerThan(FROM_PAST.excess));
  if (isAlone) return differences;

  // Callers that avoid all instances show an outage. The past averages it with the seconds before it began.
  const isOldOutage = (difference: Difference) => wasAvoided && !isRare(difference);
  // An instance that has the calls of the others too may be slow because of its load.
  return differences.filter((difference) => !concernsTime(difference) && !isOldOutage(difference));
}

const hadTimeoutsBefore = ({ outcome }: Comparison, own: readonly Sample[]) =>
  outcome === 'timeout' && countSide(own, 'baseline', outcome) + countSide(own, 'baseline', 'unfinished') > 0;

/** Whether the calls that are the standard seldom have this fault. */
const isRare = ({ table }: Comparison) => computeRate(table.baseline) < RARE_RATE;

const concernsTime = ({ aspect, outcome }: Comparison) => aspect === 'speed' || outcome === 'timeout';

/** Lists the comparisons that are suspicious at least. */
function findDifferences(
  samples: readonly Sample[],
  standard: Difference['standard'],
  isLate: boolean,
): Difference[] {
  const comparisons = compareAll(omitOutages(samples), STEP);
  return comparisons.filter(mayBeHarm).map((comparison) => {
    const tests = isLate && comparison.aspect !== 'speed' ? CAUTION : CAUTION * comparisons.length;
    return {
      ...comparison,
      standard,
      isProven: !mayBeOneRun(comparison) && isWorse(comparison, tests, false),
    };
  });
}

/** Callers send few calls to an instance that leaves them unfinished, so that is not asked of such calls. */
const mayBeOneRun = (comparison: Comparison) =>
  concernsTime(comparison) && comparison.outcome !== 'unfinished' && comparison.table.canary.bad < SLOW.calls;

function mayBeHarm(comparison: Comparison): boolean {
  const { evidence, aspect, answer = '' } = comparison;
  if (evidence < SUSPICIOUS) return false;
  if (aspect === 'answer') return WITHOUT_DATA.test(answer);
  if (!concernsTime(comparison)) return true;

  // A latency is compared where the two sides are furthest apart, and many ordinary calls may take that long.
  const { outcome, table } = comparison;
  const isMultiple = computeRate(table.canary) >= SLOW.times * computeRate(table.baseline);
  return isLargerThan(SLOW.excess)(comparison) && (isRare(comparison) || (!outcome && isMultiple));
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

const isLargerThan =
  (excess: number) =>
  ({ table }: Comparison) =>
    computeRate(table.canary) >= computeRate(table.baseline) + excess;

/**
 * Instances differ, above all in speed. So those on trial must also have become worse than they were, unless they are known not to have
 * failed in this way. The past cannot prove every difference, because it does not tell an instance's operations apart.
 */
function isNew(difference: Difference, own: readonly Sample[]): boolean {
  const { aspect, outcome } = difference;
  const pastCalls = countSide(own, 'baseline');
  if (aspect === 'answer' || pastCalls === 0) return true;
  if (outcome && pastCalls >= CALLS.step && countSide(own, 'baseline', outcome) === 0) return true;

  if (isUsualLatency(difference, own)) return false;

  // A latency that the others often have too must be far from the past as well.
  const isFarEnough = isLargerThan(outcome || isRare(difference) ? 0 : SLOW.excess);
  return compare(own, STEP).some(
    (found) => found.outcome === outcome && found.evidence >= SUSPICIOUS && isFarEnough(found),
  );
}

/** Whether the instances on trial were often that slow before, and are hardly more often now. A pause may prove another latency new, but not this one. */
function isUsualLatency({ slowBin }: Comparison, own: readonly Sample[]): boolean {
  if (slowBin === undefined) return false;

  const computeSlowRate = (side: Side) =>
    sum(own, (sample) => sample[side].latency[slowBin] ?? 0) / countSide(own, side);
  const before = computeSlowRate('baseline');
  return before >= RARE_RATE && computeSlowRate('canary') < before + FROM_PAST.excess;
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

/** Compares like with like: the calls of one operation and one caller, in one class of status or in latency. */
import { groupBy } from '@muster/base';
import { LATENCY_SKETCH, type Outcome } from '@muster/contract';
import { BINS_JOINED, RECURRING_SECONDS, type Results, type Sample } from './analysis.ts';
import { listAnswers } from './answers.ts';
import { CohortCounters, computeEffectiveTable } from './cohorts.ts';
import { computeRate, type Table, weighEvidence } from './sequential-test.ts';

/** To be worse, the new version must have `times` as many bad calls. To be slow, a call must take `times` as long, plus `ms`. */
const TOLERANCE = { times: 1.5, ms: 5 };
/** The part of all calls by which the new version's bad calls must exceed the old version's. */
const EXCESS_MIN = {
  serverError: 0,
  timeout: 0,
  connectionError: 0,
  clientError: 0.02,
  unfinished: 0.04,
  slow: 0.05,
  otherAnswer: 0.5,
};
/** Fewer failures may come from one restart. */
const FAILURES_MIN = 4;
const LOG_GROWTH =
  BINS_JOINED * Math.log((1 + LATENCY_SKETCH.relativeAccuracy) / (1 - LATENCY_SKETCH.relativeAccuracy));

export type Comparison = {
  /** The counts of the present step, in independent calls. */
  readonly table: Table;
  /** How much likelier the calls are if the new version is worse. */
  readonly evidence: number;
  /** Whether the difference is large and lasting enough for a rollback. */
  readonly isClear: boolean;
  /** What differs. A warm-up or too much load could explain `speed`, and all but `errors` may be meant. */
  readonly aspect: 'errors' | 'client errors' | 'answer' | 'speed';
  /** The class of failure that was counted, if any. */
  readonly outcome?: Outcome;
  /** If latencies were compared, the bin from which a call counts as slow. */
  readonly slowBin?: number;
  /** If the aspect is `answer`, the one that the new version gives more often, such as `302` or `HTML`. */
  readonly answer?: string;
  /** Names the operation, the status and the caller. */
  describe(): string;
};

const ASPECTS: Partial<Record<Outcome, Comparison['aspect']>> = {
  clientError: 'client errors',
  unfinished: 'speed',
};

export const sum = <T>(items: readonly T[], count: (item: T) => number): number =>
  items.reduce((total, item) => total + count(item), 0);
const findMost = <T>(items: readonly T[], count: (item: T) => number) =>
  items.reduce((a, b) => (count(b) > count(a) ? b : a));

export const countCalls = ({ calls, outcomes }: Results, outcome?: Outcome): number =>
  outcome ? (outcomes[outcome]?.count ?? 0) : calls;

const tabulate = (
  samples: readonly Sample[],
  countBad: (results: Results) => number,
  countOld = countBad,
): Table =>
  computeEffectiveTable({
    canary: countByCohort(samples, 'canary', countBad),
    baseline: countByCohort(samples, 'baseline', countOld),
  });

export function countByCohort(
  samples: readonly Sample[],
  side: keyof Table,
  countBad: (results: Results) => number,
  countAll: (results: Results) => number = countCalls,
): CohortCounters {
  const counters = new CohortCounters();
  for (const { [side]: results } of samples) {
    counters.bad += countBad(results);
    counters.all += countAll(results);
    results.cohorts?.forEach((part, cohort) => {
      if (part) counters.assign(cohort, countBad(part), countAll(part));
    });
  }
  return counters;
}

const exceeds = ({ canary, baseline }: Table, excess: number, times = TOLERANCE.times) =>
  computeRate(canary) > Math.max(times * computeRate(baseline), computeRate(baseline) + excess);

function describeWorst(
  samples: readonly Sample[],
  countBad: (results: Results) => number,
  name: (results: Results) => string,
) {
  const canary = countByCohort(samples, 'canary', countBad).trim();
  const baseline = countByCohort(samples, 'baseline', countBad).trim();
  const worst = findMost(samples, (sample) => countBad(sample.canary) / (1 + countBad(sample.baseline)));
  const others = samples.some(
    ({ caller, operation }) => caller !== worst.caller || operation !== worst.operation,
  );
  const calls = `${worst.operation} from ${worst.caller || 'further callers'}${others ? ' and other calls' : ''}`;
  return `${calls} ${name(worst.canary)} in ${canary.bad} of ${canary.all} calls, against ${baseline.bad} of ${baseline.all}`;
}

/** Compares a group of samples in each class of failure that occurs, and in latency. `changedAt` names the present step. */
export function compare(samples: readonly Sample[], changedAt: string): Comparison[] {
  const bySteps = groupBy(samples, (sample) => sample.changedAt);
  const present = bySteps.get(changedAt) ?? [];
  const earlier = [...bySteps.keys()]
    .filter((time) => time !== changedAt)
    .sort()
    .map((time) => bySteps.get(time) ?? []);

  const outcomes = new Set(samples.flatMap(({ canary }) => Object.keys(canary.outcomes) as Outcome[]));
  const failures = [...outcomes].flatMap((outcome) =>
    outcome === 'success'
      ? []
      : compareFailures(outcome === 'unfinished' ? [present] : [...earlier, present], outcome),
  );
  return [...failures, compareLatency(omitNewOperations(present))];
}

/** An operation that only the new version's pages call may well take longer than the other operations. */
function omitNewOperations(samples: readonly Sample[]): Sample[] {
  const known = new Set(
    samples.filter(({ baseline }) => baseline.calls > 0).map(({ operation }) => operation),
  );
  return samples.filter(({ operation }) => known.has(operation));
}

/** Returns a comparison for each answer that the new version gives to one operation far more often than the old version, in all steps together. */
export function compareAnswers(samples: readonly Sample[]): Comparison[] {
  return listAnswers(samples.map(({ canary }) => canary)).flatMap(({ name, count, countComparable }) => {
    const table = computeEffectiveTable({
      canary: countByCohort(samples, 'canary', count, countComparable),
      baseline: countByCohort(samples, 'baseline', count, countComparable),
    });
    if (table.baseline.all === 0 || !exceeds(table, EXCESS_MIN.otherAnswer)) return [];

    return {
      table,
      evidence: Math.exp(weighEvidence(table)),
      isClear: table.canary.bad >= FAILURES_MIN,
      aspect: 'answer',
      answer: name,
      describe: () => describeWorst(samples, count, () => `got ${name}`),
    };
  });
}

/** Evidence against the new version carries over from step to step. Evidence for it does not, because it may fail only under load. */
function compareFailures(
  steps: readonly (readonly Sample[])[],
  outcome: Exclude<Outcome, 'success'>,
): Comparison {
  const countBad = (results: Results) => countCalls(results, outcome);
  let logEvidence = 0;
  let isClear = false;
  let table = tabulate([], countBad);
  for (const samples of steps) {
    table = tabulate(samples, countBad);
    const fair = restoreShare(table, samples[0]?.share ?? 0);
    isClear = exceeds(fair, EXCESS_MIN[outcome]);
    const most = isClear || exceeds(fair, EXCESS_MIN.slow, 1) ? Number.POSITIVE_INFINITY : 0;
    logEvidence = Math.max(0, logEvidence) + Math.min(most, weighEvidence(fair));
  }
  isClear &&= tabulate(steps.flat(), countBad).canary.bad >= FAILURES_MIN;

  const name = ({ outcomes }: Results) => `got ${outcomes[outcome]?.status}`;
  const describe = () => describeWorst(steps.flat(), countBad, name);
  return {
    table,
    evidence: Math.exp(logEvidence),
    isClear,
    aspect: ASPECTS[outcome] ?? 'errors',
    outcome,
    describe,
  };
}

/**
 * A version that callers have ejected gets no good calls that would dilute its bad ones, so an ejection is evidence. But if the old
 * version has failed too, the ejection may be left over from a common outage. The calls that the new version has missed then count as good.
 */
function restoreShare({ canary, baseline }: Table, share: number): Table {
  const odds = share / (100 - share);
  const due = baseline.bad * odds > canary.bad / 10 ? Math.round(baseline.all * odds) : 0;
  return { canary: { bad: canary.bad, all: Math.max(canary.all, due) }, baseline };
}

/** Looks for the latency at which the two distributions are furthest apart, as the test of Kolmogorov and Smirnov does. */
function compareLatency(samples: readonly Sample[]): Comparison {
  const countFrom = (bin: number) => (results: Results) => results.latency[bin] ?? 0;
  const cutAt = (bin: number) => {
    const ms = (TOLERANCE.times * Math.exp(bin * LOG_GROWTH)) / 1000 + TOLERANCE.ms;
    const slowBin = Math.round(Math.log(ms * 1000) / LOG_GROWTH);
    const table = tabulate(samples, countFrom(slowBin), countFrom(bin));
    return { bin, ms, slowBin, table, allowed: TOLERANCE.times * computeRate(table.baseline) };
  };

  const cuts = [cutAt(Math.max(0, ...samples.map(({ baseline }) => baseline.latency.length)))];
  // The loop also visits the cuts that it adds, and so walks down from the highest bin.
  for (const { bin, allowed } of cuts) if (bin > 0 && allowed < 1) cuts.push(cutAt(bin - 1));

  const { ms, slowBin, table } = findMost(cuts, (cut) => computeRate(cut.table.canary) - cut.allowed);
  return {
    table,
    evidence: exceeds(table, EXCESS_MIN.slow) ? Math.exp(weighEvidence(table)) : 0,
    isClear: samples.some(
      ({ canary }) => canary.peaks.filter((peak) => peak >= slowBin).length >= RECURRING_SECONDS,
    ),
    aspect: 'speed',
    slowBin,
    describe: () => describeWorst(samples, countFrom(slowBin), () => `took over ${Math.round(ms)} ms`),
  };
}

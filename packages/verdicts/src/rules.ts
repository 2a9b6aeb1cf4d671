/** The rules by which a candidate's calls are evaluated. `npm run sim:verdicts -- --without NAME` shows what each buys. */
import { countCalls, type Evidence, type Interval, type Sample } from './collector.ts';
import { type Comparison, tabulateFailures } from './comparison.ts';
import { addSides, type CallCounters, computeFailureRate, type Side, sum } from './counters.ts';
import { discountNews, discountOutages, isLasting, isOngoing, omitNews } from './seconds.ts';
import { computeRate, weighEvidence } from './statistics.ts';
import { findSlowness, type Symptom, TOLERANCE } from './symptoms.ts';
import {
  FEW,
  LASTING_INTERVALS,
  MARGIN,
  MOST,
  MUCH,
  NOISE,
  OVERLOAD,
  type Standard,
  SUSPICIOUS,
} from './thresholds.ts';
import { discountVisitors } from './visitors.ts';

/** What the rules know besides a comparison. */
export type Context = {
  readonly standard: Standard;
  readonly intervals: readonly Interval[];
  /** What the candidate is compared with. */
  readonly control: 'peers' | 'past';
  /** If it is compared with peers and has a past: all its calls before its change and since, and all those of the peers. */
  readonly history: Record<'before' | 'now' | 'peers', CallCounters> | undefined;
  /** The calls of one of its instances, as a multiple of those of a peer. */
  readonly load: number;
  /** Whether its past or its peers fail much. Callers then crowd on some instances. */
  readonly hasOutage: boolean;
  /** Whether that is so, or was for a moment. The queues of a trial's few instances outlast it. */
  readonly hadOutage: boolean;
  /** Whether no further calls can be awaited. */
  readonly isLate: boolean;
};

export type Rule = {
  readonly name: string;
  /** Says whether the calls of an operation are left out of all comparisons. */
  omits?(operation: readonly Sample[]): boolean;
  /** Returns the comparison with only those calls that count. */
  discounts?(comparison: Comparison, context: Context): Comparison;
  /** Says whether a difference is no fault of the candidate. */
  excuses?(comparison: Comparison, context: Context): boolean;
  /** Returns the part of the bad calls that count as proof. The others still raise suspicion. */
  proves?(comparison: Comparison, context: Context): number;
};

/** The rules that set calls aside. The control, the proof and the clearance are in `verdict.ts`, and like is paired with like in `comparison.ts`. */
export const RULES: readonly Rule[] = [
  { name: 'out of order', omits: isRepaired, excuses: isOutOfOrder },
  { name: 'visitors', discounts: (found) => ({ ...found, table: discountVisitors(found.counted) }) },
  { name: 'outage', discounts: forgiveOutages },
  { name: 'size', excuses: isSmall },
  { name: 'habit', excuses: isHabit },
  { name: 'load', excuses: isQueueing },
  { name: 'burst', proves: forgiveBursts },
];

/** The control's failures are no standard for an operation that the candidate adds or repairs. */
function isRepaired(operation: readonly Sample[]): boolean {
  const { candidate, control } = tabulateFailures(operation);
  return candidate.all > 0 && computeRate(control) - computeRate(candidate) >= MUCH;
}

/** Nor does it matter in which way calls fail that are out of order on both sides. */
function isOutOfOrder({ failures: { candidate, control }, symptom }: Comparison): boolean {
  if (symptom.aspect === 'answer') return false;

  const isNoWorse = candidate.bad * control.all < TOLERANCE * control.bad * candidate.all;
  return isNoWorse && computeRate(control) >= MUCH;
}

function forgiveOutages(comparison: Comparison, { intervals }: Context): Comparison {
  const { symptom, table } = comparison;
  // The control keeps its bad calls of the outage, so the candidate keeps as many in proportion.
  const usualPart = computeRate(table.control) / computeRate(table.candidate);
  if (symptom.aspect === 'answer' || !(usualPart < 1)) return comparison;

  return scaleBadCalls(comparison, Math.min(1, usualPart + discountOutages(intervals, symptom, MUCH)));
}

export function scaleBadCalls(comparison: Comparison, part: number): Comparison {
  const { candidate, control } = comparison.table;
  return { ...comparison, table: { candidate: { bad: candidate.bad * part, all: candidate.all }, control } };
}

function isSmall({ symptom, table }: Comparison, context: Context): boolean {
  const usual = computeRate(table.control);
  const allowed = TOLERANCE * usual + findExcess(symptom, context);
  return table.control.all === 0 || computeRate(table.candidate) <= allowed;
}

function findExcess({ aspect, delay, answer = '' }: Symptom, { standard, control }: Context): number {
  const least = Math.max(standard.excess, control === 'past' ? MARGIN : 0);
  if (aspect === 'answer') return standard.answers.test(answer) ? MOST : 1;
  // A busy host slows an instance too, and the past cannot show that.
  if (delay && control === 'past') return MOST;
  if (delay) return Math.max(least, delay === 'slow' ? standard.slowExcess : standard.stallExcess);
  return Math.max(least, aspect === 'errors' ? 0 : NOISE);
}

/** Instances differ, above all in speed. One that had a symptom before its change must also have become worse than it was. */
function isHabit({ symptom, table }: Comparison, { history, standard }: Context): boolean {
  if (!history || symptom.aspect === 'answer') return false;

  const { before, now, peers } = history;
  const wasSlow = symptom.aspect === 'speed' && isSlower(before, peers, standard.slowExcess);
  if (wasSlow) return !isSlower(now, before, MOST);

  const candidate = symptom.count(now, 'candidate');
  const control = symptom.count(before, 'control');
  const rate = computeRate(table.candidate);
  const mayBeOld = control.bad > 0 || rate < MUCH;
  // A short past may well lack a rare fault.
  const needed = rate < MARGIN ? 1 / standard.alpha : SUSPICIOUS;
  return mayBeOld && weighEvidence({ candidate, control }) < needed;
}

function isSlower(candidate: CallCounters, control: CallCounters, excess: number): boolean {
  const { count } = findSlowness({ candidate, control });
  return computeRate(count(candidate, 'candidate')) > computeRate(count(control, 'control')) + excess;
}

/** Some calls find a queue empty, unless the instance has about twice the load of its peers. */
function isQueueing({ symptom, table }: Comparison, { load, hasOutage }: Context): boolean {
  const isOverloaded = load > OVERLOAD && computeRate(table.candidate) <= MOST * load;
  return symptom.delay !== undefined && (isOverloaded || hasOutage);
}

/** A restart fails the calls of a moment. One side may report a common outage a moment before the other, or with a backlog seconds after it. */
function forgiveBursts({ symptom, counted }: Comparison, { intervals, hadOutage, isLate }: Context): number {
  const hasWaited = (least: number): boolean => isLate || intervals.length >= least;
  if (counted.candidate.bad < FEW) return 0;
  if (hadOutage) return Number(hasWaited(2 * LASTING_INTERVALS) && isOngoing(intervals, symptom));
  if (symptom.delay) return Number(hasWaited(LASTING_INTERVALS) && isLasting(intervals, symptom));
  return discountNews(intervals, symptom);
}

/** Says whether the control keeps failing far more of its calls than the candidate, so that a rollback would make things worse. */
export function isControlBroken({ intervals }: Evidence): boolean {
  // Callers avoid a side that fails, so its few latest calls would vanish among its earlier ones. Each second weighs the same instead.
  const measure = (side: Side): number => {
    const latest = intervals.filter((interval) => interval[side].calls > 0).slice(-LASTING_INTERVALS);
    return sum(latest, (interval) => computeFailureRate(interval[side])) / latest.length;
  };
  return measure('control') - measure('candidate') >= MOST;
}

/** Without peers, an operation that has no past either is presumed broken if most of its calls are errors. */
export function failsOutright({ samples, intervals }: Evidence, past: readonly Sample[]): boolean {
  const settledErrors = countErrors(addSides(omitNews(intervals)).candidate);
  if (countCalls(samples, 'control') >= FEW || settledErrors < FEW) return false;

  return [...Map.groupBy(samples, ({ operation }) => operation)].some(([operation, own]) => {
    const { candidate } = addSides(own);
    // A past that does not tell its operations apart may have had this one.
    const before = addSides(past.filter((old) => [operation, 'other'].includes(old.operation))).control;
    const hasStandard = before.calls >= FEW || computeFailureRate(before) >= MUCH;
    return !hasStandard && countErrors(candidate) >= FEW && countErrors(candidate) > MOST * candidate.calls;
  });
}

const countErrors = ({ outcomes }: CallCounters): number =>
  outcomes.serverError + outcomes.timeout + outcomes.connectionError;

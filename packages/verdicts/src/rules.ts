/** The rules by which a candidate's calls are evaluated, with their thresholds. The README says what each has bought in the simulator. */
import type { Evidence, Interval, Sample } from './collector.ts';
import type { Comparison } from './comparison.ts';
import { addSides, type CallCounters, computeFailureRate, type Side, type Sides, sum } from './counters.ts';
import { discountNews, discountOutages, discountPauses } from './seconds.ts';
import { computeRate, weighEvidence } from './statistics.ts';
import { findSlowness, type Symptom, TOLERANCE } from './symptoms.ts';
import { discountVisitors } from './visitors.ts';

/** What a kind of candidate is held to. */
export type Standard = {
  /** The chance of a verdict against a candidate that is no worse. All comparisons share it (Bonferroni's correction). */
  readonly alpha: number;
  /** With this much evidence, a difference is worth a longer look. */
  readonly suspicious: number;
  /** The part of all calls by which the candidate's delays must exceed the control's. */
  readonly delayExcess: number;
  /** The same for any symptom. */
  readonly excess: number;
  /** Matches the answers that are harm if they take the place of another. */
  readonly answers: RegExp;
};

/** Clients cause their own errors and hang up for their own reasons, so such calls must rise by this part of all calls. */
const NOISE = 0.04;
/** A symptom that the control's circumstances may explain must rise by this part of all calls. */
export const MOST = 0.5;

/** With this much evidence, a difference from the past is taken for real. */
export const SUSPICIOUS = 20;

export const STANDARDS = {
  /** Callers share their calls fairly between versions, so even a small difference is the version's. */
  version: { alpha: 1 / 100, suspicious: 3, delayExcess: NOISE, excess: 0, answers: /./ },
  /** Changes are more frequent than releases, one instance has queues of its own, and a setting may be meant to give other data. */
  setting: {
    alpha: 1 / 2000, suspicious: SUSPICIOUS,
    delayExcess: 0.35,
    excess: 0,
    answers: /^got (?:204|3\d\d|HTML|an empty body)$/,
  },
} as const satisfies Record<string, Standard>;

/** An operation that fails this part of its calls at the control is out of order. Its quick failures make every real answer look slow. */
const OUT_OF_ORDER = 0.3;
/** Nothing shows whether a difference from the past has another cause, so it must concern this part of the calls. */
const UNCONTROLLED = 0.15;
/** Fewer bad calls may come from one restart. */
const BAD_CALLS_MIN = 4;
/** A pause and the queue behind it last up to this many seconds. */
const PAUSE_SECONDS = 3;
/** An instance with this many times the calls of the others may be slow because of its load. */
export const OVERLOAD = 1.2;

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

export const RULES: readonly Rule[] = [
  { name: 'repair', omits: isRepaired },
  { name: 'visitors', discounts: (found) => ({ ...found, table: discountVisitors(found.counted) }) },
  { name: 'outage', discounts: forgiveOutages },
  { name: 'size', excuses: isSmall },
  { name: 'disorder', excuses: isOutOfOrder },
  { name: 'habit', excuses: isHabit },
  { name: 'load', excuses: ({ symptom }, { load }) => symptom.isDelay && load > OVERLOAD },
  { name: 'burst', proves: forgiveBursts },
];

/** The control's failures are no standard for an operation that the candidate adds or repairs. */
function isRepaired(operation: readonly Sample[]): boolean {
  const { candidate, control } = addSides(operation);
  return computeFailureRate(control) - computeFailureRate(candidate) >= OUT_OF_ORDER;
}

/** Nor does it matter in which way calls fail that are out of order on both sides. */
function isOutOfOrder({ samples, symptom }: Comparison): boolean {
  if (symptom.aspect === 'answer') return false;

  const { candidate, control } = addSides(samples);
  const rate = computeFailureRate(control);
  return rate >= OUT_OF_ORDER && computeFailureRate(candidate) < rate + UNCONTROLLED;
}

function forgiveOutages(comparison: Comparison, { intervals }: Context): Comparison {
  const { symptom, table } = comparison;
  // The control keeps its bad calls of the outage, so the candidate keeps as many in proportion.
  const usualPart = computeRate(table.control) / computeRate(table.candidate);
  if (symptom.aspect === 'answer' || !(usualPart < 1)) return comparison;

  return scaleBadCalls(comparison, Math.min(1, usualPart + discountOutages(intervals, symptom, OUT_OF_ORDER)));
}

export function scaleBadCalls(comparison: Comparison, part: number): Comparison {
  const { candidate, control } = comparison.table;
  return { ...comparison, table: { candidate: { bad: candidate.bad * part, all: candidate.all }, control } };
}

function isSmall({ symptom, table }: Comparison, context: Context): boolean {
  const usual = computeRate(table.control);
  const allowed = Math.max(TOLERANCE * usual, usual + findExcess(symptom, context));
  return table.control.all === 0 || computeRate(table.candidate) <= allowed;
}

function findExcess({ aspect, isDelay, answer = '' }: Symptom, { standard, control }: Context): number {
  const least = Math.max(standard.excess, control === 'past' ? UNCONTROLLED : 0);
  if (aspect === 'answer') return standard.answers.test(answer) ? MOST : 1;
  if (isDelay) return Math.max(least, standard.delayExcess);
  return Math.max(least, aspect === 'errors' ? 0 : NOISE);
}

/** Instances differ, above all in speed. One that had a symptom before its change must also have become worse than it was. */
function isHabit({ symptom, table }: Comparison, { history, standard }: Context): boolean {
  if (!history || symptom.aspect === 'answer') return false;

  const { before, now, peers } = history;
  if (symptom.aspect === 'speed' && wasSlower(before, peers, standard)) return true;

  const candidate = symptom.count(now, 'candidate');
  const control = symptom.count(before, 'control');
  const mayBeOld = control.bad > 0 || computeRate(table.candidate) < OUT_OF_ORDER;
  return mayBeOld && weighEvidence({ candidate, control }) < SUSPICIOUS;
}

function wasSlower(before: CallCounters, peers: CallCounters, { delayExcess }: Standard): boolean {
  const { count } = findSlowness({ candidate: before, control: peers });
  return computeRate(count(before, 'candidate')) > computeRate(count(peers, 'control')) + delayExcess;
}

/** A restart fails the calls of a moment, and one side may report a common outage a moment before the other. */
function forgiveBursts({ symptom, counted }: Comparison, { intervals }: Context): number {
  if (counted.candidate.bad < BAD_CALLS_MIN) return 0;
  return symptom.isDelay
    ? discountPauses(intervals, symptom, PAUSE_SECONDS)
    : discountNews(intervals, symptom);
}

/** Says whether the control keeps failing far more of its calls than the candidate, so that a rollback would make things worse. */
export function isControlBroken({ intervals }: Evidence): boolean {
  // Callers avoid a side that fails, so its few latest calls would vanish among its earlier ones. Each second weighs the same instead.
  const measure = (side: Side): number => {
    const latest = intervals.filter((interval) => interval[side].calls > 0).slice(-LATEST_SECONDS);
    return sum(latest, (interval) => computeFailureRate(interval[side])) / latest.length;
  };
  return measure('control') - measure('candidate') >= MOST;
}
const LATEST_SECONDS = 10;

/** Whether a soak was flat and right. Pure: intervals in, findings out. */
import { Histogram } from './histogram.ts';
import { type Interval, LATENCIES, type LatencyKind, type MemberSample } from './samples.ts';
import { PER_CLIENT } from './settings.ts';
import { inParts, median, RISE_MAX, type Trend, trendOf, VALUES } from './trend.ts';

/** One look at a run as a whole. */
export type SoakRun = {
  readonly watchers: number;
  readonly registrations: number;
  readonly intervals: readonly Interval[];
  /** Said by the generators, by the members' ends, and by what differs when all is over. */
  readonly violations: readonly string[];
};

/** A quantity over the part of the run that was checked. */
export type Checked = Trend & {
  /** A member's name with what was measured of it, or a kind of latency. */
  readonly what: string;
  readonly unit: string;
  /** The most that it may grow in that time. */
  readonly allowed: number;
  readonly grows: boolean;
};

export type Verdict = {
  readonly checked: readonly Checked[];
  /** Of the checked part. */
  readonly minutes: number;
  /** Empty: passed. */
  readonly findings: readonly string[];
  /** What this run cannot tell, and why. */
  readonly notChecked: readonly string[];
};

/** After the last fault and after the start: compiled code, pools, caches, and connections that find their way back. */
const WARM_UP_SECONDS = 120;
/** In less time no leak is told from garbage. */
const CHECKED_SECONDS_MIN = 480;
/** Latencies say something about the members only while others leave them the machine's CPUs. */
const OTHERS_BUSY_MAX = 0.1;
/** Of all that there are to be, as many must have been there at every look at a calm run. */
const PRESENT_PART = 0.95;
const MIB = 1024 * 1024;

type Measure = {
  readonly what: string;
  readonly unit: 'MB' | '';
  readonly read: (sample: MemberSample) => number;
  /** Growth that is allowed: the larger of a part of the median and an absolute amount. */
  readonly part: number;
  readonly least: number;
  /** What stands for a stretch of time. */
  readonly of: (values: readonly number[]) => number;
};

const least = (values: readonly number[]): number => Math.min(...values);
const HEAP: Measure = {
  what: 'heap',
  unit: 'MB',
  read: (s) => (s.heapBytes - s.newBytes) / MIB,
  part: 0.08,
  least: 12,
  of: least,
};
const ANONYMOUS: Measure = {
  what: 'anonymous',
  unit: 'MB',
  // Objects that stay leave the room for new ones, so that what leaks is in the rest.
  read: (s) => (s.anonymousBytes - s.youngBytes) / MIB,
  part: 0.08,
  least: 30,
  of: median,
};
const MEASURES: readonly Measure[] = [
  { what: 'descriptors', unit: '', read: (s) => s.descriptors, part: 0.02, least: 25, of: median },
  { what: 'disk', unit: 'MB', read: (s) => s.diskBytes / MIB, part: 0.1, least: 64, of: least },
];
/** Collections of a whole heap in the part that is checked: with fewer, garbage that waits for the next looks like a leak. */
const COLLECTIONS_MIN = 2;
/** From so many on, the looks that follow them are a series of their own. */
const COLLECTIONS_ENOUGH = 5;
const LATENCY = { unit: 'ms', part: 0.5, least: 5 } as const;

export function check({ intervals, violations, watchers, registrations }: SoakRun): Verdict {
  const calm = calmPart(intervals);
  const seconds = (calm.at(-1)?.atSeconds ?? 0) - (calm[0]?.atSeconds ?? 0);
  const findings = [...violations];
  if (seconds < CHECKED_SECONDS_MIN) {
    const notChecked = [`growth: ${(seconds / 60).toFixed(0)} calm minutes are too few`];
    return { checked: [], minutes: seconds / 60, findings, notChecked };
  }
  const missing = LATENCIES.filter((kind) => merged(calm, kind).total === 0);
  findings.push(...missing.map((kind) => `${kind}: never happened`));
  findings.push(...absent('watchers', watchers, calm, ({ counts }) => counts.live));
  // Now and then a whole client is away.
  const registered = ({ counts }: Interval): number => counts.registered + PER_CLIENT;
  findings.push(...absent('registrations', registrations, calm, registered));
  const notChecked: string[] = [];
  const checked = memberTrends(calm, notChecked);
  const others = median(calm.map(({ othersBusy }) => othersBusy));
  if (others > OTHERS_BUSY_MAX) {
    notChecked.push(`latencies: other programs kept ${(others * 100).toFixed(0)}% of the machine busy`);
  } else {
    checked.push(...latencyTrends(calm));
    const total = (read: (counts: Interval['counts']) => number): number =>
      calm.reduce((sum, { counts }) => sum + read(counts), 0);
    const [failed, repairs] = [total((counts) => counts.failed), total((counts) => counts.repairs)];
    if (failed > 0) findings.push(`${failed} requests failed with no fault near`);
    if (repairs > 0) findings.push(`${repairs} registrations had to be put back with no fault near`);
  }
  findings.push(...checked.filter(({ grows }) => grows).map((trend) => growing(trend, seconds)));
  return { checked, minutes: seconds / 60, findings, notChecked };
}

/** From when the last fault is over and everything is warm. */
function calmPart(intervals: readonly Interval[]): readonly Interval[] {
  const faultEnd = intervals.findLast(({ disturbed }) => disturbed)?.atSeconds ?? 0;
  return intervals.filter(({ atSeconds }) => atSeconds > faultEnd + WARM_UP_SECONDS);
}

function absent(
  what: string,
  wanted: number,
  calm: readonly Interval[],
  read: (interval: Interval) => number,
): string[] {
  const least = Math.min(...calm.map(read));
  return least < wanted * PRESENT_PART ? [`only ${least} of ${wanted} ${what} were there`] : [];
}

function memberTrends(calm: readonly Interval[], notChecked: string[]): Checked[] {
  const names = new Set(calm.flatMap(({ members }) => members.map(({ name }) => name)));
  return [...names].flatMap((name) => {
    const samples = calm.flatMap(({ members }) => members.filter((member) => member.name === name));
    if (samples.length < VALUES) return [];
    const trend = (measure: Measure, looks: readonly MemberSample[]): Checked => {
      const values = inParts(looks, VALUES).map((stretch) => measure.of(stretch.map(measure.read)));
      return checked(`${name}: ${measure.what}`, measure, values);
    };
    const trends = MEASURES.map((measure) => trend(measure, samples));
    const looks = collected(samples);
    const collections = new Set(looks).size;
    if (collections < COLLECTIONS_MIN) {
      notChecked.push(`${name}: memory, which was collected too seldom`);
      return trends;
    }
    const sharp = collections >= COLLECTIONS_ENOUGH && looks.length >= VALUES;
    return [trend(HEAP, sharp ? looks : samples), trend(ANONYMOUS, samples), ...trends];
  });
}

/** What a heap holds shows right after a collection; that look stands until the next one. */
function collected(samples: readonly MemberSample[]): MemberSample[] {
  const looks: MemberSample[] = [];
  for (const [i, sample] of samples.entries()) {
    const before = samples[i - 1];
    const newest = before && sample.collections > before.collections ? sample : looks.at(-1);
    if (newest) looks.push(newest);
  }
  return looks;
}

function latencyTrends(calm: readonly Interval[]): Checked[] {
  const stretches = inParts(calm, VALUES);
  return LATENCIES.map((kind) =>
    checked(
      `${kind}: p99`,
      LATENCY,
      stretches.map((stretch) => merged(stretch, kind).percentile(0.99)),
    ),
  );
}

type Limits = Pick<Checked, 'unit'> & Pick<Measure, 'part' | 'least'>;

function checked(what: string, limits: Limits, values: readonly number[]): Checked {
  const trend = trendOf(values);
  const allowed = Math.max(trend.median * limits.part, limits.least);
  const grows = trend.rise > RISE_MAX && trend.growth > allowed;
  return { ...trend, what, unit: limits.unit, allowed, grows };
}

function growing({ what, unit, growth, allowed }: Checked, seconds: number): string {
  const by = `${growth.toFixed(1)} ${unit}`.trim();
  return `${what} grew steadily, by ${by} in ${(seconds / 60).toFixed(0)} minutes; at most ${allowed.toFixed(0)} is allowed`;
}

export function merged(intervals: readonly Interval[], kind: LatencyKind): Histogram {
  const all = new Histogram();
  for (const { latency } of intervals) all.add(latency[kind]);
  return all;
}

/** Counts a set of calls by their answers and by the time that they took. */
import { classifyStatus, LATENCY_SKETCH, type Outcome, type ReportRow } from '@muster/contract';

/** The `candidate` is a new version, or the instances that try a new configuration. The `control` is what it is compared with. */
export type Side = 'candidate' | 'control';
export type Sides<T> = Record<Side, T>;

export type CallCounters = {
  /** The number of calls. */
  calls: number;
  /** The number of calls with each outcome. */
  outcomes: Record<Outcome, number>;
  /** The number of calls with each status, under names such as `got 500`. V8 is slow with names that are numbers. */
  statuses: Record<string, number>;
  /** The number of responses with the status 200 whose body was looked at, and of those that were HTML, or empty. */
  bodies: { seen: number; html: number; empty: number };
  /** For each bin of latency, the number of calls in it or above it. */
  latency: number[];
};

/** Counters take these fields from a row of a report, or from a cell of the traffic figures. */
type Counted = {
  readonly [Field in 'statuses' | 'bodies' | 'latency' | 'random' | 'served']?: ReportRow[Field] | undefined;
};

/** A bin joins this many bins of a report, and so is 22 % longer than the one before. Finer bins would only cost time. */
const BINS_JOINED = 10;
const { relativeAccuracy } = LATENCY_SKETCH;
const LOG_GROWTH = BINS_JOINED * Math.log((1 + relativeAccuracy) / (1 - relativeAccuracy));
/** Reports count microseconds. All that is faster than a millisecond shares the first bin. */
const FIRST_BIN = Math.floor(Math.log(1000) / LOG_GROWTH);

export const toBin = (ms: number): number => Math.round(Math.log(ms * 1000) / LOG_GROWTH) - FIRST_BIN;
export const toMs = (bin: number): number => Math.exp((bin + FIRST_BIN) * LOG_GROWTH) / 1000;

export const createCounters = (): CallCounters => ({
  calls: 0,
  outcomes: { success: 0, clientError: 0, serverError: 0, timeout: 0, connectionError: 0, unfinished: 0 },
  statuses: {},
  bodies: { seen: 0, html: 0, empty: 0 },
  latency: [],
});
export const createSides = (): Sides<CallCounters> => ({
  candidate: createCounters(),
  control: createCounters(),
});

export function sum<T>(items: Iterable<T>, count: (item: T) => number): number {
  let total = 0;
  for (const item of items) total += count(item);
  return total;
}

const GOT = 'got ';
export const toStatusName = (status: string): string => GOT + status;
export const classifyName = (name: string): Outcome => classifyStatus(name.slice(GOT.length));

export function toCounters({
  statuses = {},
  bodies,
  latency: pairs = [],
  random,
  served,
}: Counted): CallCounters {
  const counters = createCounters();
  for (const [status, count] of Object.entries(statuses)) {
    counters.calls += count;
    counters.outcomes[classifyStatus(status)] += count;
    counters.statuses[toStatusName(status)] = count;
  }

  const { latency } = counters;
  for (let at = 0; at < pairs.length; at += 2) {
    const last = Math.max(0, Math.floor((pairs[at] as number) / BINS_JOINED) - FIRST_BIN);
    for (let bin = 0; bin <= last; bin++) latency[bin] = (latency[bin] ?? 0) + (pairs[at + 1] as number);
  }

  const seen = random || served ? (statuses[200] ?? 0) : 0;
  counters.bodies = { seen, html: bodies?.html ?? 0, empty: bodies?.empty ?? 0 };
  return counters;
}

/** Adds `more` to `total`, and returns that. */
export function addCounters(total: CallCounters, more: CallCounters): CallCounters {
  if (more.calls === 0) return total;

  total.calls += more.calls;
  addOutcomes(total.outcomes, more.outcomes);
  for (const name in more.statuses)
    total.statuses[name] = (total.statuses[name] ?? 0) + (more.statuses[name] as number);
  total.bodies.seen += more.bodies.seen;
  total.bodies.html += more.bodies.html;
  total.bodies.empty += more.bodies.empty;
  addLatencies(total.latency, more.latency);
  return total;
}

function addOutcomes(total: CallCounters['outcomes'], more: CallCounters['outcomes']): void {
  total.success += more.success;
  total.clientError += more.clientError;
  total.serverError += more.serverError;
  total.timeout += more.timeout;
  total.connectionError += more.connectionError;
  total.unfinished += more.unfinished;
}

function addLatencies(total: number[], more: readonly number[]): void {
  while (total.length < more.length) total.push(0);
  for (let bin = 0; bin < more.length; bin++) (total[bin] as number) += more[bin] as number;
}

/** Returns the sum of each side. */
export function addSides(parts: Iterable<Sides<CallCounters>>): Sides<CallCounters> {
  const total = createSides();
  for (const { candidate, control } of parts) {
    addCounters(total.candidate, candidate);
    addCounters(total.control, control);
  }
  return total;
}

export const countFailures = ({ calls, outcomes }: CallCounters): number => calls - outcomes.success;

/** Returns the part of the calls that did not succeed, or NaN if there are none. */
export const computeFailureRate = (counters: CallCounters): number =>
  countFailures(counters) / counters.calls;

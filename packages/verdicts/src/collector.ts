/** Collects the calls to a candidate and to its control, in two ways: by caller and operation, and by their time. */
import {
  addCounters,
  addSides,
  type CallCounters,
  createSides,
  type Side,
  type Sides,
  sum,
} from './counters.ts';
import { isBusyCohort } from './visitors.ts';

/** A collector has at most this many samples, and each login at most half of them. A login's further calls share one sample. */
const SAMPLES_MAX = 3000;
/** Calls are told apart by the time of their report to this precision, which is two reports during a trial. */
const INTERVAL_MS = 500;
/** Beyond this many intervals, the older ones are joined in pairs. */
const INTERVALS_MAX = 120;

/** Says who has made some calls, and what for. */
type SampleOrigin = {
  /** The login that has reported the calls. It is empty while logins are off. */
  readonly user: string;
  /** The name of the caller. It is empty if that is not known. */
  readonly caller: string;
  /** What the calls did, such as `GET /orders/{id}`. The calls of `other` have nothing in common. */
  readonly operation: string;
  /** The random cohort of the visitors who made the calls, if they came from browsers. */
  readonly cohort?: number | undefined;
};

export type Sample = SampleOrigin &
  Sides<CallCounters> & {
    /** The number of such calls in earlier steps, on both sides together. */
    readonly earlierCalls?: number;
  };

/** The calls that were reported from some time on, until the next interval. `second` is that time on the wall clock. */
export type Interval = Sides<CallCounters> & { readonly second: number };

/** The calls on which a verdict rests. It is plain data, so that servers can send it to each other. */
export type Evidence = {
  readonly samples: readonly Sample[];
  /** The same calls by their time, oldest first. */
  readonly intervals: readonly Interval[];
};

export class EvidenceCollector {
  readonly #samples = new Map<string, Sample>();
  readonly #samplesByUser = new Map<string, number>();
  readonly #callsByCohort = new Map<number, number>();
  #intervals: Interval[] = [];

  add(side: Side, origin: SampleOrigin, calls: CallCounters, wallMs: number): void {
    addCounters(this.#findSample(origin)[side], calls);
    // A crawler stays on one side, whose seconds would then show nothing but the crawler.
    if (!this.#countCohort(origin, calls)) addCounters(this.#findInterval(wallMs)[side], calls);
  }

  /** Begins a step. Of the calls so far only their number stays, because a candidate may fail only under the load of a later step. */
  restart(): void {
    for (const [key, sample] of this.#samples) {
      const earlierCalls = countAllCalls(sample);
      this.#samples.set(key, { ...sample, ...createSides(), earlierCalls });
    }
    this.#callsByCohort.clear();
    this.#intervals = [];
  }

  /** The result changes with further calls. */
  get evidence(): Evidence {
    return { samples: [...this.#samples.values()], intervals: this.#intervals };
  }

  /** Returns whether the calls come from a cohort that is far busier than the others. */
  #countCohort({ cohort }: SampleOrigin, { calls }: CallCounters): boolean {
    if (cohort === undefined) return false;

    const own = (this.#callsByCohort.get(cohort) ?? 0) + calls;
    this.#callsByCohort.set(cohort, own);
    return isBusyCohort(own, [...this.#callsByCohort.values()]);
  }

  #findSample(origin: SampleOrigin): Sample {
    const { user, caller, operation, cohort } = origin;
    const key = `${user}\n${caller}\n${operation}\n${cohort}`;
    const known = this.#samples.get(key);
    if (known) return known;

    const own = this.#samplesByUser.get(user) ?? 0;
    const taken = this.#samples.size + own;
    // Visitors get only half the room, because their calls can still be told apart by operation.
    if (cohort !== undefined && 2 * taken >= SAMPLES_MAX)
      return this.#findSample({ user, caller, operation });
    const isShared = caller === '' && operation === 'other';
    if (!isShared && taken >= SAMPLES_MAX) return this.#findSample({ user, caller: '', operation: 'other' });

    const sample = { ...origin, ...createSides() };
    this.#samplesByUser.set(user, own + 1);
    this.#samples.set(key, sample);
    return sample;
  }

  #findInterval(wallMs: number): Interval {
    const second = (wallMs - (wallMs % INTERVAL_MS)) / 1000;
    const latest = this.#intervals.at(-1);
    if (latest?.second === second) return latest;

    if (this.#intervals.length === INTERVALS_MAX) this.#joinOlderIntervals();
    const interval = { second, ...createSides() };
    this.#intervals.push(interval);
    return interval;
  }

  #joinOlderIntervals(): void {
    const older = this.#intervals.slice(0, INTERVALS_MAX / 2);
    const pairs = Map.groupBy([...older.entries()], ([at]) => at >> 1);
    const joined = [...pairs.values()].map((pair) => joinIntervals(pair.map(([, interval]) => interval)));
    this.#intervals = [...joined, ...this.#intervals.slice(older.length)];
  }
}

function joinIntervals(intervals: readonly Interval[]): Interval {
  const [first] = intervals as [Interval];
  return intervals.length === 1 ? first : { second: first.second, ...addSides(intervals) };
}

/** Adds up what several servers have collected. */
export function mergeEvidence(parts: readonly Evidence[]): Evidence {
  const bySecond = Map.groupBy(
    parts.flatMap(({ intervals }) => intervals),
    ({ second }) => second,
  );
  const intervals = [...bySecond.values()].map(joinIntervals).sort((a, b) => a.second - b.second);
  return { samples: parts.flatMap(({ samples }) => samples), intervals };
}

export const countCalls = (parts: readonly Sides<CallCounters>[], side: Side): number =>
  sum(parts, (part) => part[side].calls);

/** Counts the calls of both sides in all steps. */
export const countAllCalls = ({ candidate, control, earlierCalls = 0 }: Sample): number =>
  candidate.calls + control.calls + earlierCalls;

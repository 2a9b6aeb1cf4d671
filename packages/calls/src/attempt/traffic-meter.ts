import { LATENCY_SKETCH, type ReportRow } from '@muster/contract';
import type { Outcome } from '../pick/outlier-detection.ts';
import type { Instance } from '../source/source.ts';

const { relativeAccuracy, lastBin } = LATENCY_SKETCH;
const BINS_PER_LOG = 1 / Math.log((1 + relativeAccuracy) / (1 - relativeAccuracy));
/** This many instances get a row each, or twice as many if they have errors. Further instances share a row for each version and zone. */
const ROWS_MAX = 250;

/** A response counts when its headers arrive, so that a stream need not end first. It may become an error later. */
const COUNTS: Partial<Record<Outcome, { calls: number; errors: number; hasLatency: boolean }>> = {
  began: { calls: 1, errors: 0, hasLatency: true },
  aborted: { calls: 1, errors: 0, hasLatency: true },
  failed: { calls: 1, errors: 1, hasLatency: true },
  unreachable: { calls: 1, errors: 1, hasLatency: false },
  connectionRefused: { calls: 1, errors: 1, hasLatency: false },
  broken: { calls: 0, errors: 1, hasLatency: false },
};

type Counters = {
  readonly labels: Pick<ReportRow, 'instance' | 'version' | 'zone' | 'remote' | 'lane'>;
  calls: number;
  errors: number;
  readonly bins: Map<number, number>;
};

/** Counts the attempts, errors and latencies of one service for each instance, until they are reported. */
export class TrafficMeter {
  readonly #service: string;
  readonly #onFirst: () => void;
  readonly #rows = new Map<Instance | string | undefined, Counters>();

  /** `onFirst` is called whenever the meter ceases to be empty. */
  constructor(service: string, onFirst: () => void) {
    this.#service = service;
    this.#onFirst = onFirst;
  }

  /** Counts an attempt. `instance` is `undefined` if the call has found no instance. */
  record(instance: Instance | undefined, outcome: Outcome, latencyMs: number): void {
    const counts = COUNTS[outcome];
    if (!counts) return;
    const counters = this.#rows.get(instance) ?? this.#add(instance, counts.errors);
    counters.calls += counts.calls;
    counters.errors += counts.errors;
    if (!counts.hasLatency) return;
    const bin = Math.min(Math.ceil(Math.log(Math.max(1, latencyMs * 1000)) * BINS_PER_LOG), lastBin);
    counters.bins.set(bin, (counters.bins.get(bin) ?? 0) + 1);
  }

  /** Counts a request of a lane that has reached an instance. Requests choose their lanes freely, so these rows get only half the room. */
  recordLane(instance: Instance, lane: string): void {
    const labels = { lane, instance: instance.lane === undefined ? '' : instance.id };
    const key = JSON.stringify(labels);
    if (this.#rows.size === 0) this.#onFirst();
    const counters = this.#rows.get(key) ?? { labels, calls: 0, errors: 0, bins: new Map() };
    if (this.#rows.size < ROWS_MAX / 2 || instance.lane !== undefined) this.#rows.set(key, counters);
    counters.calls++;
  }

  /** Returns the rows of a report, and empties the meter. */
  take(): ReportRow[] {
    const rows = [...this.#rows.values()].map(({ labels, calls, errors, bins }) => {
      const latency: number[] = [];
      for (const [bin, count] of bins) latency.push(bin, count);
      return { service: this.#service, ...labels, calls, errors, latency };
    });
    this.#rows.clear();
    return rows;
  }

  #add(instance: Instance | undefined, errors: number): Counters {
    const { size } = this.#rows;
    if (size === 0) this.#onFirst();
    const hasRoom = size < ROWS_MAX * (1 + errors);
    const { id = '', version, zone } = (size < 3 * ROWS_MAX && instance) || {};
    // A direct write to the store may have given the instance longer labels than a report takes.
    const labels = instance && {
      instance: hasRoom ? id : '',
      ...(version && { version: [...version].slice(0, 64).join('') }),
      ...(zone && { zone: [...zone].slice(0, 128).join('') }),
      ...(instance.cluster !== undefined && { remote: true }),
    };
    const key = instance && (hasRoom ? instance : JSON.stringify(labels));
    const counters = this.#rows.get(key) ?? { labels: labels ?? {}, calls: 0, errors: 0, bins: new Map() };
    this.#rows.set(key, counters);
    return counters;
  }
}

import { DDSketch } from '@datadog/sketches-js';
import { LATENCY_SKETCH, type TrafficCounts } from '@muster/contract';

/** Counts as they are kept and sent between servers. `latency` alternates the indexes of bins and their counts, as in a report. */
export type StoredCounts = {
  readonly calls: number;
  readonly errors: number;
  readonly noInstance: number;
  readonly latency: readonly number[];
  readonly statuses?: Readonly<Record<string, number>> | undefined;
};

/** Adds up counts, and merges their latencies in a DDSketch. */
export class TrafficCounters implements StoredCounts {
  calls = 0;
  errors = 0;
  noInstance = 0;
  /** In an object, V8 would keep the status 500 as the 500th item of an array. */
  readonly #statuses = new Map<string, number>();
  /** A sketch takes more than a kilobyte, although most sketches use few bins. So compressed counters keep only a list of the used bins. */
  #latency: DDSketch | readonly number[] = [];

  add({ calls, errors, noInstance, latency, statuses = {} }: StoredCounts): this {
    for (const [status, count] of Object.entries(statuses))
      this.#statuses.set(status, (this.#statuses.get(status) ?? 0) + count);
    this.calls += calls;
    this.errors += errors;
    this.noInstance += noInstance;
    if (latency.length > 0) addBins(this.#open(), latency);
    return this;
  }

  get statuses(): Record<string, number> {
    return Object.fromEntries(this.#statuses);
  }

  get latency(): readonly number[] {
    if (!(this.#latency instanceof DDSketch)) return this.#latency;
    const { bins, offset } = this.#latency.store;
    const pairs: number[] = [];
    for (const [at, count] of bins.entries()) if (count > 0) pairs.push(at + offset, count);
    return pairs;
  }

  /** Replaces the sketch by the list of its bins, until more is added. */
  compress(): void {
    this.#latency = this.latency;
  }

  toCounts(): StoredCounts {
    const { calls, errors, noInstance, latency, statuses } = this;
    return { calls, errors, noInstance, latency, statuses };
  }

  summarize(): TrafficCounts {
    const sketch = this.#open();
    const readMs = (quantile: number) =>
      sketch.count === 0 ? null : Number((sketch.getValueAtQuantile(quantile) / 1000).toPrecision(4));
    // A response that breaks off may have been counted before the window began.
    const errors = Math.min(this.errors, this.calls);
    return { calls: this.calls, errors, p50Ms: readMs(0.5), p99Ms: readMs(0.99) };
  }

  /** Lists the latencies in seconds, in ascending order, each with its count. */
  *listLatencies(): Generator<readonly [number, number]> {
    const { mapping, store } = this.#open();
    for (const [at, count] of store.bins.entries())
      if (count > 0) yield [mapping.value(at + store.offset) / 1e6, count];
  }

  #open(): DDSketch {
    if (this.#latency instanceof DDSketch) return this.#latency;
    this.#latency = addBins(new DDSketch(LATENCY_SKETCH), this.#latency);
    return this.#latency;
  }
}

function addBins(sketch: DDSketch, pairs: readonly number[]): DDSketch {
  for (let at = 0; at < pairs.length; at += 2) sketch.store.add(pairs[at] as number, pairs[at + 1]);
  sketch.count = sketch.store.count;
  return sketch;
}

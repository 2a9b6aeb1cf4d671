/** Durations in buckets a fixed ratio apart: small to send, exact to add up, and within 2.5% where it is read. */
import { assert } from '@muster/base';

/** Bucket `i` holds what is below `FIRST_MS * RATIO ** i` and in no bucket before it. */
const FIRST_MS = 0.01;
const RATIO = 1.05;
/** The last bucket is above 20 minutes: what is longer is counted there. */
const BUCKETS = 400;

/** Pairs of a bucket and its count. */
export type PackedHistogram = readonly (readonly [bucket: number, count: number])[];

export class Histogram {
  readonly #counts = new Map<number, number>();
  #total = 0;

  static unpack(packed: PackedHistogram): Histogram {
    const histogram = new Histogram();
    for (const [bucket, count] of packed) histogram.#addTo(bucket, count);
    return histogram;
  }

  get total(): number {
    return this.#total;
  }

  record(ms: number): void {
    const bucket = ms <= FIRST_MS ? 0 : Math.ceil(Math.log(ms / FIRST_MS) / Math.log(RATIO));
    this.#addTo(Math.min(bucket, BUCKETS - 1), 1);
  }

  add(other: Histogram): void {
    for (const [bucket, count] of other.#counts) this.#addTo(bucket, count);
  }

  /** Milliseconds that `part` (above 0, at most 1) of the durations do not exceed; NaN when there are none. */
  percentile(part: number): number {
    assert(part > 0 && part <= 1, () => `percentile of ${part}`);
    let left = Math.ceil(this.#total * part);
    for (const [bucket, count] of [...this.#counts].sort(([a], [b]) => a - b)) {
      left -= count;
      // The middle of the bucket, as ratios go.
      if (left <= 0) return FIRST_MS * RATIO ** (bucket - 0.5);
    }
    return Number.NaN;
  }

  pack(): PackedHistogram {
    return [...this.#counts];
  }

  #addTo(bucket: number, count: number): void {
    this.#counts.set(bucket, (this.#counts.get(bucket) ?? 0) + count);
    this.#total += count;
  }
}

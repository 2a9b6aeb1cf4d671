/** Sorts after the binary string of every key. */
export const AFTER_ALL_KEYS = '\u0100';

type Interval = readonly [start: string, end: string];

/** A set of strings, stored as sorted, disjoint, half-open intervals. */
export class IntervalSet {
  readonly #starts: string[] = [];
  readonly #ends: string[] = [];

  get isEmpty(): boolean {
    return this.#starts.length === 0;
  }

  get intervals(): readonly Interval[] {
    return this.#starts.map((start, i) => [start, this.#ends[i] as string]);
  }

  /** An interval whose end is not above its start covers nothing. */
  add(start: string, end: string): void {
    if (start >= end) return;
    // Everything that touches the new interval becomes one with it.
    const from = firstAtLeast(this.#ends, start);
    let to = from;
    let [low, high] = [start, end];
    for (; to < this.#starts.length && (this.#starts[to] as string) <= end; to++) {
      if ((this.#starts[to] as string) < low) low = this.#starts[to] as string;
      if ((this.#ends[to] as string) > high) high = this.#ends[to] as string;
    }
    this.#starts.splice(from, to - from, low);
    this.#ends.splice(from, to - from, high);
  }

  remove(key: string): void {
    if (!this.has(key)) return;
    const at = firstAtLeast(this.#ends, `${key}\0`);
    const [start, end] = [this.#starts[at] as string, this.#ends[at] as string];
    this.#starts.splice(at, 1);
    this.#ends.splice(at, 1);
    this.add(start, key);
    this.add(`${key}\0`, end);
  }

  /** Returns the parts of an interval that are not covered, in order. */
  gaps(start: string, end: string): readonly Interval[] {
    const gaps: Interval[] = [];
    for (let gap = this.firstGap(start, end); gap; gap = this.firstGap(gap[1], end)) gaps.push(gap);
    return gaps;
  }

  /** Returns the first part of an interval that is not covered, if there is one. */
  firstGap(start: string, end: string): Interval | undefined {
    const from = this.nextGap(start);
    if (from >= end) return undefined;
    const next = this.#starts[firstAtLeast(this.#starts, from)] ?? end;
    return [from, next < end ? next : end];
  }

  /** Whether every key of a non-empty interval is covered. */
  covers(start: string, end: string): boolean {
    const from = this.#starts[firstAtLeast(this.#ends, end)];
    return from !== undefined && from <= start;
  }

  /** Returns the lowest string from `key` on that is not covered. */
  nextGap(key: string): string {
    return this.has(key) ? (this.#ends[firstAtLeast(this.#ends, `${key}\0`)] as string) : key;
  }

  has(key: string): boolean {
    const at = firstAtLeast(this.#ends, `${key}\0`);
    const start = this.#starts[at];
    return start !== undefined && start <= key;
  }
}

/** The index of the first item that is not below `value`. */
function firstAtLeast(sorted: readonly string[], value: string): number {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((sorted[middle] as string) < value) low = middle + 1;
    else high = middle;
  }
  return low;
}

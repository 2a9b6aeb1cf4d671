import { binarySearch } from '@muster/base';

/** Sorts after the binary string of every key. */
export const AFTER_ALL_KEYS = '\u0100';

type Interval = readonly [start: string, end: string];

/** An insertion moves the rest of its chunk. In a single list, a client's descending keys would take quadratic time. */
const CHUNK_MAX = 256;

/** A set of strings, stored as sorted, disjoint, half-open intervals. */
export class IntervalSet {
  /** Only the sole chunk of an empty set is empty. */
  readonly #chunks: Interval[][] = [[]];

  get isEmpty(): boolean {
    return this.#chunks[0]?.length === 0;
  }

  get intervals(): readonly Interval[] {
    return this.#chunks.flat();
  }

  /** An interval whose end is not above its start covers nothing. */
  add(start: string, end: string): void {
    if (start >= end) return;
    const chunks = this.#chunks;
    // Everything that touches the new interval becomes one with it: from `head[from]` up to `tail[to]`, exclusive.
    const [first, head, from] = this.#find(start);
    let last = first;
    while (startsBy(chunks[last + 1]?.[0], end)) last++;
    const tail = chunks[last] as Interval[];
    let to = last === first ? from : 0;
    while (startsBy(tail[to], end)) to++;
    const [low = start] = head[from] ?? [];
    const [, high = end] = tail[to - 1] ?? [];
    const merged: Interval = [low < start ? low : start, high > end ? high : end];
    if (last === first) head.splice(from, to - from, merged);
    else {
      head.splice(from, head.length, merged, ...tail.slice(to));
      chunks.splice(first + 1, last - first);
    }
    if (head.length > CHUNK_MAX) chunks.splice(first + 1, 0, head.splice(head.length >>> 1));
  }

  remove(key: string): void {
    const [index, chunk, at] = this.#find(`${key}\0`);
    if (!startsBy(chunk[at], key)) return;
    const [[start, end]] = chunk.splice(at, 1) as [Interval];
    if (chunk.length === 0 && this.#chunks.length > 1) this.#chunks.splice(index, 1);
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
    const next = this.#reaching(`${from}\0`)?.[0] ?? end;
    return [from, next < end ? next : end];
  }

  /** Whether every key of a non-empty interval is covered. */
  covers(start: string, end: string): boolean {
    return startsBy(this.#reaching(end), start);
  }

  /** Returns the lowest string from `key` on that is not covered. */
  nextGap(key: string): string {
    const interval = this.#reaching(`${key}\0`);
    return interval && startsBy(interval, key) ? interval[1] : key;
  }

  has(key: string): boolean {
    return this.covers(key, `${key}\0`);
  }

  /** Returns the first interval whose end is not below `value`. */
  #reaching(value: string): Interval | undefined {
    const [, chunk, at] = this.#find(value);
    return chunk[at];
  }

  /** Returns the position of that interval, or the end of the last chunk if there is none. */
  #find(value: string): [index: number, chunk: Interval[], at: number] {
    const chunks = this.#chunks;
    const endsBelow = (interval: Interval | undefined) => (interval as Interval)[1] < value;
    const index = binarySearch(chunks.length - 1, (i) => endsBelow(chunks[i]?.at(-1)));
    const chunk = chunks[index] as Interval[];
    return [index, chunk, binarySearch(chunk.length, (i) => endsBelow(chunk[i]))];
  }
}

const startsBy = (interval: Interval | undefined, value: string): boolean =>
  interval !== undefined && interval[0] <= value;

/** Counts the keys of large ranges without visiting every key each time. */
import { binarySearch, compareBytes, equalBytes, keyAfter, mark, type Steps } from '@muster/base';
import { type KeyInterval, rangeContains } from '../intervals/key-range.ts';
import type { EngineReader, TableRow } from '../storage/engine.ts';
import { decodeChange, isDeletion } from '../storage/key-records.ts';
import { revisionKey, revisionMain } from '../storage/revision.ts';
import type { WorkMeter } from '../storage/work-meter.ts';
import { weightOf } from '../storage/work-meter.ts';

/** Enough for twenty million keys. A stretch takes a few hundred bytes. */
const STRETCHES_MAX = 100_000;
/** The count at an older revision undoes as many changes as the range has keys, but this many in any case. */
const UNDONE_MIN = 1000;
/** One step caches at most this many stretches. Writes that overfill a stretch leave a gap of three. */
const LOOKS_MAX = 4;
/** A count that has found stretches missing in so many passes gives up, because writes outrun it. */
const PASSES_MAX = 4;
/** A stretch with more bytes of keys is too slow to count in one step, and its bounds are too large to cache. */
const STRETCH_BYTES_MAX = 256 * 1024;

/** Neighbouring keys: `to` is exclusive, `undefined` is to the end. */
type Stretch = {
  readonly from: Uint8Array;
  readonly to: Uint8Array | undefined;
  live: number;
  /** An upper bound on the records in the stretch, including deletions. */
  records: number;
};

/**
 * An in-memory cache of the current number of live keys per stretch of the key space. Stretches are created when a
 * range is counted, and writes keep them up to date.
 */
export class KeyCounts {
  /** How often the cache has been emptied. */
  clears = 0;
  /** Sorted and disjoint. */
  #stretches: Stretch[] = [];
  readonly #stretchRecords: number;

  /** A new stretch has up to `stretchRecords` records. It is dropped when it has grown to twice that. */
  constructor(stretchRecords: number) {
    this.#stretchRecords = stretchRecords;
  }

  clear(): void {
    this.#stretches = [];
    this.clears++;
  }

  /** Records that a key was created (1) or deleted (-1). */
  changed(key: Uint8Array, by: 1 | -1): void {
    const at = this.#indexOf(key);
    const stretch = this.#stretches[at];
    if (stretch === undefined || !isBelow(key, stretch.to)) return;
    stretch.live += by;
    if (by === 1 && ++stretch.records > 2 * this.#stretchRecords) {
      mark('kv: stretch-of-keys-grew-too-long');
      this.#stretches.splice(at, 1);
    }
  }

  /**
   * Returns the number of live keys in a range, or 'too long' if the range needs a plain scan. A call takes a
   * millisecond or two. If too many stretches are missing for that, it caches some and returns the key after them.
   */
  count(engine: EngineReader, { from, to }: KeyInterval): number | 'too long' | Uint8Array {
    let looks = 0;
    let sum = 0;
    let next = this.#indexOf(from);
    if (next < 0 || !isBelow(from, this.#stretches[next]?.to)) next++;
    for (let at: Uint8Array | undefined = from; at !== undefined && isBelow(at, to);) {
      const stretch = this.#stretches[next];
      if (stretch === undefined || compareBytes(at, stretch.from) < 0) {
        const end = lowest(stretch?.from, to);
        const found = this.#scan(engine, at, end);
        if (found === undefined) return 'too long';
        // A stretch that ends at this request's own bound is of no use to others, so it is not cached.
        const isUseful = to === undefined || found.to !== to;
        if (isUseful && !this.#keep(next++, found)) return 'too long';
        sum += found.live;
        at = found.to;
        if (++looks === LOOKS_MAX && at !== undefined && isBelow(at, to)) return at;
        continue;
      }
      next++;
      const isWhole =
        equalBytes(at, stretch.from) && (to === undefined || (stretch.to && !isBelow(to, stretch.to)));
      const end = lowest(stretch.to, to);
      const part = isWhole ? stretch : this.#scan(engine, at, end, Number.POSITIVE_INFINITY);
      if (part === undefined) return 'too long';
      sum += part.live;
      at = end;
    }
    return sum;
  }

  #scan(
    engine: EngineReader,
    from: Uint8Array,
    to: Uint8Array | undefined,
    recordsMax = this.#stretchRecords,
  ): Stretch | undefined {
    let bytes = 0;
    let live = 0;
    let records = 0;
    for (const [key, record] of keysIn(engine, from, to)) {
      bytes += key.length;
      if (bytes > STRETCH_BYTES_MAX) return undefined;
      if (!isDeletion(record)) live++;
      if (++records === recordsMax) return { from, to: keyAfter(key), live, records };
    }
    return { from, to, live, records };
  }

  /** Returns false if the cache was full. It is empty then. */
  #keep(at: number, stretch: Stretch): boolean {
    const hasRoom = this.#stretches.length < STRETCHES_MAX;
    if (hasRoom) this.#stretches.splice(at, 0, stretch);
    else this.clear();
    return hasRoom;
  }

  /** Returns the index of the last stretch that begins at or before `key`, or -1. */
  #indexOf(key: Uint8Array): number {
    const all = this.#stretches;
    return binarySearch(all.length, (i) => compareBytes((all[i] as Stretch).from, key) <= 0) - 1;
  }
}

/** What counting needs of the `MvccStore`. */
type CountedStore = {
  readonly engine: EngineReader;
  readonly meter: WorkMeter;
  readonly keyCounts: KeyCounts;
  readonly currentRevision: number;
};

/**
 * Counts the live keys of a range at `revision`, which the caller holds. Returns `undefined` if so much has changed
 * since then, or the keys are so long, that a plain scan is better.
 */
export function* countKeys(
  store: CountedStore,
  range: KeyInterval,
  revision: number,
): Steps<number | undefined> {
  const { keyCounts, engine } = store;
  const { clears } = keyCounts;
  for (let pass = 0; pass < PASSES_MAX; pass++) {
    let counted = keyCounts.count(engine, range);
    if (typeof counted === 'number') return yield* countBefore(store, range, counted, revision);
    // Writes come between these steps, so they only fill the cache. The next pass sums it up in one step.
    while (typeof counted !== 'number') {
      yield;
      if (counted === 'too long' || keyCounts.clears !== clears) return undefined;
      counted = keyCounts.count(engine, { ...range, from: counted });
    }
    yield;
  }
  return undefined;
}

/** Turns the count of the current revision into that of `revision`, unless a scan of the range is less work. */
function* countBefore(
  { engine, meter, currentRevision }: CountedStore,
  range: KeyInterval,
  current: number,
  revision: number,
): Steps<number | undefined> {
  let left = Math.max(UNDONE_MIN, current);
  if (currentRevision - revision > left) return undefined;
  let count = current;
  const to = revisionKey(currentRevision + 1, 0);
  for (let from: Uint8Array | undefined = revisionKey(revision + 1, 0); from !== undefined;) {
    const changes = engine.iterate('revisions', { from, to });
    from = undefined;
    for (const [at, record] of changes) {
      left -= weightOf(record.length);
      if (left < 0) return undefined;
      const { deleted, kv } = decodeChange(revisionMain(at), record);
      if ((deleted || kv.version === 1) && rangeContains(range, kv.key)) count += deleted ? 1 : -1;
      meter.bytes += record.length;
      if (!meter.spend()) continue;
      from = keyAfter(at);
      break;
    }
    if (from !== undefined) yield;
  }
  return count;
}

function keysIn(engine: EngineReader, from: Uint8Array, to: Uint8Array | undefined): Iterable<TableRow> {
  return engine.iterate('keys', to === undefined ? { from } : { from, to });
}

/** `undefined` is above everything. */
function isBelow(key: Uint8Array, end: Uint8Array | undefined): boolean {
  return end === undefined || compareBytes(key, end) < 0;
}

function lowest(a: Uint8Array | undefined, b: Uint8Array | undefined): Uint8Array | undefined {
  if (a === undefined || b === undefined) return a ?? b;
  return compareBytes(a, b) <= 0 ? a : b;
}

import {
  compareBytes,
  EMPTY_BYTES,
  keyAfter,
  notePayloadBytes,
  runSteps,
  Sorter,
  type Steps,
} from '@muster/base';
import type { KeyValue, RangeRequest, RangeResult, SortTarget } from '../api/types.ts';
import { type KeyInterval, keyRange } from '../intervals/key-range.ts';
import type { TableRow } from '../storage/engine.ts';
import { decodeHead, isDeletion, type KeyHead, mainOfRecord } from '../storage/key-records.ts';
import { PAIR_BYTES, ReadMemory } from '../storage/read-memory.ts';
import type { WorkMeter } from '../storage/work-meter.ts';
import { countKeys } from './key-counts.ts';
import { ALL_CHANGES, type MvccStore } from './mvcc-store.ts';

/** The weight of a key that has changed since the read's revision, because its history must be walked. */
const WEIGHT_OF_HISTORY = 16;

/** Roughly the memory that a key takes, besides its payload, while it waits to be sorted. */
const FOUND_BYTES = 300;

/** After this many steps of counting key by key, the cached counts take over. */
const COUNTED_SINGLY = 4;

/** A matching key. `kv` is set only if its value has had to be read already. */
type MatchedKey = {
  readonly key: Uint8Array;
  readonly head: KeyHead;
  kv: KeyValue | undefined;
};

/**
 * etcd's range at `revision` (docs/internals/etcd-behaviour.md#ranges): read, filter, sort, limit, strip. The
 * answer's `revision` is `visibleRevision`, the store's newest as the caller sees it. The request and the revision have
 * been checked.
 */
export function readRange(
  store: MvccStore,
  request: RangeRequest,
  revision: number,
  visibleRevision: number,
): RangeResult {
  const wantsNothing = request.countOnly && request.uncounted;
  if (!wantsNothing && !isPlainGet(request))
    return runSteps(rangeSteps(store, request, revision, visibleRevision));
  store.counters.ranges++;
  const head = wantsNothing ? undefined : store.head(request.key);
  const kv =
    head && (request.keysOnly ? readKeyOnly(store, request, head, revision) : store.stateAt(head, revision));
  const kvs = kv === undefined ? [] : [kv];
  return { revision: visibleRevision, kvs, more: false, count: kvs.length };
}

function readKeyOnly(
  store: MvccStore,
  { key }: RangeRequest,
  newest: KeyHead,
  revision: number,
): KeyValue | undefined {
  const head = store.liveAt(newest, revision);
  return head && withoutValue(key, head);
}

/** Most reads ask for one key, and setting up a scan would cost them more than finding it. */
function isPlainGet(request: RangeRequest): boolean {
  return !request.rangeEnd?.length && !request.countOnly && !hasBounds(request);
}

/**
 * Like `readRange`, but in steps. If the store can change between them, the caller must hold the revision
 * (`MvccStore.held`). With `changes`, the read sees only that many changes of `revision`. The bytes that the last step has
 * read stay in `memory`, for a caller that goes on reading to report.
 */
export function* rangeSteps(
  store: MvccStore,
  request: RangeRequest,
  revision: number,
  visibleRevision: number,
  memory = new ReadMemory(),
  changes: number = ALL_CHANGES,
): Steps<RangeResult> {
  store.counters.ranges++;
  store.meter.beginStep();
  const scan = new Scan(store, request, revision, changes, memory);
  const range = keyRange(request.key, request.rangeEnd);
  if (range.kind === 'single') {
    const record = store.engine.get('keys', request.key);
    if (record !== undefined) scan.take(request.key, record);
  } else if (range.kind === 'interval') {
    const steps = scanInterval(store, range, scan);
    while (!steps.next().done) {
      yield scan.report();
      if (scan.sorter?.isCrowded) yield* scan.sorter.prune();
    }
  }
  const { count, more, kvs, sorter } = scan;
  if (request.countOnly) return { revision: visibleRevision, kvs: [], more: false, count };
  if (sorter !== undefined) {
    for (const found of yield* sorter.finish()) {
      scan.keep(found);
      if (store.meter.spend()) yield scan.report();
    }
    scan.releaseSorted();
  }
  notePayloadBytes(kvs, scan.payloadBytes);
  return { revision: visibleRevision, kvs, more, count };
}

/** Scans an interval, and switches to cached counts once only a long count remains. */
function* scanInterval(store: MvccStore, range: KeyInterval, scan: Scan): Steps<void> {
  const take: TakeHead = (key, record) => scan.take(key, record);
  let left = COUNTED_SINGLY * store.readStepWeight;
  let rest: KeyInterval | undefined;
  const takeSome: TakeHead = (key, record) => {
    if (!scan.onlyCounts || left-- > 0) return take(key, record);
    rest = scan.descends ? { ...range, to: keyAfter(key) } : { ...range, from: key };
    return undefined;
  };
  yield* eachHead(store, range, takeSome, scan.descends);
  if (rest === undefined) return;
  const count = yield* countKeys(store, rest, scan.revision);
  if (count === undefined) yield* eachHead(store, rest, take);
  else scan.count += count;
}

/** Visits a key's newest record. Returns the number of operations to count, or `undefined` to stop the scan. */
type TakeHead = (key: Uint8Array, record: Uint8Array) => number | undefined;

/** An engine iterator must not outlive its event-loop iteration, so each step starts a new one after the last key. */
export function* eachHead(
  store: MvccStore,
  range: KeyInterval,
  take: TakeHead,
  reverse = false,
): Steps<void> {
  for (let rest = range; ; yield) {
    const last = headsStep(store.engine.iterate('keys', { ...rest, reverse }), take, store.meter);
    if (last === undefined) return;
    rest = reverse ? { ...range, to: last } : { ...range, from: keyAfter(last) };
  }
}

/** Returns the last key of the step, or `undefined` if the scan is finished. */
function headsStep(heads: Iterable<TableRow>, take: TakeHead, meter: WorkMeter): Uint8Array | undefined {
  for (const [key, record] of heads) {
    meter.bytes += key.length;
    const weight = take(key, record);
    if (weight === undefined) return undefined;
    if (meter.spend(weight)) return key;
  }
  return undefined;
}

function limitOf({ limit }: RangeRequest): number {
  return limit !== undefined && limit > 0 ? limit : Number.POSITIVE_INFINITY;
}

class Scan {
  count = 0;
  /** The result so far. If there is a sorter, it stays empty until the scan has ended. */
  readonly kvs: KeyValue[] = [];
  /** The length of all keys and values in `kvs`. */
  payloadBytes = 0;
  readonly sorter: Sorter<MatchedKey> | undefined;
  /** Whether keys are scanned in descending order. */
  readonly descends: boolean;
  readonly #store: MvccStore;
  readonly #request: RangeRequest;
  readonly revision: number;
  readonly #changes: number;
  readonly #limit: number;
  readonly #collectMax: number;
  readonly #memory: ReadMemory;
  /** The part of the sorter's bytes that `#memory` has been told of, and the part that the result has taken over. */
  #sortedBytes = 0;
  #takenOverBytes = 0;
  /** Keys that passed the filters, as far as they were looked at. */
  #passed = 0;

  constructor(
    store: MvccStore,
    request: RangeRequest,
    revision: number,
    changes: number,
    memory: ReadMemory,
  ) {
    this.#memory = memory;
    this.#store = store;
    this.#request = request;
    this.revision = revision;
    this.#changes = changes;
    this.#limit = limitOf(request);
    this.#collectMax = request.countOnly ? 0 : collectMax(request);
    const { sortTarget = 'key', sortOrder } = request;
    this.descends = sortTarget === 'key' && sortOrder === 'descend';
    if (sortTarget !== 'key')
      this.sorter = new Sorter(comparison(sortTarget, sortOrder), this.#limit, bytesOf);
  }

  /** Whether there are more keys than were asked for. */
  get more(): boolean {
    return this.#passed > this.#limit;
  }

  /** Visits a key and its record in table `keys`; see `TakeHead`. */
  take(key: Uint8Array, record: Uint8Array): number | undefined {
    if (this.#request.uncounted && !this.#wantsMore) return undefined;
    if (this.#isSeen(record)) {
      if (isDeletion(record)) return 1;
      this.count++;
      return this.#wantsMore ? this.#add({ key, head: decodeHead(record), kv: undefined }) : 1;
    }
    const head = decodeHead(record);
    if (head.depth === 0) return 1;
    const kv = this.#store.stateAt(head, this.revision, this.#changes);
    if (kv === undefined) return WEIGHT_OF_HISTORY;
    this.count++;
    return WEIGHT_OF_HISTORY + (this.#wantsMore ? this.#add({ key, head, kv }) : 0);
  }

  /** Whether the key's newest record is visible to this read. */
  #isSeen(record: Uint8Array): boolean {
    const main = mainOfRecord(record);
    if (main !== this.revision || this.#changes === ALL_CHANGES) return main <= this.revision;
    return decodeHead(record).sub < this.#changes;
  }

  /** Whether only counting remains and cached counts can do it, which requires a whole revision. */
  get onlyCounts(): boolean {
    return !this.#wantsMore && !this.#request.uncounted && this.#changes === ALL_CHANGES;
  }

  /** Adds a key to the result. */
  keep(found: MatchedKey): void {
    const kv = toKeyValue(this.#store, found, this.#request.keysOnly === true);
    const bytes = kv.key.length + kv.value.length;
    this.kvs.push(kv);
    this.payloadBytes += bytes;
    // A value that was read for sorting has been counted already.
    if (this.sorter !== undefined && kv === found.kv) this.#takenOverBytes += PAIR_BYTES + bytes;
    else this.#memory.add(PAIR_BYTES + bytes);
  }

  /** Estimates by how much the memory of this read has changed since the last call. */
  report(): number | undefined {
    this.#countSorted(this.sorter?.bytes ?? 0);
    return this.#memory.report();
  }

  /** Stops counting what the sorter held, except for the values that are now in the result. */
  releaseSorted(): void {
    this.#countSorted(this.#takenOverBytes);
  }

  #countSorted(bytes: number): void {
    this.#memory.add(bytes - this.#sortedBytes);
    this.#sortedBytes = bytes;
  }

  /** False once enough keys are collected and only the count remains. */
  get #wantsMore(): boolean {
    return this.#passed <= this.#collectMax && !this.#request.countOnly;
  }

  #add(found: MatchedKey): number {
    if (!passesFilters(found, this.#request) || ++this.#passed > this.#collectMax) return 1;
    if (this.sorter === undefined) {
      this.keep(found);
      // The value is a record of its own.
      return this.#request.keysOnly ? 1 : 2;
    }
    if (this.#request.sortTarget === 'value') found.kv ??= this.#store.valueOf(found.head);
    this.sorter.push(found);
    return 1;
  }
}

function bytesOf({ key, kv }: MatchedKey): number {
  return FOUND_BYTES + key.length + (kv ? PAIR_BYTES + key.length + kv.value.length : 0);
}

/**
 * Returns how many keys to collect before sorting. With an explicit order on another target, or with revision bounds,
 * all are sorted and then cut. With a sort target but neither of those, etcd sorts only the first limit + 1 keys (seen
 * on etcd 3.4.23: a limit of 3 may return the 1st, 3rd and 4th key).
 */
function collectMax(request: RangeRequest): number {
  const { sortOrder, sortTarget = 'key' } = request;
  if (sortTarget === 'key') return limitOf(request);
  if (sortOrder === 'ascend' || sortOrder === 'descend') return Number.POSITIVE_INFINITY;
  return hasBounds(request) ? Number.POSITIVE_INFINITY : limitOf(request) + 1;
}

function hasBounds(request: RangeRequest): boolean {
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = request;
  return Boolean(minModRevision || maxModRevision || minCreateRevision || maxCreateRevision);
}

const modOf = ({ head, kv }: MatchedKey): number => (kv === undefined ? head.main : kv.modRevision);
const createOf = ({ head, kv }: MatchedKey): number => (kv ?? head).createRevision;
const versionOf = ({ head, kv }: MatchedKey): number => (kv ?? head).version;

/** The bounds are inclusive; 0 is no bound. */
function passesFilters(found: MatchedKey, request: RangeRequest): boolean {
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = request;
  if (minModRevision && modOf(found) < minModRevision) return false;
  if (maxModRevision && modOf(found) > maxModRevision) return false;
  if (minCreateRevision && createOf(found) < minCreateRevision) return false;
  if (maxCreateRevision && createOf(found) > maxCreateRevision) return false;
  return true;
}

/** Ties keep the order of the keys, in both directions. */
function comparison(
  target: Exclude<SortTarget, 'key'>,
  order: RangeRequest['sortOrder'],
): (a: MatchedKey, b: MatchedKey) => number {
  const compare = COMPARE[target];
  return order === 'descend' ? (a, b) => compare(b, a) : compare;
}

const COMPARE: Record<Exclude<SortTarget, 'key'>, (a: MatchedKey, b: MatchedKey) => number> = {
  version: (a, b) => versionOf(a) - versionOf(b),
  create: (a, b) => createOf(a) - createOf(b),
  mod: (a, b) => modOf(a) - modOf(b),
  value: (a, b) => compareBytes((a.kv as KeyValue).value, (b.kv as KeyValue).value),
};

function toKeyValue(store: MvccStore, found: MatchedKey, keysOnly: boolean): KeyValue {
  if (!keysOnly) return found.kv ?? store.valueOf(found.head);
  const { key, head, kv } = found;
  // The key of `kv` is a view of its record, and would keep the value in memory.
  if (kv !== undefined) return { ...kv, key, value: EMPTY_BYTES };
  return withoutValue(key, head);
}

function withoutValue(key: Uint8Array, { createRevision, main, version, lease }: KeyHead): KeyValue {
  return { key, value: EMPTY_BYTES, createRevision, modRevision: main, version, lease };
}

import { binaryString, TextMap } from '@muster/base';
import type { Event } from '../api/types.ts';
import { IntervalTree } from '../intervals/interval-tree.ts';
import { passesFilters, type WatchEventFilter, type WatchRange, withoutPrevKv } from './watch-filter.ts';

/**
 * All watchers of one range with the same options. Those in `synced` have every event up to the newest revision and
 * take each new batch as the same object; the others are cursors elsewhere.
 */
export class WatchGroup<W> {
  readonly range: WatchRange;
  readonly options: WatchEventFilter;
  readonly synced: W[] = [];
  /** Watchers of any state; the group is dropped at zero. */
  members = 0;
  /** The first revision that was matched against this group. */
  since: number;
  /** The newest revision >= `since` with an event for this group; 0 when there was none. */
  lastMatched = 0;
  /** The events of revision `lastMatched` while it is being published, if any watcher is synced. */
  events: Event[] = [];

  constructor(range: WatchRange, options: WatchEventFilter, since: number) {
    this.range = range;
    this.options = options;
    this.since = since;
  }

  /** True when nothing for this group happened at `revision` or later, as far as the group can tell. */
  quietSince(revision: number): boolean {
    return revision >= this.since && this.lastMatched < revision;
  }
}

/** Up to eight groups share a range: one for each combination of options. */
type Slot<W> = (WatchGroup<W> | undefined)[];

/**
 * Finds the groups that an event belongs to: single keys by hash, ranges by an interval tree, so that thousands of
 * different ranges cost a few comparisons an event and not a walk over all of them.
 */
export class WatchGroups<W> {
  readonly #exact = new TextMap<Slot<W>>();
  readonly #ranges = new IntervalTree<Slot<W>>();
  readonly #found: Slot<W>[] = [];
  readonly #all = new Set<WatchGroup<W>>();
  readonly #overlapsMax: number;
  /** A key from the last `match` that lies in too many watched ranges, each of which slows every write to it. */
  crowdedKey: Uint8Array | undefined;

  constructor(overlapsMax = Number.POSITIVE_INFINITY) {
    this.#overlapsMax = overlapsMax;
  }

  get size(): number {
    return this.#all.size;
  }

  /** The number of different ranges, without single keys. */
  get ranges(): number {
    return this.#ranges.size;
  }

  [Symbol.iterator](): IterableIterator<WatchGroup<W>> {
    return this.#all.values();
  }

  /** The group of (range, options), made when it is not there. `range` is not empty. */
  ensure(range: WatchRange, options: WatchEventFilter, since: number): WatchGroup<W> {
    const slot = this.#slot(range) ?? this.#addSlot(range);
    const at = variant(options);
    let group = slot[at];
    if (!group) {
      group = new WatchGroup<W>(range, options, since);
      slot[at] = group;
      this.#all.add(group);
    }
    return group;
  }

  remove(group: WatchGroup<W>): void {
    const { range } = group;
    const slot = this.#slot(range) as Slot<W>;
    slot[variant(group.options)] = undefined;
    this.#all.delete(group);
    if (slot.some((g) => g !== undefined)) return;
    if (range.kind === 'exact') this.#exact.delete(range.start);
    else this.#ranges.delete(range.start, range.end);
  }

  /** Matches the events of one revision; returns the groups with synced watchers that got any, in no particular order. */
  match(revision: number, events: readonly Event[]): readonly WatchGroup<W>[] {
    this.crowdedKey = undefined;
    if (this.#all.size === 0) return NO_GROUPS;
    const touched: WatchGroup<W>[] = [];
    for (const event of events) {
      const key = binaryString(event.kv.key);
      const exact = this.#exact.get(key);
      if (exact) offer(exact, event, revision, touched);
      if (this.#ranges.size === 0) continue;
      this.#found.length = 0;
      this.#ranges.stab(key, this.#found);
      for (const slot of this.#found) offer(slot, event, revision, touched);
      if (this.#found.length > this.#overlapsMax) this.crowdedKey = event.kv.key;
    }
    return touched;
  }

  /** Returns how many ranges contain the key. */
  overlapsAt(key: Uint8Array): number {
    this.#found.length = 0;
    this.#ranges.stab(binaryString(key), this.#found);
    return this.#found.length;
  }

  /** Calls `visit` with each group that an event belongs to. `key` is its key. Returns how many ranges contain it. */
  eachOf(key: string, event: Event, withRanges: boolean, visit: (group: WatchGroup<W>) => void): number {
    const found = this.#found;
    found.length = 0;
    if (withRanges) this.#ranges.stab(key, found);
    const ranges = found.length;
    const exact = this.#exact.get(key);
    if (exact) found.push(exact);
    for (const slot of found) {
      for (const group of slot) if (group && passesFilters(group.options, event)) visit(group);
    }
    return ranges;
  }

  #slot(range: WatchRange): Slot<W> | undefined {
    return range.kind === 'exact' ? this.#exact.get(range.start) : this.#ranges.get(range.start, range.end);
  }

  #addSlot(range: WatchRange): Slot<W> {
    const slot: Slot<W> = new Array<WatchGroup<W> | undefined>(8).fill(undefined);
    if (range.kind === 'exact') this.#exact.set(range.start, slot);
    else this.#ranges.insert(range.start, range.end, slot);
    return slot;
  }
}

const NO_GROUPS: readonly never[] = [];

function variant(options: WatchEventFilter): number {
  return (options.noPut ? 1 : 0) | (options.noDelete ? 2 : 0) | (options.prevKv ? 4 : 0);
}

function offer<W>(slot: Slot<W>, event: Event, revision: number, touched: WatchGroup<W>[]): void {
  let plain: Event | undefined;
  for (const group of slot) {
    if (!group || !passesFilters(group.options, event)) continue;
    const isFirst = group.lastMatched !== revision;
    group.lastMatched = revision;
    if (group.synced.length === 0) continue;
    if (isFirst) {
      group.events = [];
      touched.push(group);
    }
    group.events.push(group.options.prevKv ? event : (plain ??= withoutPrevKv(event)));
  }
}

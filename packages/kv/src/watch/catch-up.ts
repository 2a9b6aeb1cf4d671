import { LIMITS } from '@muster/admission';
import { mark } from '@muster/base';
import { KvError } from '@muster/contract';
import type { ResponseHeader } from '../api/call.ts';
import type { WatchResponse } from '../api/etcd-api.ts';
import type { Event } from '../api/types.ts';
import type { EventsOptions, HistorySlice } from '../mvcc/history.ts';
import type { HistoryRing } from './history-ring.ts';
import { eventBytes, passesFilters, rangeHolds, withoutPrevKv } from './watch-filter.ts';
import type { WatchGroup } from './watch-groups.ts';
import type { WatchLimits } from './watch-limits.ts';
import type { Watcher } from './watcher.ts';

/** The store, as the watch hub reads it. */
export interface HistorySource {
  readonly currentRevision: number;
  /** -1 when never compacted. */
  readonly compactRevision: number;
  /**
   * The events of a range in [fromRevision, toRevision], whole revisions, ascending, with `prevKv` where it is kept
   * (only needed when `prevKv` is asked for). Looks at no more than `maxRevisions` revisions and stops before the
   * revision that would exceed `maxBytes`, but always looks at one. Everything below `nextRevision`, which is at
   * most toRevision + 1, has been looked at. Throws KvError COMPACTED when fromRevision is below the compact
   * revision. If `fromRevision` alone weighs more than `maxWeight`, it may return a part of it and a `nextSub`.
   */
  eventsBetween(fromRevision: number, toRevision: number, options: HistoryQuery): HistorySlice;
}

export type HistoryQuery = Required<EventsOptions>;

/** The events of one group in a revision that takes several steps to read. A revision is never delivered in parts. */
type LongRead = {
  readonly group: Group;
  readonly revision: number;
  /** Whether the revision's previous values were compacted when the read began. */
  readonly isCompacted: boolean;
  readonly events: Event[];
  /** The watcher that asked last. Once it has moved on, the read may give its slot to another. */
  reader: Watcher;
  /** It is `undefined` once the read is complete. */
  nextSub: number | undefined;
};

/** One batch for a lagging watcher: its next revision, the response if any, and how many revisions were scanned. */
type Refill = {
  readonly next: number;
  readonly response: WatchResponse | undefined;
  readonly cost: number;
};

/** Without a `cost`, the number of revisions is the cost. */
type CostedSlice = HistorySlice & { readonly cost?: number };

type RefillLimits = Pick<WatchLimits, 'batchRevisions' | 'batchBytes' | 'stepWeight'>;
type Group = WatchGroup<Watcher>;

/** The most batches cached for watchers at the same position. */
const REFILLS_KEPT = 8;
/** The most revisions that are remembered as long. */
const LONG_REVISIONS_MAX = 1024;

/**
 * Makes historical batches, from the ring where it reaches back far enough and from the store otherwise. The last few
 * are kept until the store moves on, so that a group's watchers at the same position share each batch.
 */
export class RefillCache {
  readonly #source: HistorySource;
  readonly #ring: HistoryRing;
  readonly #limits: RefillLimits;
  #kept: { readonly group: Group; readonly from: number; readonly refill: Refill }[] = [];
  #longReads: LongRead[] = [];
  /** Watchers at these revisions wait for a slot without reading anything. */
  readonly #longRevisions = new Set<number>();

  constructor(source: HistorySource, ring: HistoryRing, limits: RefillLimits) {
    this.#source = source;
    this.#ring = ring;
    this.#limits = limits;
  }

  clear(): void {
    if (this.#kept.length > 0) this.#kept = [];
  }

  /** Like `clear`, but also drops the long reads, which new revisions do not affect. */
  close(): void {
    this.clear();
    this.#longReads = [];
    this.#longRevisions.clear();
  }

  /** The next slice for `watcher` at `from`, no further than `newest`. It stays at `from` while a long read goes on. */
  slice(
    watcher: Watcher,
    from: number,
    newest: number,
    header: (revision: number) => ResponseHeader,
  ): Refill | 'compacted' {
    if (from < this.#source.compactRevision) return 'compacted';
    const group = watcher.group as Group;
    // A watcher that was synced gets the revision alone and under its own header, as if it had not left its group.
    const isDeferred = from === watcher.deferredRevision;
    const headerRevision = isDeferred ? from : this.#source.currentRevision;
    const to = isDeferred ? from : newest;
    for (const kept of this.#kept) {
      if (kept.group !== group || kept.from !== from) continue;
      if (kept.refill.response?.header.revision !== headerRevision) continue;
      mark('kv: cursors-share-a-batch');
      return { ...kept.refill, cost: 0 };
    }
    const inRing = from >= this.#ring.firstRevision;
    if (inRing) mark('kv: watch-refilled-from-the-ring');
    if (!inRing) mark('kv: watch-refilled-from-history');
    const found = inRing ? this.#fromRing(group, from, to) : this.#fromHistory(watcher, from, to);
    if (found === 'compacted') return found;
    const cost = found.cost ?? found.nextRevision - from;
    const refill = { next: found.nextRevision, cost, response: undefined };
    const last = found.events.at(-1);
    if (!last) return refill;
    const batch = { headerRevision, lastRevision: last.kv.modRevision, events: found.events };
    const response: WatchResponse = { type: 'events', header: header(headerRevision), batch };
    if (this.#kept.length >= REFILLS_KEPT) this.#kept.shift();
    this.#kept.push({ group, from, refill: { ...refill, response } });
    return { ...refill, response };
  }

  #fromRing(group: Group, from: number, newest: number): CostedSlice {
    const { batchRevisions, batchBytes } = this.#limits;
    const { prevKv } = group.options;
    // The ring may still hold a previous value that is compacted, which etcd would not show.
    const compacted = this.#source.compactRevision;
    const events: Event[] = [];
    let revisions = 0;
    let bytes = 0;
    let revision = from;
    for (; revision <= newest && revisions < batchRevisions && bytes < batchBytes; revision++) {
      const before = events.length;
      for (const event of this.#ring.at(revision)) {
        if (!passesFilters(group.options, event) || !rangeHolds(group.range, event.kv.key)) continue;
        const shown = prevKv && revision > compacted ? event : withoutPrevKv(event);
        if (prevKv && shown !== event) mark('kv: ring-knows-more-than-history');
        events.push(shown);
        bytes += eventBytes(shown);
      }
      if (events.length > before) revisions++;
    }
    return { events, nextRevision: revision };
  }

  #fromHistory(watcher: Watcher, from: number, newest: number): CostedSlice | 'compacted' {
    if (this.#longRevisions.has(from)) return this.#fromLongRead(watcher, from);
    const found = this.#fromSource(watcher.group as Group, from, newest);
    if (found === 'compacted' || found.nextSub === undefined) return found;
    mark('kv: revision-is-read-in-steps');
    if (this.#longRevisions.size >= LONG_REVISIONS_MAX) this.#longRevisions.clear();
    this.#longRevisions.add(from);
    return { events: [], nextRevision: from, cost: this.#limits.stepWeight };
  }

  /** Takes one step of a long read, which the group's watchers share. */
  #fromLongRead(watcher: Watcher, revision: number): CostedSlice | 'compacted' {
    const read = this.#longReadFor(watcher, revision);
    if (read === undefined) return { events: [], nextRevision: revision };
    const cost = this.#limits.stepWeight;
    if (read.nextSub !== undefined) {
      const found = this.#fromSource(read.group, revision, revision, read.nextSub);
      if (found === 'compacted') return found;
      for (const event of found.events) read.events.push(event);
      read.nextSub = found.nextSub;
    }
    if (read.nextSub !== undefined) return { events: [], nextRevision: revision, cost };
    return { events: read.events, nextRevision: revision + 1, cost };
  }

  /** Returns `undefined` if all slots are taken. */
  #longReadFor(reader: Watcher, revision: number): LongRead | undefined {
    const group = reader.group as Group;
    const isCompacted = revision <= this.#source.compactRevision;
    const reads = this.#longReads;
    const known = reads.find((read) => read.group === group && read.revision === revision);
    if (known?.isCompacted === isCompacted) {
      known.reader = reader;
      return known;
    }
    const isLeft = (read: LongRead) => read.reader.state !== 'lagging' || read.reader.next !== read.revision;
    let slot = known ? reads.indexOf(known) : reads.length;
    if (slot >= LIMITS.catchUpReads.concurrency) slot = reads.findIndex(isLeft);
    if (slot < 0) return undefined;
    reads[slot] = { group, revision, isCompacted, events: [], reader, nextSub: 0 };
    return reads[slot];
  }

  #fromSource(group: Group, from: number, newest: number, fromSub = 0): HistorySlice | 'compacted' {
    const { range, options } = group;
    try {
      const found = this.#source.eventsBetween(from, newest, {
        key: range.key,
        rangeEnd: range.rangeEnd,
        prevKv: options.prevKv,
        maxRevisions: this.#limits.batchRevisions,
        maxBytes: this.#limits.batchBytes,
        maxWeight: this.#limits.stepWeight,
        fromSub,
      });
      const kept = found.events.filter((event) => passesFilters(options, event));
      return { ...found, events: options.prevKv ? kept : kept.map(withoutPrevKv) };
    } catch (error) {
      if (error instanceof KvError && error.code === 'COMPACTED') return 'compacted';
      throw error;
    }
  }
}

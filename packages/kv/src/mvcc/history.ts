import { mark } from '@muster/base';
import { KvError } from '@muster/contract';
import type { Event } from '../api/types.ts';
import { keyRange, rangeContains } from '../intervals/key-range.ts';
import { decodeChange, type RevisionRecord } from '../storage/key-records.ts';
import { revisionKey, revisionMain, revisionSub } from '../storage/revision.ts';
import { weightOf } from '../storage/work-meter.ts';

import type { MvccStore } from './mvcc-store.ts';

export type EventsOptions = {
  /** The keys that are asked for, as in a range request; absent is all of them. */
  readonly key?: Uint8Array;
  readonly rangeEnd?: Uint8Array;
  /** Read previous values; true when absent. */
  readonly prevKv?: boolean;
  /** The most revisions to scan, including those without events in the range. At least one is scanned. */
  readonly maxRevisions: number;
  /**
   * The most bytes to return, counting keys, values and a fixed overhead per event. A single revision is returned whole
   * even if it is larger.
   */
  readonly maxBytes: number;
  /** The most records to read, where a large one counts several times. If `from` alone has more, the result has a `nextSub`. */
  readonly maxWeight?: number;
  /** The change of revision `from` at which to begin. */
  readonly fromSub?: number;
};

export type HistorySlice = {
  readonly events: readonly Event[];
  readonly nextRevision: number;
  /** If present, the events are only a part of `nextRevision`, which continues at this change. */
  readonly nextSub?: number;
};

/** Roughly the memory of a key-value object, without its bytes. */
export const OBJECT_BYTES = 160;

const ALL_FROM = new Uint8Array(0);
const ALL_END = new Uint8Array(1);

/**
 * Returns the changes in [from, to] as events, in whole revisions unless the result has a `nextSub`. Throws
 * `COMPACTED` if `from` is strictly below the compact revision. A previous value is the state at modRevision - 1, and is
 * absent if that is compacted.
 */
export function eventsBetween(
  store: MvccStore,
  from: number,
  to: number,
  options: EventsOptions,
): HistorySlice {
  const { compactRevision } = store;
  if (from < compactRevision) throw new KvError('COMPACTED', { extra: { compactRevision } });
  const range = keyRange(options.key ?? ALL_FROM, options.key === undefined ? ALL_END : options.rangeEnd);
  const last = Math.min(to, store.currentRevision, from + Math.max(1, options.maxRevisions) - 1);
  const bounds = { from: revisionKey(Math.max(0, from), options.fromSub ?? 0), to: revisionKey(last + 1, 0) };
  const events: Event[] = [];
  let whole = 0;
  let bytes = 0;
  let revision = -1;
  let weight = 0;
  for (const [key, record] of store.engine.iterate('revisions', bounds)) {
    const main = revisionMain(key);
    if (main !== revision) {
      if (revision >= 0 && bytes > options.maxBytes) return cut(events, whole, revision);
      revision = main;
      whole = events.length;
    }
    if (weight >= (options.maxWeight ?? Number.POSITIVE_INFINITY)) {
      if (main === from) return { events, nextRevision: from, nextSub: revisionSub(key) };
      events.length = whole;
      return { events, nextRevision: main };
    }
    weight += weightOf(record.length);
    const change = decodeChange(main, record);
    if (!rangeContains(range, change.kv.key)) continue;
    const event = toEvent(store, main, change, (options.prevKv ?? true) && main > compactRevision);
    events.push(event);
    weight += weightOf(event.prevKv?.value.length ?? 0) - 1;
    bytes += OBJECT_BYTES + record.length + (event.prevKv?.value.length ?? 0);
  }
  if (bytes > options.maxBytes && whole > 0) return cut(events, whole, revision);
  const next = revision < 0 && last < to ? findNextRevision(store, last + 1, to) : last + 1;
  return { events, nextRevision: Math.max(from, next) };
}

/** Passes over revisions that the store has skipped, of which there may be trillions. */
function findNextRevision(store: MvccStore, from: number, to: number): number {
  const end = Math.min(to, store.currentRevision) + 1;
  const [first] = store.engine.iterate('revisions', { from: revisionKey(from, 0), to: revisionKey(end, 0) });
  return first === undefined ? end : revisionMain(first[0]);
}

/** Drops `revision`, which exceeded the limit, unless it is the only one with events. */
function cut(events: Event[], whole: number, revision: number): HistorySlice {
  if (whole === 0) mark('kv: one-revision-is-more-than-a-batch');
  if (whole === 0) return { events, nextRevision: revision + 1 };
  mark('kv: batch-of-history-cut');
  events.length = whole;
  return { events, nextRevision: revision };
}

function toEvent(
  store: MvccStore,
  main: number,
  { deleted, kv, prev }: RevisionRecord,
  withPrev: boolean,
): Event {
  const type = deleted ? 'delete' : 'put';
  const prevKv = withPrev && kv.version !== 1 ? store.stateBefore(main, prev) : undefined;
  return prevKv === undefined ? { type, kv } : { type, kv, prevKv };
}

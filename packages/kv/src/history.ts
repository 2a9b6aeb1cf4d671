import { mark, type Steps } from '@muster/base';
import { KvError } from '@muster/contract';
import { keyRange, rangeContains } from './key-range.ts';
import type { MvccStore, RevisionWriter } from './mvcc-store.ts';
import { type Change, decodeChange } from './records.ts';
import { revisionKey, revisionMain } from './revision.ts';
import type { Event } from './types.ts';
import { OBJECT_BYTES } from './watch-filter.ts';
import type { HistorySlice } from './watch-refill.ts';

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
};

const ALL_FROM = new Uint8Array(0);
const ALL_END = new Uint8Array(1);

/**
 * Returns the changes in [from, to] as events, in whole revisions. Throws `COMPACTED` if `from` is strictly below the
 * compact revision. A previous value is the state at modRevision - 1, and is absent if that is compacted.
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
  const bounds = { from: revisionKey(Math.max(0, from), 0), to: revisionKey(last + 1, 0) };
  const events: Event[] = [];
  let whole = 0;
  let bytes = 0;
  let revision = -1;
  for (const [key, record] of store.engine.iterate('revisions', bounds)) {
    const main = revisionMain(key);
    if (main !== revision) {
      if (revision >= 0 && bytes > options.maxBytes) return cut(events, whole, revision);
      revision = main;
      whole = events.length;
    }
    const change = decodeChange(main, record);
    if (!rangeContains(range, change.kv.key)) continue;
    const event = toEvent(store, main, change, (options.prevKv ?? true) && main > compactRevision);
    events.push(event);
    bytes += OBJECT_BYTES + record.length + (event.prevKv?.value.length ?? 0);
  }
  if (bytes > options.maxBytes && whole > 0) return cut(events, whole, revision);
  return { events, nextRevision: Math.max(from, last + 1) };
}

/** Reads back the events of a revision that is still being written, for a watch that began in the middle of it. */
export function* completeEvents(store: MvccStore, writer: RevisionWriter): Steps<void> {
  mark('kv: watch-begins-during-a-long-command');
  const { main, changes, events } = writer;
  events.length = 0;
  for (let sub = 0; sub < changes; sub++) {
    if (writer.shouldPause()) yield* writer.pause();
    events.push(toEvent(store, main, store.changeAt({ main, sub }) as Change, true));
  }
}

/** Drops `revision`, which exceeded the limit, unless it is the only one with events. */
function cut(events: Event[], whole: number, revision: number): HistorySlice {
  if (whole === 0) mark('kv: one-revision-is-more-than-a-batch');
  if (whole === 0) return { events, nextRevision: revision + 1 };
  mark('kv: batch-of-history-cut');
  events.length = whole;
  return { events, nextRevision: revision };
}

function toEvent(store: MvccStore, main: number, { deleted, kv, prev }: Change, withPrev: boolean): Event {
  const type = deleted ? 'delete' : 'put';
  const prevKv = withPrev ? store.stateBefore(main, prev) : undefined;
  return prevKv === undefined ? { type, kv } : { type, kv, prevKv };
}

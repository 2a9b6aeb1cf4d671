import { mark } from '@muster/base';
import type { TableRow } from '../storage/engine.ts';
import { decodeChange, decodeHead, isDeletion } from '../storage/key-records.ts';
import { type Revision, revisionKey, revisionMain, revisionSub } from '../storage/revision.ts';
import type { CompactionState } from '../storage/state-records.ts';
import { weightOf } from '../storage/work-meter.ts';
import type { MvccStore } from './mvcc-store.ts';

/**
 * Removes what a compaction made unreachable, a slice at a time, so that requests are not blocked.
 *  Compacting from F to C looks only at the records with main revision in [F, C]. Each one's predecessor in the key's
 * chain is removed, unless it too belongs to C. A deletion below C is removed itself, along with the key's entry if
 * nothing newer exists. A deletion exactly at C stays, so that a watch from C sees it, until the next compaction. The
 * cost depends on the changes since F, not on the size of the data.
 */
export class Compactor {
  readonly #store: MvccStore;
  readonly #batch: number;
  /** Removal is complete up to this revision, except for its own deletions, which the next compaction revisits. */
  finishedRevision: number;
  state: CompactionState | undefined;

  constructor(
    store: MvccStore,
    batch: number,
    from: { readonly finishedRevision: number; readonly compaction: CompactionState | undefined },
  ) {
    this.#store = store;
    this.#batch = batch;
    this.finishedRevision = from.finishedRevision;
    this.state = from.compaction;
  }

  get pending(): boolean {
    return this.state !== undefined;
  }

  /** Starts a compaction or extends the running one, whose work so far is valid for a later target too. */
  schedule(target: number): void {
    const before = this.state;
    const start = { main: Math.max(0, this.finishedRevision), sub: 0 };
    if (before === undefined) this.state = { target, cursor: start };
    else {
      mark('kv: compaction-extends-the-one-under-way');
      if (before.cursor.main < before.target) this.state = { target, cursor: before.cursor };
      else this.state = { target, cursor: { main: before.target, sub: 0 } };
    }
  }

  /**
   * Processes at most `batch` records, fewer if they are large. Returns true when nothing more can be done for now. A
   * superseded record is kept while a read at an earlier revision is running.
   */
  step(): boolean {
    const { state } = this;
    if (state === undefined) return true;
    const end = Math.min(state.target, this.#store.held.lowest);
    const { records, isFull } = this.#nextRecords(state, end);
    for (const [key, record] of records)
      this.#remove(revisionMain(key), revisionSub(key), record, state.target);
    const last = records.at(-1)?.[0];
    if (end < state.target && !isFull) {
      mark('kv: compaction-waits-for-a-reader');
      this.state = { target: state.target, cursor: later(state.cursor, { main: end + 1, sub: 0 }) };
      return true;
    }
    if (last === undefined || !isFull) {
      this.finishedRevision = state.target;
      this.state = undefined;
      return true;
    }
    const cursor = { main: revisionMain(last), sub: revisionSub(last) + 1 };
    this.state = { target: state.target, cursor };
    return false;
  }

  /** Returns the next batch of records, up to revision `end`. */
  #nextRecords({ cursor }: CompactionState, end: number): { records: TableRow[]; isFull: boolean } {
    if (cursor.main > end) return { records: [], isFull: false };
    const bounds = { from: revisionKey(cursor.main, cursor.sub), to: revisionKey(end + 1, 0) };
    const records: TableRow[] = [];
    let weight = 0;
    for (const entry of this.#store.engine.iterate('revisions', bounds)) {
      records.push(entry);
      weight += weightOf(entry[1].length);
      if (weight >= this.#batch) return { records, isFull: true };
    }
    return { records, isFull: false };
  }

  #remove(main: number, sub: number, record: Uint8Array, target: number): void {
    const { engine } = this.#store;
    const { prev, kv } = decodeChange(main, record);
    // A record of the target revision stays even if superseded, so that a watch from there sees the whole revision.
    if (prev !== undefined && prev.main < target) {
      engine.delete('revisions', revisionKey(prev.main, prev.sub));
      this.#store.counters.compactedRecords++;
    }
    if (prev !== undefined && prev.main >= target) mark('kv: replaced-by-the-compacted-revision-itself');
    if (main >= target && isDeletion(record)) mark('kv: deletion-at-the-compacted-revision-stays');
    if (!isDeletion(record) || main >= target) return;
    engine.delete('revisions', revisionKey(main, sub));
    this.#store.counters.compactedRecords++;
    const newest = engine.get('keys', kv.key);
    if (newest === undefined) return;
    const head = decodeHead(newest);
    if (head.main === main && head.sub === sub) engine.delete('keys', kv.key);
    else mark('kv: key-came-back-after-a-purged-deletion');
  }
}

function later(a: Revision, b: Revision): Revision {
  return a.main >= b.main ? a : b;
}

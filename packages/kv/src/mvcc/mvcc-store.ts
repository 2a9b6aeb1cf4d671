import { assert, EMPTY_BYTES, mark, type Steps } from '@muster/base';
import { KvError } from '@muster/contract';
import type { Event, KeyValue } from '../api/types.ts';
import type { LeaseTable } from '../lease/lease-table.ts';
import type { Engine, EngineReader } from '../storage/engine.ts';
import {
  type ChainLinks,
  decodeChange,
  decodeHead,
  decodeLinks,
  encodeChange,
  encodeHead,
  type HeadState,
  type KeyHead,
  nextHead,
  type RevisionRecord,
} from '../storage/key-records.ts';
import { type Revision, revisionKey } from '../storage/revision.ts';
import { FIRST_REVISION, NEVER_COMPACTED } from '../storage/state-records.ts';
import { WorkMeter, weightOf } from '../storage/work-meter.ts';
import { HeldRevisions } from './held-revisions.ts';
import { KeyCounts } from './key-counts.ts';
import { StoreCounters } from './store-counters.ts';

/** While nobody watches, a revision with more changes keeps no events. They can be read from history if needed. */
const UNWATCHED_EVENTS_MAX = 1000;
/** A revision whose events weigh more than this many steps goes to the `ChangeListener`, since `publish` is one step. */
const PUBLISHED_STEPS_MAX = 8;
/** A revision with more changes clears the key counts instead of updating them, to keep its last step short. */
const COUNTED_CHANGES_MAX = 1000;
/** Records that one step of a read looks at: a fraction of a millisecond. */
const READ_STEP_WEIGHT = 128;
/** A command that may read more stored values than this counts as long, because their size is unknown beforehand. */
export const SHORT_VALUE_READS_MAX = 16;
/** The value of `changes` for a read that sees the whole revision. */
export const ALL_CHANGES: number = Number.POSITIVE_INFINITY;

/** Reads at any kept revision of the key space, out of an engine or a view of one. */
export class MvccReader {
  readonly engine: EngineReader;
  readonly meter: WorkMeter;
  currentRevision = FIRST_REVISION;
  compactRevision = NEVER_COMPACTED;

  constructor(engine: EngineReader, stepWeight: number = READ_STEP_WEIGHT) {
    this.meter = new WorkMeter(stepWeight);
    this.engine = engine;
  }

  /** The newest record of a key, deleted or not. */
  head(key: Uint8Array): KeyHead | undefined {
    this.meter.bytes += key.length;
    const record = this.engine.get('keys', key);
    return record === undefined ? undefined : decodeHead(record);
  }

  /** The newest record of a key unless that is a deletion. */
  liveHead(key: Uint8Array): KeyHead | undefined {
    const head = this.head(key);
    return head?.deleted ? undefined : head;
  }

  /** The key-value that a live head stands for. */
  valueOf(head: KeyHead): KeyValue {
    return (this.changeAt(head) as RevisionRecord).kv;
  }

  /** The key's record at `revision`, which must not be below the compact revision; `undefined` when it was not there. */
  liveHeadAt(key: Uint8Array, revision: number): KeyHead | undefined {
    const head = this.head(key);
    if (head === undefined) return undefined;
    return this.liveAt(head, revision);
  }

  /** Like `liveHeadAt`, for a key whose newest record is `head`. */
  liveAt(head: KeyHead, revision: number): KeyHead | undefined {
    if (head.main <= revision) return head.deleted ? undefined : head;
    const at = this.newestAt(head, revision);
    const change = at === undefined ? undefined : this.changeAt(at);
    if (at === undefined || change === undefined || change.deleted) return undefined;
    const { createRevision, version, lease } = change.kv;
    return { ...head, ...at, deleted: false, createRevision, version, lease };
  }

  /**
   * The key's state at `revision`, which must not be below the compact revision, or as of that revision's first `changes`;
   * `head` is its newest record.
   */
  stateAt(head: KeyHead, revision: number, changes: number = ALL_CHANGES): KeyValue | undefined {
    if (!isAfter(head, revision, changes)) return head.deleted ? undefined : this.valueOf(head);
    const at = this.newestAt(head, revision, changes);
    const change = at === undefined ? undefined : this.changeAt(at);
    if (at !== undefined && change === undefined) mark('kv: read-finds-a-purged-deletion');
    return change === undefined || change.deleted ? undefined : change.kv;
  }

  /** Returns a key's state before revision `main`, if still kept. `prev` precedes the key's record in `main`. */
  stateBefore(main: number, prev: Revision | undefined): KeyValue | undefined {
    let at = prev;
    // A transaction may have changed the key more than once.
    while (at !== undefined && at.main === main) {
      mark('kv: transaction-changed-a-key-twice');
      at = this.#linksAt(at).prev;
    }
    const change = at === undefined ? undefined : this.changeAt(at);
    return change === undefined || change.deleted ? undefined : change.kv;
  }

  /** Throws if `revision` is compacted or in the future, going by the revisions in `at` (by default the current). */
  checkReadable(revision: number, at: Pick<MvccReader, 'currentRevision' | 'compactRevision'> = this): void {
    const { currentRevision, compactRevision } = at;
    const extra = { compactRevision, revision: currentRevision };
    if (revision > currentRevision) throw new KvError('FUTURE_REVISION', { extra });
    if (revision < compactRevision) throw new KvError('COMPACTED', { extra });
  }

  /**
   * Where the newest record at or below `revision` is, or was: a deletion may be compacted away. `head` is the key's
   * newest record. Walks back by skip pointers.
   */
  newestAt(head: KeyHead, revision: number, changes: number = ALL_CHANGES): Revision | undefined {
    if (!isAfter(head, revision, changes)) return head;
    let next = skipTo(head, revision) ?? this.#linksAt(head).prev;
    while (next !== undefined && isAfter(next, revision, changes)) {
      const links: ChainLinks = this.#linksAt(next);
      next = skipTo(links, revision) ?? links.prev;
    }
    return next;
  }

  #recordAt(at: Revision): Uint8Array | undefined {
    const record = this.engine.get('revisions', revisionKey(at.main, at.sub));
    this.meter.bytes += record?.length ?? 0;
    return record;
  }

  /** Returns `undefined` if the change is compacted. */
  changeAt(at: Revision): RevisionRecord | undefined {
    const record = this.#recordAt(at);
    return record === undefined ? undefined : decodeChange(at.main, record);
  }

  /** The record must exist, because it is newer than a readable revision. */
  #linksAt(at: Revision): ChainLinks {
    const record = this.#recordAt(at);
    assert(
      record !== undefined,
      () => `record ${at.main}/${at.sub} is gone, compacted at ${this.compactRevision}`,
    );
    return decodeLinks(at.main, record);
  }
}

/** Receives the changes of a long command one by one, before their revision is published without events. */
export interface ChangeListener {
  /**
   * Takes an event that has no previous value. `readPrevious` reads that, and is valid only during the call. Returns the
   * number of operations that the event has cost.
   */
  preview(event: Event, readPrevious: () => KeyValue | undefined): number;
}

/** The revisioned key space over an Engine: reads at any kept revision, and the writing of one revision at a time. */
export class MvccStore extends MvccReader {
  declare readonly engine: Engine;
  readonly leases: LeaseTable;
  readonly counters = new StoreCounters();
  /** The revisions used by reads that span several event-loop iterations. */
  readonly held = new HeldRevisions();
  /** How much one step of such a read looks at: see work-meter.ts. */
  readonly readStepWeight: number;
  readonly keyCounts: KeyCounts;
  /**
   * Events carry `prevKv` only while this is true: it costs one read for each change of a live key. While it is false, a
   * revision of very many changes has no events at all. If it becomes true during a command, `changeListener` gets its changes.
   */
  wantPrevValues = true;
  /** If there is one, it gets the changes of a long command, whose outcome then has no events. */
  changeListener: ChangeListener | undefined;
  /**
   * The bytes of all keys and values put. Unlike the size of an engine, it is the same on every member, so a command's
   * outcome may depend on it.
   */
  putTotal = 0;

  constructor(engine: Engine, leases: LeaseTable, readStepWeight: number = READ_STEP_WEIGHT) {
    super(engine, readStepWeight);
    this.leases = leases;
    this.readStepWeight = readStepWeight;
    this.keyCounts = new KeyCounts(2 * readStepWeight);
  }
}

/** Whether a change is beyond the first `changes` of `revision`. */
function isAfter(at: Revision, revision: number, changes: number): boolean {
  return at.main > revision || (at.main === revision && at.sub >= changes);
}

/** Returns the longest skip that stays above `revision`. The final steps follow `prev`. */
function skipTo(skips: Pick<ChainLinks, 'skipShort' | 'skipLong'>, revision: number): Revision | undefined {
  if (skips.skipLong !== undefined && skips.skipLong.main > revision) return skips.skipLong;
  if (skips.skipShort !== undefined && skips.skipShort.main > revision) return skips.skipShort;
  return undefined;
}

/** The writing of one revision: every change gets the same main revision and the next sub-revision. */
export class RevisionWriter {
  readonly main: number;
  readonly events: Event[] = [];
  /** The number of changes written so far. */
  changes = 0;
  /** The size of the previous keys and values that have been read for the response. */
  prevBytes = 0;
  /** True once `events` is incomplete, because a change was written while nobody watched or because they weigh too much. */
  lacksEvents = false;
  #eventsWeight = 0;
  /** Keys created (1) or deleted (-1). The counts are updated only in `finish`, since reads may run before that. */
  #counted: [key: Uint8Array, by: 1 | -1][] = [];
  readonly #store: MvccStore;
  #hasPaused = false;

  constructor(store: MvccStore) {
    this.#store = store;
    this.main = store.currentRevision + 1;
  }

  /** True once something was changed. */
  get dirty(): boolean {
    return this.changes > 0;
  }

  /** The revision that a reader inside this write sees. */
  get visibleRevision(): number {
    return this.dirty ? this.main : this.#store.currentRevision;
  }

  /**
   * Counts one operation and returns whether to `pause` before it. A command that writes in its first step shares an
   * engine unit with others and cannot pause any more. One that may be long must therefore pause before it writes.
   */
  shouldPause(): boolean {
    return (this.#hasPaused || !this.dirty) && this.#store.meter.spend();
  }

  *pause(): Steps<void> {
    this.#hasPaused = true;
    yield;
  }

  /** Whether to `pause` before deleting `count` keys, because their values have to be read for watches. */
  shouldPauseToDelete(count: number): boolean {
    return !this.#hasPaused && this.#store.wantPrevValues && count > SHORT_VALUE_READS_MAX;
  }

  /** Returns the value just before, when `wantBefore`. `head` is the key's newest record. */
  put(
    key: Uint8Array,
    value: Uint8Array,
    lease: bigint,
    head: KeyHead | undefined,
    wantBefore: boolean,
  ): KeyValue | undefined {
    const live = head !== undefined && !head.deleted;
    const state = {
      deleted: false,
      createRevision: live ? head.createRevision : this.main,
      version: live ? head.version + 1 : 1,
      lease,
    };
    const before = this.#write('put', key, value, state, head, wantBefore);
    const oldLease = live ? head.lease : 0n;
    if (oldLease !== lease) {
      if (oldLease !== 0n && lease !== 0n) mark('kv: key-moves-to-another-lease');
      if (oldLease !== 0n) this.#store.leases.detach(oldLease, key);
      if (lease !== 0n) this.#store.leases.attach(lease, key);
    }
    return before;
  }

  /** Writes a tombstone over a live head. Returns the value just before, when `wantBefore`. */
  delete(key: Uint8Array, head: KeyHead, wantBefore: boolean): KeyValue | undefined {
    assert(!head.deleted, () => `deleting a key that is deleted since ${head.main}`);
    const before = this.#write('delete', key, EMPTY_BYTES, TOMBSTONE, head, wantBefore);
    if (head.lease !== 0n) this.#store.leases.detach(head.lease, key);
    return before;
  }

  /** Makes the revision the store's current one, if anything was changed. */
  finish(): number {
    assert(this.main === this.#store.currentRevision + 1, 'another revision was written during this one');
    if (this.dirty) this.#store.currentRevision = this.main;
    const { keyCounts } = this.#store;
    if (this.changes > COUNTED_CHANGES_MAX) keyCounts.clear();
    else for (const [key, by] of this.#counted) keyCounts.changed(key, by);
    return this.#store.currentRevision;
  }

  #write(
    type: Event['type'],
    key: Uint8Array,
    value: Uint8Array,
    state: HeadState,
    parent: KeyHead | undefined,
    wantBefore: boolean,
  ): KeyValue | undefined {
    const { engine, counters, meter } = this.#store;
    const wantPrevValues = this.#needsWholeEvent();
    meter.bytes += key.length + value.length;
    if (type === 'put') {
      counters.puts++;
      counters.putBytes += key.length + value.length;
    } else counters.deletes++;
    const readBefore = (wantBefore || wantPrevValues) && parent !== undefined && !parent.deleted;
    const before = readBefore ? this.#store.valueOf(parent) : undefined;
    const next = nextHead(parent, { main: this.main, sub: this.changes++ }, state);
    const record = encodeChange(next, parent, key, value);
    engine.put('revisions', revisionKey(next.main, next.sub), record);
    engine.put('keys', key, encodeHead(next));
    if (this.changes <= COUNTED_CHANGES_MAX && (next.deleted || next.version === 1)) {
      this.#counted.push([key, next.deleted ? -1 : 1]);
    }
    if (!wantPrevValues && this.changes > UNWATCHED_EVENTS_MAX) {
      this.events.length = 0;
      return wantBefore ? before : undefined;
    }
    // An event's previous value comes from an earlier revision, while `before` may come from this one.
    // As in etcd, a creation has none, even if this revision has deleted the key.
    const isFirst = parent?.main !== this.main;
    const prevKv =
      !wantPrevValues || next.version === 1
        ? undefined
        : isFirst
          ? before
          : this.#store.stateBefore(this.main, parent);
    // Views into the new record: the request's own buffer may be large and must not be kept alive by an event.
    const valueAt = record.length - value.length;
    const kv: KeyValue = {
      key: record.subarray(valueAt - key.length, valueAt),
      value: record.subarray(valueAt),
      createRevision: next.createRevision,
      modRevision: next.main,
      version: next.version,
      lease: next.lease,
    };
    this.events.push(prevKv === undefined ? { type, kv } : { type, kv, prevKv });
    this.#eventsWeight += weightOf(record.length + (prevKv?.value.length ?? 0));
    return wantBefore ? before : undefined;
  }

  /** Whether the next change needs an event with its previous value. Once one has not, no later one does. */
  #needsWholeEvent(): boolean {
    const { wantPrevValues, changeListener, readStepWeight } = this.#store;
    const isHeavy = this.#hasPaused && this.#eventsWeight > PUBLISHED_STEPS_MAX * readStepWeight;
    if (!wantPrevValues || (isHeavy && changeListener !== undefined)) this.lacksEvents = true;
    return !this.lacksEvents;
  }
}

const TOMBSTONE: HeadState = { deleted: true, createRevision: 0, version: 0, lease: 0n };

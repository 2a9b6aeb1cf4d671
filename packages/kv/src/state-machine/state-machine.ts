import { assert, EMPTY_BYTES, mark, runSteps, type Steps } from '@muster/base';
import { idToHex, KvError } from '@muster/contract';
import type { Principal } from '../api/call.ts';
import type { HashKvResult } from '../api/etcd-api.ts';
import type {
  Alarm,
  EtcdTxnResult,
  Event,
  MemberInfo,
  RangeRequest,
  RangeResult,
  TxnRequest,
} from '../api/types.ts';
import { checkCommand } from '../auth/auth-checks.ts';
import { AuthStore } from '../auth/auth-store.ts';
import type { Command } from '../commands/commands.ts';
import { LeaseTable } from '../lease/lease-table.ts';
import { Compactor } from '../mvcc/compaction.ts';
import { type EventsOptions, eventsBetween, type HistorySlice } from '../mvcc/history.ts';
import type { ChangeListener } from '../mvcc/mvcc-store.ts';
import { MvccStore } from '../mvcc/mvcc-store.ts';
import { rangeSteps, readRange } from '../mvcc/range.ts';
import type { StoreCounters } from '../mvcc/store-counters.ts';
import { hashKvSteps, storeHashSteps } from '../mvcc/store-hash.ts';
import type { Engine } from '../storage/engine.ts';
import {
  decodeEpochs,
  EPOCH_KEY,
  encodeEpochs,
  encodeStoreMeta,
  readStoreMeta,
  SKIP_REVISIONS_KEY,
  STORE_META_KEY,
  type StoreMeta,
} from '../storage/state-records.ts';
import { type DeferredRead, runDeferredReads } from '../txn/deferred-reads.ts';
import { DELETE_BYTES_MAX } from '../txn/delete-limit.ts';
import { dryRunTxn } from '../txn/dry-run.ts';
import { alarmRefusal, isReadOnlyTxn } from '../txn/preconditions.ts';
import { readTxnSteps } from '../txn/read-txn.ts';
import { commandCost, keptBytesOf } from '../txn/storage-quota.ts';

import { Applier, type ApplyResult } from './applier.ts';
import { ClusterTable } from './cluster-table.ts';
import { type OpenRead, weighReads } from './command-work.ts';

/** Records that one `compactStep` looks at: a few milliseconds of work. */
const COMPACTION_BATCH = 512;

export type StateMachineOptions = {
  /** Grants below it are raised to it. All members must agree on it, or their leases differ. */
  readonly minLeaseTtlSeconds: number;
  /** Writes are refused at this many bytes in use; 0 or absent is no quota. It affects the state only via `withRoom`. */
  readonly quotaBytes?: number;
  /** For tests: replaces the limit of delete-limit.ts. All members must agree on it. */
  readonly deleteBytesMax?: number;
  readonly compactionBatch?: number;
  /** Roughly how many records one step of a read visits. */
  readonly readStepWeight?: number;
};

/**
 * The outcome of a command. With an `error`, nothing changed and `events` is empty. The one exception is etcd's: a
 * write that crosses the quota is applied and still answered with `NO_SPACE`.
 */
export type ApplyOutcome = {
  /** The store's revision afterwards. */
  readonly revision: number;
  /** The changes of `revision`, in order of sub-revision; see `wantPrevValues` and `changeListener`. They must not change. */
  readonly events: readonly Event[];
  /** A lease transaction may write two revisions, and then these are the changes of the one before `revision`. */
  readonly earlierEvents?: readonly Event[];
} & (
  | { readonly result: ApplyResult }
  /** `applied` is the result of a write that took effect although it crossed the quota. */
  | { readonly error: KvError; readonly applied?: ApplyResult }
);

/**
 * The replicated state: etcd's semantics over an Engine. Deterministic: equal commands in equal order make equal
 * states, whatever the clock, the machine or the progress of a compaction.
 *
 * It opens from `meta`, leases, members and alarms; the data is not read. The caller seals units: after a batch of
 * `apply` and `compactStep` it calls `flushMeta`, then `engine.commit`.
 */
export class StateMachine {
  readonly leases: LeaseTable;
  readonly auth: AuthStore;
  readonly cluster: ClusterTable;
  readonly #engine: Engine;
  readonly #store: MvccStore;

  readonly #compactor: Compactor;
  readonly #applier: Applier;
  readonly #quotaBytes: number;
  readonly #deleteBytesMax: number;
  #metaChanged = false;
  /** The epochs that this store has had, the current one first. */
  #epochs: readonly bigint[];
  #mustSkipRevisions: boolean;
  #printed: { readonly name: bigint; readonly text: string | undefined } = { name: 0n, text: undefined };
  /** The size of the engine's sealed units, and an estimate of the bytes written since the last `flushMeta`. */
  #bytesInUse = 0;
  #bytesSince = 0;

  constructor(engine: Engine, options: StateMachineOptions) {
    this.#engine = engine;
    this.leases = new LeaseTable(engine);
    this.auth = new AuthStore(engine);
    this.#store = new MvccStore(engine, this.leases, options.readStepWeight);
    this.cluster = new ClusterTable(engine);
    const meta = readStoreMeta(engine);
    this.#store.currentRevision = meta.currentRevision;
    this.#store.compactRevision = meta.compactRevision;
    this.#store.putTotal = meta.putTotal;
    this.#compactor = new Compactor(this.#store, options.compactionBatch ?? COMPACTION_BATCH, meta);
    this.#deleteBytesMax = options.deleteBytesMax ?? DELETE_BYTES_MAX;
    this.#quotaBytes = options.quotaBytes ?? 0;
    this.#applier = new Applier({
      store: this.#store,
      cluster: this.cluster,
      auth: this.auth,
      minLeaseTtlSeconds: options.minLeaseTtlSeconds,
      onCompact: (revision) => this.#compact(revision),
      onEpoch: (epoch, instead, revision) => this.#setEpoch(epoch, instead, revision),
    });
    this.#epochs = decodeEpochs(engine.get('meta', EPOCH_KEY));
    this.#mustSkipRevisions = engine.get('meta', SKIP_REVISIONS_KEY) !== undefined;
  }

  get currentRevision(): number {
    return this.#store.currentRevision;
  }

  /** -1 when never compacted. */
  get compactRevision(): number {
    return this.#store.compactRevision;
  }

  /**
   * Identifies this store: a revision is meaningful only together with its epoch. It is `undefined` until the leader
   * has proposed one. Snapshots carry it. Backups do not, so a restored store gets a new one.
   */
  get epoch(): string | undefined {
    const name = this.#epochs[0] ?? 0n;
    // Every response header asks for it.
    if (name !== this.#printed.name) this.#printed = { name, text: name === 0n ? undefined : idToHex(name) };
    return this.#printed.text;
  }

  /** The store's current and recent epochs. Two members belong together if one's list has the other's first. */
  get epochs(): readonly bigint[] {
    return this.#epochs.filter((name) => name !== 0n);
  }

  /** Whether the store may lack writes, and so its next revisions may have been used before. Its first epoch ends that. */
  get mustSkipRevisions(): boolean {
    return this.#mustSkipRevisions;
  }

  /** Makes this a new store, for when acknowledged writes may have been lost. */
  forgetEpoch(): void {
    this.#engine.delete('meta', EPOCH_KEY);
    this.#epochs = [];
  }

  /** Makes the store skip to an unused revision with its next epoch. */
  requireSkip(): void {
    this.#engine.put('meta', SKIP_REVISIONS_KEY, EMPTY_BYTES);
    this.#mustSkipRevisions = true;
  }

  /** The counters start at zero when the state machine is opened. */
  get counters(): Readonly<StoreCounters> {
    return this.#store.counters;
  }

  /** See `MvccStore`: while false, events are not complete, and each change of a live key costs one read less. */
  get wantPrevValues(): boolean {
    return this.#store.wantPrevValues;
  }

  set wantPrevValues(wanted: boolean) {
    this.#store.wantPrevValues = wanted;
  }

  /** See `MvccStore`: the outcome of a long command has no events if the listener has had its changes. */
  set changeListener(changeListener: ChangeListener) {
    this.#store.changeListener = changeListener;
  }

  /** `index` is the command's log index, which becomes part of a login's token. */
  apply(command: Command, origin?: Principal, index?: number): ApplyOutcome {
    const outcome = runSteps(this.applySteps(command, origin, index));
    const result = 'result' in outcome ? outcome.result : outcome.applied;
    if (result && 'deferredReads' in result) runSteps(this.runDeferredReads(result.deferredReads));
    return outcome;
  }

  /**
   * Like `apply`, but in steps and without the deferred reads (`runDeferredReads`). Until the last step only the
   * engine's open unit changes, and the first step changes nothing unless it is also the last. Other commands,
   * compaction and `engine.commit` must wait until it has finished.
   */
  *applySteps(command: Command, origin: Principal = 'anonymous', index = 0): Steps<ApplyOutcome> {
    const refusal = alarmRefusal(command, this.cluster) ?? this.refusalFor(command, origin);
    if (refusal) return { revision: this.currentRevision, events: [], error: refusal };
    const before = this.currentRevision;
    const room = this.roomBytes;
    const { counters } = this.#store;
    const putBytesBefore = counters.putBytes;
    try {
      const applied = yield* this.#applier.run(command, index, this.#deleteLimitOf(origin));
      const { result, events, earlierEvents } = applied;
      const revision = this.currentRevision;
      const written = earlierEvents ? 2 : 1;
      if (events.length > 0) assert(revision === before + written, () => `revision ${before} -> ${revision}`);
      if (revision !== before) this.#metaChanged = true;
      const putBytes = counters.putBytes - putBytesBefore;
      this.#store.putTotal += putBytes;
      // Only the bytes that were put show the values that the command has kept.
      const cost = Math.max(commandCost(command), putBytes);
      this.#bytesSince += cost;
      if (earlierEvents) return { revision, events, earlierEvents, result };
      // Only etcd's own calls are refused although they have taken place.
      if (cost === 0 || cost < room || command.type === 'leaseTxn') return { revision, events, result };
      mark('kv: write-that-fills-the-store-takes-place');
      return { revision, events, error: new KvError('NO_SPACE'), applied: result };
    } catch (thrown) {
      if (!(thrown instanceof KvError)) throw thrown;
      return { revision: this.currentRevision, events: [], error: thrown };
    }
  }

  /** Root has no limit, and without authentication everybody is root: either could delete the whole store anyway. */
  #deleteLimitOf(origin: Principal): number | undefined {
    const isLimited = this.auth.enabled && typeof origin === 'object' && !this.auth.isRoot(origin.username);
    return isLimited ? this.#deleteBytesMax : undefined;
  }

  /**
   * Completes the result of an applied write by running its deferred reads in steps. The first step must be taken before
   * anything else is applied or compacted. A caller that stops early must call `return`.
   */
  *runDeferredReads(reads: readonly DeferredRead[]): Steps<void> {
    if (reads.length > 0) yield* runDeferredReads(this.#store, reads);
  }

  /** Returns the error if the origin is not currently permitted to run the command. */
  refusalFor(command: Command, origin: Principal): KvError | undefined {
    if (!this.auth.enabled) return undefined;
    try {
      checkCommand(this.auth, origin, this.leases, command);
      return undefined;
    } catch (error) {
      if (!(error instanceof KvError)) throw error;
      mark('kv: command-refused-for-its-origin');
      return error;
    }
  }

  /**
   * Returns false if the command would exceed the quota. The member that received it then raises the NOSPACE alarm and
   * refuses it. Commands that add no data always pass. `keptBytes` comes from `measureKept`.
   */
  quotaAllows(command: Command, keptBytes = 0): boolean {
    if (this.#quotaBytes === 0) return true;
    const cost = commandCost(command);
    return cost === 0 || cost + keptBytes < this.roomBytes;
  }

  /** The bytes that are left below the quota, or `Infinity` without one. */
  get roomBytes(): number {
    if (this.#quotaBytes === 0) return Number.POSITIVE_INFINITY;
    // Engines differ in whether their size includes the open unit, so it is read only while that has added nothing.
    if (this.#bytesSince === 0)
      this.#bytesInUse = this.#engine.size().inUse + (this.#engine.unmeasuredBytes ?? 0);
    return this.#quotaBytes - this.#bytesInUse - this.#bytesSince;
  }

  /** Adds the present room below the quota to a write, so that what it keeps and reads is checked again at apply. */
  withRoom(command: Command): Command {
    if (command.type !== 'put' && command.type !== 'txn') return command;
    const putTotalMax = this.#store.putTotal + Math.max(0, Math.floor(this.roomBytes));
    return { ...command, putTotalMax: Math.min(putTotalMax, Number.MAX_SAFE_INTEGER) };
  }

  /** Measures the values that the command would store again because of `ignoreValue`. */
  *measureKept(command: Command): Steps<{ readonly keptBytes: number }> {
    return { keptBytes: yield* keptBytesOf(this.#store, command) };
  }

  /** Throws `COMPACTED` or `FUTURE_REVISION`. */
  range(request: RangeRequest): RangeResult {
    const { currentRevision } = this;
    const asked = request.revision ?? 0;
    if (asked > 0) this.#store.checkReadable(asked);
    return readRange(this.#store, request, asked > 0 ? asked : currentRevision, currentRevision);
  }

  /**
   * Like `range`, but in steps that may span event-loop iterations. It reads at the revision of its first step, whatever is
   * applied or compacted meanwhile. A caller that stops early must call `return`.
   */
  *rangeSteps(request: RangeRequest): Steps<RangeResult> {
    const { currentRevision } = this;
    const asked = request.revision ?? 0;
    if (asked > 0) this.#store.checkReadable(asked);
    const revision = asked > 0 ? asked : currentRevision;
    const { held } = this.#store;
    held.hold(revision);
    try {
      return yield* rangeSteps(this.#store, request, revision, currentRevision);
    } finally {
      held.release(revision);
    }
  }

  /** Throws if a writing transaction reads so many keys or bytes that applying it would stall other writes. */
  *dryRunTxn(request: TxnRequest): Steps<object> {
    yield* dryRunTxn(this.#store, request);
    return {};
  }

  /** Returns the weight of what `reads` would visit now, or `Infinity` if that is more than one step. */
  weighReads(reads: readonly OpenRead[]): number {
    return weighReads(this.#store, reads);
  }

  /** Runs a read-only transaction in steps, like `rangeSteps`. Throws `COMPACTED` or `FUTURE_REVISION`. */
  readTxnSteps(request: TxnRequest): Steps<EtcdTxnResult> {
    assert(isReadOnlyTxn(request), 'a transaction that writes has to be applied');
    return readTxnSteps(this.#store, request);
  }

  /**
   * History for the watch hub: the changes in [fromRevision, toRevision], whole revisions. Throws `COMPACTED`
   * (`extra.compactRevision`) when `fromRevision` is strictly below the compact revision.
   */
  eventsBetween(fromRevision: number, toRevision: number, options: EventsOptions): HistorySlice {
    return eventsBetween(this.#store, fromRevision, toRevision, options);
  }

  /**
   * etcd's HashKV; `revision` 0 is the current one. Reads all of the data at once: seconds for millions of keys. A
   * running member hashes a view of the engine instead, in steps (`hashKvSteps`).
   */
  hashKv(revision: number): HashKvResult {
    return runSteps(hashKvSteps(this.#engine, revision, this.#meta()));
  }

  /** Hashes the whole replicated state in one blocking pass. Members at the same applied index get the same hash. */
  storeHash(): number {
    return runSteps(storeHashSteps(this.#engine, this.#meta()));
  }

  /** True while a compaction has records left to remove. */
  get compactionPending(): boolean {
    return this.#compactor.pending;
  }

  /** One slice of removal; true when nothing is left. `flushMeta` and a commit must follow, as after `apply`. */
  compactStep(): boolean {
    if (this.#compactor.pending) this.#metaChanged = true;
    return this.#compactor.step();
  }

  /** Writes the revisions to `meta` if they changed. To be called before each `engine.commit`. */
  flushMeta(): void {
    if (this.#metaChanged) {
      this.#engine.put('meta', STORE_META_KEY, encodeStoreMeta(this.#meta()));
      this.#metaChanged = false;
    }
    this.#bytesSince = 0;
  }

  /** Ordered by member, then by kind. */
  alarms(): readonly Alarm[] {
    return this.cluster.alarms();
  }

  /** Ascending by id, without removed ones. */
  members(): readonly MemberInfo[] {
    return this.cluster.members();
  }

  /** Bytes on disk and in use. */
  size(): { readonly total: number; readonly inUse: number } {
    return this.#engine.size();
  }

  /** Sets the epoch only if the current one is `instead` (0n: none), since two leaders may each have proposed one. */
  #setEpoch(epoch: bigint, instead: bigint, revision: number): void {
    if ((this.#epochs[0] ?? 0n) !== instead) return mark('kv: epoch-proposed-twice');
    const wasRestored = this.#epochs[0] === 0n;
    const record = encodeEpochs([epoch, ...this.epochs]);
    this.#engine.put('meta', EPOCH_KEY, record);
    this.#epochs = decodeEpochs(record);
    if (this.#mustSkipRevisions) this.#skipTo(revision, wasRestored);
  }

  /** After a restore, the compaction tells watchers of the lost store to read again. */
  #skipTo(revision: number, wasRestored: boolean): void {
    this.#engine.delete('meta', SKIP_REVISIONS_KEY);
    this.#mustSkipRevisions = false;
    if (revision <= this.currentRevision) return;
    this.#store.currentRevision = revision;
    if (wasRestored) this.#compact(revision);
  }

  #compact(revision: number): void {
    assert(revision <= this.currentRevision, () => `compacting at the future revision ${revision}`);
    this.#store.compactRevision = revision;
    this.#compactor.schedule(revision);
    this.#metaChanged = true;
  }

  #meta(): StoreMeta {
    return {
      currentRevision: this.currentRevision,
      compactRevision: this.compactRevision,
      finishedRevision: this.#compactor.finishedRevision,
      compaction: this.#compactor.state,
      putTotal: this.#store.putTotal,
    };
  }
}

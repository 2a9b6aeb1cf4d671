import { assertNever, mark, type Steps } from '@muster/base';
import type { LeaseGrantRequest } from '../api/etcd-api.ts';
import type {
  Alarm,
  DeleteRangeResult,
  EtcdPutResult,
  EtcdTxnResult,
  Event,
  LeaseTxnResult,
  MemberInfo,
} from '../api/types.ts';
import type { AuthResult, AuthStore } from '../auth/auth-store.ts';
import { isAuthCommand } from '../commands/command-codec.ts';
import type { Command } from '../commands/commands.ts';
import { notifyChangeListener } from '../mvcc/change-listener.ts';
import { type MvccStore, RevisionWriter } from '../mvcc/mvcc-store.ts';
import type { DeferredRead } from '../txn/deferred-reads.ts';
import { DeleteLimit } from '../txn/delete-limit.ts';
import { executeWrite, planLeaseTxn } from '../txn/lease-txn.ts';
import { checkCompact, checkPut } from '../txn/preconditions.ts';
import { checkKept, keptBy } from '../txn/storage-quota.ts';
import {
  executeDeleteRange,
  executePut,
  executeTxn,
  isLongTxn,
  limitTxn,
  planTxn,
} from '../txn/write-txn.ts';
import type { ClusterTable } from './cluster-table.ts';

/** The result of a command, tagged with the command's type. */
export type ApplyResult =
  | { readonly type: 'put'; readonly put: EtcdPutResult }
  /** The response is incomplete until `StateMachine.runDeferredReads` has run `deferredReads`. */
  | {
      readonly type: 'deleteRange';
      readonly deleteRange: DeleteRangeResult;
      readonly deferredReads: readonly DeferredRead[];
    }
  | { readonly type: 'txn'; readonly txn: EtcdTxnResult; readonly deferredReads: readonly DeferredRead[] }
  | { readonly type: 'leaseTxn'; readonly leaseTxn: LeaseTxnResult; readonly hasReleased: boolean }
  | { readonly type: 'compact' }
  | { readonly type: 'leaseGrant'; readonly id: bigint; readonly ttlSeconds: number }
  | { readonly type: 'leaseRevoke' }
  | { readonly type: 'leaseCheckpoint' }
  /** The affected alarm. The list is empty if there was none to deactivate. */
  | { readonly type: 'alarm'; readonly alarms: readonly Alarm[] }
  | { readonly type: 'memberAttributes' }
  | { readonly type: 'members'; readonly members: readonly MemberInfo[] }
  | AuthResult
  | { readonly type: 'storeEpoch' }
  | { readonly type: 'noop' };

export type Applied = {
  readonly result: ApplyResult;
  readonly events: readonly Event[];
  /** A lease transaction may write two revisions, and then these are the changes of the first. */
  readonly earlierEvents?: readonly Event[];
};

type ApplierOptions = {
  readonly store: MvccStore;
  readonly cluster: ClusterTable;
  readonly auth: AuthStore;
  readonly minLeaseTtlSeconds: number;
  readonly onCompact: (revision: number) => void;
  readonly onEpoch: (epoch: bigint, instead: bigint, revision: number) => void;
};

const NO_EVENTS: readonly Event[] = [];

/**
 * Runs one command that has passed the alarm checks. It either completes or throws a `KvError` with nothing changed. A
 * long command takes several steps, and the first of them changes nothing.
 */
export class Applier {
  readonly #store: MvccStore;
  readonly #options: ApplierOptions;

  constructor(options: ApplierOptions) {
    this.#store = options.store;
    this.#options = options;
  }

  /** `index` is the command's position in the log. `deleteBytesMax` is the limit of its user, if there is one. */
  *run(command: Command, index: number, deleteBytesMax: number | undefined): Steps<Applied> {
    this.#store.meter.beginStep();
    if (isAuthCommand(command))
      return { result: this.#options.auth.apply(command, index), events: NO_EVENTS };
    switch (command.type) {
      case 'put':
      case 'deleteRange':
      case 'txn':
        return yield* this.#write(command, deleteBytesMax);
      case 'leaseTxn':
        return this.#leaseTxn(command, deleteBytesMax);
      case 'compact':
        checkCompact(this.#store, command.revision);
        this.#options.onCompact(command.revision);
        return { result: { type: 'compact' }, events: NO_EVENTS };
      case 'leaseGrant': {
        const ttlSeconds = this.#grant(command, command.incarnation);
        return { result: { type: 'leaseGrant', id: command.id, ttlSeconds }, events: NO_EVENTS };
      }
      case 'leaseRevokeUnused':
        this.#store.leases.checkUnused(command.id);
        return { result: { type: 'leaseRevoke' }, events: yield* this.#revoke(command.id) };
      case 'leaseRevoke':
        this.#store.leases.checkExists(command.id, command.incarnation);
        return { result: { type: 'leaseRevoke' }, events: yield* this.#revoke(command.id) };
      case 'leaseCheckpoint':
        for (const checkpoint of command.checkpoints) this.#store.leases.checkpoint(checkpoint);
        return { result: { type: 'leaseCheckpoint' }, events: NO_EVENTS };
      case 'alarm':
        return { result: this.#alarm(command), events: NO_EVENTS };
      case 'memberAttributes':
        this.#options.cluster.setAttributes(command.id, command.name, command.clientUrls);
        return { result: { type: 'memberAttributes' }, events: NO_EVENTS };
      case 'memberAdd':
      case 'memberRemove':
      case 'memberPromote':
      case 'memberUpdate':
        this.#options.cluster.change(command);
        return { result: { type: 'members', members: this.#options.cluster.members() }, events: NO_EVENTS };
      case 'storeEpoch':
        this.#options.onEpoch(command.epoch, command.instead ?? 0n, Number(command.revision ?? 0n));
        return { result: { type: 'storeEpoch' }, events: NO_EVENTS };
      case 'noop':
        return { result: { type: 'noop' }, events: NO_EVENTS };
      default:
        return assertNever(command, 'command');
    }
  }

  *#write(
    command: Extract<Command, { readonly type: 'put' | 'deleteRange' | 'txn' }>,
    deleteBytesMax: number | undefined,
  ): Steps<Applied> {
    const store = this.#store;
    const limit = deleteBytesMax === undefined ? undefined : new DeleteLimit(store, deleteBytesMax);
    const writer = new RevisionWriter(store);
    let result: ApplyResult;
    if (command.type === 'put') {
      checkPut(store, command.put, () => store.liveHead(command.put.key) !== undefined);
      checkKept(store, keptBy(store, command.put), command.putTotalMax);
      if (limit) yield* limit.put(command.put);
      result = { type: 'put', put: executePut(store, writer, command.put) };
    } else if (command.type === 'deleteRange') {
      const deferredReads: DeferredRead[] = [];
      if (limit) yield* limit.deleteRange(command.deleteRange);
      const deleteRange = yield* executeDeleteRange(
        store,
        writer,
        command.deleteRange,
        deferredReads,
        limit?.vacant,
      );
      result = { type: 'deleteRange', deleteRange, deferredReads };
    } else {
      result = yield* runTxn(store, writer, command, limit);
    }
    if (writer.lacksEvents && store.wantPrevValues) yield* notifyChangeListener(store, writer);
    writer.finish();
    return { result, events: writer.events };
  }

  #leaseTxn(
    { leaseTxn, incarnation }: Extract<Command, { readonly type: 'leaseTxn' }>,
    deleteBytesMax: number | undefined,
  ): Applied {
    const store = this.#store;
    const { grant, thenDelete, release } = leaseTxn;
    const limit = deleteBytesMax === undefined ? undefined : new DeleteLimit(store, deleteBytesMax);
    store.counters.txns++;
    const planned = planLeaseTxn(store, leaseTxn, limit);
    if (!planned) {
      const failed = { revision: store.currentRevision, succeeded: false, ttlSeconds: 0 };
      return { result: { type: 'leaseTxn', leaseTxn: failed, hasReleased: false }, events: NO_EVENTS };
    }

    const ttlSeconds = grant ? this.#grant(grant, incarnation) : 0;

    const writer = new RevisionWriter(store);
    for (const write of planned) executeWrite(writer, write);
    writer.finish();

    const deletion = thenDelete && this.#deleteKey(thenDelete);

    const hasReleased = release !== undefined && store.leases.isUnused(release);
    if (hasReleased) this.#removeLease(release);

    const done = { revision: store.currentRevision, succeeded: true, ttlSeconds };
    const result = { type: 'leaseTxn', leaseTxn: done, hasReleased } as const;
    if (!deletion || !writer.dirty) return { result, events: deletion ?? writer.events };
    mark('kv: lease-txn-writes-two-revisions');
    return { result, events: deletion, earlierEvents: writer.events };
  }

  /** Deletes a key in a revision of its own. Returns `undefined` if there is no such key. */
  #deleteKey(key: Uint8Array): readonly Event[] | undefined {
    const head = this.#store.liveHead(key);
    if (head === undefined) return undefined;

    const writer = new RevisionWriter(this.#store);
    writer.delete(key, head, false);
    writer.finish();
    return writer.events;
  }

  /** Returns the TTL that was granted. */
  #grant({ id, ttlSeconds }: LeaseGrantRequest, incarnation: number | undefined): number {
    const { leases } = this.#store;
    leases.checkGrant(id, ttlSeconds);
    this.#store.counters.leasesGranted++;
    return leases.grant(id, Math.max(ttlSeconds, this.#options.minLeaseTtlSeconds), incarnation).ttlSeconds;
  }

  #removeLease(id: bigint): void {
    this.#store.leases.remove(id);
    this.#store.counters.leasesRevoked++;
  }

  /** Deletes the lease's keys in ascending order, in one revision. Without keys the revision does not advance. */
  *#revoke(id: bigint): Steps<readonly Event[]> {
    const store = this.#store;
    const writer = new RevisionWriter(store);
    let from: Uint8Array | undefined;
    do {
      const { keys, next } = store.leases.keyBatch(id, store.readStepWeight, from);
      if (next !== undefined || writer.shouldPauseToDelete(keys.length)) yield* writer.pause();
      for (const key of keys) {
        if (writer.shouldPause()) yield* writer.pause();
        const head = store.liveHead(key);
        if (head !== undefined) writer.delete(key, head, false);
        mark('kv: revoke-deletes-a-key');
      }
      from = next;
    } while (from !== undefined);
    if (writer.lacksEvents && store.wantPrevValues) yield* notifyChangeListener(store, writer);
    writer.finish();
    this.#removeLease(id);
    return writer.events;
  }

  #alarm({ action, memberId, alarm }: Extract<Command, { readonly type: 'alarm' }>): ApplyResult {
    // Newer etcd ignores an alarm of type NONE, which would block nothing but stay listed.
    if (alarm === 'none') return { type: 'alarm', alarms: [] };
    const which: Alarm = { memberId, alarm };
    if (action === 'activate') this.#options.cluster.activate(which);
    else if (!this.#options.cluster.deactivate(which)) return { type: 'alarm', alarms: [] };
    return { type: 'alarm', alarms: [which] };
  }
}

/** Plans and runs a transaction; the answer carries the revision that it ends at. */
function* runTxn(
  store: MvccStore,
  writer: RevisionWriter,
  { txn, putTotalMax }: Extract<Command, { readonly type: 'txn' }>,
  limit: DeleteLimit | undefined,
): Steps<Extract<ApplyResult, { readonly type: 'txn' }>> {
  store.counters.txns++;
  const planned = yield* planTxn(store, txn, putTotalMax);
  if (limit) yield* limitTxn(store, planned, limit);
  if (isLongTxn(store, planned)) yield* writer.pause();
  const deferredReads: DeferredRead[] = [];
  const result = yield* executeTxn(store, writer, planned, deferredReads, limit?.vacant);
  return { type: 'txn', txn: { ...result, revision: writer.visibleRevision }, deferredReads };
}

/** The checks that a command must pass before it changes anything: first the alarms, then the store's state. */

import { mark } from '@muster/base';
import { KvError } from '@muster/contract';
import type { AlarmType, PutRequest, RequestOp, TxnRequest } from '../api/types.ts';
import type { Command } from '../commands/commands.ts';
import type { MvccStore } from '../mvcc/mvcc-store.ts';
import { commandCost } from './storage-quota.ts';

type AlarmView = { readonly has: (alarm: AlarmType) => boolean };

/** The error with which an alarm refuses a command, or `undefined`. */
export function alarmRefusal(command: Command, alarms: AlarmView): KvError | undefined {
  if (alarms.has('corrupt') && stoppedByCorruption(command)) {
    mark('kv: alarm-of-corruption-refuses');
    return new KvError('CORRUPT');
  }
  if (alarms.has('nospace') && commandCost(command) > 0) {
    mark('kv: alarm-of-no-space-refuses');
    return new KvError('NO_SPACE');
  }
  return undefined;
}

function stoppedByCorruption(command: Command): boolean {
  switch (command.type) {
    case 'put':
    case 'deleteRange':
    case 'leaseTxn':
    case 'compact':
    case 'leaseGrant':
    case 'leaseRevoke':
    case 'leaseRevokeUnused':
      return true;
    case 'txn':
      return !isReadOnlyTxn(command.txn);
    default:
      return false;
  }
}

/** Throws if the lease is unknown, or if the put keeps the value or lease of a key that does not exist. */
export function checkPut(store: MvccStore, put: PutRequest, keyExists: () => boolean): void {
  checkLease(store, put);
  checkKey(put, keyExists);
}

/** Like `checkPut`, but inside a transaction etcd checks the key before the lease. */
export function checkTxnPut(store: MvccStore, put: PutRequest, keyExists: () => boolean): void {
  checkKey(put, keyExists);
  checkLease(store, put);
}

function checkLease(store: MvccStore, { lease = 0n, ignoreLease }: PutRequest): void {
  if (lease !== 0n && !ignoreLease) store.leases.checkExists(lease);
}

function checkKey(put: PutRequest, exists: () => boolean): void {
  if ((put.ignoreValue || put.ignoreLease) && !exists()) throw new KvError('KEY_NOT_FOUND');
}

/** Throws if `revision` is already compacted or lies in the future, as etcd does. */
export function checkCompact(store: MvccStore, revision: number): void {
  const { compactRevision, currentRevision } = store;
  const extra = { compactRevision, revision: currentRevision };
  if (revision <= compactRevision) throw new KvError('COMPACTED', { extra });
  if (revision > currentRevision) throw new KvError('FUTURE_REVISION', { extra });
}

/** True when neither branch can change anything: such a transaction needs no log entry. */
export function isReadOnlyTxn({ success, failure }: TxnRequest): boolean {
  const readOnly = (op: RequestOp): boolean =>
    op.type === 'range' || op.type === 'none' || (op.type === 'txn' && isReadOnlyTxn(op.txn));
  return success.every(readOnly) && failure.every(readOnly);
}

/**
 * Whether local state may answer the transaction: all its ranges are serializable, or it has neither ranges nor
 * compares. A bare compare such as "do I still hold the lock?" must not be answered by a partitioned member.
 */
export function isSerializableTxn(request: TxnRequest): boolean {
  if (hasOp(request, (op) => op.type === 'range' && op.range.serializable !== true)) return false;
  if (hasOp(request, (op) => op.type === 'range')) return true;
  return (
    request.compare.length === 0 && !hasOp(request, (op) => op.type === 'txn' && op.txn.compare.length > 0)
  );
}

/** Whether an operation at any depth satisfies `is`. */
function hasOp({ success, failure }: TxnRequest, is: (op: RequestOp) => boolean): boolean {
  const has = (op: RequestOp): boolean => is(op) || (op.type === 'txn' && hasOp(op.txn, is));
  return success.some(has) || failure.some(has);
}

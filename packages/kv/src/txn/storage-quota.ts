/** Estimates what a command adds to the store, which `StateMachine.quotaAllows` compares with the room below the quota. */
import type { Steps } from '@muster/base';
import { KvError } from '@muster/contract';
import type { PutRequest, RequestOp } from '../api/types.ts';
import type { Command } from '../commands/commands.ts';
import type { MvccStore } from '../mvcc/mvcc-store.ts';

/**
 * Bytes that a put or a grant is taken to need beyond its key and value (docs/internals/etcd-behaviour.md#nospace).
 */
const PUT_COST = 256;
const LEASE_GRANT_COST = 64;

/**
 * Estimates the bytes that a command adds to the store, apart from the values that it keeps. It is 0
 * for commands that a full store still accepts.
 */
export function commandCost(command: Command | RequestOp): number {
  switch (command.type) {
    case 'put':
      return PUT_COST + command.put.key.length + (command.put.value?.length ?? 0);
    case 'txn':
      // The more expensive branch counts.
      return Math.max(opsCost(command.txn.success), opsCost(command.txn.failure));
    case 'leaseTxn':
      return opsCost(command.leaseTxn.writes) + (command.leaseTxn.grant ? LEASE_GRANT_COST : 0);
    case 'leaseGrant':
      return LEASE_GRANT_COST;
    default:
      return 0;
  }
}

function opsCost(ops: readonly RequestOp[]): number {
  let cost = 0;
  for (const op of ops) cost += commandCost(op);
  return cost;
}

/** Whether any put has `ignoreValue`. It stores the key's value once more, which the request does not show. */
export function keepsValues(command: Command | RequestOp): boolean {
  if (command.type === 'put') return command.put.ignoreValue === true;
  if (command.type !== 'txn') return false;
  return command.txn.success.some(keepsValues) || command.txn.failure.some(keepsValues);
}

/** Returns the present size of the values that the command keeps. Of two branches, the larger counts. */
export function* keptBytesOf(store: MvccStore, command: Command | RequestOp): Steps<number> {
  if (store.meter.spend()) yield;
  if (command.type === 'put') return keptBy(store, command.put);
  if (command.type !== 'txn') return 0;
  let larger = 0;
  for (const branch of [command.txn.success, command.txn.failure]) {
    let bytes = 0;
    for (const op of branch) bytes += yield* keptBytesOf(store, op);
    larger = Math.max(larger, bytes);
  }
  return larger;
}

/** Returns the present size of the value that a put keeps, or 0. */
export function keptBy(store: MvccStore, { key, ignoreValue }: PutRequest): number {
  const head = ignoreValue ? store.liveHead(key) : undefined;
  return head === undefined ? 0 : store.valueOf(head).value.length;
}

/**
 * Throws `NO_SPACE` if the kept values no longer fit into the room that the proposer saw below its quota. The log entry
 * carries that room as a limit for `MvccStore.putTotal`, so whatever was put in between counts, through any member, and
 * all members decide alike.
 */
export function checkKept(store: MvccStore, keptBytes: number, putTotalMax: number | undefined): void {
  if (keptBytes > 0 && putTotalMax !== undefined && store.putTotal + keptBytes > putTotalMax)
    throw new KvError('NO_SPACE');
}

/**
 * Estimates how long a command takes to apply, so that a member can share the log fairly among its clients. The
 * estimate sees one member's state, so it must never affect what a command does.
 */

import type { Compare, DeleteRangeRequest, PutRequest, RequestOp, TxnRequest } from '../api/types.ts';
import type { Command } from '../commands/commands.ts';
import { keyRange } from '../intervals/key-range.ts';
import type { MvccStore } from '../mvcc/mvcc-store.ts';
import { decodeHead, type KeyHead } from '../storage/key-records.ts';
import { WEIGHED_KEY_BYTES, weightOf } from '../storage/work-meter.ts';
import { toTxn } from '../txn/lease-txn.ts';

/** A part of a command whose work depends on the state: the keys of a range or of a lease, or a stored value. */
export type OpenRead =
  /** The value of one key is only compared, which is cheap however large it has become. */
  | { readonly key: Uint8Array; readonly isCompared: true }
  | { readonly key: Uint8Array; readonly rangeEnd?: Uint8Array | undefined; readonly values: boolean }
  | { readonly lease: bigint };

/** What a command shows of its work. Both branches of a transaction count. */
type CommandWork = { operations: number; bytes: number; readonly reads: OpenRead[] };

/** Counts a command's operations, compares and their bytes at all depths, and lists the reads whose size only the state can tell. */
export function workOf(command: Command): CommandWork {
  const work: CommandWork = { operations: 0, bytes: 0, reads: [] };
  addCommand(work, command);
  return work;
}

function addCommand(work: CommandWork, command: Command | RequestOp): void {
  if (command.type === 'put') addPut(work, command.put);
  else if (command.type === 'deleteRange') addRange(work, command.deleteRange, false);
  else if (command.type === 'txn') addTxn(work, command.txn);
  else if (command.type === 'leaseTxn') addTxn(work, toTxn(command.leaseTxn));
  else if (command.type === 'leaseRevoke') work.reads.push({ lease: command.id });
}

/** An overwritten value is read once at most, but a kept one can be copied again and again. */
function addPut(work: CommandWork, { key, value, ignoreValue }: PutRequest): void {
  work.bytes += key.length + (value?.length ?? 0);
  if (ignoreValue) work.reads.push({ key, values: true });
}

function addRange(work: CommandWork, { key, rangeEnd }: DeleteRangeRequest | Compare, values: boolean): void {
  work.bytes += key.length;
  if (rangeEnd?.length) work.reads.push({ key, rangeEnd, values });
  else if (values) work.reads.push({ key, isCompared: true });
}

function addTxn(work: CommandWork, { compare, success, failure }: TxnRequest): void {
  work.operations += compare.length + success.length + failure.length;
  for (const each of compare) {
    addRange(work, each, each.target === 'value');
    if (each.operand?.kind === 'value') work.bytes += each.operand.bytes.length;
  }
  for (const op of success) addCommand(work, op);
  for (const op of failure) addCommand(work, op);
}

/** Returns the weight of the records that `reads` visit now, or `Infinity` as soon as it exceeds one step. */
export function weighReads(store: MvccStore, reads: readonly OpenRead[]): number {
  let total = 0;
  for (const read of reads) {
    // Looking for records is work too, even if there are none.
    total++;
    for (const weight of weightsOf(store, read)) {
      total += weight;
      if (total > store.readStepWeight) break;
    }
    if (total > store.readStepWeight) return Number.POSITIVE_INFINITY;
  }
  return total;
}

function* weightsOf(store: MvccStore, read: OpenRead): Generator<number> {
  if ('lease' in read) {
    const { keys } = store.leases.keyBatch(read.lease, store.readStepWeight, undefined, WEIGHED_KEY_BYTES);
    for (const key of keys) yield key.length >= WEIGHED_KEY_BYTES ? Number.POSITIVE_INFINITY : 1;
    return;
  }
  const { key, rangeEnd, values } =
    'isCompared' in read ? { ...read, rangeEnd: undefined, values: true } : read;
  if (Math.max(key.length, rangeEnd?.length ?? 0) >= WEIGHED_KEY_BYTES) return yield Number.POSITIVE_INFINITY;
  const range = keyRange(key, rangeEnd);
  if (range.kind === 'single') yield weightOfValue(store, store.head(key));
  if (range.kind !== 'interval') return;
  // Deleted keys count, because a scan passes them until they are compacted.
  for (const [each, record] of store.engine.iterate('keys', { ...range, keyBytes: WEIGHED_KEY_BYTES })) {
    if (each.length >= WEIGHED_KEY_BYTES) yield Number.POSITIVE_INFINITY;
    else yield values ? weightOfValue(store, decodeHead(record)) : 1;
  }
}

function weightOfValue(store: MvccStore, head: KeyHead | undefined): number {
  return weightOf(head === undefined || head.deleted ? 0 : store.valueOf(head).value.length);
}

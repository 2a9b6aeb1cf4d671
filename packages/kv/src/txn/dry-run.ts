/**
 * Tries the reads of a writing transaction before it is proposed, to keep an expensive one out of the log: all other
 * writes would wait until `planTxn` refuses it. The dry run sees one member's state, so it never runs for a committed entry.
 */
import type { Steps } from '@muster/base';
import type { Compare, PutRequest, TxnRequest } from '../api/types.ts';
import { keyRange } from '../intervals/key-range.ts';
import type { MvccStore } from '../mvcc/mvcc-store.ts';
import { eachHead } from '../mvcc/range.ts';
import { decodeHead, type KeyHead } from '../storage/key-records.ts';
import { addBytes, addKey, holdsFor, type ReadCost } from './compare.ts';

/** This many reads of single keys need no dry run. With the default request limit they cannot read too much. */
const UNCHECKED_READS_MAX = 128;

/** Whether a writing transaction may read enough to be worth a dry run. */
export function needsDryRun(request: TxnRequest): boolean {
  return countReads(request) > UNCHECKED_READS_MAX;
}

function countReads({ compare, success, failure }: TxnRequest): number {
  if (compare.some(({ rangeEnd }) => rangeEnd?.length)) return Number.POSITIVE_INFINITY;
  let reads = compare.length;
  for (const branch of [success, failure]) {
    for (const op of branch) {
      if (op.type === 'txn') reads += countReads(op.txn);
      else if (op.type === 'put' && readsValue(op.put)) reads++;
    }
  }
  return reads;
}

function readsValue({ prevKv = false, ignoreValue = false }: PutRequest): boolean {
  return prevKv || ignoreValue;
}

/** Throws `TOO_MANY_OPS` if all branches together read too many keys or bytes. */
export function* dryRunTxn(
  store: MvccStore,
  request: TxnRequest,
  cost: ReadCost = { keys: 0, bytes: 0 },
): Steps<void> {
  for (const compare of request.compare) {
    if (store.meter.spend()) yield;
    const range = keyRange(compare.key, compare.rangeEnd);
    if (range.kind === 'single') dryRunCompare(store, compare, store.head(compare.key), cost);
    if (range.kind !== 'interval') continue;
    yield* eachHead(store, range, (key, record) => {
      addBytes(cost, key.length);
      return dryRunCompare(store, compare, decodeHead(record), cost) ? 1 : undefined;
    });
  }
  for (const op of [...request.success, ...request.failure]) {
    if (store.meter.spend()) yield;
    if (op.type === 'txn') yield* dryRunTxn(store, op.txn, cost);
    if (op.type !== 'put' || !readsValue(op.put)) continue;
    const head = store.liveHead(op.put.key);
    if (head !== undefined) addBytes(cost, store.valueOf(head).value.length);
  }
}

/** Returns whether the compare goes on. Tombstones count here but not at apply, because they differ between members. */
function dryRunCompare(
  store: MvccStore,
  compare: Compare,
  head: KeyHead | undefined,
  cost: ReadCost,
): boolean {
  addKey(cost);
  if (head === undefined || head.deleted) return true;
  return holdsFor(store, compare, head, cost);
}

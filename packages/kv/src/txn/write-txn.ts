import { assert, binaryString, EMPTY_BYTES, mark, type Steps } from '@muster/base';
import { KvError } from '@muster/contract';
import type {
  Compare,
  DeleteRangeRequest,
  DeleteRangeResult,
  EtcdPutResult,
  EtcdTxnResult,
  KeyValue,
  PutRequest,
  RangeRequest,
  RangeResult,
  RequestOp,
  ResponseOp,
  TxnRequest,
} from '../api/types.ts';
import { IntervalSet } from '../intervals/interval-set.ts';
import { boundsOf, intervalBetween, keyRange } from '../intervals/key-range.ts';
import { type MvccStore, type RevisionWriter, SHORT_VALUE_READS_MAX } from '../mvcc/mvcc-store.ts';
import { eachHead } from '../mvcc/range.ts';
import { decodeHead, isDeletion, type KeyHead } from '../storage/key-records.ts';
import { addBytes, addKey, holdsFor, type ReadCost } from './compare.ts';
import { type DeferredRead, deferRead } from './deferred-reads.ts';
import type { DeleteLimit } from './delete-limit.ts';
import { LiveKeyScan } from './live-key-scan.ts';
import { checkTxnPut } from './preconditions.ts';
import { checkKept, keptBy } from './storage-quota.ts';

/** A transaction with more operations than this, at all depths together, counts as long. */
const SHORT_OPS_MAX = 128;
/**
 * The most bytes of previous values that a deletion or a whole transaction keeps while it is applied, on every member
 * and outside any client's budget. More become deferred reads.
 */
const PREV_BYTES_MAX = 64 * 1024;

/** A transaction with its path chosen: all compares saw the state before it. */
type PlannedTxn = { readonly succeeded: boolean; readonly ops: readonly PlannedOp[] };
type PlannedOp =
  Exclude<RequestOp, { readonly type: 'txn' | 'none' }> | { readonly type: 'txn'; readonly txn: PlannedTxn };

/**
 * Chooses the path and checks everything on it that could fail (docs/internals/etcd-behaviour.md#transactions), so that
 * executing it cannot. Throws with nothing changed.
 */
export function* planTxn(store: MvccStore, request: TxnRequest, putTotalMax?: number): Steps<PlannedTxn> {
  // The bytes are limited only for an entry with `putTotalMax`, which a member adds if the transaction keeps values or needs a dry run.
  const bytes = putTotalMax === undefined ? Number.NEGATIVE_INFINITY : 0;
  const cost = { keys: 0, bytes, keptBytes: 0, scan: new LiveKeyScan(store) };
  const planned = yield* planWithin(store, request, new IntervalSet(), cost);
  // Ranges are checked after all puts, as in etcd, so that clients get the same error when several apply.
  checkRanges(store, planned);
  checkKept(store, cost.keptBytes, putTotalMax);
  return planned;
}

/** What the planning of one transaction keeps across its nested ones. */
type Planning = ReadCost & { keptBytes: number; readonly scan: LiveKeyScan };

/** `deleted` is what operations before this transaction delete. */
function* planWithin(
  store: MvccStore,
  request: TxnRequest,
  deleted: IntervalSet,
  cost: Planning,
): Steps<PlannedTxn> {
  let succeeded = true;
  for (const compare of request.compare) {
    succeeded = yield* holds(store, compare, cost);
    if (!succeeded) break;
  }
  if (!succeeded) mark('kv: transaction-takes-its-failure-branch');
  const ops: PlannedOp[] = [];
  for (const op of succeeded ? request.success : request.failure) {
    if (store.meter.spend()) yield;
    if (op.type === 'txn') ops.push({ type: 'txn', txn: yield* planWithin(store, op.txn, deleted, cost) });
    else ops.push(checkedOp(store, op, deleted));
    const keptBytes = op.type === 'put' ? keptBy(store, op.put) : 0;
    cost.keptBytes += keptBytes;
    addBytes(cost, keptBytes);
  }
  return { succeeded, ops };
}

function checkedOp(
  store: MvccStore,
  op: Exclude<RequestOp, { readonly type: 'txn' }>,
  deleted: IntervalSet,
): PlannedOp {
  if (op.type === 'none') throw new KvError('KEY_NOT_FOUND', { detail: 'an operation with nothing set' });
  if (op.type === 'put') {
    const { key } = op.put;
    checkTxnPut(store, op.put, () => !deleted.has(binaryString(key)) && store.liveHead(key) !== undefined);
  } else if (op.type === 'deleteRange') {
    const range = keyRange(op.deleteRange.key, op.deleteRange.rangeEnd);
    if (range.kind !== 'empty') deleted.add(...boundsOf(range));
  }
  return op;
}

function checkRanges(store: MvccStore, { ops }: PlannedTxn): void {
  for (const op of ops) {
    if (op.type === 'range') checkRange(store, op.range);
    if (op.type === 'txn') checkRanges(store, op.txn);
  }
}

/**
 * Within a transaction 0 is the newest state, and a negative revision is the newest too unless it is below the compact
 * revision, as etcd has it: on a store that was never compacted -1 passes and -5 does not.
 */
function checkRange(store: MvccStore, { revision = 0 }: RangeRequest): void {
  if (revision !== 0) store.checkReadable(revision);
}

/** Passes the writes of the chosen path to `limit`, which throws if they exceed it. */
export function* limitTxn(store: MvccStore, { ops }: PlannedTxn, limit: DeleteLimit): Steps<void> {
  for (const op of ops) {
    if (store.meter.spend()) yield;
    if (op.type === 'put') yield* limit.put(op.put);
    else if (op.type === 'deleteRange') yield* limit.deleteRange(op.deleteRange);
    else if (op.type === 'txn') yield* limitTxn(store, op.txn, limit);
  }
}

// --- compares ---

/** etcd's compare: true when every key of the range satisfies it; an empty range is compared as a missing key. */
function* holds(store: MvccStore, compare: Compare, cost: Planning): Steps<boolean> {
  if (store.meter.spend()) yield;
  const range = keyRange(compare.key, compare.rangeEnd);
  if (range.kind === 'single') return holdsFor(store, compare, store.liveHead(compare.key), cost);
  let found = false;
  let holdsForAll = true;
  if (range.kind === 'interval') {
    yield* cost.scan.each(range, (key, head) => {
      addKey(cost);
      addBytes(cost, key.length);
      found = true;
      holdsForAll = holdsFor(store, compare, head, cost);
      return holdsForAll;
    });
  }
  return found ? holdsForAll : holdsFor(store, compare, undefined, cost);
}

// --- execution ---

/**
 * Runs a planned transaction except for its reads, which are left to `runDeferredReads`. Each inner response carries the
 * revision visible at that point; a nested transaction's carries none.
 */
export function* executeTxn(
  store: MvccStore,
  writer: RevisionWriter,
  planned: PlannedTxn,
  deferredReads: DeferredRead[],
  deleted = new IntervalSet(),
): Steps<EtcdTxnResult> {
  const responses: ResponseOp[] = [];
  for (const op of planned.ops) {
    if (writer.shouldPause()) yield* writer.pause();
    if (op.type === 'range') responses.push(deferRead(writer, op.range, deferredReads));
    else if (op.type === 'put') {
      responses.push({ type: 'put', put: executeTxnPut(store, writer, op.put, deferredReads) });
      if (!deleted.isEmpty) deleted.remove(binaryString(op.put.key));
    } else if (op.type === 'deleteRange') {
      const deleteRange = yield* executeDeleteRange(store, writer, op.deleteRange, deferredReads, deleted);
      responses.push({ type: 'deleteRange', deleteRange });
    } else
      responses.push({ type: 'txn', txn: yield* executeTxn(store, writer, op.txn, deferredReads, deleted) });
  }
  return { revision: 0, succeeded: planned.succeeded, responses };
}

/** Whether it may take more than one step to execute. */
export function isLongTxn({ wantPrevValues }: MvccStore, planned: PlannedTxn): boolean {
  let ops = 0;
  let valueReads = 0;
  const isLong = (op: PlannedOp): boolean => {
    if (++ops > SHORT_OPS_MAX) return true;
    if (op.type === 'txn') return op.txn.ops.some(isLong);
    if (op.type === 'range') return false;
    if (
      op.type === 'deleteRange' &&
      keyRange(op.deleteRange.key, op.deleteRange.rangeEnd).kind === 'interval'
    )
      return true;
    const asksForValue = op.type === 'put' ? op.put.prevKv || op.put.ignoreValue : op.deleteRange.prevKv;
    return (asksForValue || wantPrevValues) && ++valueReads > SHORT_VALUE_READS_MAX;
  };
  return planned.ops.some(isLong);
}

/** Counts a previous value, and returns whether the response may keep it. */
function mayKeep(writer: RevisionWriter, { key, value }: KeyValue): boolean {
  writer.prevBytes += key.length + value.length;
  return writer.prevBytes <= PREV_BYTES_MAX;
}

function executeTxnPut(
  store: MvccStore,
  writer: RevisionWriter,
  put: PutRequest,
  deferredReads: DeferredRead[],
): EtcdPutResult {
  if (!put.prevKv) return executePut(store, writer, put);
  const { main, changes } = writer;
  if (writer.prevBytes > PREV_BYTES_MAX) executePut(store, writer, { ...put, prevKv: false });
  else {
    const result = executePut(store, writer, put);
    if (result.prevKv === undefined || mayKeep(writer, result.prevKv)) return result;
  }
  const result: { revision: number; prevKv?: KeyValue } = { revision: main };
  const take = ({ kvs: [before] }: RangeResult): void => {
    if (before !== undefined) result.prevKv = before;
  };
  deferredReads.push({ request: { key: put.key }, main, changes, visible: main, take });
  return result;
}

/** The put must have passed `checkPut` or `checkTxnPut`. */
export function executePut(store: MvccStore, writer: RevisionWriter, put: PutRequest): EtcdPutResult {
  const { key, prevKv = false } = put;
  const head = store.head(key);
  let value = put.value ?? EMPTY_BYTES;
  let lease = put.lease ?? 0n;
  if (put.ignoreValue || put.ignoreLease) {
    assert(head !== undefined && !head.deleted, 'a put that keeps value or lease was not checked');
    if (put.ignoreValue) value = store.valueOf(head).value;
    if (put.ignoreLease) lease = head.lease;
  }
  const before = writer.put(key, value, lease, head, prevKv);
  return before === undefined ? { revision: writer.main } : { revision: writer.main, prevKv: before };
}

/**
 * Deletes a range. If it is large, the first step changes nothing and previous values are left to `runDeferredReads`. Intervals
 * in `deleted` are skipped, because a transaction may delete the same range thousands of times.
 */
export function* executeDeleteRange(
  store: MvccStore,
  writer: RevisionWriter,
  { key, rangeEnd, prevKv = false }: DeleteRangeRequest,
  deferredReads: DeferredRead[],
  deleted = new IntervalSet(),
): Steps<DeleteRangeResult> {
  let prevKvs: KeyValue[] = [];
  let isLate = prevKv && writer.prevBytes > PREV_BYTES_MAX;
  const changesBefore = writer.changes;
  const remove = (each: Uint8Array, head: KeyHead): void => {
    const before = writer.delete(each, head, prevKv && !isLate);
    if (before === undefined) return;
    prevKvs.push(before);
    if (!mayKeep(writer, before)) isLate = true;
  };
  const range = keyRange(key, rangeEnd);
  if (range.kind === 'single') {
    const head = store.liveHead(key);
    if (head !== undefined) remove(key, head);
  } else if (range.kind === 'interval') {
    // Collect the keys first: the table must not change during an iteration.
    let doomed: [Uint8Array, KeyHead][] = [];
    function* removeFound(): Steps<void> {
      if (writer.shouldPauseToDelete(doomed.length)) yield* writer.pause();
      for (const [each, head] of doomed) {
        if (writer.shouldPause()) yield* writer.pause();
        remove(each, head);
      }
      doomed = [];
    }
    const [start, end] = boundsOf(range);
    for (const [from, to] of deleted.gaps(start, end)) {
      if (writer.shouldPause()) yield* writer.pause();
      const within = intervalBetween(from, to);
      const found = eachHead(store, within, (each, record) => {
        if (!isDeletion(record)) doomed.push([each, decodeHead(record)]);
        return 1;
      });
      for (let step = found.next(); !step.done; step = found.next()) {
        isLate = prevKv;
        yield* writer.pause();
        yield* removeFound();
      }
      yield* removeFound();
    }
    deleted.add(start, end);
  }
  if (isLate) prevKvs = [];
  const visible = writer.visibleRevision;
  const result = { revision: visible, deleted: writer.changes - changesBefore, prevKvs };
  if (isLate && result.deleted > 0) {
    mark('kv: previous-values-read-after-the-deletion');
    const take = ({ kvs }: RangeResult): void => {
      result.prevKvs = [...kvs];
    };
    const request = rangeEnd === undefined ? { key } : { key, rangeEnd };
    deferredReads.push({ request, main: writer.main, changes: changesBefore, visible, take });
  }
  return result;
}

/** Read-only transactions. They read at one revision, in steps, while other commands are applied. */
import type { Steps } from '@muster/base';
import { KvError } from '@muster/contract';
import type { Compare, EtcdTxnResult, RangeRequest, ResponseOp, TxnRequest } from '../api/types.ts';
import { keyRange } from '../intervals/key-range.ts';
import type { MvccStore } from '../mvcc/mvcc-store.ts';
import { eachHead, rangeSteps } from '../mvcc/range.ts';
import { decodeHead } from '../storage/key-records.ts';
import { ReadMemory } from '../storage/read-memory.ts';
import { holdsFor } from './compare.ts';

/** A transaction with its path chosen. */
type ChosenTxn = { readonly succeeded: boolean; readonly ops: readonly ChosenOp[] };
type ChosenOp =
  | { readonly type: 'range'; readonly range: RangeRequest }
  | { readonly type: 'txn'; readonly txn: ChosenTxn };

/** Reads at the revision of the first step. `COMPACTED` and `FUTURE_REVISION` are decided as of that step too. */
export function* readTxnSteps(store: MvccStore, request: TxnRequest): Steps<EtcdTxnResult> {
  store.counters.txns++;
  const { held, currentRevision, compactRevision } = store;
  // The revisions to be read depend on the compares, so hold everything that is readable now.
  held.hold(compactRevision);
  try {
    const chosen = yield* chooseTxn(store, request, currentRevision);
    for (const { revision = 0 } of rangesOf(chosen)) {
      if (store.meter.spend()) yield;
      // Within a transaction 0 is the newest state, and a negative revision too unless it is below the compact one.
      if (revision !== 0) store.checkReadable(revision, { currentRevision, compactRevision });
    }
    return {
      ...(yield* runTxn(store, chosen, currentRevision, new ReadMemory())),
      revision: currentRevision,
    };
  } finally {
    held.release(compactRevision);
  }
}

function* chooseTxn(store: MvccStore, request: TxnRequest, at: number): Steps<ChosenTxn> {
  let succeeded = true;
  for (const compare of request.compare) {
    succeeded = yield* holds(store, compare, at);
    if (!succeeded) break;
  }
  const ops: ChosenOp[] = [];
  for (const op of succeeded ? request.success : request.failure) {
    if (store.meter.spend()) yield;
    if (op.type === 'range') ops.push(op);
    else if (op.type === 'txn') ops.push({ type: 'txn', txn: yield* chooseTxn(store, op.txn, at) });
    else throw new KvError('KEY_NOT_FOUND', { detail: 'an operation with nothing set' });
  }
  return { succeeded, ops };
}

function* rangesOf({ ops }: ChosenTxn): Generator<RangeRequest> {
  for (const op of ops) {
    if (op.type === 'range') yield op.range;
    else yield* rangesOf(op.txn);
  }
}

/** Evaluates a compare as write-txn.ts does, but at revision `at`. */
function* holds(store: MvccStore, compare: Compare, at: number): Steps<boolean> {
  if (store.meter.spend()) yield;
  const range = keyRange(compare.key, compare.rangeEnd);
  if (range.kind === 'single') return holdsFor(store, compare, store.liveHeadAt(compare.key, at));
  let found = false;
  let holdsForAll = true;
  if (range.kind === 'interval') {
    yield* eachHead(store, range, (_, record) => {
      const newest = decodeHead(record);
      const head = store.liveAt(newest, at);
      if (head !== undefined) {
        found = true;
        holdsForAll = holdsFor(store, compare, head);
      }
      if (!holdsForAll) return undefined;
      return newest === head ? 1 : WEIGHT_OF_ANOTHER;
    });
  }
  return found ? holdsForAll : holdsFor(store, compare, undefined);
}
const WEIGHT_OF_ANOTHER = 4;

/** Range responses carry the revision. A nested transaction's response carries none. */
function* runTxn(
  store: MvccStore,
  { succeeded, ops }: ChosenTxn,
  at: number,
  memory: ReadMemory,
): Steps<EtcdTxnResult> {
  const responses: ResponseOp[] = [];
  for (const op of ops) {
    if (op.type === 'txn') responses.push({ type: 'txn', txn: yield* runTxn(store, op.txn, at, memory) });
    else {
      const { revision = 0 } = op.range;
      const range = yield* rangeSteps(store, op.range, revision > 0 ? revision : at, at, memory);
      responses.push({ type: 'range', range });
    }
    yield memory.reportResponse();
  }
  return { revision: 0, succeeded, responses };
}

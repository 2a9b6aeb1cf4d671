/**
 * Validates incoming requests without looking at the store. The checks
 * are not repeated when a command is applied, because limits may differ between members and the outcome must not.
 */
import { binaryString, type Steps, TextMap } from '@muster/base';
import { KvError } from '@muster/contract';
import type { DeleteRangeRequest, PutRequest, RangeRequest, RequestOp, TxnRequest } from '../api/types.ts';
import { IntervalSet } from '../intervals/interval-set.ts';
import { WorkMeter } from '../storage/work-meter.ts';

/** The operations in one step. By default only a nested transaction has that many. */
const STEP_OPERATIONS = 1024;

/**
 * A transaction may have this many times `maxOps` operations and compares at all depths together. etcd has no such limit,
 * but a command is encoded, checked and decoded in single steps, and nesting would admit hundreds of thousands.
 */
const NESTED_FACTOR = 256;

/** One that writes may have this many times `maxOps` ranges, because each is a search while all other writes wait. */
const RANGES_FACTOR = 16;

/** The most operations and compares that a transaction may have at all depths together. */
export function txnItemsMax(maxOps: number): number {
  return NESTED_FACTOR * maxOps;
}

const SORT_ORDERS: readonly unknown[] = [undefined, 'none', 'ascend', 'descend'];
const SORT_TARGETS: readonly unknown[] = [undefined, 'key', 'version', 'create', 'mod', 'value'];

/** Throws `EMPTY_KEY` or `INVALID_SORT_OPTION`. */
export function validateRange(request: RangeRequest): void {
  checkKey(request.key);
  if (!SORT_ORDERS.includes(request.sortOrder) || !SORT_TARGETS.includes(request.sortTarget)) {
    const detail = `sort order ${request.sortOrder}, target ${request.sortTarget}`;
    throw new KvError('INVALID_SORT_OPTION', { detail });
  }
}

/** Throws `EMPTY_KEY`, `VALUE_PROVIDED` or `LEASE_PROVIDED`. */
export function validatePut(request: PutRequest): void {
  checkKey(request.key);
  if (request.ignoreValue && (request.value?.length ?? 0) > 0) throw new KvError('VALUE_PROVIDED');
  if (request.ignoreLease && (request.lease ?? 0n) !== 0n) throw new KvError('LEASE_PROVIDED');
}

/** Throws `EMPTY_KEY`. */
export function validateDeleteRange(request: DeleteRangeRequest): void {
  checkKey(request.key);
}

/**
 * Throws what the operations' own checks throw, and `TOO_MANY_OPS`, `KEY_NOT_FOUND` (an operation with nothing set) or
 * `DUPLICATE_KEY`. `maxOps` bounds the longest of the three lists; a nested transaction gets what its parents left.
 */
export function* validateTxnSteps(request: TxnRequest, maxOps: number): Steps<void> {
  const meter = new WorkMeter(STEP_OPERATIONS);
  const total = { count: 0, max: txnItemsMax(maxOps), ranges: 0, writes: false };
  yield* checkShape(request, maxOps, meter, total);
  if (total.writes && total.ranges > RANGES_FACTOR * maxOps) {
    const detail = `it writes and has more than ${RANGES_FACTOR * maxOps} ranges at all depths together: split it, or raise --max-txn-ops`;
    throw new KvError('TOO_MANY_OPS', { detail });
  }
  yield* checkDuplicates(request.success, meter);
  yield* checkDuplicates(request.failure, meter);
}

function checkKey(key: Uint8Array): void {
  if (key.length === 0) throw new KvError('EMPTY_KEY');
}

function* checkShape(
  { compare, success, failure }: TxnRequest,
  maxOps: number,
  meter: WorkMeter,
  total: { count: number; readonly max: number; ranges: number; writes: boolean },
): Steps<void> {
  const ops = Math.max(compare.length, success.length, failure.length);
  if (ops > maxOps) {
    throw new KvError('TOO_MANY_OPS', { detail: `${ops} operations, but only ${maxOps} are allowed` });
  }
  total.count += compare.length + success.length + failure.length;
  if (total.count > total.max) {
    const detail = `more than ${total.max} operations at all depths together: split it, or raise --max-txn-ops`;
    throw new KvError('TOO_MANY_OPS', { detail });
  }
  for (const { key, rangeEnd } of compare) {
    checkKey(key);
    if (rangeEnd?.length) total.ranges++;
  }
  for (const branch of [success, failure]) {
    for (const op of branch) {
      if (op.type === 'txn') yield* checkShape(op.txn, maxOps - ops, meter, total);
      else checkOp(op);
      total.writes ||= op.type === 'put' || op.type === 'deleteRange';
      if (hasRange(op)) total.ranges++;
      if (meter.spend()) yield;
    }
  }
}

function hasRange(op: RequestOp): boolean {
  const read = op.type === 'range' ? op.range : op.type === 'deleteRange' ? op.deleteRange : undefined;
  return (read?.rangeEnd?.length ?? 0) > 0;
}

function checkOp(op: Exclude<RequestOp, { readonly type: 'txn' }>): void {
  switch (op.type) {
    case 'range':
      return validateRange(op.range);
    case 'put':
      return validatePut(op.put);
    case 'deleteRange':
      return validateDeleteRange(op.deleteRange);
    case 'none':
      throw new KvError('KEY_NOT_FOUND', { detail: 'an operation with nothing set' });
  }
}

/** Maps each key to itself. */
type Keys = TextMap<string>;

/** The keys that a list of operations puts, and the ranges it deletes, on any path through it. */
type Touched = { readonly puts: Keys; readonly deletes: IntervalSet };

/**
 * No path may put a key twice, or both put and delete it. Two quirks of etcd are kept on purpose. A nested transaction
 * may put a key that a later sibling deletes. And a range end of `\0` is compared literally, so a deletion "to the end"
 * overlaps nothing.
 */
function* checkDuplicates(ops: readonly RequestOp[], meter: WorkMeter): Steps<Touched> {
  const puts: Keys = new TextMap();
  const deletes = new IntervalSet();
  for (const op of ops) {
    if (op.type === 'deleteRange') addDelete(deletes, op.deleteRange);
    if (meter.spend()) yield;
  }
  for (const op of ops) {
    if (op.type === 'txn') yield* addNested(puts, deletes, op.txn, meter);
  }
  for (const op of ops) {
    if (op.type === 'put') addPut(puts, deletes, binaryString(op.put.key));
  }
  return { puts, deletes };
}

function addDelete(deletes: IntervalSet, { key, rangeEnd }: DeleteRangeRequest): void {
  const start = binaryString(key);
  const single = rangeEnd === undefined || rangeEnd.length === 0;
  deletes.add(start, single ? `${start}\0` : binaryString(rangeEnd));
}

function* addNested(puts: Keys, deletes: IntervalSet, txn: TxnRequest, meter: WorkMeter): Steps<void> {
  const success = yield* checkDuplicates(txn.success, meter);
  const failure = yield* checkDuplicates(txn.failure, meter);
  for (const key of success.puts.values()) {
    addPut(puts, deletes, key);
    meter.bytes += key.length;
    if (meter.spend()) yield;
  }
  for (const key of failure.puts.values()) {
    // Both branches may put the same key, since only one of them runs.
    if (success.puts.get(key) === undefined) addPut(puts, deletes, key);
    meter.bytes += key.length;
    if (meter.spend()) yield;
  }
  for (const [start, end] of [...success.deletes.intervals, ...failure.deletes.intervals]) {
    deletes.add(start, end);
    if (meter.spend()) yield;
  }
}

function addPut(puts: Keys, deletes: IntervalSet, key: string): void {
  if (puts.get(key) !== undefined || deletes.has(key)) throw new KvError('DUPLICATE_KEY');
  puts.set(key, key);
}

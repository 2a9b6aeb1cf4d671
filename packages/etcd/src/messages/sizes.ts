/** Estimates the size of results, to decide how to encode them and to charge them to a client's memory budget. */
import { notedPayloadBytes } from '@muster/base';
import type { EtcdTxnResult, KeyValue, RequestOp, ResponseOp, TxnRequest } from '@muster/kv';

/** Results up to this many items and bytes are encoded at once. */
export const SHORT_ITEMS = 256;
export const SHORT_BYTES = 64 * 1024;
/** Roughly the memory that a key-value pair takes besides its payload. */
export const ITEM_BYTES = 200;
/** Roughly the memory that a decoded operation or compare takes, which can be two bytes on the wire. */
const OPERATION_BYTES = 512;
/** Roughly the memory that a lease id takes in a list. */
export const LEASE_ID_BYTES = 32;

export const payloadBytes = ({ key, value }: KeyValue): number => key.length + value.length;

export const sum = <T>(items: readonly T[], of: (item: T) => number): number => {
  let all = 0;
  for (const item of items) all += of(item);
  return all;
};

export const areFewKeys = (keys: readonly Uint8Array[]): boolean =>
  keys.length <= SHORT_ITEMS && sum(keys, (key) => key.length) <= SHORT_BYTES;

/** Estimates the memory that the pairs occupy. */
export const countBytes = (kvs: readonly KeyValue[]): number =>
  kvs.length * ITEM_BYTES + (notedPayloadBytes(kvs) ?? sum(kvs, payloadBytes));

export const txnBytes = ({ responses }: EtcdTxnResult): number =>
  sum(responses, (op) => ITEM_BYTES + (op.type === 'txn' ? txnBytes(op.txn) : countBytes(listPairs(op))));

/** Estimates the memory of a decoded transaction, besides its keys and values. */
export function txnRequestBytes({ compare, success, failure }: TxnRequest): number {
  return compare.length * OPERATION_BYTES + sum(success, operationBytes) + sum(failure, operationBytes);
}

const operationBytes = (op: RequestOp): number =>
  OPERATION_BYTES + (op.type === 'txn' ? txnRequestBytes(op.txn) : 0);

/** Returns the pairs in the response to one operation, without those of a nested transaction. */
function listPairs(op: ResponseOp): readonly KeyValue[] {
  if (op.type === 'range') return op.range.kvs;
  if (op.type === 'deleteRange') return op.deleteRange.prevKvs;
  return op.type === 'put' && op.put.prevKv ? [op.put.prevKv] : [];
}

/** Counts the operations and pairs at all depths together. */
export function isShortTxn(result: EtcdTxnResult, isShort: (kvs: readonly KeyValue[]) => boolean): boolean {
  let items = 0;
  const all: KeyValue[] = [];
  const fits = (op: ResponseOp): boolean => {
    const kvs = listPairs(op);
    items += Math.max(1, kvs.length);
    if (items > SHORT_ITEMS) return false;
    all.push(...kvs);
    return op.type !== 'txn' || op.txn.responses.every(fits);
  };
  return result.responses.every(fits) && isShort(all);
}

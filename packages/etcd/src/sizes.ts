/** Estimates the size of results, to decide how to encode them and to charge them to a client's memory budget. */
import { notedPayloadBytes } from '@muster/base';
import type { KeyValue, ResponseOp, TxnResult } from '@muster/kv';

/** Results up to this many items and bytes are encoded at once. */
export const SHORT_ITEMS = 256;
export const SHORT_BYTES = 64 * 1024;
/** Roughly the memory that a key-value pair takes besides its payload. */
export const ITEM_BYTES = 200;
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
export const bytesOf = (kvs: readonly KeyValue[]): number =>
  kvs.length * ITEM_BYTES + (notedPayloadBytes(kvs) ?? sum(kvs, payloadBytes));

export const txnBytes = ({ responses }: TxnResult): number =>
  sum(responses, (op) => {
    if (op.type === 'txn') return ITEM_BYTES + txnBytes(op.txn);
    if (op.type === 'range') return ITEM_BYTES + bytesOf(op.range.kvs);
    return ITEM_BYTES + (op.type === 'deleteRange' ? bytesOf(op.deleteRange.prevKvs) : 0);
  });

/** Counts operations and pairs at all depths together. It checks the bytes per operation only. */
export function isShortTxn(result: TxnResult, isShort: (kvs: readonly KeyValue[]) => boolean): boolean {
  let items = 0;
  const fits = (op: ResponseOp): boolean => {
    const kvs = op.type === 'range' ? op.range.kvs : op.type === 'deleteRange' ? op.deleteRange.prevKvs : [];
    items += Math.max(1, kvs.length);
    if (items > SHORT_ITEMS) return false;
    return op.type === 'txn' ? op.txn.responses.every(fits) : isShort(kvs);
  };
  return result.responses.every(fits);
}

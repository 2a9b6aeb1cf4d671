/** Estimates the size of results, to decide how to encode them and to charge them to a client's memory budget. */
import { notedPayloadBytes } from '@muster/base';
import type { KeyValue, TxnResult } from '@muster/kv';

/** Results up to this many items and bytes are encoded at once. */
export const SHORT_ITEMS = 256;
export const SHORT_BYTES = 64 * 1024;
/** Roughly the memory that a key-value pair takes besides its payload. */
export const ITEM_BYTES = 200;

export const payloadBytes = ({ key, value }: KeyValue): number => key.length + value.length;

export const sum = <T>(items: readonly T[], of: (item: T) => number): number => {
  let all = 0;
  for (const item of items) all += of(item);
  return all;
};

/** Estimates the memory that the pairs occupy. */
export const bytesOf = (kvs: readonly KeyValue[]): number =>
  kvs.length * ITEM_BYTES + (notedPayloadBytes(kvs) ?? sum(kvs, payloadBytes));

export const txnBytes = ({ responses }: TxnResult): number =>
  sum(responses, (op) => {
    if (op.type === 'txn') return txnBytes(op.txn);
    if (op.type === 'range') return bytesOf(op.range.kvs);
    return op.type === 'deleteRange' ? bytesOf(op.deleteRange.prevKvs) : ITEM_BYTES;
  });

/** Checks the bytes per operation only. Transactions have few operations, so the total stays moderate. */
export function isShortTxn(
  { responses }: TxnResult,
  isShort: (kvs: readonly KeyValue[]) => boolean,
): boolean {
  let items = 0;
  for (const op of responses) {
    if (op.type === 'txn' && !isShortTxn(op.txn, isShort)) return false;
    const kvs = op.type === 'range' ? op.range.kvs : op.type === 'deleteRange' ? op.deleteRange.prevKvs : [];
    items += kvs.length;
    if (items > SHORT_ITEMS || !isShort(kvs)) return false;
  }
  return true;
}

import { binaryString, compareBytes, EMPTY_BYTES, fromBinaryString } from '@muster/base';
import { AFTER_ALL_KEYS } from './interval-set.ts';

/**
 * etcd's way to name keys: no `rangeEnd` is the one key, a single zero byte is "to the end of the keyspace", anything
 * else the half-open interval [key, rangeEnd), which is empty when key >= rangeEnd.
 */
export type KeyRange =
  { readonly kind: 'single'; readonly key: Uint8Array } | KeyInterval | { readonly kind: 'empty' };

/** `to` absent is to the end. */
export type KeyInterval = { readonly kind: 'interval'; readonly from: Uint8Array; readonly to?: Uint8Array };

export function keyRange(key: Uint8Array, rangeEnd: Uint8Array = EMPTY_BYTES): KeyRange {
  if (rangeEnd.length === 0) return { kind: 'single', key };
  if (rangeEnd.length === 1 && rangeEnd[0] === 0) return { kind: 'interval', from: key };
  if (compareBytes(key, rangeEnd) >= 0) return { kind: 'empty' };
  return { kind: 'interval', from: key, to: rangeEnd };
}

export function rangeContains(range: KeyRange, key: Uint8Array): boolean {
  switch (range.kind) {
    case 'single':
      return compareBytes(key, range.key) === 0;
    case 'interval':
      return (
        compareBytes(key, range.from) >= 0 && (range.to === undefined || compareBytes(key, range.to) < 0)
      );
    case 'empty':
      return false;
  }
}

/** The bounds of a range as binary strings, as an `IntervalSet` takes them. */
export function boundsOf(range: Exclude<KeyRange, { kind: 'empty' }>): [start: string, end: string] {
  const start = binaryString(range.kind === 'single' ? range.key : range.from);
  if (range.kind === 'single') return [start, `${start}\0`];
  return [start, range.to === undefined ? AFTER_ALL_KEYS : binaryString(range.to)];
}

/** The inverse of `boundsOf`. */
export function intervalBetween(start: string, end: string): KeyInterval {
  const rest = { kind: 'interval', from: fromBinaryString(start) } as const;
  return end === AFTER_ALL_KEYS ? rest : { ...rest, to: fromBinaryString(end) };
}

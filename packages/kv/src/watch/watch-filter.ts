import { binaryString, compareBytes, EMPTY_BYTES } from '@muster/base';
import type { WatchFilter } from '../api/etcd-api.ts';
import type { Event } from '../api/types.ts';
import { AFTER_ALL_KEYS } from '../intervals/interval-set.ts';
import { OBJECT_BYTES } from '../mvcc/history.ts';

/**
 * The keys that one watch covers, ready to be compared: `start` <= key < `end`, as bytes and as binary strings.
 * `kind` 'exact' is a single key; an absent `end` of kind 'range' is "to the end of the keyspace".
 */
export type WatchRange = {
  readonly kind: 'exact' | 'range' | 'empty';
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
  readonly start: string;
  readonly end: string;
};

const ZERO_BYTE = new Uint8Array([0]);

/** etcd's reading of (key, range_end) in a watch: an empty key is `\0`, key >= range_end holds nothing. */
export function watchRange(key: Uint8Array, rangeEnd: Uint8Array = EMPTY_BYTES): WatchRange {
  const from = key.length === 0 ? ZERO_BYTE : key;
  const start = binaryString(from);
  if (rangeEnd.length === 0) return { kind: 'exact', key: from, rangeEnd, start, end: `${start}\0` };
  if (rangeEnd.length === 1 && rangeEnd[0] === 0) {
    return { kind: 'range', key: from, rangeEnd, start, end: AFTER_ALL_KEYS };
  }
  const kind = compareBytes(from, rangeEnd) < 0 ? 'range' : 'empty';
  return { kind, key: from, rangeEnd, start, end: binaryString(rangeEnd) };
}

/** Whether the range holds `key`, given as bytes: no string is made for it. */
export function rangeHolds(range: WatchRange, key: Uint8Array): boolean {
  if (range.kind === 'exact') return compareBytes(range.key, key) === 0;
  if (compareBytes(key, range.key) < 0) return false;
  return range.end === AFTER_ALL_KEYS || compareBytes(key, range.rangeEnd) < 0;
}

/** Selects which of a range's events a watch receives. */
export type WatchEventFilter = {
  readonly noPut: boolean;
  readonly noDelete: boolean;
  readonly prevKv: boolean;
};

export function watchOptions(filters: readonly WatchFilter[] = [], prevKv = false): WatchEventFilter {
  return { noPut: filters.includes('noput'), noDelete: filters.includes('nodelete'), prevKv };
}

export function passesFilters(options: WatchEventFilter, event: Event): boolean {
  return event.type === 'put' ? !options.noPut : !options.noDelete;
}

export function withoutPrevKv(event: Event): Event {
  return event.prevKv === undefined ? event : { type: event.type, kv: event.kv };
}

/** Estimates the memory that an event retains: its keys and values, plus object overhead. */
export function eventBytes(event: Event): number {
  const { kv, prevKv } = event;
  const previous = prevKv === undefined ? 0 : prevKv.key.length + prevKv.value.length + OBJECT_BYTES;
  return kv.key.length + kv.value.length + OBJECT_BYTES + previous;
}

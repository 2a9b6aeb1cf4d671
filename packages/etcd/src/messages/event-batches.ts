/** Helps to encode a batch of very many or very large events in steps. A revision cannot be sent as several batches. */
import type { Steps } from '@muster/base';
import type { Event } from '@muster/kv';
import { ITEM_BYTES, payloadBytes, sum } from './sizes.ts';

/** Events of more than this many bytes are encoded in steps. An ordinary batch from history stays below it. */
const LONG_BYTES = 1024 * 1024;
/** One step encodes events of about this many bytes. */
const PART_BYTES = 256 * 1024;

function bytesOfEvent({ kv, prevKv }: Event): number {
  return ITEM_BYTES + payloadBytes(kv) + (prevKv === undefined ? 0 : ITEM_BYTES + payloadBytes(prevKv));
}

/** Thousands of watches may ask about the same events. */
const knownAsLong = new WeakMap<readonly Event[], boolean>();

/** Whether encoding these events at once would keep the thread from other clients. */
export function areLong(events: readonly Event[]): boolean {
  if (events.length === 1) return false;
  if (events.length * ITEM_BYTES > LONG_BYTES) return true;
  let isLong = knownAsLong.get(events);
  if (isLong === undefined) {
    isLong = sum(events, bytesOfEvent) > LONG_BYTES;
    knownAsLong.set(events, isLong);
  }
  return isLong;
}

/** Estimates the memory of events. */
export const countEventBytes = (events: readonly Event[]): number => sum(events, bytesOfEvent);

const charged = new WeakSet<readonly Event[]>();

/** Returns the bytes to charge to a client while it waits for these events. Only the first of those that share them pays. */
export function chargeForEvents(events: readonly Event[]): number {
  if (charged.has(events)) return 0;
  charged.add(events);
  return countEventBytes(events);
}

/** Returns a function that encodes events, one part in each step. Callers with the same array share work and result. */
export function partEncoder(
  encodePart: (events: readonly Event[], isFirst: boolean) => Buffer,
): (events: readonly Event[]) => Steps<readonly Buffer[]> {
  const progressOf = new WeakMap<readonly Event[], { readonly parts: Buffer[]; next: number }>();
  return function* (events) {
    const progress = progressOf.getOrInsertComputed(events, () => ({ parts: [], next: 0 }));
    while (progress.next < events.length) {
      const first = progress.next;
      let end = first;
      for (let bytes = 0; end < events.length && bytes < PART_BYTES; end++)
        bytes += bytesOfEvent(events[end] as Event);
      progress.parts.push(encodePart(events.slice(first, end), first === 0));
      progress.next = end;
      yield;
    }
    return progress.parts;
  };
}

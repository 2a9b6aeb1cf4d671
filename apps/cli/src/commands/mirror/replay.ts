import { binaryString, TextMap } from '@muster/base';
import type { Event, RequestOp } from '@muster/kv';

/** Returns the last event of each key. One revision can put and delete a key, but a plain transaction cannot. */
export function keepLastPerKey(events: readonly Event[]): Event[] {
  const lastEvents = new TextMap<Event>();
  for (const event of events) lastEvents.set(binaryString(event.kv.key), event);
  return [...lastEvents.values()];
}

/** The request that does to `key` what the event did, without its lease. */
export function toOperation(event: Event, key: Uint8Array): RequestOp {
  if (event.type === 'delete') return { type: 'deleteRange', deleteRange: { key } };
  return { type: 'put', put: { key, value: event.kv.value } };
}

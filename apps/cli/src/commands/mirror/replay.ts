import { binaryString, TextMap } from '@muster/base';
import type { Event, RequestOp } from '@muster/kv';

/** Events in groups of one revision each, as they were committed. */
export function* byRevision(events: readonly Event[]): Generator<readonly Event[]> {
  for (let from = 0; from < events.length; ) {
    const revision = (events[from] as Event).kv.modRevision;
    let to = from + 1;
    while (to < events.length && (events[to] as Event).kv.modRevision === revision) to++;
    yield events.slice(from, to);
    from = to;
  }
}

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

import { binaryString, TextMap } from '@muster/base';
import type { Event, RequestOp } from '@muster/kv';

type Revision = { readonly revision: number; readonly events: readonly Event[] };

/** Events in groups of one revision each, as they were committed. */
export function* byRevision(events: readonly Event[]): Generator<Revision> {
  for (let from = 0; from < events.length; ) {
    const revision = (events[from] as Event).kv.modRevision;
    let to = from + 1;
    while (to < events.length && (events[to] as Event).kv.modRevision === revision) to++;
    yield { revision, events: events.slice(from, to) };
    from = to;
  }
}

type KeyEvents = { readonly first: Event; readonly last: Event };

/** The first and the last event of each key. One revision can put and delete a key, but a plain transaction cannot. */
export function byKey(events: readonly Event[]): KeyEvents[] {
  const keys = new TextMap<KeyEvents>();
  for (const event of events) {
    const key = binaryString(event.kv.key);
    keys.set(key, { first: keys.get(key)?.first ?? event, last: event });
  }
  return [...keys.values()];
}

/** The request that does to `key` what the event did, without its lease. */
export function toOperation(event: Event, key: Uint8Array): RequestOp {
  if (event.type === 'delete') return { type: 'deleteRange', deleteRange: { key } };
  return { type: 'put', put: { key, value: event.kv.value } };
}

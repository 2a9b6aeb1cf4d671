import { binaryString, TextMap } from '@muster/base';
import type { Event, KeyValue } from '@muster/kv';

/**
 * Yields the events with `prevKv` as the state just before each. A transaction can put a key and then delete it,
 * and etcd then reports the state before the whole revision.
 */
export function* chained(events: readonly Event[]): Generator<Event> {
  let puts: TextMap<KeyValue> | undefined;
  for (const [at, event] of events.entries()) {
    const { type, kv } = event;
    const earlier = puts?.get(binaryString(kv.key));
    yield earlier ? { type, kv, prevKv: earlier } : event;
    if (events[at + 1]?.kv.modRevision !== kv.modRevision) puts = undefined;
    else if (type === 'put') (puts ??= new TextMap()).set(binaryString(kv.key), kv);
  }
}

/** Translates a subscription to a service into a range of keys, and the changes of these keys into events about instances. */

import { DEFAULT_NAMESPACE, type ServiceEvent, type ServiceSelection } from '@muster/contract';
import type { Event, KeyValue } from '@muster/kv';
import { instanceMatcher, parseInstanceKey, serviceSpan } from '@muster/services';
import { decodeChange } from '../store/instances.ts';

/** See `Registry.select`. */
export function selectInstances({
  name: service,
  ns = DEFAULT_NAMESPACE,
  calls = false,
  ...filter
}: ServiceSelection) {
  const matches = instanceMatcher(filter);
  const show = (kv: KeyValue | undefined) => {
    const instance = kv && decodeChange(kv, ns);
    return instance && matches(instance) ? instance : undefined;
  };
  const toEvent = ({ type, kv, prevKv }: Event): ServiceEvent | undefined => {
    const prev = show(prevKv);
    const instance = type === 'put' ? show(kv) : undefined;
    if (instance) return prev ? { type: 'put', instance, prev } : { type: 'put', instance };
    // If the previous value was compacted, the delete is sent anyway, because a redundant delete is harmless.
    const isNew = type === 'put' && kv.version === 1;
    // A caller gets a delete even for a new instance outside its filter, because it may still keep an earlier registration as a suspect.
    if (!prev && (isNew ? !calls : prevKv)) return undefined;
    const name = parseInstanceKey(kv.key, ns);
    const filtered = type === 'put' && { filtered: true };
    return (
      name && { type: 'delete', ...name, modRevision: kv.modRevision, ...filtered, ...(prev && { prev }) }
    );
  };
  const shape = JSON.stringify([ns, calls, filter]);
  return { query: { ns, service, filter }, span: serviceSpan(ns, service), shape, toEvent };
}

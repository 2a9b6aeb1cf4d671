/** Defines which keys a subscription covers, and how its items and events are serialized. */
import { DEFAULT_NAMESPACE, type Instance, type KvSelection, type ServiceSelection } from '@muster/contract';
import type { Event, KeyValue, WatchFilter } from '@muster/kv';
import { type InstanceFilter, instanceName, instanceOf, matchesFilter, serviceSpan } from '@muster/registry';
import { entryOf, keyName } from '../entries.ts';
import { type KeySpan, spanOf } from '../keys.ts';

/** Selections with equal `span`, `filters` and `prevKv` share the store's event batches. */
export type Selection = {
  readonly span: KeySpan;
  readonly filters: readonly WatchFilter[];
  readonly prevKv: boolean;
  /** The client has not asked for the previous values, so it cannot do without them if they are too large. */
  readonly isPrevKvImplied: boolean;
  /** Snapshots omit the values. */
  readonly keysOnly: boolean;
  /** A cache key: selections with the same shape serialize a batch identically. */
  readonly shape: string;
  /** Both methods return JSON text, or `undefined` if the entry is filtered out. */
  item(kv: KeyValue): string | undefined;
  event(event: Event): string | undefined;
};

export function kvSelection(from: KvSelection): Selection {
  const keysOnly = from.keysOnly === true;
  const prevKv = from.prevKv === true;
  return {
    span: spanOf(from),
    filters: filtersOf(from.only),
    prevKv,
    isPrevKvImplied: false,
    keysOnly,
    shape: `${keysOnly ? 'keys' : 'kv'} ${prevKv}`,
    item: (kv) => JSON.stringify(entryOf(kv, 'auto', keysOnly)),
    event: (event) => kvEvent(event, keysOnly),
  };
}

function filtersOf(only: KvSelection['only']): WatchFilter[] {
  if (!only) return [];
  const filters: WatchFilter[] = [];
  if (!only.includes('put')) filters.push('noput');
  if (!only.includes('delete')) filters.push('nodelete');
  return filters;
}

function kvEvent({ type, kv, prevKv }: Event, keysOnly: boolean): string {
  const prev = prevKv ? { prev: entryOf(prevKv, 'auto', keysOnly) } : {};
  if (type === 'put') return JSON.stringify({ type, entry: entryOf(kv, 'auto', keysOnly), ...prev });
  return JSON.stringify({ type, ...keyName(kv.key), modRevision: kv.modRevision, ...prev });
}

/** Selects instances by filter. One that stops matching is reported as a delete with `filtered: true`. */
export function serviceSelection(from: ServiceSelection): Selection {
  const ns = from.ns ?? DEFAULT_NAMESPACE;
  const { name: _, ns: __, ...filter } = from;
  const matches = (instance: Instance | undefined): boolean =>
    instance !== undefined && matchesFilter(instance, filter as InstanceFilter);
  const shown = (kv: KeyValue | undefined): string | undefined => {
    const known = kv && decodedOnce(kv, ns);
    return known && matches(known.instance) ? (known.text ??= JSON.stringify(known.instance)) : undefined;
  };
  return {
    span: serviceSpan(ns, from.name),
    filters: [],
    prevKv: true,
    isPrevKvImplied: true,
    keysOnly: false,
    shape: `service ${JSON.stringify([ns, filter])}`,
    item: (kv) => {
      const instance = instanceOf(kv, ns);
      return matches(instance) ? JSON.stringify(instance) : undefined;
    },
    event: (event) => serviceEvent(event, ns, shown, from.calls === true),
  };
}

type Decoded = { readonly instance: Instance | undefined; text?: string };

/** A member hands the same entries to all watches, so a change is parsed once for all filters. */
const decoded = new WeakMap<KeyValue, Decoded>();

function decodedOnce(kv: KeyValue, ns: string): Decoded {
  let known = decoded.get(kv);
  if (!known) decoded.set(kv, (known = { instance: instanceOf(kv, ns) }));
  return known;
}

/** `shown` returns an instance's JSON text if it passes the filter. */
function serviceEvent(
  { type, kv, prevKv }: Event,
  ns: string,
  shown: (kv: KeyValue | undefined) => string | undefined,
  isForCaller: boolean,
): string | undefined {
  const before = shown(prevKv);
  const prev = before ? `,"prev":${before}` : '';
  const now = type === 'put' ? shown(kv) : undefined;
  if (now) return `{"type":"put","instance":${now}${prev}}`;
  // If the previous value was compacted, the delete is sent anyway: a redundant one is harmless.
  const isNew = type === 'put' && kv.version === 1;
  // A caller may still keep an earlier registration of a new instance as a suspect.
  if (!before && (isNew ? !isForCaller : prevKv)) return undefined;
  const name = instanceName(kv.key, ns);
  if (!name) return undefined;
  const filtered = type === 'put' ? { filtered: true } : {};
  const head = JSON.stringify({ type: 'delete', ...name, modRevision: kv.modRevision, ...filtered });
  return `${head.slice(0, -1)}${prev}}`;
}

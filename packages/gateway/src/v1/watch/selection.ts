/** Defines which keys a subscription covers, and how its items and events are serialized. */
import {
  DEFAULT_NAMESPACE,
  type Instance,
  type InstanceFilter,
  type KvSelection,
  type ServiceSelection,
} from '@muster/contract';
import type { Event, KeyValue, WatchFilter } from '@muster/kv';
import { changedInstance, instanceMatcher, instanceName, serviceSpan } from '@muster/registry';
import { keyName, toEntry } from '../json/kv-entries.ts';
import { type KeySpan, toKeySpan } from '../params/keys.ts';

export type InstanceItems = {
  readonly ns: string;
  readonly service: string;
  readonly filter: InstanceFilter;
};

/** Selections with equal `span`, `filters` and `prevKv` share the store's event batches. */
export type Selection = {
  readonly span: KeySpan;
  readonly filters: readonly WatchFilter[];
  readonly prevKv: boolean;
  /** The client has not asked for the previous values, so it cannot do without them if they are too large. */
  readonly isPrevKvImplied: boolean;
  /** Snapshots of instances come from the catalog, and those of keys from the store. */
  readonly items: InstanceItems | { readonly keysOnly: boolean };
  /** A cache key: selections with the same shape serialize a batch identically. */
  readonly shape: string;
  /** Returns JSON text, or `undefined` if the event is filtered out. */
  event(event: Event): string | undefined;
};

export function kvSelection(from: KvSelection): Selection {
  const keysOnly = from.keysOnly === true;
  const prevKv = from.prevKv === true;
  return {
    span: toKeySpan(from),
    filters: toFilters(from.only),
    prevKv,
    isPrevKvImplied: false,
    items: { keysOnly },
    shape: `${keysOnly ? 'keys' : 'kv'} ${prevKv}`,
    event: (event) => kvEvent(event, keysOnly),
  };
}

function toFilters(only: KvSelection['only']): WatchFilter[] {
  if (!only) return [];
  const filters: WatchFilter[] = [];
  if (!only.includes('put')) filters.push('noput');
  if (!only.includes('delete')) filters.push('nodelete');
  return filters;
}

function kvEvent({ type, kv, prevKv }: Event, keysOnly: boolean): string {
  const prev = prevKv ? { prev: toEntry(prevKv, 'auto', keysOnly) } : {};
  if (type === 'put') return JSON.stringify({ type, entry: toEntry(kv, 'auto', keysOnly), ...prev });
  return JSON.stringify({ type, ...keyName(kv.key), modRevision: kv.modRevision, ...prev });
}

/** Selects instances by filter. One that stops matching is reported as a delete with `filtered: true`. */
export function serviceSelection(from: ServiceSelection): Selection {
  const ns = from.ns ?? DEFAULT_NAMESPACE;
  const { name: _, ns: __, calls = false, ...filter } = from;
  const matches = instanceMatcher(filter);
  const shown = (kv: KeyValue | undefined): string | undefined => {
    const instance = kv && changedInstance(kv, ns);
    return kv && instance && matches(instance) ? textOnce(kv, instance) : undefined;
  };
  return {
    span: serviceSpan(ns, from.name),
    filters: [],
    prevKv: true,
    isPrevKvImplied: true,
    items: { ns, service: from.name, filter },
    shape: `service ${JSON.stringify([ns, calls, filter])}`,
    event: (event) => serviceEvent(event, ns, shown, calls),
  };
}

/** A member hands the same entries to all watches, so a change is serialized once for all filters. */
const texts = new WeakMap<KeyValue, string>();

function textOnce(kv: KeyValue, instance: Instance): string {
  let text = texts.get(kv);
  if (text === undefined) texts.set(kv, (text = JSON.stringify(instance)));
  return text;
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

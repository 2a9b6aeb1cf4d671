/** Defines which keys a subscription covers, and how its items and events are serialized. */
import { setRecent } from '@muster/base';
import type { Instance, KvSelection, ServiceEvent, ServiceSelection } from '@muster/contract';
import type { Event, WatchFilter } from '@muster/kv';
import type { InstanceQuery, Registry } from '@muster/registry';
import { keyName, toEntry } from '../json/kv-entries.ts';
import { type KeySpan, toKeySpan } from '../params/keys.ts';

/** Selections with equal `span`, `filters` and `prevKv` share the store's event batches. */
export type FeedSelection = {
  readonly span: KeySpan;
  readonly filters: readonly WatchFilter[];
  readonly prevKv: boolean;
  /** Snapshots of instances come from the catalog, and those of keys from the store. */
  readonly items: InstanceQuery | { readonly keysOnly: boolean };
  /** A cache key: selections with the same shape serialize a batch identically. */
  readonly shape: string;
  /** Returns JSON text, or `undefined` if the event is filtered out. With `isBrief`, an instance comes without `prev`. */
  event(event: Event, isBrief?: boolean): string | undefined;
};

export function kvSelection(from: KvSelection): FeedSelection {
  const keysOnly = from.keysOnly === true;
  const prevKv = from.prevKv === true;
  return {
    span: toKeySpan(from),
    filters: toFilters(from.only),
    prevKv,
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

/** The callers of a service mostly select alike, and then share one object. Only short selections are kept. */
const recent = new Map<string, FeedSelection>();
const RECENT_MAX = 4096;
const RECENT_CHARS_MAX = 256;

/** Serializes the events that the registry reports for a selection of instances. */
export function serviceSelection(registry: Registry, from: ServiceSelection): FeedSelection {
  const text = JSON.stringify(from);
  const selection = recent.get(text) ?? buildServiceSelection(registry, from);
  if (text.length <= RECENT_CHARS_MAX) setRecent(recent, text, selection, RECENT_MAX);
  return selection;
}

function buildServiceSelection(registry: Registry, from: ServiceSelection): FeedSelection {
  const { span, query, shape, toEvent } = registry.select(from);
  return {
    span,
    filters: [],
    prevKv: true,
    items: query,
    shape: `service ${shape}`,
    event: (event, isBrief) => encodeServiceEvent(toEvent(event), isBrief),
  };
}

/** All watches share the instances of a change, so each is serialized once for all filters. */
const texts = new WeakMap<Instance, string>();

function encodeOnce(instance: Instance): string {
  let text = texts.get(instance);
  if (text === undefined) {
    text = JSON.stringify(instance);
    texts.set(instance, text);
  }
  return text;
}

function encodeServiceEvent(event: ServiceEvent | undefined, isBrief = false): string | undefined {
  if (event === undefined) return undefined;
  const prev = event.prev && !isBrief ? `,"prev":${encodeOnce(event.prev)}` : '';
  if (event.type === 'put') return `{"type":"put","instance":${encodeOnce(event.instance)}${prev}}`;
  return `${JSON.stringify({ ...event, prev: undefined }).slice(0, -1)}${prev}}`;
}

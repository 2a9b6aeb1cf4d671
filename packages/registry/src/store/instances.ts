/** The keys and stored documents of instances, and filters over them. */
import { type Clock, prefixEnd, utf8, utf8TextOrUndefined } from '@muster/base';
import {
  type Heartbeat,
  type Instance,
  type InstanceOverride,
  type InstancePut,
  instanceOfKey,
  namingTarget,
  OVERRIDE_SUFFIX,
  type StoredInstance,
  servicesPrefix,
  shownInstance,
} from '@muster/contract';
import type { KeyValue } from '@muster/kv';

/** Names an instance by its namespace, service and id. */
export type InstanceId = { readonly ns: string; readonly service: string; readonly id: string };

/** The key of an instance's document. */
export function instanceKey({ ns, service, id }: InstanceId): Uint8Array {
  return utf8(`${servicesPrefix(ns, service)}${id}`);
}

/** The key that keeps an operator's override, even while the instance is not registered. */
export function overrideKey({ ns, service, id }: InstanceId): Uint8Array {
  return instanceKey({ ns, service, id: `${id}${OVERRIDE_SUFFIX}` });
}

/** The key range of one service, or of the whole namespace if `service` is `*`. */
export function serviceSpan(ns: string, service: string): { key: Uint8Array; rangeEnd: Uint8Array } {
  const key = utf8(servicesPrefix(ns, service === '*' ? undefined : service));
  return { key, rangeEnd: prefixEnd(key) };
}

const NOT_COPIED = new Set(['leaseId', 'ttl', 'status', 'health', 'etcdNaming']);

/** Builds the document to store. It keeps the override and the registration time of `before`. */
export function storedFromPut(
  name: InstanceId,
  put: InstancePut,
  ttlSeconds: number,
  before: StoredInstance | undefined,
  nowMs: number,
): StoredInstance {
  const stored: Record<string, unknown> = {};
  for (const field in put) if (!NOT_COPIED.has(field)) stored[field] = put[field as keyof InstancePut];
  const target = namingTarget(name, put.etcdNaming);
  if (target !== undefined) stored.etcdNaming = target;
  stored.status = put.status ?? 'up';
  stored.health = put.health ?? 'unknown';
  stored.ttl = ttlSeconds;
  stored.registeredAt = before?.registeredAt ?? new Date(nowMs).toISOString();
  if (before?.override) stored.override = before.override;
  return stored as StoredInstance;
}

/** Every write stays in the history and wakes every subscriber, whereas a load differs at every heartbeat. */
const LOAD_EVERY_MS = 60_000;
const LOAD_TOLERANCE = 0.1;

/** Returns the fields that a heartbeat changes, or `undefined` if it is not worth a write. */
export function heartbeatChanges(
  { health, load }: Heartbeat,
  before: StoredInstance,
  clock: Clock,
): Partial<StoredInstance> | undefined {
  const news = health === undefined || health === before.health ? undefined : { health };
  if (load === undefined) return news;
  const nowMs = clock.wallMs();
  // The time may come from a server whose clock is ahead.
  const isRecent = Math.abs(nowMs - Date.parse(before.loadReportedAt ?? '')) < LOAD_EVERY_MS;
  const isSimilar = before.load !== undefined && Math.abs(load - before.load) <= LOAD_TOLERANCE * before.load;
  if (news === undefined && (isRecent || isSimilar)) return undefined;
  return { ...news, load, loadReportedAt: new Date(nowMs).toISOString() };
}

/** An absent override equals an empty one. */
export function isSameOverride(a: InstanceOverride = {}, b: InstanceOverride = {}): boolean {
  return a.status === b.status && a.weight === b.weight && JSON.stringify(a.tags) === JSON.stringify(b.tags);
}

export function encodeStored(stored: StoredInstance | InstanceOverride): Uint8Array {
  return utf8(JSON.stringify(stored));
}

/** Returns `undefined` unless the key is that of an instance in `ns`. */
export function instanceName(key: Uint8Array, ns: string): Omit<InstanceId, 'ns'> | undefined {
  const name = instanceOfKey(utf8TextOrUndefined(key) ?? '');
  return name?.namespace === ns ? { service: name.service, id: name.id } : undefined;
}

/** Returns `undefined` unless the key is that of an override in `ns`. */
export function overrideName(key: Uint8Array, ns: string): Omit<InstanceId, 'ns'> | undefined {
  const text = utf8TextOrUndefined(key);
  return text?.endsWith(OVERRIDE_SUFFIX)
    ? instanceName(utf8(text.slice(0, -OVERRIDE_SUFFIX.length)), ns)
    : undefined;
}

/** Parses an instance as clients see it. Returns `undefined` unless the key is that of an instance in `ns`. */
export function instanceOf(kv: KeyValue, ns: string): Instance | undefined {
  const name = instanceName(kv.key, ns);
  return name && shownInstance(name, kv);
}

/** The store hands the same objects to all watches. */
const changes = new WeakMap<KeyValue, Instance | undefined>();

/** Like `instanceOf`, for the key of a watch's event. The catalog and all subscribers share the result. */
export function changedInstance(kv: KeyValue, ns: string): Instance | undefined {
  if (!changes.has(kv)) changes.set(kv, instanceOf(kv, ns));
  return changes.get(kv);
}

export type InstanceFilter = {
  readonly status?: readonly string[];
  readonly health?: readonly string[];
  readonly zone?: string;
  readonly version?: string;
  readonly tag?: readonly string[];
  readonly metadata?: Readonly<Record<string, string>>;
};

/** Whether the instance meets every condition that the filter has. */
export function matchesFilter(instance: Instance, filter: InstanceFilter): boolean {
  if (filter.status && !filter.status.includes(instance.status)) return false;
  if (filter.health && !filter.health.includes(instance.health)) return false;
  if (filter.zone !== undefined && instance.zone !== filter.zone) return false;
  if (filter.version !== undefined && !matchesVersion(instance.version, filter.version)) return false;
  if (filter.tag && !filter.tag.every((tag) => instance.tags.includes(tag))) return false;
  const { metadata } = filter;
  return !metadata || Object.entries(metadata).every(([name, value]) => instance.metadata[name] === value);
}

/**
 * Matches exactly, except that `^2.1` matches every release with major 2 from 2.1 on. As in npm, a prerelease matches
 * only a range that names a prerelease of the same numbers.
 */
export function matchesVersion(version: string | undefined, wanted: string): boolean {
  if (version === undefined) return false;
  if (!wanted.startsWith('^')) return version === wanted;
  const least = partsOf(wanted.slice(1));
  const actual = partsOf(version);
  if (!least || !actual || actual.numbers[0] !== least.numbers[0]) return false;
  for (let i = 1; i < Math.max(least.numbers.length, actual.numbers.length); i++) {
    const difference = (actual.numbers[i] ?? 0) - (least.numbers[i] ?? 0);
    if (difference !== 0) return difference > 0 && !actual.pre;
  }
  return !actual.pre || (least.pre !== undefined && !isEarlier(actual.pre, least.pre));
}

/** Parses `v2.1.3-rc.1+build` as the numbers `[2, 1, 3]` and the prerelease `['rc', '1']`. */
function partsOf(version: string): { numbers: number[]; pre: string[] | undefined } | undefined {
  const [, numbers, pre] = /^v?(\d{1,9}(?:\.\d{1,9}){0,3})(?:-([^+]{1,64}))?/.exec(version) ?? [];
  return numbers === undefined
    ? undefined
    : { numbers: numbers.split('.').map(Number), pre: pre?.split('.') };
}

/** Orders prereleases as semver does: part by part, with numbers by value and before words. */
function isEarlier(a: readonly string[], b: readonly string[]): boolean {
  const at = b.findIndex((part, i) => part !== a[i]);
  if (at < 0) return false;
  const ordered = (part = '') => (/^\d+$/.test(part) ? ` ${part.padStart(64, '0')}` : part);
  return ordered(a[at]) < ordered(b[at]);
}

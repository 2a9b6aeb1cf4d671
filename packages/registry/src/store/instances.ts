/** Builds, changes and compares the stored documents of instances. */

import { isDeepStrictEqual } from 'node:util';
import { type Clock, equalBytes, utf8 } from '@muster/base';
import {
  type Heartbeat,
  type Instance,
  type InstanceOverride,
  type InstancePut,
  parseSeconds,
} from '@muster/contract';
import type { EtcdApi, EtcdCallOptions, KeyValue } from '@muster/kv';
import {
  type Author,
  decodeAuthor,
  decodeInstance,
  decodeStored,
  decodeWithAuthor,
  hasAddress,
  hideHeaders,
  type StoredInstance,
  serviceSpan,
  wantsCalls,
  withMembers,
} from '@muster/services';

/** Names the services to read. */
export type CatalogQuery = {
  readonly ns: string;
  /** A name, or a prefix such as `payments-*`. */
  readonly service: string;
  /** Accepts the state of the member that is asked, which needs no leader and may be stale. */
  readonly serializable?: boolean;
};

/** Rejects unless the caller may read the service, and otherwise gives the store's revision. It reads no keys. */
export function checkAccess(
  api: EtcdApi,
  { ns, service, serializable = false }: CatalogQuery,
  call: EtcdCallOptions,
) {
  const { key, rangeEnd } = serviceSpan(ns, service);
  return api.range({ key, rangeEnd, serializable, countOnly: true, uncounted: true }, call);
}

const NOT_COPIED = new Set([
  'leaseId',
  'ttl',
  'status',
  'health',
  'permanent',
  'warmup',
  'loadProbes',
  'lane',
]);

/**
 * Builds the document to store. The document keeps the override and the registration time of `before`, and also the verdict if the
 * address is unchanged. It lacks the values of a check's headers.
 */
export function buildDocument(
  put: InstancePut,
  ttlSeconds: number,
  before: StoredInstance | undefined,
  nowMs: number,
): StoredInstance {
  const stored: Record<string, unknown> = {};
  for (const field in put) if (!NOT_COPIED.has(field)) stored[field] = put[field as keyof InstancePut];
  stored.status = put.status ?? 'up';
  stored.health = put.health ?? 'unknown';
  if (put.permanent) stored.permanent = true;
  else stored.ttl = ttlSeconds;
  if (put.loadProbes) stored.loadProbes = true;
  if (put.warmup !== undefined) stored.warmup = parseSeconds(put.warmup);
  stored.registeredAt = before?.registeredAt ?? new Date(nowMs).toISOString();
  if (put.check) stored.check = hideHeaders(put.check);
  if (before?.override) stored.override = before.override;
  if (put.check && before?.verdict && isAt(put, before)) stored.verdict = before.verdict;
  return stored as StoredInstance;
}

/**
 * Returns `servingSince` for a document with a `warmup`. Slow start begins whenever the instance begins to get calls. A document
 * that was registered without an address gets the time too, because its `registeredAt` says nothing of how long it has served.
 * `before` is the former document of the same owner.
 */
export function trackServing(
  before: StoredInstance | undefined,
  after: StoredInstance,
  clock: Clock,
): Pick<StoredInstance, 'servingSince'> {
  const isLate = before && (!hasAddress(before) || (before.servingSince && before.warmup === undefined));
  if (after.warmup === undefined && !isLate) return {};

  const begins = wantsCalls(after) && !(before && wantsCalls(before));
  const servingSince = begins ? new Date(clock.wallMs()).toISOString() : before?.servingSince;
  return servingSince === undefined ? {} : { servingSince };
}

/** Sets fields of the stored document `value`, which decodes to `before`, as `withMembers` does. */
export function updateDocument(
  value: Uint8Array,
  before: StoredInstance,
  members: Parameters<typeof withMembers>[1],
  clock: Clock,
  author?: Author,
): Uint8Array {
  const after = { ...before, ...members } as StoredInstance;
  return withMembers(value, { ...members, ...trackServing(before, after, clock) }, author);
}

const AUTHOR_MEMBER = Buffer.from('"changedBy":');

/** Works like `decodeAuthor`, but does not parse a document that names no author. */
export function findAuthor(value: Uint8Array): Author | undefined {
  const bytes = Buffer.from(value.buffer, value.byteOffset, value.length);
  return bytes.includes(AUTHOR_MEMBER) ? decodeAuthor(value) : undefined;
}

/** Whether a registration names the address that is stored. */
export function isAt(
  put: Pick<InstancePut, 'url' | 'address' | 'port'>,
  before: StoredInstance | undefined,
): boolean {
  return put.url === before?.url && put.address === before?.address && put.port === before?.port;
}

/** Whether storing `value` would change nothing but the `loginId`. A verdict and a user's file may have put the members in another order. */
export function isSameDocument(kv: KeyValue, value: Uint8Array, listed: StoredInstance | undefined): boolean {
  if (equalBytes(kv.value, value)) return true;
  if (!listed) return false;

  const own = withoutLoginId(listed);
  const mayDifferInForm = Boolean(own.check ?? own.permanent ?? listed.loginId ?? findAuthor(kv.value));
  return mayDifferInForm && isDeepStrictEqual(own, withoutLoginId(decodeStored(value) ?? {}));
}

const withoutLoginId = ({ loginId: _, ...others }: Partial<StoredInstance>) => others;

/** A changed load alone is written at most this often. A load differs at every heartbeat, and every write wakes every subscriber. */
const LOAD_EVERY_MS = 60_000;
const LOAD_TOLERANCE = 0.1;

/** Returns the fields that a heartbeat changes, or `undefined` if it is not worth a write. */
export function diffHeartbeat(
  { health, healthReason, load }: Heartbeat,
  before: StoredInstance,
  clock: Clock,
): Parameters<typeof withMembers>[1] | undefined {
  const news = health === undefined || health === before.health ? undefined : { health, healthReason };
  if (load === undefined) return news;
  const nowMs = clock.wallMs();
  // The time may come from a server whose clock is ahead.
  const isRecent = Math.abs(nowMs - Date.parse(before.loadReportedAt ?? '')) < LOAD_EVERY_MS;
  const isSimilar = before.load !== undefined && Math.abs(load - before.load) <= LOAD_TOLERANCE * before.load;
  if (news === undefined && (isRecent || isSimilar)) return undefined;
  return { ...news, load, loadReportedAt: new Date(nowMs).toISOString() };
}

/** Compares two overrides. An absent override equals an empty override. */
export function isSameOverride(a: InstanceOverride = {}, b: InstanceOverride = {}): boolean {
  const encode = ({ status, weight, tags, reason }: InstanceOverride) =>
    JSON.stringify([status, weight, tags, reason]);
  return encode(a) === encode(b);
}

export function encodeStored(
  stored: (StoredInstance & { changedBy?: Author }) | InstanceOverride,
): Uint8Array {
  return utf8(JSON.stringify(stored));
}

/** The decoded instances of events. The store hands the same objects to all watches, so each is decoded once. */
const changes = new WeakMap<KeyValue, Instance | undefined>();

/** Like `decodeInstance`, for the key of a watch's event. The catalog and all subscribers share the result. */
export function decodeChange(kv: KeyValue, ns: string): Instance | undefined {
  if (!changes.has(kv))
    changes.set(
      kv,
      decodeInstance(kv, ns, (value) => decodeDocument(value).stored),
    );
  return changes.get(kv);
}

const documents = new WeakMap<Uint8Array, ReturnType<typeof decodeWithAuthor>>();

/** Like `decodeWithAuthor`, for a value in a watch's event. The recorder of events shares the result with `decodeChange`. */
export function decodeDocument(value: Uint8Array) {
  const document = documents.get(value) ?? decodeWithAuthor(value);
  documents.set(value, document);
  return document;
}

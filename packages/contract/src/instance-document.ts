/** The JSON document under an instance's key, and its conversion to an `Instance`. */
import { createObject, HASHED_CHARS_MAX, utf8, utf8TextOrUndefined } from '@muster/base';
import { KvError } from './errors.ts';
import { parseAnyNames, parseExactJson } from './exact-json.ts';
import { NO_VERDICT, parseCheck, parseVerdict, type StoredCheck } from './health-check.ts';
import { isHarmless, isInstanceHost, isInstanceUrl } from './instance-address.ts';
import { passedBound } from './json-bounds.ts';
import { idToHex } from './json-codec.ts';
import {
  INSTANCE_HEALTHS,
  INSTANCE_STATUSES,
  type Instance,
  type InstanceHealth,
  type InstanceOverride,
  type InstanceStatus,
  type Verdict,
} from './resources.ts';
import { isOriginName } from './service-keys.ts';

export const WEIGHT_MAX = 1_000_000;
/** No ttl or warm-up is longer. */
export const DAY_SECONDS = 86_400;
/** The largest registration has about 300 parts. Every reader of a service parses its documents, so they are bounded. */
export const DOCUMENT_BOUNDS = { depth: 64, parts: 4096 };
/** A registration has the same limit. Parsing a much longer host name would block the thread. */
const LOCATION_CHARS_MAX = 2048;

/** The fields that the instance registered, with an operator's overrides kept separately. */
export type StoredInstance = {
  url?: string;
  address?: string;
  port?: number;
  version?: string;
  zone?: string;
  weight?: number;
  tags?: string[];
  metadata?: Record<string, string>;
  status: InstanceStatus;
  health: InstanceHealth;
  healthReason?: string;
  load?: number;
  /** When a heartbeat brought `load`, as an ISO 8601 timestamp. */
  loadReportedAt?: string;
  loadProbes?: true;
  /** Seconds. */
  warmup?: number;
  /** When an instance with a `warmup` last began to get calls, as an ISO 8601 timestamp. */
  servingSince?: string;
  /** Seconds. */
  ttl?: number;
  /** An ISO 8601 timestamp. */
  registeredAt?: string;
  override?: InstanceOverride;
  /** It was registered without a lease. */
  permanent?: true;
  /** The importer of this name has written it. */
  origin?: string;
  /** It runs in another cluster. */
  cluster?: string;
  check?: StoredCheck;
  /** Only the prober changes this, whereas `health` is what the owner reports. */
  verdict?: Verdict;
};

/** The member `changedBy` of a document says who has made its latest change. Only events show it. */
export type Author = {
  readonly action: 'register' | 'override' | 'deregister' | 'rules';
  /** The revision of the document that was replaced, or 0. With any other, a direct write has only copied this member. */
  readonly replaces: number;
  readonly user?: string | undefined;
  readonly address?: string | undefined;
  readonly reason?: string | undefined;
};

/** The parts of a stored key-value pair that are needed here. */
type StoredValue = {
  readonly value: Uint8Array;
  readonly lease: bigint;
  readonly createRevision: number;
  readonly modRevision: number;
};

/**
 * Returns what applies in place of the owner's fields: the override, and what follows from a check. An operator's `up`
 * does not apply while the owner is shutting down.
 */
export function computeEffectiveFields(
  own: Partial<StoredInstance>,
): Omit<InstanceOverride, 'reason'> & { health?: InstanceHealth } {
  const { reason: _, ...override } = own.override ?? {};
  const set: InstanceOverride =
    own.status === 'draining' && override.status === 'up' ? { ...override, status: 'draining' } : override;
  if (own.check === undefined) return set;
  const { health, hasPassed } = own.verdict ?? NO_VERDICT;
  const isOwnWorse = own.health === 'critical' || (own.health === 'warning' && health !== 'critical');
  // The SDK calls critical instances if no other is left, but none that is starting.
  const isStarting = !hasPassed && (set.status ?? own.status) === 'up';
  return { ...set, ...(!isOwnWorse && { health }), ...(isStarting && { status: 'starting' }) };
}

/** Returns the instance as clients see it: the operator's overrides win over the registered fields. */
export function shownInstance(
  { service, id }: { readonly service: string; readonly id: string },
  kv: StoredValue,
): Instance {
  const stored = decodeStored(kv.value);
  const own: StoredInstance = stored ?? { status: 'down', health: 'unknown' };
  const { address, port, override } = own;
  // Spreads would give each instance a shape of its own, and a server keeps very many of them.
  const shown: Partial<Instance> = { service, id };
  // An instance that gave only an address and a port is assumed to speak HTTP.
  if (address !== undefined && port !== undefined)
    shown.url = `http://${address.includes(':') ? `[${address}]` : address}:${port}`;
  Object.assign(shown, own, computeEffectiveFields(own));
  shown.weight ??= 1;
  shown.tags ??= [];
  shown.metadata ??= {};
  if (override && Object.keys(override).length === 0) delete shown.override;
  if (!stored) shown.malformed = true;
  if (own.check) shown.verdict ??= NO_VERDICT;
  if (kv.lease !== 0n) shown.leaseId = idToHex(kv.lease);
  if (kv.lease !== 0n && own.permanent) delete shown.permanent;
  shown.createRevision = kv.createRevision;
  shown.modRevision = kv.modRevision;
  return shown as Instance;
}

/**
 * Sets fields of a stored document, or removes those given as `undefined`. `decodeStored` must accept it. Throws CONFLICT
 * if it would not accept the result.
 */
export function withMembers(
  value: Uint8Array,
  members: { readonly [Name in keyof StoredInstance]?: StoredInstance[Name] | undefined },
  changedBy?: Author,
): Uint8Array {
  const own = parseExactJson(documentText(value) as string) as object;
  const changed = utf8(JSON.stringify({ ...own, ...members, changedBy }));
  if (!passedBound(changed, DOCUMENT_BOUNDS)) return changed;
  const detail = `the instance's document would have more than ${DOCUMENT_BOUNDS.parts} parts: replace it with PUT`;
  throw new KvError('CONFLICT', { detail });
}

export function decodeOverride(value: Uint8Array): InstanceOverride {
  const parsed = parsedObject(value);
  return parsed === undefined ? {} : cleanOverride(parsed);
}

/** Returns the `changedBy` of a document, if it has one. */
export function decodeAuthor(value: Uint8Array): Author | undefined {
  const { changedBy } = parsedObject(value) ?? {};
  if (!isObject(changedBy) || typeof changedBy.replaces !== 'number') return undefined;
  const action = (['register', 'override', 'deregister', 'rules'] as const).find(
    (one) => one === changedBy.action,
  );
  const [user, address, reason] = [changedBy.user, changedBy.address, changedBy.reason].map((text) =>
    isReason(text) ? text : undefined,
  );
  return action && { action, replaces: changedBy.replaces, user, address, reason };
}

/** Returns `undefined` unless the value is a JSON object within `DOCUMENT_BOUNDS`: a client may write anything there. */
export function decodeStored(value: Uint8Array): StoredInstance | undefined {
  const parsed = parsedObject(value);
  return parsed && cleaned(parsed);
}

function documentText(value: Uint8Array): string | undefined {
  return passedBound(value, DOCUMENT_BOUNDS) ? undefined : utf8TextOrUndefined(value);
}

function parsedObject(value: Uint8Array): Record<string, unknown> | undefined {
  const text = documentText(value);
  if (text === undefined) return undefined;
  let parsed: unknown;
  try {
    parsed = parseAnyNames(replaceLoneSurrogates(text));
  } catch {
    return undefined;
  }
  return isObject(parsed) ? parsed : undefined;
}

/** Matches a surrogate pair, half of one, or an escaped backslash, which must not pass for the start of either. */
const ESCAPE = /\\ud[89ab][\da-f]{2}\\ud[c-f][\da-f]{2}|(\\ud[89a-f][\da-f]{2})|\\\\/gi;

/** A direct write bypasses validation, and strict parsers such as jq refuse a whole list for one half of a surrogate pair. */
function replaceLoneSurrogates(json: string): string {
  return /\\ud/i.test(json) ? json.replace(ESCAPE, (all, half) => (half ? '\\ufffd' : all)) : json;
}

/** This is the shape of a time in RFC 3339. */
const DATE_TIME = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)$/i;

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/**
 * Drops fields of the wrong type and unsafe addresses, because the result must match its schema and may end up in
 * command lines.
 */
function cleaned(from: Record<string, unknown>): StoredInstance {
  const { override, url, address, port, ttl, load, version, zone, registeredAt, loadReportedAt } = from;
  const hasUrl = url !== '' && isLocation(url);
  const hasAddress = isLocation(address);
  // Nobody can call an instance whose URL is invalid. If the URL is dropped, address and port make one.
  const isAddressBad = () => (hasAddress ? Boolean(port) && !isInstanceHost(address) : Boolean(url));
  const isUncallable = hasUrl ? !isInstanceUrl(url) : isAddressBad();
  const isFutile = isUncallable && isObject(override) && override.status === 'up';
  const own = mutable(from);
  const health = INSTANCE_HEALTHS.find((h) => h === from.health);
  const check = isObject(from.check) ? parseCheck(from.check) : undefined;
  // Each of these can keep calls away, which a writer of `DOWN` or `"0"` has probably meant.
  const isMisstated =
    isLost(from.status, own.status) ||
    isLost(from.weight, own.weight) ||
    isLost(from.health, health) ||
    Array.isArray(check);
  // Every heartbeat comes here, and assignments are several times as fast as conditional spreads.
  const stored: Partial<StoredInstance> = {};
  if (isLabel(version)) stored.version = version;
  if (isLabel(zone)) stored.zone = zone;
  if (hasUrl) stored.url = url;
  if (hasAddress) stored.address = address;
  if (isWithin(port, 1, 65_535) && Number.isInteger(port)) stored.port = port;
  if (Number.isInteger(ttl) && (ttl as number) > 0) stored.ttl = ttl as number;
  if (isTime(registeredAt)) stored.registeredAt = registeredAt;
  if (isWithin(load, 0, Number.MAX_VALUE)) stored.load = load;
  if (isTime(loadReportedAt)) stored.loadReportedAt = loadReportedAt;
  if (isReason(from.healthReason)) stored.healthReason = from.healthReason;
  if (from.loadProbes === true) stored.loadProbes = true;
  if (Number.isInteger(from.warmup) && isWithin(from.warmup, 1, DAY_SECONDS)) stored.warmup = from.warmup;
  if (isTime(from.servingSince)) stored.servingSince = from.servingSince;
  if (isObject(from.metadata)) stored.metadata = textMembers(from.metadata);
  if (from.permanent === true) stored.permanent = true;
  if (isOriginName(from.origin)) stored.origin = from.origin;
  if (isOriginName(from.cluster)) stored.cluster = from.cluster;
  if (check && !Array.isArray(check)) stored.check = check;
  const verdict = stored.check && isObject(from.verdict) && parseVerdict(from.verdict);
  if (verdict) stored.verdict = verdict;
  Object.assign(stored, own);
  stored.status = isUncallable || isMisstated ? 'down' : (own.status ?? 'up');
  stored.health = health ?? 'unknown';
  if (isObject(override))
    stored.override = cleanOverride(isFutile ? { ...override, status: undefined } : override);
  return stored as StoredInstance;
}

const isLost = (stored: unknown, understood: unknown): boolean => (stored ?? undefined) !== understood;

function isLocation(text: unknown): text is string {
  return typeof text === 'string' && text.length <= LOCATION_CHARS_MAX && isHarmless(text);
}

/** The bounds also reject JSON numbers such as 1e999, which parse as Infinity. */
export function isWithin(value: unknown, least: number, most: number): value is number {
  return typeof value === 'number' && value >= least && value <= most;
}

function parseStatus(value: unknown): InstanceStatus | undefined {
  return INSTANCE_STATUSES.find((s) => s === value);
}

function mutable(from: Record<string, unknown>): InstanceOverride {
  const { weight, tags } = from;
  const status = parseStatus(from.status);
  const fields: InstanceOverride = {};
  if (status) fields.status = status;
  if (isWithin(weight, 0, WEIGHT_MAX)) fields.weight = weight;
  if (Array.isArray(tags)) fields.tags = tags.filter(isLabel);
  return fields;
}

function cleanOverride(from: Record<string, unknown>): InstanceOverride {
  const fields = mutable(from);
  if (isReason(from.reason)) fields.reason = from.reason;
  return fields;
}

/** A valid reason has 500 characters, each of up to two units. */
const isReason = (value: unknown): value is string =>
  typeof value === 'string' && value !== '' && value.length <= 1000;

/** Readers group instances by such texts, and could not hash longer ones. */
const isLabel = (value: unknown): value is string =>
  typeof value === 'string' && value.length <= HASHED_CHARS_MAX;

const isTime = (value: unknown): value is string => isLabel(value) && DATE_TIME.test(value);

function textMembers(from: Record<string, unknown>): Record<string, string> {
  if (Object.values(from).every((value) => typeof value === 'string')) return from as Record<string, string>;
  return createObject(
    Object.entries(from).filter((entry): entry is [string, string] => typeof entry[1] === 'string'),
  );
}

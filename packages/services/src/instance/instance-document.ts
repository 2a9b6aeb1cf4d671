/** The JSON document under an instance's key, and its conversion to an `Instance`. */
import {
  createObject,
  HASHED_CHARS_MAX,
  isObject,
  orElse,
  utf8,
  utf8TextOrUndefined,
  withBrackets,
} from '@muster/base';
import {
  type Instance,
  type InstanceHealth,
  type InstanceOverride,
  type InstancePut,
  idToHex,
  isOriginName,
  KvError,
  measureJson,
  parseExactJson,
  parseLaneNamespace,
  passedBound,
  writeJson,
} from '@muster/contract';
import { parseInstanceKey } from '../keys/service-keys.ts';
import { NO_VERDICT, parseCheck, parseVerdict, type StoredCheck } from './health-check.ts';
import { isHarmless, isInstanceHost, isInstanceUrl } from './instance-address.ts';
import { DAY_SECONDS, INSTANCE_FIELDS, isWithin } from './instance-schema.ts';
import { isServing } from './serving.ts';

/** The largest registration has about 300 parts. Every reader of a service parses its documents, so they are bounded. */
export const DOCUMENT_BOUNDS = { depth: 64, parts: 4096 };
/** A registration has the same limit. Parsing a much longer host name would block the thread. */
const LOCATION_CHARS_MAX = 2048;

/** These members of an `Instance` follow from its key, or from the store's record of that key. */
type Derived = 'service' | 'id' | 'lane' | 'leaseId' | 'malformed' | 'createRevision' | 'modRevision';

/**
 * An instance's document. `status`, `weight`, `tags` and `health` are the owner's own, because the operator's `override` and the
 * prober's `verdict` are kept beside them.
 */
export type StoredInstance = Partial<Omit<Instance, Derived>> &
  Pick<Instance, 'status' | 'health'> & { check?: StoredCheck };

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

/** Returns the instance as clients see it: the operator's overrides win over the registered fields. `decode` may share its results. */
export function shownInstance(
  { service, id }: { readonly service: string; readonly id: string },
  kv: StoredValue,
  decode = decodeStored,
): Instance {
  const stored = decode(kv.value);
  const own: StoredInstance = stored ?? { status: 'down', health: 'unknown' };
  const { address, port, override } = own;
  // Spreads would give each instance a shape of its own, and a server keeps very many of them.
  const shown: Partial<Instance> = { service, id };
  // An instance that gave only an address and a port is assumed to speak HTTP.
  if (address !== undefined && port !== undefined) shown.url = `http://${withBrackets(address)}:${port}`;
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
  const parse = measureJson(value, DOCUMENT_BOUNDS).hasInexactNumber ? parseExactJson : JSON.parse;
  const own = parse(utf8TextOrUndefined(value) as string) as object;
  const changed = utf8(writeJson({ ...own, ...members, changedBy }));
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
  return cleanAuthor(parsedObject(value)?.changedBy);
}

/** Does the work of `decodeStored` and `decodeAuthor` with one parse. */
export function decodeWithAuthor(value: Uint8Array) {
  const parsed = parsedObject(value);
  return { stored: parsed && cleanInstance(parsed), author: cleanAuthor(parsed?.changedBy) };
}

function cleanAuthor(changedBy: unknown): Author | undefined {
  if (!isObject(changedBy) || typeof changedBy.replaces !== 'number') return undefined;
  const action = (['register', 'override', 'deregister', 'rules'] as const).find(
    (candidate) => candidate === changedBy.action,
  );
  const [user, address, reason] = [changedBy.user, changedBy.address, changedBy.reason].map((text) =>
    isReason(text) ? text : undefined,
  );
  return action && { action, replaces: changedBy.replaces, user, address, reason };
}

/** Returns `undefined` unless the value is a JSON object within `DOCUMENT_BOUNDS`: a client may write anything there. */
export function decodeStored(value: Uint8Array): StoredInstance | undefined {
  const parsed = parsedObject(value);
  return parsed && cleanInstance(parsed);
}

function documentText(value: Uint8Array): string | undefined {
  return passedBound(value, DOCUMENT_BOUNDS) ? undefined : utf8TextOrUndefined(value);
}

function parsedObject(value: Uint8Array): Record<string, unknown> | undefined {
  const text = documentText(value);
  if (text === undefined) return undefined;
  const parsed = orElse(() => JSON.parse(replaceLoneSurrogates(text)), undefined);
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

const isLost = (stored: unknown, understood: unknown): boolean => (stored ?? undefined) !== understood;

function isLocation(text: unknown): text is string {
  return typeof text === 'string' && text.length <= LOCATION_CHARS_MAX && isHarmless(text);
}

function cleanOverride(from: Record<string, unknown>): InstanceOverride {
  return decodeMembers(OVERRIDE_DECODERS, from);
}

/** A valid reason has 500 characters, each of up to two units. */
const isReason = (value: unknown): value is string =>
  typeof value === 'string' && value !== '' && value.length <= 1000;

/** Readers group instances by such texts, and could not hash longer ones. */
const isLabel = (value: unknown): value is string =>
  typeof value === 'string' && value.length <= HASHED_CHARS_MAX;

const isTime = (value: unknown): value is string => isLabel(value) && DATE_TIME.test(value);

/** The result of `filter` has room for 17 items, which is a seventh of an instance's memory. */
const keepLabels = (items: unknown[]): string[] => (items.every(isLabel) ? items : items.filter(isLabel));

function textMembers(from: Record<string, unknown>): Record<string, string> {
  if (Object.values(from).every((value) => typeof value === 'string')) return from as Record<string, string>;
  return createObject(
    Object.entries(from).filter((entry): entry is [string, string] => typeof entry[1] === 'string'),
  );
}

/** Returns the value that readers get for a stored member, or `undefined` to drop the member. */
type Decoder = (value: unknown) => unknown;

const keepIf =
  (accepts: (value: unknown) => boolean): Decoder =>
  (value) =>
    accepts(value) ? value : undefined;

/** Each member that only the registry or an importer writes needs a decoder here. */
export const REGISTRY_MEMBERS: Record<Exclude<keyof StoredInstance, keyof InstancePut>, Decoder> = {
  registeredAt: keepIf(isTime),
  loginId: keepIf(isLabel),
  loadReportedAt: keepIf(isTime),
  servingSince: keepIf(isTime),
  origin: keepIf(isOriginName),
  cluster: keepIf(isOriginName),
  verdict: (verdict) => (isObject(verdict) ? parseVerdict(verdict) : undefined),
  override: (override) => (isObject(override) ? cleanOverride(override) : undefined),
};

const { lane: _, leaseId: __, ...STORED_FIELDS } = INSTANCE_FIELDS;

/**
 * A stored field is kept if the field's row in the schema accepts it. The exceptions are the fields that are stored in another form
 * than they are registered in, or for which a direct write to the store gets more tolerance.
 */
const DECODERS = Object.entries({
  ...createObject(Object.entries(STORED_FIELDS).map(([name, { accepts }]) => [name, keepIf(accepts)])),
  url: keepIf((url) => url !== '' && isLocation(url)),
  address: keepIf(isLocation),
  version: keepIf(isLabel),
  zone: keepIf(isLabel),
  tags: (tags) => (Array.isArray(tags) ? keepLabels(tags) : undefined),
  metadata: (metadata) => (isObject(metadata) ? textMembers(metadata) : undefined),
  healthReason: keepIf(isReason),
  loadProbes: keepIf((value) => value === true),
  warmup: keepIf((seconds) => Number.isInteger(seconds) && isWithin(seconds, 1, DAY_SECONDS)),
  ttl: keepIf((seconds) => Number.isInteger(seconds) && (seconds as number) > 0),
  permanent: keepIf((value) => value === true),
  check: (check) => {
    const parsed = isObject(check) ? parseCheck(check) : undefined;
    return Array.isArray(parsed) ? undefined : parsed;
  },
  ...REGISTRY_MEMBERS,
} satisfies Partial<Record<keyof StoredInstance, Decoder>>).map(([name, decode]) => ({ name, decode }));

/** Events list the members of an override in this order. */
const OVERRIDE_DECODERS = [
  ...['status', 'weight', 'tags'].flatMap((member) => DECODERS.filter(({ name }) => name === member)),
  { name: 'reason', decode: keepIf(isReason) },
];

function decodeMembers(decoders: typeof DECODERS, from: Record<string, unknown>): Record<string, unknown> {
  const members: Record<string, unknown> = {};
  for (const { name, decode } of decoders) {
    const given = from[name];
    const value = given === undefined ? undefined : decode(given);
    if (value !== undefined) members[name] = value;
  }
  return members;
}

/**
 * Drops members of the wrong type and unsafe addresses, because the result must match its schema and may end up in
 * command lines.
 */
function cleanInstance(from: Record<string, unknown>): StoredInstance {
  const stored = decodeMembers(DECODERS, from) as StoredInstance;
  const { url, address, override } = stored;
  // Nobody can call an instance whose URL is invalid. If the URL is dropped, address and port make a URL.
  const isAddressBad = () =>
    address === undefined ? Boolean(from.url) : Boolean(from.port) && !isInstanceHost(address);
  const isUncallable = url === undefined ? isAddressBad() : !isInstanceUrl(url);
  // Each of these fields can keep calls away, which a writer of `DOWN` or `"0"` has probably meant.
  const isMisstated =
    isLost(from.status, stored.status) ||
    isLost(from.weight, stored.weight) ||
    isLost(from.health, stored.health) ||
    (isObject(from.check) && !stored.check);
  stored.status = isUncallable || isMisstated ? 'down' : (stored.status ?? 'up');
  stored.health ??= 'unknown';
  if (stored.verdict && !stored.check) delete stored.verdict;
  if (isUncallable && override?.status === 'up') delete override.status;
  return stored;
}

export const wantsCalls = (own: StoredInstance) => isServing({ ...own, ...computeEffectiveFields(own) });

/** Parses an instance as clients see it. Returns `undefined` unless the key is that of an instance in `ns`. */
export function decodeInstance(
  kv: StoredValue & { readonly key: Uint8Array },
  ns: string,
  decode = decodeStored,
): Instance | undefined {
  const name = parseInstanceKey(kv.key, ns);
  const lane = name && parseLaneNamespace(ns).lane;
  const shown = name && shownInstance(name, kv, decode);
  return shown && lane ? { ...shown, lane } : shown;
}

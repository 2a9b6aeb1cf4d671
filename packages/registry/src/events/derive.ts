/** Derives the events of services and configurations from the changes of their keys. */
import { abridged, orElse, type Steps, utf8Text, utf8TextOrUndefined } from '@muster/base';
import {
  CONFIG_RECORDS_PREFIX,
  type ConfigLayer,
  type ConfigVersion,
  type InstanceOverride,
  isConfigName,
  isNamespace,
  isServiceName,
  type RegistryEvent,
  type Rollout,
} from '@muster/contract';
import type { Event } from '@muster/kv';
import {
  computeEffectiveFields,
  decodeOrigin,
  decodeOverride,
  describeRoutes,
  hasAddress,
  instanceOfKey,
  OVERRIDE_SUFFIX,
  parseOriginKey,
  parseRoutingKey,
  ROUTING_PREFIX,
  STOPPED,
  type StoredInstance,
} from '@muster/services';
import { decodeRules } from '../routing/rules-document.ts';
import { decodeDocument, findAuthor, isSameOverride } from '../store/instances.ts';

/** The namespace of events that belong to all namespaces. No real namespace can have this name. */
export const EVERYWHERE = '_';
/** The texts in an event are cut to this length, because any client that may write a key chooses them. */
const TEXT_MAX = 500;

type Fields = { readonly [Name in keyof RegistryEvent]?: RegistryEvent[Name] | undefined };

/** An event without its time. `writtenAt` is the time that the change itself names, if any. */
export type Finding = {
  readonly ns: string;
  readonly event: Fields & Pick<RegistryEvent, 'type' | 'revision'>;
  readonly writtenAt?: string | undefined;
};

export const buildGap = (revision: number): Finding => ({
  ns: EVERYWHERE,
  event: { type: 'gap', reason: 'the store was compacted before these changes could be recorded', revision },
});

/** Lists the events for whole revisions of one watch. The same changes give the same events on every server. */
export function* deriveEvents(changes: readonly Event[]): Steps<Finding[]> {
  const found: Finding[] = [];
  let previous = { revision: 0, key: '' };
  for (const change of changes) {
    yield;
    const key = utf8TextOrUndefined(change.kv.key) ?? '';
    const ownName = instanceOfKey(key);
    const isOverride = !ownName && key.endsWith(OVERRIDE_SUFFIX);
    const name = isOverride ? instanceOfKey(key.slice(0, -OVERRIDE_SUFFIX.length)) : ownName;
    const { modRevision: revision } = change.kv;
    if (key.startsWith(CONFIG_RECORDS_PREFIX)) found.push(...describeConfigRecord(change));
    else if (key.startsWith(ROUTING_PREFIX))
      found.push(...describeRoutingKey(key, change), ...describeOriginKey(key, change));
    else if (name && isNamespace(name.namespace)) {
      const { namespace: ns, service, id: instance } = name;
      // For a registered instance, the same revision changes the instance's key right before the override's key, and that change says more.
      const isKnown = isOverride && previous.revision === revision && previous.key + OVERRIDE_SUFFIX === key;
      const describe = isOverride ? describeOverrideKey : describeInstanceKey;
      const events = isKnown ? [] : describe(change);
      if (!events) found.push(buildGap(revision));
      for (const { writtenAt, type, version, user, address, from, to, reason } of events ?? []) {
        const event = { type, service, instance, version, user, address, from, to, reason, revision };
        found.push({ ns, writtenAt, event });
      }
    }
    previous = { revision, key };
  }
  return found;
}

/** What an event says about an instance, besides its name. */
type Description = Pick<Fields, 'version' | 'user' | 'address' | 'from' | 'to' | 'reason'> &
  Pick<RegistryEvent, 'type'> &
  Pick<Finding, 'writtenAt'>;

const MALFORMED: StoredInstance = { status: 'down', health: 'unknown' };
const abridge = (text: string | undefined) => text && abridged(text, TEXT_MAX).toWellFormed();

/** Returns `undefined` if a compaction has removed the previous value. */
function describeInstanceKey({ type, kv, prevKv }: Event): Description[] | undefined {
  if (!prevKv && (type === 'delete' || kv.version > 1)) return undefined;
  const { value, lease } = type === 'delete' && prevKv ? prevKv : kv;
  const { stored: after = MALFORMED, author: named } = decodeDocument(value);
  const version = abridge(after.version);
  if (type === 'delete') {
    // The store does not say why a key has gone, but a deregistration marks the document before it deletes the key.
    const { user, address } = (named?.action === 'deregister' && named) || {};
    const isWanted = named?.action === 'deregister' || lease === 0n || after.status === 'draining';
    return [{ type: isWanted ? 'deregistered' : 'expired', version, user, address }];
  }
  const { action, user, address, reason } = (named?.replaces === (prevKv?.modRevision ?? 0) && named) || {};
  const common = { version, user, address };
  if (action === 'deregister') return [];
  if (!prevKv || prevKv.lease !== lease) {
    const why = after.health === 'passing' ? undefined : after.healthReason;
    const to = after.status === 'up' ? undefined : after.status;
    return [{ type: 'registered', ...common, to, reason: why, writtenAt: after.registeredAt }];
  }
  const before = decodeDocument(prevKv.value).stored ?? MALFORMED;
  const events: Description[] = [];
  if (!isSameOverride(before.override, after.override)) {
    const from = formatOverride(before.override);
    const to = formatOverride(after.override);
    events.push({ type: 'override', ...common, from, to, reason });
  }
  // An instance's first address and its first good health are part of its start, which is one event.
  const hasStarted = before.status === 'starting' && after.status === 'up';
  const addressFields = hasStarted && !hasAddress(before) ? [] : (['url', 'address', 'port'] as const);
  const changed = ([...addressFields, 'version', 'zone', 'weight'] as const).filter(
    (name) => before[name] !== after[name],
  );
  const format = (stored: StoredInstance) => formatFields(changed.map((name) => [name, stored[name] ?? '']));
  if (changed.length > 0)
    events.push({ type: 'updated', ...common, from: format(before), to: format(after) });
  const why = after.healthReason === before.healthReason ? undefined : abridge(after.healthReason);
  if (before.status !== after.status)
    events.push({ type: 'status', ...common, from: before.status, to: after.status, reason: why });
  const was = findHealth(before);
  const is = findHealth(after);
  const isFirstPass = hasStarted && was.health === 'unknown' && is.health === 'passing';
  if (was.health !== is.health && !isFirstPass)
    events.push({ type: 'health', ...common, from: was.health, to: is.health, reason: abridge(is.reason) });
  return events;
}

/** Returns the health that callers see. The reason is the check's if the check decides, and otherwise the owner's. */
function findHealth(stored: StoredInstance) {
  const { health } = computeEffectiveFields(stored);
  return health
    ? { health, reason: stored.verdict?.reason }
    : { health: stored.health, reason: stored.healthReason };
}

/** Describes a change of rules or of a rollout. Changes in lanes are no events. */
function describeRoutingKey(key: string, { type, kv, prevKv }: Event): Finding[] {
  const name = parseRoutingKey(key);
  if (name?.kind !== 'rules') return [];
  const [before, after] = [prevKv, type === 'put' ? kv : undefined].map(
    (stored) => stored && decodeRules(stored.value),
  );
  const named = findAuthor(kv.value);
  const { user, address, reason } = (named?.replaces === (prevKv?.modRevision ?? 0) && named) || {};
  const common = { service: name.service, user, address, revision: kv.modRevision };
  const { rollout } = after ?? {};
  if (
    rollout &&
    (rollout.changedAt !== before?.rollout?.changedAt || rollout.state !== before.rollout.state)
  ) {
    const format = ({ state, share }: Rollout) => (state === 'running' ? `${share} %` : abridge(state));
    const from = before?.rollout?.startedAt === rollout.startedAt ? format(before.rollout) : undefined;
    const said = {
      version: abridge(rollout.version),
      from,
      to: format(rollout),
      reason: abridge(rollout.reason),
    };
    return [{ ns: name.ns, event: { type: 'rollout', ...common, ...said } }];
  }
  const [from, to] = [before, after].map(
    (document) => abridge(describeRoutes(document?.routes ?? [], document?.affinity)) || undefined,
  );
  const isIgnored = type === 'put' && !after;
  return isIgnored ? [] : [{ ns: name.ns, event: { type: 'rules', ...common, from, to, reason } }];
}

function describeOriginKey(key: string, { type, kv, prevKv }: Event): Finding[] {
  const { ns, name = '', isLeased } = parseOriginKey(key) ?? {};
  if (ns === undefined || !isLeased) return [];
  const from = prevKv && decodeOrigin(name, prevKv.value)?.state;
  const { state: to, reason } = (type === 'put' && decodeOrigin(name, kv.value)) || STOPPED;
  return from === to
    ? []
    : [{ ns, event: { type: 'sync', origin: name, from, to, reason, revision: kv.modRevision } }];
}

function describeOverrideKey({ type, kv, prevKv }: Event): Description[] {
  const [before, after] = [prevKv, type === 'put' ? kv : undefined].map(
    (stored) => stored && decodeOverride(stored.value),
  );
  return [
    { type: 'override', from: formatOverride(before), to: formatOverride(after), reason: after?.reason },
  ];
}

function formatOverride({ reason: _, ...fields }: InstanceOverride = {}): string | undefined {
  return formatFields(Object.entries(fields));
}

const formatFields = (fields: readonly (readonly [string, unknown])[]): string | undefined =>
  abridge(fields.map(([name, value]) => `${name}=${value}`).join(', ')) || undefined;

/** The fields of a version's record that its event is made from. `revision` is that of a write of the key, which was refused. */
type ConfigRecord = ConfigLayer &
  Omit<ConfigVersion, 'state'> &
  Required<Pick<RegistryEvent, 'state'>> &
  Pick<RegistryEvent, 'services'> & { readonly imported?: boolean; readonly revision?: number };

/** A version's record is created when the version has ended. It holds no value. */
function describeConfigRecord({ kv }: Event): Finding[] {
  const record = kv.version === 1 && orElse((): ConfigRecord => JSON.parse(utf8Text(kv.value)), undefined);
  if (!record || record.imported || !isConfigName(record.name)) return [];

  const { name, ns, lane, version, state, deleted } = record;
  const [service = ''] = name.split('/');
  const outcome = state === 'promoted' ? '' : `, ${state}`;
  const event = {
    type: 'config',
    service: isServiceName(service) ? service : undefined,
    config: name,
    layer: { name, ns, ...(lane !== undefined && { lane }), version },
    state,
    services: record.services,
    to: deleted && state === 'promoted' ? undefined : `version ${version}${outcome}`,
    user: abridge(record.by ?? record.for),
    reason: abridge(state === 'promoted' ? record.note : record.reason),
    revision: kv.modRevision,
  } as const;
  return [{ ns: EVERYWHERE, event, writtenAt: record.revision === undefined ? record.at : undefined }];
}

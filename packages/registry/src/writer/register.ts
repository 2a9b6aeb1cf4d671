/** The registration of an instance by its owner. */

import { assert } from '@muster/base';
import { type InstancePut, KvError, parseLaneNamespace } from '@muster/contract';
import type { KeyValue, ResponseHeader } from '@muster/kv';
import { decodeStored, hasAddress, parseRegistration, type StoredInstance } from '@muster/services';
import { implicitLeaseId, isImplicitLease, revokeGranted, revokeUnused } from '@muster/store-access';
import { namesLogin, RequestLogin } from '../revocation/login-ids.ts';
import { buildDocument, isAt, isSameDocument, trackServing } from '../store/instances.ts';
import { type AuthoredDocument, recordAuthors } from './authors.ts';
import { deleteCheckKeys, planCheckKeys } from './checks.ts';
import {
  awaitNextAttempt,
  type InstanceWrite,
  putIf,
  readForWrite,
  readInstance,
} from './compare-and-set.ts';
import { removeIfMisleading } from './deregister.ts';
import { takesNoLease } from './errors.ts';
import { type InstanceLease, renewIfLate, renewOwnLease, reuseLease } from './leases.ts';
import { readOverride, withOverride } from './overrides.ts';

/** The state of a registration after a call. */
export type Registered = {
  readonly header: ResponseHeader;
  readonly created: boolean;
  /** The lease and the TTL are 0 for a permanent instance. */
  readonly lease: bigint;
  readonly ttlSeconds: number;
  /** The revision at which the instance's key last changed. */
  readonly modRevision: number;
};

type Registration = ReturnType<typeof parseRegistration>;

const NO_LEASE: InstanceLease = { lease: 0n, ttlSeconds: 0 };

/** What one attempt has read. `listed` is the stored document, and `lasting` the operator's override. */
type Found = Awaited<ReturnType<typeof readForOwner>>;

/** What an attempt is about to write. */
type Draft = {
  readonly stored: StoredInstance;
  /** The instance's key, if the registration comes from its present owner. */
  readonly own: KeyValue | undefined;
  /** The lease that the instance keeps, which has been renewed. */
  readonly kept: InstanceLease | undefined;
};

/** See `Registry.register`. */
export async function register(change: InstanceWrite, fields: InstancePut): Promise<Registered> {
  const { context, call } = change;
  const registration = parseRegistration(fields);
  let leftLease: bigint | undefined;
  try {
    return await registerWithRetries(change, registration, () => (leftLease = registration.lease));
  } catch (error) {
    // After any other failure the client sends the registration again, and may be using the lease already.
    if (leftLease && KvError.from(error).row.http < 429) await revokeGranted(context, leftLease, call);
    throw error;
  }
}

/** `onLeaseLeft` is called when an attempt has granted the lease that the client has named, and has written nothing. */
async function registerWithRetries(
  change: InstanceWrite,
  registration: Registration,
  onLeaseLeft: () => void,
): Promise<Registered> {
  const { writer, name, call } = change;
  const { put, ttlSeconds, lease: wanted } = registration;
  assert(
    put.lane === undefined || put.lane === parseLaneNamespace(name.ns).lane,
    'an instance in a lane has its namespace',
  );
  const login =
    writer.logins && namesLogin(writer.logins, call) ? new RequestLogin(writer.logins, call) : undefined;

  let reused: InstanceLease | undefined;
  for (let attempt = 0, pauses = 0; ; await awaitNextAttempt(change, attempt++)) {
    const read = readForWrite(change, attempt, (serializable) => readForOwner(change, serializable), isNew);
    // A repeated registration may be its owner's only renewal. But only a registration that names its lease is known to come from the owner.
    const found = await (wanted === undefined ? read : renewIfLate(change, wanted, read));
    const draft = await buildDraft(change, registration, found);
    const outcome = await store(change, registration, { found, draft, held: draft.kept ?? reused, login });
    if (typeof outcome === 'object') return outcome;

    if (outcome === 'lease left') onLeaseLeft();
    if (outcome === 'lease gone') reused = undefined;
    if (outcome === 'lease exists' && wanted) reused = await reuseLease(change, wanted, ttlSeconds, pauses++);
  }
}

/** A new instance is always written. Its override is compared too, unless the caller may not read it. */
const isNew = ({ kv, lasting }: Found): boolean => !kv && lasting.unchanged.length > 0;

async function buildDraft(change: InstanceWrite, registration: Registration, found: Found): Promise<Draft> {
  const { context, name } = change;
  const { put, ttlSeconds, lease: wanted } = registration;
  const { kv, lasting, listed } = found;
  // A permanent instance cannot get a lease, or it would be gone when that lease ends.
  if (listed?.permanent && kv?.lease === 0n && !put.permanent) throw takesNoLease(name);

  const before = withOverride(listed, lasting);
  const own = !put.permanent && isOwner(put, wanted, kv, before) ? kv : undefined;
  const stored = buildDocument(put, ttlSeconds, before, context.clock.wallMs());
  if (own && before && put.health === undefined) keepHealth(stored, before);
  // Another owner is another process, which has not passed the check yet.
  if (!own && !put.permanent && stored.verdict) delete stored.verdict;
  // A program that registers itself takes over the entry without an address that its supervisor has written.
  const isSameLife = own || put.permanent || (listed && !hasAddress(listed));
  Object.assign(stored, trackServing(isSameLife ? listed : undefined, stored, context.clock));

  const kept = put.permanent
    ? NO_LEASE
    : own && (await renewOwnLease(change, own, before, wanted, ttlSeconds));
  return { stored, own, kept };
}

/** One attempt to register. */
type Attempt = {
  /** What the store had. */
  readonly found: Found;
  /** What it is to get. */
  readonly draft: Draft;
  /** A lease that exists. Without one, the write grants the lease. */
  readonly held: InstanceLease | undefined;
  /** The request's login, if this server is the one to name it. */
  readonly login: RequestLogin | undefined;
};

/** What an attempt sends to the store. */
type Write = AuthoredDocument & {
  /** The lease of the instance's key, or 0 for a permanent instance. */
  readonly lease: bigint;
  /** What becomes of the keys of the instance's health check. */
  readonly checkKeys: Awaited<ReturnType<typeof planCheckKeys>>;
};

/** Writes the draft, unless the store has it already. A text says why another attempt is needed. */
async function store(change: InstanceWrite, registration: Registration, attempt: Attempt) {
  const { context, call } = change;
  const { header, kv, listed } = attempt.found;
  const { stored, kept } = attempt.draft;
  const write = await planWrite(change, registration, attempt);
  if (kv && kept && isStoredAlready(kv, attempt, write))
    return { header, created: false, ...kept, modRevision: kv.modRevision };

  const outcome = await performWrite(change, registration, attempt, write);
  if (typeof outcome === 'string') return outcome;

  const { lease } = write;
  const modRevision = outcome.revision;
  if (listed?.check) await deleteCheckKeys(change, modRevision, listed.check, stored.check);
  if (listed?.check && kv?.lease && kv.lease !== lease) await revokeUnused(context, kv.lease, call);

  const { ttlSeconds } = attempt.held ?? outcome;
  return { header: outcome.header, created: !kv, lease, ttlSeconds, modRevision };
}

async function planWrite(
  change: InstanceWrite,
  registration: Registration,
  attempt: Attempt,
): Promise<Write> {
  const { put, ttlSeconds, lease: wanted } = registration;
  const { found, draft, held, login } = attempt;
  const { stored } = draft;
  const lease = held?.lease ?? wanted ?? implicitLeaseId(change.context.prng, change.key);
  assert((lease === 0n) === Boolean(put.permanent), 'exactly the permanent instances have no lease');
  // A lease that the caller named may exist already with a shorter TTL.
  if (held && !put.permanent) stored.ttl = Math.min(ttlSeconds, held.ttlSeconds);

  const { value, registrant, author } = await recordAuthors(change, login, stored, found.kv);
  const checkKeys = await planCheckKeys(change, lease, stored, put.check?.headers);
  return { value, registrant, author, lease, checkKeys };
}

function isStoredAlready(kv: KeyValue, { found, draft }: Attempt, write: Write): boolean {
  const { listed } = found;
  // Another login takes the instance over.
  const isSameLogin = !write.registrant || draft.stored.loginId === listed?.loginId;
  const isSameLease = kv.lease === write.lease && write.checkKeys.writes.length === 0;
  return isSameLease && isSameLogin && isSameDocument(kv, write.value, listed);
}

async function performWrite(
  change: InstanceWrite,
  { ttlSeconds }: Registration,
  attempt: Attempt,
  write: Write,
) {
  const { name, key } = change;
  const { found, draft, held, login } = attempt;
  const { kv, lasting, listed } = found;
  const { value, registrant, author, lease, checkKeys } = write;
  // The lease changes with the owner and with the TTL. The keys of a former check may still hold the previous lease.
  const endsLease = kv?.lease && kv.lease !== lease && !listed?.check;
  const release = endsLease ? kv.lease : undefined;
  const grant = held ? undefined : { id: lease, ttlSeconds };
  const compare = [...checkKeys.compare, ...lasting.unchanged];
  const extras = { compare, grant, writes: checkKeys.writes, release, author };

  if (registrant) await login?.record(name, key, registrant);
  try {
    const written = putIf(change, kv, { value, lease }, extras);
    return await (login?.finish(written) ?? written);
  } catch (error) {
    if (KvError.from(error).code === 'LEASE_EXISTS') return 'lease exists';
    return removeIfMisleading(change, error, draft.own, draft.stored);
  }
}

function keepHealth(stored: StoredInstance, { health, healthReason }: StoredInstance): void {
  stored.health = health;
  if (healthReason !== undefined) stored.healthReason = healthReason;
}

async function readForOwner(change: InstanceWrite, serializable: boolean) {
  const { context, call, precondition } = change;
  // The two reads share one read index. If both fail, the error about the instance is the one to report.
  const instance = readInstance(change, serializable);
  const override = readOverride(change, serializable);
  override.catch(() => {});

  const current = await instance;
  const { header, kv } = current;
  precondition?.(current);
  const lasting = await override;
  // A registered instance is read again linearizably, so its local copy is not worth parsing.
  if (serializable) return { header, kv, lasting, listed: undefined };

  await context.yieldToParse(kv, call);
  return { header, kv, lasting, listed: kv && decodeStored(kv.value) };
}

/**
 * Whether a registration comes from the present owner. A registration that names no lease is recognized by its address, and only if
 * the gateway chose the lease. Any other client must get another lease, which the former owner's heartbeats do not renew.
 */
function isOwner(
  put: InstancePut,
  wanted: bigint | undefined,
  kv: KeyValue | undefined,
  before: StoredInstance | undefined,
): boolean {
  if (!kv || wanted !== undefined) return kv !== undefined && wanted === kv.lease;
  return isAt(put, before) && isImplicitLease(kv.lease, kv.key);
}

/** The writes of an instance's owner: registrations and heartbeats. */

import { assert } from '@muster/base';
import { type Heartbeat, type InstancePut, KvError, leaseIdFromHex } from '@muster/contract';
import type { KeyValue, ResponseHeader } from '@muster/kv';
import {
  checkWellFormed,
  decodeStored,
  hasAddress,
  parseRegistration,
  type StoredInstance,
} from '@muster/services';
import { isImplicitLease, revokePrevious, revokeUnused } from '@muster/store-access';
import {
  buildDocument,
  diffHeartbeat,
  encodeStored,
  isAt,
  isSameDocument,
  trackServing,
  updateDocument,
} from '../store/instances.ts';
import { deleteCheckKeys, planCheckKeys } from './checks.ts';
import { buildAuthor, CAS_ATTEMPTS, type Change, putIf, readInstance } from './compare-and-set.ts';
import { removeIfMisleading } from './deregister.ts';
import { conflict, expired, takenOver, takesNoLease } from './errors.ts';
import { grantLease, type Lease, renewIfLate, renewOwnLease } from './leases.ts';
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

const NO_LEASE: Lease = { lease: 0n, ttlSeconds: 0 };

/** See `Registry.register`. `hasLogin` tells whether a `loginId` is that of the client, since another login takes the instance over. */
export async function register(
  change: Change,
  fields: InstancePut,
  isMember: boolean,
  hasLogin: (loginId: string | undefined) => Promise<boolean>,
): Promise<Registered> {
  const { context, name, key, call } = change;
  const { put, ttlSeconds, lease: wanted } = parseRegistration(fields);
  assert(
    put.lane === undefined || name.ns.startsWith(`~${put.lane}.`),
    'an instance in a lane has its namespace',
  );
  let granted: Lease | undefined;
  let used: Lease | undefined;
  try {
    for (let attempt = 0; attempt < CAS_ATTEMPTS; attempt++) {
      const read = isMember && attempt === 0 ? readLocallyIfNew(change) : readForOwner(change);
      // A repeated registration may be its owner's only renewal. But only a registration that names its lease is known to come from the owner.
      const { header, kv, lasting, listed } = await (wanted === undefined
        ? read
        : renewIfLate(change, wanted, read));
      const before = withOverride(listed, lasting);
      // A permanent instance cannot get a lease, or it would be gone when that lease ends.
      if (listed?.permanent && kv?.lease === 0n && !put.permanent) throw takesNoLease(name);
      const own = !put.permanent && isOwner(put, wanted, kv, before) ? kv : undefined;
      const stored = buildDocument(put, ttlSeconds, before, context.clock.wallMs());
      if (own && before && put.health === undefined) keepHealth(stored, before);
      // Another owner is another process, which has not passed the check yet.
      if (!own && !put.permanent) delete stored.verdict;
      // A program that registers itself takes over the entry without an address that its supervisor has written.
      const isSameLife = own || put.permanent || (listed && !hasAddress(listed));
      Object.assign(stored, trackServing(isSameLife ? listed : undefined, stored, context.clock));
      const kept = put.permanent
        ? NO_LEASE
        : own && (await renewOwnLease(change, own, before, wanted, ttlSeconds));
      const refused = (error: unknown) => removeIfMisleading(change, error, own, stored);
      const grant = () => grantLease(change, wanted, ttlSeconds);
      const held = kept ?? (granted ??= await grant().catch(refused));
      assert((held.lease === 0n) === Boolean(put.permanent), 'exactly the permanent instances have no lease');
      // A lease that the caller named may exist already with a shorter TTL.
      if (!put.permanent) stored.ttl = Math.min(ttlSeconds, held.ttlSeconds);
      const value = encodeStored(
        put.permanent ? { ...stored, changedBy: buildAuthor('register', kv) } : stored,
      );
      const index = await planCheckKeys(change, held.lease, stored, put.check?.headers);
      const isIndexed = index.operations.length === 0;
      const isSame = kept && kv?.lease === kept.lease && isIndexed && isSameDocument(kv, value, listed);
      if (isSame && (await hasLogin(listed?.loginId))) {
        return { header, created: false, ...kept, modRevision: kv.modRevision };
      }
      const transaction = { ...index, compares: [...index.compares, ...lasting.unchanged] };
      const write = { value, lease: held.lease };
      const outcome = await putIf(change, kv, write, transaction).catch(refused);
      if (outcome === 'lease gone') granted = undefined;
      if (typeof outcome === 'string') continue;
      used = held;
      const modRevision = outcome.revision ?? 0;
      if (listed?.check) await deleteCheckKeys(change, modRevision, listed.check, stored.check);
      // The lease changes with the owner and with the TTL.
      if (kv && kv.lease !== held.lease) await revokePrevious(context, key, kv, call);
      return { header: outcome, created: !kv, ...held, modRevision };
    }
    throw conflict();
  } finally {
    // A lease that was granted in vain is revoked, unless the caller chose its id.
    if (granted && granted !== used && wanted === undefined) await revokeUnused(context, granted.lease, call);
  }
}

function keepHealth(stored: StoredInstance, { health, healthReason }: StoredInstance): void {
  stored.health = health;
  if (healthReason !== undefined) stored.healthReason = healthReason;
}

/** See `Registry.heartbeat`. */
export async function heartbeat(change: Change, beat: Heartbeat): Promise<Registered> {
  const { context, name, call } = change;
  checkWellFormed(beat);
  const own = beat.leaseId === undefined ? undefined : leaseIdFromHex(beat.leaseId);
  for (let attempt = 0; attempt < CAS_ATTEMPTS; attempt++) {
    // Only the current document shows whether the heartbeat changes anything.
    const { header, kv } = await renewIfLate(change, own, readInstance(change));
    if (kv?.lease === 0n) await context.yieldToParse(kv, call);
    if (kv?.lease === 0n && decodeStored(kv.value)?.permanent) throw takesNoLease(name);
    if (!kv || kv.lease === 0n) throw expired(name);
    if (own !== undefined && own !== kv.lease) throw takenOver(name, kv.lease);
    const { ttlSeconds } = await context.api.leaseKeepAlive({ id: kv.lease }, call);
    if (ttlSeconds <= 0) throw expired(name);
    const registered = { header, created: false, lease: kv.lease, ttlSeconds, modRevision: kv.modRevision };
    if ((beat.health ?? beat.load) === undefined) return registered;
    await context.yieldToParse(kv, call);
    const before = decodeStored(kv.value);
    const news = before && diffHeartbeat(beat, before, context.clock);
    if (before === undefined || news === undefined) return registered;
    const value = updateDocument(kv.value, before, news, context.clock);
    const outcome = await putIf(change, kv, { value, ignoreLease: true }).catch((error) =>
      removeIfMisleading(change, error, kv, { ...before, ...news } as StoredInstance),
    );
    if (typeof outcome === 'string') continue;
    return { ...registered, header: outcome, modRevision: outcome.revision ?? 0 };
  }
  throw conflict();
}

/**
 * Spares a new instance the round trip of a linearizable read. A stale state does no harm for a new instance, because a write follows
 * and compares both keys. Any result without such a compare, even a refusal, needs the current state.
 */
async function readLocallyIfNew(change: Change): ReturnType<typeof readForOwner> {
  if (change.precondition) return readForOwner(change);
  try {
    const { header, kv } = await readInstance(change, true);
    const lasting = kv ? undefined : await readOverride(change, true);
    if (lasting?.unchanged.length) return { header, kv, lasting, listed: undefined };
  } catch (error) {
    if (KvError.from(error).row.http >= 429) throw error;
  }
  return readForOwner(change);
}

function readForOwner(change: Change) {
  const { context, call, precondition } = change;
  // The two reads share one read index. If both fail, the error about the instance is the one to report.
  const instance = readInstance(change);
  const override = readOverride(change);
  override.catch(() => {});
  return instance.then(async (current) => {
    const { header, kv } = current;
    precondition?.(current);
    const lasting = await override;
    await context.yieldToParse(kv, call);
    return { header, kv, lasting, listed: kv && decodeStored(kv.value) };
  });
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

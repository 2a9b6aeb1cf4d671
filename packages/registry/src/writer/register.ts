/** What the owner of an instance writes: registrations and heartbeats. */

import { assert } from '@muster/base';
import {
  decodeStored,
  type Heartbeat,
  type InstancePut,
  leaseIdFromHex,
  parseRegistration,
  type StoredInstance,
  withMembers,
} from '@muster/contract';
import { isImplicitLease, revokePrevious, revokeUnused, type StoreContext } from '@muster/etcd';
import type { CallOptions, KeyValue, ResponseHeader } from '@muster/kv';
import {
  encodeStored,
  heartbeatChanges,
  type InstanceId,
  instanceKey,
  isAt,
  isSameDocument,
  storedFromPut,
} from '../store/instances.ts';
import { planIndexEntry, unindex } from './checks.ts';
import { CAS_ATTEMPTS, type Precondition, putIf, readInstance } from './compare-and-set.ts';
import { removeIfMisleading } from './deregister.ts';
import { conflict, expired, takenOver, takesNoLease } from './errors.ts';
import { grantLease, type Lease, renewIfLate, renewOwnLease } from './leases.ts';
import { readOverride, withOverride } from './overrides.ts';

/** The state of a registration after a call. */
export type Registered = {
  readonly header: ResponseHeader;
  readonly created: boolean;
  /** This and the TTL are 0 for a permanent instance. */
  readonly lease: bigint;
  readonly ttlSeconds: number;
  /** The revision at which the instance's key last changed. */
  readonly modRevision: number;
};

const NO_LEASE: Lease = { lease: 0n, ttlSeconds: 0 };

export async function register(
  context: StoreContext,
  name: InstanceId,
  fields: InstancePut,
  call: CallOptions,
  precondition?: Precondition,
): Promise<Registered & Pick<KeyValue, 'createRevision'> & { readonly written: boolean }> {
  const { put, ttlSeconds, lease: wanted } = parseRegistration(fields);
  let granted: Lease | undefined;
  let used: Lease | undefined;
  try {
    for (let attempt = 0; attempt < CAS_ATTEMPTS; attempt++) {
      const { current, lasting, listed } = await readForOwner(context, name, wanted, call, precondition);
      const before = withOverride(listed, lasting);
      // Otherwise the declared instance would be gone when that lease ends.
      if (listed?.permanent && current.kv?.lease === 0n && !put.permanent) throw takesNoLease(name);
      const own = !put.permanent && isOwner(put, wanted, current.kv, before) ? current.kv : undefined;
      const stored = storedFromPut(put, ttlSeconds, before, context.clock.wallMs());
      if (own && before) stored.health = put.health ?? before.health;
      const kept = put.permanent
        ? NO_LEASE
        : own && (await renewOwnLease(context, own, before, wanted, ttlSeconds, call));
      const refused = (error: unknown) => removeIfMisleading(context, error, name, own, stored, call);
      const grant = () => grantLease(context, name, wanted, ttlSeconds, call);
      const held = kept ?? (granted ??= await grant().catch(refused));
      assert((held.lease === 0n) === Boolean(put.permanent), 'exactly the permanent instances have no lease');
      // A lease that the caller named may exist already with a shorter TTL.
      if (!put.permanent) stored.ttl = Math.min(ttlSeconds, held.ttlSeconds);
      const value = encodeStored(stored);
      const { kv } = current;
      const index = await planIndexEntry(context, name, { lease: held.lease, stored }, call);
      const transaction = { ...index, compares: [...index.compares, ...lasting.unchanged] };
      if (
        kept &&
        kv?.lease === kept.lease &&
        index.operations.length === 0 &&
        isSameDocument(kv, value, stored)
      ) {
        const { modRevision, createRevision } = kv;
        return {
          header: current.header,
          created: false,
          written: false,
          ...kept,
          modRevision,
          createRevision,
        };
      }
      const write = { value, lease: held.lease };
      const header = await putIf(context, name, current.kv, write, call, transaction).catch(refused);
      if (header === 'conflict') continue;
      if (header === 'lease gone') {
        granted = undefined;
        continue;
      }
      used = held;
      const modRevision = header.revision ?? 0;
      if (listed?.check && !stored.check) await unindex(context, name, modRevision, call);
      // The lease changes with the owner and with the TTL.
      if (kv && kv.lease !== held.lease) await revokePrevious(context, instanceKey(name), kv, call);
      const createRevision = kv?.createRevision ?? modRevision;
      return { header, created: !kv, written: true, ...held, modRevision, createRevision };
    }
    throw conflict();
  } finally {
    // A lease whose id the caller chose stays with the caller.
    if (granted && granted !== used && wanted === undefined) await revokeUnused(context, granted.lease, call);
  }
}

export async function heartbeat(
  context: StoreContext,
  name: InstanceId,
  beat: Heartbeat,
  call: CallOptions,
): Promise<Registered> {
  const own = beat.leaseId === undefined ? undefined : leaseIdFromHex(beat.leaseId);
  for (let attempt = 0; attempt < CAS_ATTEMPTS; attempt++) {
    // Only the current document shows whether the heartbeat changes anything.
    const current = await renewIfLate(
      context,
      instanceKey(name),
      own,
      call,
      readInstance(context, name, call),
    );
    const { kv } = current;
    if (kv?.lease === 0n) await context.yieldToParse(kv, call);
    if (kv?.lease === 0n && decodeStored(kv.value)?.permanent) throw takesNoLease(name);
    if (!kv || kv.lease === 0n) throw expired(name);
    if (own !== undefined && own !== kv.lease) throw takenOver(name, kv.lease);
    const kept = await context.api.leaseKeepAlive({ id: kv.lease }, call);
    if (kept.ttlSeconds <= 0) throw expired(name);
    const registered = {
      header: current.header,
      created: false,
      lease: kv.lease,
      ttlSeconds: kept.ttlSeconds,
      modRevision: kv.modRevision,
    };
    if ((beat.health ?? beat.load) === undefined) return registered;
    await context.yieldToParse(kv, call);
    const before = decodeStored(kv.value);
    const news = before && heartbeatChanges(beat, before, context.clock);
    if (before === undefined || news === undefined) return registered;
    const value = withMembers(kv.value, news);
    const header = await putIf(context, name, kv, { value, ignoreLease: true }, call).catch((error) =>
      removeIfMisleading(context, error, name, kv, { ...before, ...news }, call),
    );
    if (typeof header === 'string') continue;
    return { ...registered, header, modRevision: header.revision ?? 0 };
  }
  throw conflict();
}

/** A repeated registration may be its owner's only renewal. Unless it names its lease, it may be another client's. */
function readForOwner(
  context: StoreContext,
  name: InstanceId,
  wanted: bigint | undefined,
  call: CallOptions,
  precondition?: Precondition,
) {
  // The two reads share one read index. If both fail, the error about the instance is the one to report.
  const instance = readInstance(context, name, call);
  const override = readOverride(context, name, call);
  override.catch(() => {});
  const read = instance.then(async (current) => {
    precondition?.(current);
    const lasting = await override;
    await context.yieldToParse(current.kv, call);
    return { current, lasting, listed: current.kv && decodeStored(current.kv.value) };
  });
  return wanted === undefined ? read : renewIfLate(context, instanceKey(name), wanted, call, read);
}

/**
 * Whether a registration comes from the present owner. One that names no lease is recognized by its address, and only
 * if the gateway chose the lease. Anybody else must get another lease, which the former owner's heartbeats do not renew.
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

/** Finds the lease of a registration, and keeps it alive while the store is slow. */

import { sleep } from '@muster/base';
import { idToHex, KvError } from '@muster/contract';
import type { KeyValue } from '@muster/kv';
import type { StoredInstance } from '@muster/services';
import { implicitLeaseId, readLeaseLocally, revokeUnused } from '@muster/store-access';
import type { InstanceWrite } from './compare-and-set.ts';
import { notRevokedYet } from './errors.ts';

export type InstanceLease = { readonly lease: bigint; readonly ttlSeconds: number };

/** The first and the longest pause while a registration waits for the revoke of its expired lease. */
const REVOKE_PAUSE_MS = 25;
const REVOKE_PAUSE_MS_MAX = 400;

/** Renews and returns the current lease if the registration can keep it. */
export async function renewOwnLease(
  { context, call }: InstanceWrite,
  kv: KeyValue,
  before: StoredInstance | undefined,
  wanted: bigint | undefined,
  ttlSeconds: number,
): Promise<InstanceLease | undefined> {
  // A lease's TTL is fixed, so a new TTL needs a new lease. If the caller names a lease with a longer TTL, `reuseLease` checks that lease.
  const isNamedAndShort = wanted !== undefined && (before?.ttl ?? ttlSeconds) < ttlSeconds;
  if (before?.ttl !== ttlSeconds && !isNamedAndShort) return undefined;
  const renewed = await context.api.leaseKeepAlive({ id: kv.lease }, call);
  return renewed.ttlSeconds > 0 ? { lease: kv.lease, ttlSeconds: renewed.ttlSeconds } : undefined;
}

/**
 * Renews the lease whose id the caller chose, which exists already. The call is taken for a retry. Resolves with `undefined` if that lease
 * has expired, after a pause for the leader to revoke it.
 */
export async function reuseLease(
  change: InstanceWrite,
  wanted: bigint,
  ttlSeconds: number,
  attempt: number,
): Promise<InstanceLease | undefined> {
  const { context, call } = change;
  const renewed = await context.api.leaseKeepAlive({ id: wanted }, call);
  // A lease with a longer TTL may come from a client that guessed the id, and would keep a dead instance registered.
  if (renewed.ttlSeconds > ttlSeconds && renewed.ttlSeconds > (await findGrantedTtl(change, ttlSeconds))) {
    const detail =
      `leaseId: lease ${idToHex(wanted)} already exists with a TTL of ${renewed.ttlSeconds} s, not ${ttlSeconds} s: ` +
      `choose another id, omit it, or, if the lease is yours, send "ttl": ${renewed.ttlSeconds}`;
    throw new KvError('LEASE_EXISTS', { detail });
  }
  if (renewed.ttlSeconds > 0) return { lease: wanted, ttlSeconds: renewed.ttlSeconds };

  // An expired lease still accepts keys, which are deleted when the leader revokes it. So this waits for the leader's revoke. A
  // revoke from here would not help, because the leader's revoke could then follow the new grant.
  const pauseMs = REVOKE_PAUSE_MS * 2 ** attempt;
  if (pauseMs > REVOKE_PAUSE_MS_MAX || call.caller?.aborted) throw notRevokedYet(wanted);
  await sleep(context.clock, pauseMs);
  return undefined;
}

/** Returns the TTL that the store would grant. A store raises a short TTL to its own minimum, which only a grant reveals. */
async function findGrantedTtl(change: InstanceWrite, ttlSeconds: number): Promise<number> {
  const { context, key, call } = change;
  const testLease = await context.api.leaseGrant(
    { id: implicitLeaseId(context.prng, key), ttlSeconds },
    call,
  );
  await revokeUnused(context, testLease.id, call);
  return testLease.ttlSeconds;
}

/** A heartbeat waits this long for the current state before it renews the lease without it. */
const RENEW_AFTER_MS = 250;

/**
 * Awaits `read`, a linearizable read of the instance's key. The instance must not expire meanwhile. So if the read is slow or fails,
 * the lease that this member knows for the key is renewed, unless it differs from `lease`. Even that local read can wait behind other
 * requests from the caller's address. Then `lease` is renewed unchecked, as the caller could do itself.
 */
export function renewIfLate<T>(
  { context, key, call }: InstanceWrite,
  lease: bigint | undefined,
  read: Promise<T>,
): Promise<T> {
  let renewing: Promise<void> | undefined;
  const renew = async (): Promise<void> => {
    const near = Promise.withResolvers<{ readonly lease: bigint } | undefined>();
    const late = context.clock.schedule(RENEW_AFTER_MS, () => lease && near.resolve({ lease }));
    void readLeaseLocally(context, key, call, false).then(near.resolve);
    const id = (await near.promise)?.lease;
    context.clock.cancel(late);
    // An error is ignored here, because the request's own calls report it.
    if (id && (lease ?? id) === id) await context.api.leaseKeepAlive({ id }, call).catch(() => {});
  };
  const timer = context.clock.schedule(RENEW_AFTER_MS, () => (renewing = renew()));
  return read.then(
    (result) => {
      context.clock.cancel(timer);
      return result;
    },
    async (error) => {
      context.clock.cancel(timer);
      if (KvError.from(error).row.http >= 500) await (renewing ?? renew());
      throw error;
    },
  );
}

import type { Steps } from '@muster/base';
import { KvError } from '@muster/contract';
import {
  type CallOptions,
  checkLease,
  checkReadAll,
  checkUser,
  type EtcdApi,
  type Origin,
  type StateMachine,
} from '@muster/kv';
import type { Member } from '../member.ts';
import type { LeaseCall } from '../requests/member-call-codec.ts';
import type { Calls, Check } from './calls.ts';
import { LeaseEviction } from './lease-eviction.ts';

/** The errors of a client that is not logged in, as opposed to a user who lacks a right. */
const UNIDENTIFIED: ReadonlySet<string> = new Set(['USER_EMPTY', 'INVALID_AUTH_TOKEN', 'AUTH_OLD_REVISION']);

/** The first version of the peer protocol in which a call about a lease names its client. */
const ORIGIN_SINCE = 4;
/** How often a call is repeated because the leader knew newer rights than this member. */
const NEWER_RIGHTS_RETRIES = 3;

/** etcd's Lease service. Grants and revokes go through the log; the leader's `Lessor` answers for renewals and time. */
export function leaseService(calls: Calls) {
  const { member } = calls;
  const eviction = new LeaseEviction(calls);
  // As in etcd, a lease lives at least one and a half election timeouts.
  const minTtlSeconds = Math.ceil((1.5 * member.options.electionMs) / 1000);
  return {
    /** Any user may grant a lease. */
    async leaseGrant(request, options = {}) {
      if (eviction.isFull) await eviction.makeRoom(options);
      const id = request.id === 0n ? newLeaseId(member) : request.id;
      const ttlSeconds = Math.max(request.ttlSeconds, minTtlSeconds);
      const result = await calls.write({ type: 'leaseGrant', id, ttlSeconds }, options, 'leaseGrant');
      return calls.withHeader({ id: result.id, ttlSeconds: result.ttlSeconds });
    },

    /** Needs write access to all keys of the lease. */
    async leaseRevoke({ id }, options = {}) {
      await calls.write({ type: 'leaseRevoke', id }, options, 'leaseRevoke');
      return calls.withHeader({});
    },

    /** Needs the same right as `leaseRevoke`. */
    async leaseRevokeUnused({ id }, options = {}) {
      if (!eviction.isSupported) throw new KvError('UNIMPLEMENTED');
      await calls.write({ type: 'leaseRevokeUnused', id }, options, 'leaseRevoke');
      return calls.withHeader({});
    },

    async leaseKeepAlive({ id }, options = {}) {
      const permit = () => permitRenewal(calls, id, options);
      const { ttlSeconds } = await byCurrentRights(calls, options, permit, (client) =>
        calls.callLeader({ type: 'keepAlive', id, ...client }, options, 'keepAlive'),
      );
      return calls.withHeader({ id, ttlSeconds });
    },

    async leaseTimeToLive({ id, keys: withKeys }, options = {}) {
      const listed = withKeys ? await listKeys(calls, id, options) : [];
      // The lease may have been granted since, and must not be reported without its keys.
      if (listed === undefined)
        return calls.withHeader({ id, ttlSeconds: -1, grantedTtlSeconds: 0, keys: [] });
      const permit = () => calls.permit(options, checkUser);
      const { ttlSeconds, grantedTtlSeconds } = await byCurrentRights(calls, options, permit, (client) =>
        calls.callLeader({ type: 'timeToLive', id, ...client }, options, 'timeToLive'),
      );
      const keys = grantedTtlSeconds === 0 ? [] : listed;
      await calls.permit(options, (auth, origin) => checkReadAll(auth, origin, () => keys));
      return calls.withHeader({ id, ttlSeconds, grantedTtlSeconds, keys });
    },

    async leaseLeases(options = {}) {
      const check: Check = (auth, origin) =>
        checkReadAll(auth, origin, (keyBytes) => member.machine.leases.attachedKeys(keyBytes));
      return calls.permitRead(options, false, check, () => {
        const ids = member.machine.leases.list().map((lease) => lease.id);
        return calls.withHeader({ leases: member.lessor.byExpiry(ids) });
      });
    },
  } satisfies Partial<EtcdApi>;
}

/** With `legacy`, a client that is not logged in may renew any lease. */
function permitRenewal(calls: Calls, id: bigint, options: CallOptions): Promise<Origin> {
  const check: Check = (auth, origin) => checkLease(auth, origin, calls.member.machine.leases, id);
  return calls.permit(options, check).catch((error): Origin => {
    if (!calls.ports.legacy || !UNIDENTIFIED.has(KvError.from(error).code)) throw error;
    return 'internal';
  });
}

/**
 * Calls the leader in the name of the client that `permit` returns. If the leader refuses that client, this member
 * catches up and judges again. A read barrier before every call would make renewals wait for slow writes.
 */
async function byCurrentRights<T>(
  calls: Calls,
  options: CallOptions,
  permit: () => Promise<Origin>,
  ask: (client: Pick<LeaseCall, 'origin'>) => Promise<T>,
): Promise<T> {
  for (let retries = 0; ; retries++) {
    const origin = await permit();
    const isNamed = origin !== 'internal' && calls.member.options.transport.oldestProtocol() >= ORIGIN_SINCE;
    try {
      return await ask(isNamed ? { origin } : {});
    } catch (error) {
      const { code } = KvError.from(error);
      const isAboutRights = UNIDENTIFIED.has(code) || code === 'PERMISSION_DENIED';
      if (!isAboutRights || retries === NEWER_RIGHTS_RETRIES) throw error;
    }
    await calls.barrier(options);
  }
}

/**
 * Reads a lease's keys like a linearizable range, unless its first key is denied already. It does so here and not on
 * the leader, because only this member can charge the client. Returns `undefined` if there is no such lease.
 */
async function listKeys(calls: Calls, id: bigint, options: CallOptions) {
  const first = (keyBytes: number) => calls.member.machine.leases.keyBatch(id, 1, undefined, keyBytes).keys;
  const check: Check = (auth, origin) => checkReadAll(auth, origin, first);
  function* list({ leases }: StateMachine): Steps<{ keys?: readonly Uint8Array[] }> {
    return leases.has(id) ? { keys: yield* leases.keysInSteps(id) } : {};
  }
  const { keys } = await calls.permitRead(options, false, check, () => calls.inSlices(options, list));
  return keys;
}

/** Returns a positive id that is unused here. If another member picks the same, the second grant fails at apply. */
function newLeaseId({ options, machine }: Member): bigint {
  for (;;) {
    const id = options.prng.uint64() & 0x7fff_ffff_ffff_ffffn;
    if (id !== 0n && !machine.leases.get(id)) return id;
  }
}

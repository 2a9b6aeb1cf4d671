import { FairTurns } from '@muster/base';
import { KvError } from '@muster/contract';
import { type CallOptions, checkLease, checkReadAll, checkUser, type EtcdApi, type Origin } from '@muster/kv';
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

/** The long lists of a lease's keys that one member asks for at a time. The leader has room for those of eight members. */
const LISTS_AT_ONCE = 2;

/** etcd's Lease service. Grants and revokes go through the log; the leader's `Lessor` answers for renewals and time. */
export function leaseService(calls: Calls) {
  const { member } = calls;
  const eviction = new LeaseEviction(calls);
  const lists = new FairTurns(LISTS_AT_ONCE);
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

    async leaseTimeToLive(request, options = {}) {
      const permit = () => calls.permit(options, checkUser);
      const { ttlSeconds, grantedTtlSeconds, keys } = await byCurrentRights(
        calls,
        options,
        permit,
        (client) => {
          const call = {
            type: 'timeToLive',
            id: request.id,
            keys: request.keys ?? false,
            ...client,
          } as const;
          const isLong = call.keys && member.machine.leases.hasManyKeys(call.id);
          return isLong
            ? longList(calls, lists, call, options)
            : calls.callLeader(call, options, 'timeToLive');
        },
      );
      await calls.permit(options, (auth, origin) => checkReadAll(auth, origin, () => keys));
      return calls.withHeader({ id: request.id, ttlSeconds, grantedTtlSeconds, keys });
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

/** Asks for a long list of a lease's keys when it is the client's turn, unless its first key is denied already. */
async function longList(calls: Calls, lists: FairTurns, call: LeaseCall, options: CallOptions) {
  const { member } = calls;
  const { caller, timeoutMs } = options;
  const deadlineMs = member.clock.nowMs() + member.timeoutMs(timeoutMs);
  const first = (keyBytes: number) => member.machine.leases.keyBatch(call.id, 1, undefined, keyBytes).keys;
  await calls.permit(options, (auth, origin) => checkReadAll(auth, origin, first));
  const owner = {
    address: caller?.address ?? '',
    connection: call.id,
    get over() {
      return caller?.over === true;
    },
  };
  const giveUp = (): never => {
    throw new KvError(owner.over ? 'CANCELED' : 'TIMEOUT');
  };
  const ask = async () => {
    if (owner.over || member.clock.nowMs() >= deadlineMs) giveUp();
    // The leader knows no client and sends the list whole, so the client is charged beforehand, by this member's copy.
    if (caller?.hold) await calls.inSlices(options, (machine) => machine.leases.measureKeys(call.id));
    return calls.callLeader(call, options, 'timeToLive');
  };
  return lists.run(owner, ask, { clock: member.clock, deadlineMs, giveUp });
}

/** Returns a positive id that is unused here. If another member picks the same, the second grant fails at apply. */
function newLeaseId({ options, machine }: Member): bigint {
  for (;;) {
    const id = options.prng.uint64() & 0x7fff_ffff_ffff_ffffn;
    if (id !== 0n && !machine.leases.get(id)) return id;
  }
}

import { LIMITS, Limiter } from '@muster/admission';
import { runSteps, type Steps } from '@muster/base';
import { KvError } from '@muster/contract';
import {
  type Command,
  checkLease,
  checkReadAll,
  checkUser,
  type EtcdApi,
  type EtcdCallOptions,
  type LeaseTxnRequest,
  type Principal,
  type StateMachine,
} from '@muster/kv';
import type { Member } from '../main-loop/member.ts';
import type { LeaseCall } from '../requests/member-call-codec.ts';
import type { Calls, PermissionCheck } from './calls.ts';
import { LeaseEviction } from './lease-eviction.ts';

/** The errors of a client that is not logged in, as opposed to a user who lacks a permission. */
const UNIDENTIFIED: ReadonlySet<string> = new Set(['USER_EMPTY', 'INVALID_AUTH_TOKEN', 'AUTH_OLD_REVISION']);

/** How often a call is repeated because the leader knew newer permissions than this member. */
const STALE_PERMISSIONS_RETRIES = 3;

/** The permissions to this many keys are checked in one step. */
const CHECKED_KEYS = 256;
/** A list of more leases than this needs a permit. */
const SHORT_LIST_LEASES = 1024;

/**
 * etcd's Lease service, and the lease transactions that join grants and revokes to writes. These go through the log; the leader's `Lessor` answers
 * for renewals and time.
 */
export function leaseService(calls: Calls) {
  const { member } = calls;
  const eviction = new LeaseEviction(calls);
  const longLists = new Limiter(LIMITS.leaseLists, member.clock);
  return {
    /** Any user may grant a lease. */
    async leaseGrant(request, options = {}) {
      if (eviction.isFull) await eviction.makeRoom(options);
      const id = request.id === 0n ? newLeaseId(member) : request.id;
      const ttlSeconds = raiseTtl(member, request.ttlSeconds);
      const grant = {
        id,
        ttlSeconds,
        ...(request.id !== 0n && { incarnation: newIncarnation(member) }),
      };
      const result = await calls.write({ type: 'leaseGrant', ...grant }, options, 'leaseGrant');
      return calls.withHeader({ id: result.id, ttlSeconds: result.ttlSeconds });
    },

    /** Needs the permissions of a transaction on the same keys. */
    async leaseTxn(request, options = {}) {
      if (request.grant && eviction.isFull) await eviction.makeRoom(options);
      const command = buildLeaseTxn(member, request);
      return calls.withHeader((await calls.write(command, options, 'leaseTxn')).leaseTxn);
    },

    /** Needs write access to all keys of the lease. */
    async leaseRevoke({ id }, options = {}) {
      await calls.write({ type: 'leaseRevoke', id }, options, 'leaseRevoke');
      return calls.withHeader({});
    },

    /** Needs the same permission as `leaseRevoke`. */
    async leaseRevokeUnused({ id }, options = {}) {
      await calls.write({ type: 'leaseRevokeUnused', id }, options, 'leaseRevoke');
      return calls.withHeader({});
    },

    async leaseKeepAlive({ id }, options = {}) {
      const permit = () => permitRenewal(calls, id, options);
      const ttlSeconds =
        renewHere(calls, id, options) ||
        (await askLeader(calls, { type: 'keepAlive', id }, options, permit)).ttlSeconds;
      return { id, ttlSeconds, header: member.header(member.machine.currentRevision) };
    },

    async leaseTimeToLive({ id, keys: withKeys }, options = {}) {
      const listed = withKeys ? await listKeys(calls, id, options) : [];
      // The lease may have been granted since, and must not be reported without its keys.
      if (listed === undefined)
        return calls.withHeader({ id, ttlSeconds: -1, grantedTtlSeconds: 0, keys: [] });
      const permit = () => calls.permit(options, checkUser);
      const call = { type: 'timeToLive', id } as const;
      const { ttlSeconds, grantedTtlSeconds } = await askLeader(calls, call, options, permit);
      const keys = grantedTtlSeconds === 0 ? [] : listed;
      return calls.withHeader({ id, ttlSeconds, grantedTtlSeconds, keys });
    },

    async leaseLeases(options = {}) {
      if (member.machine.leases.size <= SHORT_LIST_LEASES) return listLeases(calls, options);
      const wait = { timeoutMs: member.timeoutMs(options.timeoutMs) };
      return longLists.run(options.caller, (timeoutMs) => listLeases(calls, { ...options, timeoutMs }), wait);
    },
  } satisfies Partial<EtcdApi>;
}

/** As in etcd, a lease lives at least one and a half election timeouts. */
const raiseTtl = ({ options }: Member, ttlSeconds: number): number =>
  Math.max(ttlSeconds, Math.ceil((1.5 * options.electionMs) / 1000));

const newIncarnation = ({ options }: Member): number => 1 + options.prng.uint32();

function buildLeaseTxn(member: Member, leaseTxn: LeaseTxnRequest): Command {
  if (!leaseTxn.grant) return { type: 'leaseTxn', leaseTxn };

  const grant = { id: leaseTxn.grant.id, ttlSeconds: raiseTtl(member, leaseTxn.grant.ttlSeconds) };
  return { type: 'leaseTxn', leaseTxn: { ...leaseTxn, grant }, incarnation: newIncarnation(member) };
}

/** The keys are checked last, because a lease may get a key that the client must not read while the ids are listed. */
function listLeases(calls: Calls, options: EtcdCallOptions) {
  function* list({ auth, leases }: StateMachine, origin: Principal): Steps<{ leases: readonly bigint[] }> {
    const check = checkReadAll(auth, origin, (keyBytes) => leases.attachedKeys(keyBytes));
    const ids = yield* leases.idsInSteps();
    yield* check;
    return { leases: calls.member.lessor.byExpiry(ids) };
  }
  return calls.permitRead(options, false, checkUser, (origin) =>
    calls.inSlices(options, (machine) => list(machine, origin)),
  );
}

/** Returns the lease's TTL if this member leads and can renew it without any wait. Otherwise it returns 0, whatever the reason. */
function renewHere(calls: Calls, id: bigint, options: EtcdCallOptions): number {
  const { isLeader, callHandler } = calls.member;
  if (!isLeader || !callHandler.isRecentlyConfirmed) return 0;

  calls.admit(options);
  const origin = calls.gate.identifyAtOnce(options);
  if (origin === undefined) return 0;
  return callHandler.renewAtOnce(
    origin === 'internal' ? { type: 'keepAlive', id } : { type: 'keepAlive', id, origin },
  );
}

/** With `legacy`, a client that is not logged in may renew any lease. */
function permitRenewal(calls: Calls, id: bigint, options: EtcdCallOptions): Promise<Principal> {
  const check: PermissionCheck = (auth, origin) => checkLease(auth, origin, calls.member.machine.leases, id);
  return calls.permit(options, check).catch((error): Principal => {
    if (!calls.ports.legacy || !UNIDENTIFIED.has(KvError.from(error).code)) throw error;
    return 'internal';
  });
}

/**
 * Calls the leader in the name of the client that `permit` returns. If the leader refuses that client, this member
 * catches up and checks again. A read barrier before every call would make renewals wait for slow writes.
 */
function askLeader<T extends LeaseCall['type']>(
  calls: Calls,
  call: LeaseCall & { readonly type: T },
  options: EtcdCallOptions,
  permit: () => Promise<Principal>,
) {
  return calls.forward(options, async (deadlineMs) => {
    for (let retries = 0; ; retries++) {
      const origin = await permit();
      try {
        return await calls.callLeader<T>(
          origin === 'internal' ? call : { ...call, origin },
          options,
          deadlineMs,
        );
      } catch (error) {
        const { code } = KvError.from(error);
        const isAuthError = UNIDENTIFIED.has(code) || code === 'PERMISSION_DENIED';
        if (!isAuthError || retries === STALE_PERMISSIONS_RETRIES) throw error;
      }
      await calls.barrier(options);
    }
  });
}

/**
 * Reads a lease's keys like a linearizable range, unless its first key is denied already. It does so here and not on
 * the leader, because only this member can charge the client. Returns `undefined` if there is no such lease.
 */
async function listKeys(calls: Calls, id: bigint, options: EtcdCallOptions) {
  const first = (keyBytes: number) => [calls.member.machine.leases.keyBatch(id, 1, undefined, keyBytes).keys];
  const checkFirst: PermissionCheck = (auth, origin) => runSteps(checkReadAll(auth, origin, first));
  function* list({ auth, leases }: StateMachine, origin: Principal): Steps<{ keys?: readonly Uint8Array[] }> {
    if (!leases.has(id)) return {};
    // The check is created now, so that it goes by the permissions at which the client was identified.
    const check = checkReadAll(auth, origin, () => batchesOf(keys));
    const keys: readonly Uint8Array[] = yield* leases.keysInSteps(id);
    yield* check;
    return { keys };
  }
  const { keys } = await calls.permitRead(options, false, checkFirst, (origin) =>
    calls.inSlices(options, (machine) => list(machine, origin)),
  );
  return keys;
}

function* batchesOf(keys: readonly Uint8Array[]): Generator<readonly Uint8Array[]> {
  for (let at = 0; at < keys.length; at += CHECKED_KEYS) yield keys.slice(at, at + CHECKED_KEYS);
}

/**
 * Returns a positive id that is unused here. If another member picks the same, the second grant fails at apply. Bit 60 is
 * set, because the keys of locks have the id in hexadecimal without padding, and scripts expect their length not to vary.
 */
function newLeaseId({ options, machine }: Member): bigint {
  for (;;) {
    const id = (options.prng.uint64() & 0x7fff_ffff_ffff_ffffn) | (1n << 60n);
    if (!machine.leases.get(id)) return id;
  }
}

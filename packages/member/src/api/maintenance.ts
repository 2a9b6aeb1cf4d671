import { LIMITS, Limiter } from '@muster/admission';
import { ERRORS, KvError } from '@muster/contract';
import {
  type Alarm,
  checkRoot,
  checkUser,
  type EtcdApi,
  type EtcdCallOptions,
  type StatusResult,
  storeHashSteps,
} from '@muster/kv';
import { NONE } from '@muster/raft';
import type { StorageMaintenance } from '../host/ports.ts';
import type { Member } from '../main-loop/member.ts';
import { hashKeys, hashView } from '../maintenance/hashing.ts';
import type { Calls } from './calls.ts';

export type MaintenanceOptions = {
  /** Status reports this version. It must be plain semver, because clients parse it. */
  readonly version: string;
  /** The version of the storage format in etcd's numbering, such as `3.7.0`. */
  readonly storageVersion?: string;
  readonly quotaBytes: number;
  /** Without this port, backups and defragmentation fail with `UNIMPLEMENTED`. */
  readonly maintenance?: StorageMaintenance;
};

const STORAGE_VERSION_DEFAULT = '3.7.0';
const SEMVER = /^\d+\.\d+(\.\d+)?$/;

/** etcd's Maintenance service. Alarms belong to the cluster; all other calls concern only the member that answers. */
export function maintenanceService(calls: Calls, settings: MaintenanceOptions) {
  const { member } = calls;
  return {
    ...storageCalls(calls, settings.maintenance),

    async status(options = {}) {
      await calls.permit(options, checkUser);
      calls.requireLeader(options);
      return calls.withHeader(statusOf(member, settings));
    },

    /** Any user may list alarms. Raising or clearing one needs the role root. */
    async alarm({ action, memberId, alarm }, options = {}) {
      await calls.permit(options, checkUser);
      if (action === 'get') {
        calls.admit(options);
        // As in etcd, a listing ignores `memberId`.
        const alarms = alarmsOf(member).filter((a) => alarm === 'none' || a.alarm === alarm);
        return calls.withHeader({ alarms });
      }
      const { alarms } = await calls.write({ type: 'alarm', action, memberId, alarm }, options, 'alarm');
      return calls.withHeader({ alarms });
    },

    async moveLeader({ targetId }, options = {}) {
      await calls.permit(options, checkRoot);
      calls.admit(options);
      const endMs = member.clock.nowMs() + member.timeoutMs(options.timeoutMs);
      checkTransfer(member, targetId);
      await refuseIfFull(member, targetId);
      checkTransfer(member, targetId);
      const leads = await new Promise<boolean>((resolve) => {
        member.leadership.transfer(targetId, Math.max(0, endMs - member.clock.nowMs()), resolve);
        member.wake();
      });
      if (!leads) throw new KvError('TIMEOUT_LEADER_TRANSFER');
      return calls.withHeader({});
    },

    /** Only the newest storage format can be written, so every target gets etcd's error for an unsupported version. */
    async downgrade({ action, version }, options = {}) {
      await calls.permit(options, checkRoot);
      calls.admit(options);
      if (action === 'cancel') throw new KvError('DOWNGRADE_NONE');
      if (action !== 'validate' && action !== 'enable') {
        throw new KvError('BAD_REQUEST', { detail: `unknown downgrade action ${action}` });
      }
      throw new KvError(SEMVER.test(version) ? 'DOWNGRADE_BAD_VERSION' : 'DOWNGRADE_BAD_FORMAT');
    },
  } satisfies Partial<EtcdApi>;
}

function checkTransfer(member: Member, targetId: bigint): void {
  if (!member.isLeader) throw new KvError(member.soft.leader === NONE ? 'NO_LEADER' : 'NOT_LEADER');
  if (!member.raft.confState.voters.includes(targetId)) throw new KvError('BAD_LEADER_TRANSFEREE');
}

/** A member with a full disk cannot catch up, so a transfer to it would only hold up writes and time out. */
async function refuseIfFull(member: Member, targetId: bigint): Promise<void> {
  if (targetId === member.id || !member.isConnected(targetId)) return;
  if (!(await new Promise((resolve) => member.memberCalls.lacksRoom(targetId, 0, resolve)))) return;
  const detail = `the disk of member ${targetId.toString(16)} is full or failing: make room there, or choose another member`;
  const { grpc: code, text } = ERRORS.BAD_LEADER_TRANSFEREE;
  throw new KvError('BAD_LEADER_TRANSFEREE', { detail, remote: { code, text: `${text}: ${detail}` } });
}

/** These calls go through the whole store. Permissions can change while they wait, so each checks them again afterwards. */
function storageCalls(calls: Calls, maintenance: StorageMaintenance | undefined) {
  const hashes = new Limiter(LIMITS.hashes, calls.member.clock);
  let defragmenting = { done: Promise.resolve() };
  const queued = async <T>(options: EtcdCallOptions, hash: () => Promise<T>): Promise<T> => {
    const origin = await calls.permit(options, checkRoot);
    calls.admit(options);
    const { caller, timeoutMs } = options;
    const permitted = () => calls.permit(options, checkRoot, origin).then(hash);
    return hashes.run(caller, permitted, { timeoutMs });
  };
  return {
    async hash(options = {}) {
      const hash = await queued(options, () => hashView(calls.member, storeHashSteps, options));
      return calls.withHeader({ hash });
    },

    async hashKv({ revision }, options = {}) {
      return calls.withHeader(await queued(options, () => hashKeys(calls.member, revision, options)));
    },

    async defragment(options = {}) {
      const origin = await calls.permit(options, checkRoot);
      calls.admit(options);
      if (!maintenance) throw new KvError('UNIMPLEMENTED');
      const earlier = defragmenting;
      await earlier.done.catch(() => {});
      await calls.permit(options, checkRoot, origin);
      try {
        // One that began after this request serves it too, so nothing is queued beyond the check of permissions.
        if (defragmenting === earlier) defragmenting = { done: maintenance.defragment() };
        await defragmenting.done;
      } catch (error) {
        throw KvError.from(error);
      }
      return calls.withHeader({});
    },

    /** Streams a backup, which etcd calls a snapshot. */
    async *snapshot(options = {}) {
      await calls.permit(options, checkRoot);
      if (!maintenance) throw new KvError('UNIMPLEMENTED');
      await catchUpIfPossible(calls, options);
      await calls.permit(options, checkRoot);
      try {
        yield* maintenance.backup(options.signal);
      } catch (error) {
        throw KvError.from(error);
      }
    },
  } satisfies Partial<EtcdApi>;
}

/**
 * Waits until this member has the cluster's newest state, and with it the newest permissions. It gives up if the member is
 * cut off or its disk is full, because a backup is needed most then. The client's timeout must not shorten the wait.
 */
async function catchUpIfPossible(calls: Calls, { signal }: EtcdCallOptions): Promise<void> {
  const { member } = calls;
  const endMs = member.clock.nowMs() + member.timeoutMs();
  const attempt = { internal: true, timeoutMs: member.options.electionMs, ...(signal && { signal }) };
  const isCutOff = () => member.watchdog.lost && !member.isFollowing;
  while (!isCutOff() && member.diskFull === undefined && member.clock.nowMs() < endMs) {
    try {
      return await calls.barrier(attempt);
    } catch (error) {
      const { code } = KvError.from(error);
      if (code !== 'TIMEOUT' && code !== 'NO_LEADER') throw error;
    }
  }
  member.options.log(
    'warn',
    'a backup is served by a member that cannot catch up, so it may lack recent changes',
  );
}

function statusOf(member: Member, settings: MaintenanceOptions): StatusResult {
  const raft = member.raft.status();
  const { total, inUse } = member.machine.size();
  const errors = alarmsOf(member).map((a) => `memberID:${a.memberId} alarm:${a.alarm.toUpperCase()} `);
  if (raft.leader === NONE) errors.push('etcdserver: no leader');
  if (member.diskTrouble !== undefined) errors.push(member.diskTrouble);
  return {
    version: settings.version,
    dbSize: total,
    dbSizeInUse: inUse,
    leader: raft.leader,
    raftIndex: raft.commit,
    raftTerm: raft.term,
    raftAppliedIndex: member.applied,
    errors,
    isLearner: member.isLearner,
    dbSizeQuota: settings.quotaBytes,
    storageVersion: settings.storageVersion ?? STORAGE_VERSION_DEFAULT,
    downgrade: { enabled: false, targetVersion: '' },
  };
}

/**
 * Returns the cluster's alarms, plus a local NOSPACE while this member's disk refuses writes. That one is not replicated:
 * it would stop writes on all members, and it should clear itself when there is room again.
 */
function alarmsOf(member: Member): readonly Alarm[] {
  const alarms = member.machine.alarms();
  const isRaised = alarms.some((a) => a.memberId === member.id && a.alarm === 'nospace');
  if (member.diskTrouble === undefined || isRaised) return alarms;
  return [...alarms, { memberId: member.id, alarm: 'nospace' }];
}

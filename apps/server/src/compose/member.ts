import { idText } from '@muster/base';
import { KvError } from '@muster/contract';
import type { Logger } from '@muster/daemon/logger';
import type { SplitPeersFile } from '@muster/disk';
import { computeMemberId } from '@muster/disk/member-ids';
import type { HistogramName } from '@muster/gateway';
import { bindRefusal, tcpAddress } from '@muster/http-server';
import type { ObservedQuantity } from '@muster/member';
import {
  CorruptionMonitor,
  localApi,
  Member,
  type MemberLog,
  type MemberOptions,
  type StorageMaintenance,
} from '@muster/member';
import { TcpPeerTransport } from '@muster/peer';
import { StartRefused } from '@muster/process';
import { isInstanceKey } from '@muster/services';
import { openAuthPorts } from '../auth/auth-ports.ts';
import { checkIdentity } from '../bootstrap/identity-check.ts';
import { ETCD_STORAGE_VERSION, ETCD_VERSION, MUSTER_VERSION } from '../config/version.ts';
import { COUNTS } from './count-limits.ts';
import type { MemberData } from './data.ts';
import type { Startup } from './startup.ts';

const PROPOSAL_BATCH_BYTES = 4 * 1024 * 1024;

type Hooks = Required<Pick<MemberOptions, 'answerGateway' | 'onPeerRemoved' | 'onTick'>>;

/** Maps a member's observations to histograms. */
const OBSERVED = {
  leaseTtlSeconds: 'etcd_debugging_lease_ttl_total',
  compactionMs: 'etcd_debugging_mvcc_db_compaction_total_duration_milliseconds',
  compactionPauseMs: 'etcd_debugging_mvcc_db_compaction_pause_duration_milliseconds',
} as const satisfies Readonly<Record<ObservedQuantity, HistogramName>>;

export type OpenMember = Readonly<Awaited<ReturnType<typeof openMember>>>;

/** Binds the peer port and builds the member with its API. The member is started only for the initial corruption check. */
export async function openMember(startup: Startup, data: MemberData, hooks: Hooks) {
  const { config, logger, runtime, undo } = startup;
  const authPorts = await openAuthPorts(config.auth, memberLog(logger), runtime.refusals);
  let member: Member | undefined;
  const transport = await openTransport(startup, data, () => member);
  undo.push(() => new Promise((resolve) => transport.close(resolve)));
  member = createMember(startup, data, transport, hooks);
  await checkIdentity(config, member.id, member.machine.members());
  const backups = trackBackups(data.parts.maintenance);
  const api = localApi(member, {
    version: ETCD_VERSION,
    storageVersion: ETCD_STORAGE_VERSION,
    quotaBytes: config.quotaBytes,
    maintenance: backups.maintenance,
    auth: { ...authPorts, isAboutToEnable: startup.isAboutToEnable },
  });
  const corruption = new CorruptionMonitor(member, {
    periodicMs: config.corruptCheckMs,
    compactionMs: config.compactHashCheckMs,
    log: memberLog(logger),
  });
  if (config.initialCorruptCheck) await checkCorruption(member, corruption, undo);
  return { member, transport, api, corruption, lastBackup: backups.last };
}

/** Notes when a client has last been sent a whole backup, in milliseconds since 1970. */
function trackBackups(storage: StorageMaintenance) {
  const last = { timeMs: 0 };
  const maintenance: StorageMaintenance = {
    ...storage,
    async *backup(signal) {
      yield* storage.backup(signal);
      last.timeMs = Date.now();
    },
  };
  return { maintenance, last };
}

function saveSplitPeers(file: SplitPeersFile, ids: readonly bigint[], logger: Logger): void {
  file.save(ids).catch(({ message }: Error) => {
    const text =
      'the file STRAYS cannot be written: stop the member that has --force-new-cluster before this one restarts';
    logger.warn({ error: message }, text);
  });
}

function createMember(
  { config, logger, runtime: { clock, metrics, prng }, onFatal, onRemoved }: Startup,
  { identity, start, parts }: MemberData,
  transport: TcpPeerTransport,
  hooks: Hooks,
): Member {
  return new Member({
    id: identity.memberId,
    clusterId: identity.clusterId,
    isInstanceKey,
    name: config.name,
    clientUrls: config.advertiseClientUrls,
    initialMembers: start.founding,
    awaitsAllFounders: config.awaitsAllFounders,
    ...(start.joining && { joining: start.joining }),
    forceNewCluster: config.membership.forceNewCluster,
    isCopy: parts.copyDetection.isCopy,
    onCopySettled: () => void parts.copyDetection.settle(),
    splitPeers: parts.splitPeers.ids,
    onSplitPeers: (ids) => saveSplitPeers(parts.splitPeers, ids, logger),
    membership: {
      strictReconfigCheck: config.membership.strictReconfig,
      learnersMax: config.membership.maxLearners,
      onlyTls: transport.onlyTls,
      // etcd leaves the cluster's token out of ids that are given at run time.
      computeMemberId: (peerUrls, unixSeconds) => computeMemberId(peerUrls, String(unixSeconds)),
      unixSeconds: () => Math.floor(Date.now() / 1000),
    },
    tokenTtlSeconds: config.auth.tokenTtlSeconds,
    heartbeatMs: config.heartbeatMs,
    electionMs: config.electionMs,
    quotaBytes: config.quotaBytes,
    watchProgressMs: config.watchProgressMs,
    slowApplyMs: config.slowApplyMs,
    observe: (what, value) => metrics.observe(OBSERVED[what], value),
    watchLimits: { watchers: COUNTS.watches },
    limits: {
      pendingReadsMax: COUNTS.waitingReads,
      leasesMax: COUNTS.leases,
      requestBytesMax: config.maxRequestBytes,
      proposalBatchBytesMax: Math.max(PROPOSAL_BATCH_BYTES, config.maxRequestBytes),
      txnOpsMax: config.maxTxnOps,
      logEntriesMax: config.snapshotCount,
      logCatchUpEntries: config.snapshotCatchUpEntries,
    },
    clock,
    unixMs: Date.now,
    prng,
    engine: parts.engine,
    wal: parts.wal,
    walContents: parts.walContents,
    transport,
    snapshots: parts.snapshots,
    log: memberLog(logger),
    ...hooks,
    onFatal,
    onRemoved,
  });
}

async function openTransport(
  { config, logger, runtime, onDuplicateId }: Startup,
  { identity, start, parts, tls }: MemberData,
  member: () => Member | undefined,
): Promise<TcpPeerTransport> {
  const isNewcomer = () =>
    parts.copyDetection.isCopy || start.joining !== undefined || member()?.joinCheck.admitted === false;
  const listen = config.listenPeerUrls.map((url) => ({ ...tcpAddress(url), tls: url.startsWith('https:') }));
  try {
    return await TcpPeerTransport.listen({
      clusterId: identity.clusterId,
      id: identity.memberId,
      serverVersion: MUSTER_VERSION,
      epochs: () => member()?.machine.epochs ?? [],
      listen,
      // A copy of a member's data must not draw that member's traffic to another address.
      advertised: parts.copyDetection.isCopy ? [] : config.advertisePeerUrls,
      clock: runtime.clock,
      prng: runtime.prng,
      snapshots: parts.snapshots,
      ...(tls.peer && { tls: tls.peer }),
      // If two processes claim one id, only the newcomer exits. The one with the original data keeps running.
      onDuplicateId: (reason) => isNewcomer() && onDuplicateId?.(reason),
      onRoundTrip: (peer, ms) => runtime.metrics.observeRoundTrip(idText(peer), ms / 1000),
      log: logger,
    });
  } catch (error) {
    const { address, port } = error as { address?: string; port?: number };
    throw bindRefusal(error, {
      host: address ?? listen[0]?.host ?? '',
      port: port ?? listen[0]?.port ?? 0,
    });
  }
}

/** Compares hashes before clients are accepted. It starts the member, because it needs the peer connections. */
async function checkCorruption(
  member: Member,
  corruption: CorruptionMonitor,
  undo: (() => Promise<void>)[],
): Promise<void> {
  undo.push(() => new Promise((resolve) => member.stop(resolve)));
  member.start();
  try {
    await corruption.checkInitial();
  } catch (error) {
    throw new StartRefused(error instanceof KvError ? (error.detail ?? error.message) : String(error));
  }
}

function memberLog(logger: Logger): MemberLog {
  return (level, text, fields = {}) => logger[level](fields, text);
}

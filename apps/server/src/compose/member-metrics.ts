import { idText } from '@muster/base';
import type { MemberMetrics } from '@muster/contract';
import type { Metrics, MetricsIdentity, MetricsSource } from '@muster/gateway';
import type { Member } from '@muster/member';
import type { Config } from '../config/config.ts';
import { FEATURES } from '../config/flag-values.ts';
import { ETCD_CLUSTER_VERSION, ETCD_VERSION, MUSTER_COMMIT, MUSTER_VERSION } from '../config/version.ts';
import { createKeyCounter } from '../monitoring/key-total.ts';
import type { MemberData } from './data.ts';
import type { OpenMember } from './member.ts';
import type { Startup } from './startup.ts';

/** Reports the effective state of etcd's feature gates. */
function listFeatures({ initialCorruptCheck, compactHashCheckMs }: Config): MetricsIdentity['features'] {
  const own = new Map([
    ['InitialCorruptCheck', initialCorruptCheck],
    ['CompactHashCheck', compactHashCheckMs > 0],
  ]);
  return [...FEATURES].map(([name, { stage, on }]) => ({ name, stage, on: own.get(name) ?? on }));
}

/** Registers the metrics that are read from the member, its storage and its transport at each scrape. */
export function addMemberMetrics({ config, runtime }: Startup, data: MemberData, opened: OpenMember): void {
  const { metrics, clock } = runtime;
  const { member, api } = opened;
  metrics.addSource(() => sample(config, data, opened));
  metrics.addGauge('etcd_debugging_mvcc_keys_total', 'Keys in the store.', createKeyCounter(api, clock));
  metrics.addGauge(
    'muster_last_backup_timestamp_seconds',
    'When this member last saved a backup or sent one to a client. 0 if none is known.',
    () => opened.lastBackup.timeMs / 1000,
  );
  metrics.addGauge(
    'muster_auto_compaction_enabled',
    'Whether this member compacts while it leads: 1 or 0.',
    () => Number(config.autoCompaction.mode !== 'off'),
  );
  metrics.addGauge(
    'muster_alarms',
    "The cluster's alarms, each of which stops writes until it is disarmed.",
    () => member.machine.alarms().length,
  );
  metrics.addGauge(
    'muster_disk_full',
    "Whether this member's disk is full, or refuses writes for another reason: 1 or 0.",
    () => Number(member.diskTrouble !== undefined),
  );
  metrics.identify({
    serverId: idText(member.id),
    serverVersion: ETCD_VERSION,
    clusterVersion: ETCD_CLUSTER_VERSION.replace(/\.\d+$/, ''),
    runtimeVersion: process.version,
    build: { version: MUSTER_VERSION, commit: MUSTER_COMMIT },
    features: listFeatures(config),
  });
}

/** Returns the few metrics of `/v1/members/status`, without the cost of a scrape. */
export async function ownMetrics(metrics: Metrics, member: Member): Promise<MemberMetrics> {
  const { count, sum } = await metrics.totals('etcd_disk_wal_fsync_duration_seconds');
  const { watchers } = member.hub.stats();
  const build = { musterVersion: MUSTER_VERSION, musterCommit: MUSTER_COMMIT };
  return { watchers, logSyncs: count, logSyncSeconds: sum, ...build };
}

function sample(
  { quotaBytes }: Config,
  { parts, logBytes }: MemberData,
  { member, transport }: OpenMember,
): ReturnType<MetricsSource> {
  const { counters } = member;
  const size = member.engine.size();
  const peers = transport.peerStats();
  const sum = (pick: (peer: (typeof peers)[number]) => number): number =>
    peers.reduce((total, peer) => total + pick(peer), 0);
  const watches = member.hub.stats();
  const store = member.machine.counters;
  const { disconnected, malformed, snapshotsLost } = transport.counters;
  return {
    etcd_server_has_leader: member.soft.leader === 0n ? 0 : 1,
    etcd_server_is_leader: member.isLeader ? 1 : 0,
    etcd_server_is_learner: member.isLearner ? 1 : 0,
    etcd_server_leader_changes_seen_total: counters.leaderChanges,
    etcd_server_proposals_committed_total: counters.proposalsCommitted,
    etcd_server_proposals_applied_total: counters.proposalsApplied,
    etcd_server_proposals_pending: member.proposer.pending.size,
    etcd_server_proposals_failed_total: counters.proposalsFailed,
    etcd_server_slow_read_indexes_total: counters.slowReadRounds,
    etcd_server_read_indexes_failed_total: counters.readsFailed,
    etcd_server_quota_backend_bytes: quotaBytes,
    etcd_mvcc_db_total_size_in_bytes: size.total,
    etcd_mvcc_db_total_size_in_use_in_bytes: size.inUse,
    etcd_mvcc_put_total: store.puts,
    etcd_mvcc_delete_total: store.deletes,
    etcd_mvcc_range_total: store.ranges,
    etcd_mvcc_txn_total: store.txns,
    etcd_debugging_mvcc_current_revision: member.machine.currentRevision,
    etcd_debugging_mvcc_compact_revision: Math.max(0, member.machine.compactRevision),
    etcd_debugging_mvcc_total_put_size_in_bytes: store.putBytes,
    etcd_debugging_mvcc_db_compaction_keys_total: store.compactedRecords,
    etcd_debugging_mvcc_db_compaction_last: counters.lastCompactionUnixSeconds,
    etcd_debugging_mvcc_events_total: watches.eventsSent,
    etcd_debugging_lease_granted_total: store.leasesGranted,
    etcd_debugging_lease_revoked_total: store.leasesRevoked,
    etcd_debugging_lease_renewed_total: counters.leasesRenewed,
    etcd_disk_wal_write_bytes_total: logBytes(),
    etcd_debugging_mvcc_watcher_total: watches.watchers,
    etcd_debugging_mvcc_slow_watcher_total: watches.slowWatchers,
    // Lagging watches reread the store, so no events are queued for them.
    etcd_debugging_mvcc_pending_events_total: 0,
    etcd_debugging_server_lease_expired_total: counters.leasesExpired,
    etcd_network_active_peers: sum((peer) => (peer.connected ? 1 : 0)),
    etcd_network_peer_sent_bytes_total: sum((peer) => peer.sentBytes),
    etcd_network_peer_received_bytes_total: transport.receivedBytes,
    etcd_network_peer_sent_failures_total: sum((peer) => peer.droppedMessages),
    etcd_network_snapshot_send_success: counters.snapshotsSent,
    etcd_network_snapshot_send_failures: counters.snapshotsFailed,
    etcd_network_snapshot_receive_success: counters.snapshotsReceived,
    etcd_network_snapshot_receive_failures: snapshotsLost,
    etcd_network_disconnected_peers_total: disconnected,
    etcd_network_peer_received_failures_total: malformed,
    etcd_mvcc_db_open_read_transactions: parts.engine.openViews,
    etcd_server_heartbeat_send_failures_total: counters.lateHeartbeats,
    etcd_server_slow_apply_total: counters.slowApplies,
    etcd_server_learner_promote_successes: counters.learnersPromoted,
    etcd_server_snapshot_apply_in_progress_total: member.installer.busy ? 1 : 0,
  };
}

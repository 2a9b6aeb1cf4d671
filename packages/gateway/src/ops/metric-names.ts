/** etcd's metrics: the names that its dashboards and alerts read. */

type SampledSpec = { readonly kind: 'gauge' | 'counter'; readonly help: string };

const gauge = (help: string): SampledSpec => ({ kind: 'gauge', help });
const counter = (help: string): SampledSpec => ({ kind: 'counter', help });

/** These values are read from a `MetricsSource` at each scrape. */
export const SAMPLED = {
  etcd_server_has_leader: gauge('Whether this member knows a leader: 1 or 0.'),
  etcd_server_is_leader: gauge('Whether this member leads: 1 or 0.'),
  etcd_server_is_learner: gauge('Whether this member is a learner: 1 or 0.'),
  etcd_server_leader_changes_seen_total: counter('Changes of leader that this member has seen.'),
  etcd_server_proposals_committed_total: gauge('Consensus entries committed.'),
  etcd_server_proposals_applied_total: gauge('Consensus entries applied.'),
  etcd_server_proposals_pending: gauge('Proposals waiting to be committed.'),
  etcd_server_proposals_failed_total: counter('Proposals that failed.'),
  etcd_server_heartbeat_send_failures_total: counter('Heartbeats that the leader could not send in time.'),
  etcd_server_slow_apply_total: counter('Applies that took too long.'),
  etcd_server_slow_read_indexes_total: counter('Read index rounds that took too long.'),
  etcd_server_read_indexes_failed_total: counter('Read index rounds that failed.'),
  etcd_server_quota_backend_bytes: gauge('Storage quota in bytes.'),
  etcd_server_snapshot_apply_in_progress_total: gauge('1 while a received snapshot is being installed.'),
  etcd_server_learner_promote_successes: counter('Learners promoted.'),
  etcd_mvcc_db_total_size_in_bytes: gauge('Bytes that the store takes on disk.'),
  etcd_mvcc_db_total_size_in_use_in_bytes: gauge('Bytes of the store that are in use.'),
  etcd_mvcc_db_open_read_transactions: gauge('Open read transactions.'),
  etcd_mvcc_put_total: counter('Puts seen by this member.'),
  etcd_mvcc_delete_total: counter('Deletes seen by this member.'),
  etcd_mvcc_range_total: counter('Ranges seen by this member.'),
  etcd_mvcc_txn_total: counter('Transactions seen by this member.'),
  etcd_debugging_mvcc_current_revision: gauge('Current revision of the store.'),
  etcd_debugging_mvcc_compact_revision: gauge('Revision of the last compaction.'),
  etcd_debugging_mvcc_events_total: counter('Events sent to watchers.'),
  etcd_debugging_mvcc_pending_events_total: gauge('Events waiting to be sent to watchers.'),
  etcd_debugging_mvcc_watch_stream_total: gauge('Watch streams.'),
  etcd_debugging_mvcc_watcher_total: gauge('Watchers.'),
  etcd_debugging_mvcc_slow_watcher_total: gauge('Watchers that lag.'),
  etcd_debugging_mvcc_total_put_size_in_bytes: gauge('Bytes of keys and values put.'),
  etcd_debugging_mvcc_db_compaction_keys_total: counter('Keys removed by compactions.'),
  etcd_debugging_mvcc_db_compaction_last: gauge(
    'Unix time at which the last compaction ended. It is 0 after a start.',
  ),
  etcd_debugging_lease_granted_total: counter('Leases granted.'),
  etcd_debugging_lease_revoked_total: counter('Leases revoked.'),
  etcd_debugging_lease_renewed_total: counter('Lease renewals.'),
  etcd_debugging_server_lease_expired_total: counter('Leases that expired.'),
  etcd_disk_wal_write_bytes_total: gauge('Bytes written to the write-ahead log.'),
  etcd_disk_defrag_inflight: gauge('1 while a defragmentation runs.'),
  etcd_network_active_peers: gauge('Connected peers.'),
  etcd_network_disconnected_peers_total: counter('Disconnections of peers.'),
  etcd_network_peer_sent_bytes_total: counter('Bytes sent to peers.'),
  etcd_network_peer_received_bytes_total: counter('Bytes received from peers.'),
  etcd_network_peer_sent_failures_total: counter('Messages to peers that could not be sent.'),
  etcd_network_peer_received_failures_total: counter('Faulty messages from peers.'),
  etcd_network_client_grpc_sent_bytes_total: counter('Bytes sent to gRPC clients.'),
  etcd_network_client_grpc_received_bytes_total: counter('Bytes received from gRPC clients.'),
  etcd_network_snapshot_send_success: counter('Snapshots sent to peers.'),
  etcd_network_snapshot_send_failures: counter('Snapshots that could not be sent.'),
  etcd_network_snapshot_receive_success: counter('Snapshots received.'),
  etcd_network_snapshot_receive_failures: counter('Snapshots that could not be received.'),
} as const satisfies Record<string, SampledSpec>;

export type SampledName = keyof typeof SAMPLED;

/** Each of the `count` buckets is twice as large as the one before. */
function histogram(help: string, first: number, count: number, labelNames: readonly string[] = []) {
  return { help, labelNames, buckets: Array.from({ length: count }, (_, i) => first * 2 ** i) };
}

/** These values are recorded one by one with `Metrics.observe`. */
export const HISTOGRAMS = {
  etcd_disk_wal_fsync_duration_seconds: histogram('Durations of syncs of the write-ahead log.', 0.001, 14),
  etcd_disk_backend_commit_duration_seconds: histogram(
    'Durations of commits of the storage backend.',
    0.001,
    14,
  ),
  etcd_disk_backend_snapshot_duration_seconds: histogram('Durations of writing a snapshot.', 0.01, 17),
  etcd_disk_backend_defrag_duration_seconds: histogram('Durations of defragmentations.', 0.1, 13),
  etcd_mvcc_hash_duration_seconds: histogram('Durations of hashing the whole store.', 0.01, 15),
  etcd_mvcc_hash_rev_duration_seconds: histogram('Durations of hashing a revision.', 0.01, 15),
  etcd_network_peer_round_trip_time_seconds: histogram('Round trips to peers.', 0.0001, 16, ['To']),
  etcd_debugging_lease_ttl_total: histogram('TTLs of granted leases, in seconds.', 1, 24),
  etcd_debugging_mvcc_db_compaction_total_duration_milliseconds: histogram(
    'Durations of compactions, in milliseconds.',
    100,
    14,
  ),
  etcd_debugging_mvcc_db_compaction_pause_duration_milliseconds: histogram(
    'Durations of the pauses of compactions, in milliseconds.',
    1,
    12,
  ),
  etcd_snap_fsync_duration_seconds: histogram('Durations of syncs of snapshots.', 0.001, 14),
};

export type HistogramName = keyof typeof HISTOGRAMS;

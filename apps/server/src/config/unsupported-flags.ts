/** Lists the etcd flags that Muster ignores or refuses. */

/** The part of `IGNORED` that needs no value. */
export const IGNORED_BOOLEANS: Readonly<Record<string, string>> = {
  'initial-election-tick-advance': 'a member that starts waits as long as any other',
  'pre-vote': 'it is always on',
  'enable-v2': 'there is no v2 API',
  'enable-pprof': 'this is not a Go program; use the Node inspector',
  'enable-log-rotation': 'rotate the files of --log-outputs from outside (copytruncate)',
  debug: 'use --log-level=debug',
  'memory-mlock': 'memory is not locked',
  'experimental-memory-mlock': 'memory is not locked',
  'socket-reuse-address': 'it is always on',
  'unsafe-no-fsync': 'acknowledged writes are always synced to disk',
  'experimental-enable-lease-checkpoint': 'leases are always checkpointed',
  'experimental-enable-lease-checkpoint-persist': 'leases are always checkpointed',
  'experimental-txn-mode-write-with-shared-buffer': 'there is one way to write',
  'experimental-stop-grpc-service-on-defrag': 'a defragmentation does not stop the service',
  'set-member-localaddr': 'the system chooses the address that peers are dialled from',
  'experimental-set-member-localaddr': 'the system chooses the address that peers are dialled from',
  'enable-distributed-tracing': 'there is no tracing',
  'experimental-enable-distributed-tracing': 'there is no tracing',
};

/** These etcd flags are accepted so that existing configurations work. Each entry says why it has no effect. */
export const IGNORED: Readonly<Record<string, string>> = {
  ...IGNORED_BOOLEANS,
  'max-snapshots': 'as many snapshots are kept as are needed',
  'max-wals': 'as much of the log is kept as is needed',
  'backend-batch-interval': 'writes are batched automatically',
  'backend-batch-limit': 'writes are batched automatically',
  'backend-bbolt-freelist-type': 'the engine is not bbolt',
  'experimental-enable-v2v3': 'there is no v2 API',
  'v2-deprecation': 'there is no v2 API',
  'proxy-failure-wait': 'there is no v2 proxy',
  'proxy-refresh-interval': 'there is no v2 proxy',
  'proxy-dial-timeout': 'there is no v2 proxy',
  'proxy-write-timeout': 'there is no v2 proxy',
  'proxy-read-timeout': 'there is no v2 proxy',
  logger: 'there is one kind of logger',
  'log-package-levels': 'there is one level for all',
  'log-rotation-config-json': 'rotate the files of --log-outputs from outside (copytruncate)',
  'compaction-batch-limit': 'compaction paces itself',
  'experimental-compaction-batch-limit': 'compaction paces itself',
  'compaction-sleep-interval': 'compaction paces itself',
  'experimental-compaction-sleep-interval': 'compaction paces itself',
  'raft-read-timeout': 'silent peers are noticed by pings',
  'raft-write-timeout': 'silent peers are noticed by pings',
  'downgrade-check-time': 'there are no downgrades',
  'experimental-downgrade-check-time': 'there are no downgrades',
  'distributed-tracing-address': 'there is no tracing',
  'distributed-tracing-service-name': 'there is no tracing',
  'distributed-tracing-instance-id': 'there is no tracing',
  'distributed-tracing-sampling-rate': 'there is no tracing',
  'experimental-distributed-tracing-address': 'there is no tracing',
  'experimental-distributed-tracing-service-name': 'there is no tracing',
  'experimental-distributed-tracing-instance-id': 'there is no tracing',
  'experimental-distributed-tracing-sampling-rate': 'there is no tracing',
  'experimental-backend-bbolt-freelist-type': 'the engine is not bbolt',
  'discovery-fallback': 'there is no discovery service',
  'discovery-proxy': 'there is no discovery service',
};

const NO_DISCOVERY =
  'there is no discovery service; name the members in --initial-cluster, or use --discovery-srv';

/** Ignoring these etcd flags would do harm, so they are refused with an alternative. */
export const REFUSED: Readonly<Record<string, string>> = {
  discovery: NO_DISCOVERY,
  'discovery-token': NO_DISCOVERY,
  'discovery-endpoints': NO_DISCOVERY,
  'discovery-dial-timeout': NO_DISCOVERY,
  'discovery-request-timeout': NO_DISCOVERY,
  'discovery-keepalive-time': NO_DISCOVERY,
  'discovery-keepalive-timeout': NO_DISCOVERY,
  'discovery-insecure-transport': NO_DISCOVERY,
  'discovery-insecure-skip-tls-verify': NO_DISCOVERY,
  'discovery-cert': NO_DISCOVERY,
  'discovery-key': NO_DISCOVERY,
  'discovery-cacert': NO_DISCOVERY,
  'discovery-user': NO_DISCOVERY,
  'discovery-password': NO_DISCOVERY,
};

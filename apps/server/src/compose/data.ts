import type { Logger } from '@muster/daemon/logger';
import { awaitsFirstSnapshot } from '@muster/member';
import { fetchClusterInfo } from '@muster/peer';
import { identify, join } from '../bootstrap/bootstrap.ts';
import type { Startup } from './startup.ts';
import type { OpenParts } from './storage.ts';
import { openTls } from './tls-identities.ts';

export type MemberData = Readonly<Awaited<ReturnType<typeof openData>>>;

/** Opens the data directory and the certificates, and determines which member of which cluster this is. */
export async function openData({
  config,
  logger,
  runtime,
  undo,
  openStorage,
  adjustConfig,
  onFatal,
}: Startup) {
  const { clock, metrics } = runtime;
  let logBytes = 0;
  const storage = await openStorage(config, logger, {
    onLogSync: (seconds, bytes) => {
      metrics.observe('etcd_disk_wal_fsync_duration_seconds', seconds);
      logBytes += bytes;
    },
    onEngineCommit: (seconds) => metrics.observe('etcd_disk_backend_commit_duration_seconds', seconds),
    onSnapshotSync: (seconds) => metrics.observe('etcd_snap_fsync_duration_seconds', seconds),
    onFatal,
  });
  undo.push(() => storage.close());
  const tls = await openTls(config, logger);
  const ask = (url: string) => fetchClusterInfo(url, { clock, tls: tls.peer });
  const isKnown = storage.identity !== undefined;
  const adjusted = (await adjustConfig?.({ config, isKnown, ask, log: logger })) ?? config;
  let start = await identify(adjusted, storage.identity, ask, (text) => logger.warn(text));
  const { identity } = start;
  const parts = await storage.open(identity, config.name);
  await defragmentAtStart(parts, config.bootDefragBytes, logger);
  // An earlier attempt to join ended before any data had arrived.
  if (start.founding.length === 0 && !start.joining && awaitsFirstSnapshot(parts.engine)) {
    start = await join(adjusted, ask, identity);
  }
  if (parts.copyDetection.isCopy) {
    logger.warn(
      { dataDir: config.dataDir, walDir: config.walDir },
      'the data directory is a copy, which may have forgotten writes: unless the cluster has a leader already, clients are told to read again',
    );
  }
  const isFounding = !isKnown && start.founding.length > 0;
  return { isFounding, storage, parts, tls, identity, start, logBytes: () => logBytes };
}

/** Implements `--bootstrap-defrag-threshold-megabytes`. A threshold of 0 disables it. */
async function defragmentAtStart(
  { engine, maintenance }: OpenParts,
  bytes: number,
  logger: Logger,
): Promise<void> {
  const { total, inUse } = engine.size();
  if (bytes === 0 || total - inUse < bytes) return;
  try {
    await maintenance.defragment();
    logger.info({ bytesBefore: total, bytesAfter: engine.size().total }, 'defragmented at the start');
  } catch (error) {
    logger.warn({ error: String(error) }, 'the defragmentation at the start failed');
  }
}

/** Reads a few of a member's metrics from its client port, where both etcd and Muster serve them. */
import type { RequestOptions } from 'node:https';
import type { MemberMetrics } from '@muster/contract';
import { fetchMetrics } from '@muster/etcd-client/metrics-page';

/** Rejects if the page cannot be read. `options` holds the TLS settings and the signal that ends the request. */
export async function scrapeMember(clientUrl: string, options: RequestOptions): Promise<MemberMetrics> {
  const metrics = await fetchMetrics(clientUrl, options);
  const read = (name: string): number => {
    const value = Number(metrics.get(name));
    if (!Number.isFinite(value)) throw new Error(`${clientUrl} lacks ${name}`);
    return value;
  };
  return {
    watchers: read('etcd_debugging_mvcc_watcher_total'),
    logSyncs: read('etcd_disk_wal_fsync_duration_seconds_count'),
    logSyncSeconds: read('etcd_disk_wal_fsync_duration_seconds_sum'),
  };
}

/** Reads a few of a member's metrics from its client port, where both etcd and Muster serve them. */
import { once } from 'node:events';
import { type IncomingMessage, get as plain } from 'node:http';
import { type RequestOptions, get as secure } from 'node:https';
import type { MemberMetrics } from '@muster/contract';

/** More than any server's page of metrics. */
const PAGE_BYTES_MAX = 8 * 1024 * 1024;

/** Rejects if the page cannot be read. `options` holds the TLS settings and the signal that ends the request. */
export async function scrapeMember(clientUrl: string, options: RequestOptions): Promise<MemberMetrics> {
  const url = new URL('/metrics', clientUrl);
  const request = (url.protocol === 'https:' ? secure : plain)(url, options);
  // A later error also ends the response.
  request.on('error', () => {});
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  let page = '';
  for await (const chunk of response.setEncoding('latin1')) {
    page += chunk;
    if (page.length > PAGE_BYTES_MAX) throw new Error(`${url} is too large`);
  }
  const read = (name: string): number => {
    const value = Number(new RegExp(`^${name} (\\S+)`, 'm').exec(page)?.[1]);
    if (!Number.isFinite(value)) throw new Error(`${url} lacks ${name}`);
    return value;
  };
  return {
    watchers: read('etcd_debugging_mvcc_watcher_total'),
    logSyncs: read('etcd_disk_wal_fsync_duration_seconds_count'),
    logSyncSeconds: read('etcd_disk_wal_fsync_duration_seconds_sum'),
  };
}

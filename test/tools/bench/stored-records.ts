/** The server's CPU for calls that read or write one random key of LMDB, which shows what the checks of records cost. */
import { bulkLoad } from './bulk.ts';
import type { Figure, Row, Size } from './scenarios.ts';
import { type Cluster, cpuSeconds, type Node } from './servers.ts';
import { load, type WrkOptions } from './wrk.ts';

const SMALL_BYTES = 64;
const LARGE_BYTES = 8192;
/** One key in this many gets a large value. */
const LARGE_EVERY = 50;
/** Nearly every put among this many keys creates one. */
const NEW_KEYS = 1e9;

const row = (id: string, title: string): Row => ({ id, title, unit: 'CPU-s per million', target: undefined });

export const STORED_RECORD_ROWS: readonly Row[] = [
  row('stored.small.cpu', 'Read of 64 B'),
  row('stored.absent.cpu', 'Read of an absent key'),
  row('stored.large.cpu', 'Read of 8 KiB'),
  row('stored.put.cpu', 'Put of 64 B over a key'),
  row('stored.create.cpu', 'Put of 64 B under a new key'),
];

export async function measureStoredRecords(cluster: Cluster, size: Size, wrk: string): Promise<Figure[]> {
  const { url, pid } = cluster.nodes[0] as Node;
  const { keys, connections, threads, seconds, warmUpSeconds } = size;
  const measure = async (id: string, script: WrkOptions['script'], ...args: WrkOptions['args']) => {
    const options = { wrk, url, connections, threads, script, args };
    if (warmUpSeconds > 0) await load({ ...options, seconds: warmUpSeconds });
    const before = cpuSeconds(pid);
    const { perSecond } = await load({ ...options, seconds });
    return { id, value: ((cpuSeconds(pid) - before) * 1e6) / (perSecond * seconds) };
  };
  await bulkLoad(url, keys, SMALL_BYTES);
  const small = await measure('stored.small.cpu', 'range', keys, 'linearizable');
  const absent = await measure('stored.absent.cpu', 'range', keys, 'linearizable', '-absent');
  const largeKeys = Math.ceil(keys / LARGE_EVERY);
  await bulkLoad(url, largeKeys, LARGE_BYTES);
  const large = await measure('stored.large.cpu', 'range', largeKeys, 'linearizable');
  const put = await measure('stored.put.cpu', 'put', keys, SMALL_BYTES);
  const create = await measure('stored.create.cpu', 'put', NEW_KEYS, SMALL_BYTES);
  return [small, absent, large, put, create];
}

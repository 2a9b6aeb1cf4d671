/** The latency of durable writes at fixed rates. Under `wrk`, the faster server would get more load, and so the longer queue. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Pool } from 'undici';
import { ETCD } from './registry/workload.ts';
import type { Figure, Row, Size } from './scenarios.ts';
import { type Cluster, leaderOf } from './servers.ts';

/** Writes a second. */
const RATES = [100, 1000, 2500];
const WARM_UP_RATE = 2500;
/** Further writes wait in the client, which counts towards their latency. */
const CONNECTIONS = 256;
const TIMEOUT_MS = 30_000;

export const WRITE_LATENCY_ROWS: readonly Row[] = RATES.map((rate) => ({
  id: `write.${rate}.p99`,
  title: `Latency of a write at three members, at ${rate.toLocaleString('en-US')} a second, p99`,
  unit: 'ms',
  target: undefined,
}));

/** Both servers get the same requests of etcd's JSON API. `dispatch` spares the CPU that the client shares with them. */
function put(pool: Pool, key: number): Promise<void> {
  const [method, path, body] = ETCD.put(key);
  const request = {
    method,
    path,
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(body),
  };

  return new Promise((resolve, reject) => {
    pool.dispatch(request, {
      onRequestStart() {},
      onResponseStart(_, status) {
        if (status !== 200) reject(new Error(`a write got the status ${status}`));
      },
      onResponseEnd: () => resolve(),
      onResponseError: (_, error) => reject(error),
    });
  });
}

/** No write waits for another. A latency counts from the moment at which the write was due, so a stall hides none. */
async function measureP99Ms(write: () => Promise<void>, rate: number, seconds: number): Promise<number> {
  const beganMs = performance.now();
  const writes: Promise<number>[] = [];
  while (writes.length < rate * seconds) {
    const dueMs = beganMs + (writes.length * 1000) / rate;
    if (dueMs > performance.now()) await sleep(1);
    else writes.push(write().then(() => performance.now() - dueMs));
  }

  const latencies = (await Promise.all(writes)).sort((a, b) => a - b);
  return latencies[Math.floor(latencies.length * 0.99)] as number;
}

/** The writes go to the leader. A write that fails ends the benchmark. */
export async function measureWriteLatency(cluster: Cluster, size: Size): Promise<Figure[]> {
  const { url } = await leaderOf(cluster);
  const pool = new Pool(url, {
    connections: CONNECTIONS,
    headersTimeout: TIMEOUT_MS,
    keepAliveTimeout: TIMEOUT_MS,
  });
  let written = 0;
  const write = () => put(pool, written++ % size.keys);

  try {
    // These writes open the connections.
    await Promise.all(Array.from({ length: CONNECTIONS }, write));
    await measureP99Ms(write, WARM_UP_RATE, size.warmUpSeconds);

    const figures: Figure[] = [];
    for (const rate of RATES)
      figures.push({ id: `write.${rate}.p99`, value: await measureP99Ms(write, rate, size.seconds) });
    return figures;
  } finally {
    await pool.destroy();
  }
}

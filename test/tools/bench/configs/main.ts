/**
 * `node test/tools/bench/configs/main.ts [--readers 5000] [--rounds 3] [--seconds 20] [--sources]`
 *
 * Measures changes of a configuration on three members: the time until all readers have confirmed one, beside the time in which etcd only
 * delivers a value, the entries that it costs in the log, and the damage of a value that fails every call. It names each target that is missed.
 */
import assert from 'node:assert/strict';
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import type { ConfigRollout } from '@muster/contract';
import { startCaller, startInstances } from '../../../support/config-trials.ts';
import { goProgram } from '../../../support/go.ts';
import { portsInARow } from '../../../support/ports.ts';
import { SERVER_SOURCES } from '../../../support/programs.ts';
import { findPrograms } from '../bundled.ts';
import { median } from '../median.ts';
import { formatTable } from '../page.ts';
import { amount } from '../report.ts';
import { type Cluster, etcdProgram, leaderOf, musterProgram, post, startCluster } from '../servers.ts';

const FOLLOWERS = fileURLToPath(new URL('followers.child.ts', import.meta.url));
const FEW_READERS = 10;
const FAILING = { instances: 8, perSecond: 200 };
/** This is one in a hundred of a minute's calls. */
const FAILED_CALLS_MAX = (60 * FAILING.perSecond) / 100;

const { values: flags } = parseArgs({
  options: {
    readers: { type: 'string', default: '5000' },
    rounds: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '20' },
    sources: { type: 'boolean' },
  },
});
const [readers, rounds, seconds] = [Number(flags.readers), Number(flags.rounds), Number(flags.seconds)];

const expectMessage = (child: ReturnType<typeof fork>) =>
  once(child, 'message', { signal: AbortSignal.timeout(300_000) });

async function startFollowers({ nodes }: Cluster, kind: 'muster' | 'etcd', name: string, count: number) {
  const child = fork(FOLLOWERS, [kind, name, String(count), ...nodes.map(({ port }) => String(port))]);
  await expectMessage(child);
  return { child, [Symbol.dispose]: () => void child.kill('SIGKILL') };
}

/** Resolves when the change is done. */
async function change(url: string, name: string, pageSize: number, query = ''): Promise<ConfigRollout> {
  const headers = { 'content-type': 'application/json', prefer: 'wait' };
  const response = await fetch(`${url}/v1/configs/${name}${query}`, {
    method: 'PUT',
    headers,
    body: JSON.stringify({ pageSize }),
  });
  const body = (await response.json()) as ConfigRollout & { rollout?: ConfigRollout };
  return body.rollout ?? body;
}

/** Returns the medians of the rounds after a first one, which warms up. */
async function repeat(round: (value: number) => Promise<{ ms: number; entries?: number }>) {
  const results = [];
  for (let value = 1; value <= rounds + 1; value++) {
    results.push(await round(value));
    await delay(1000);
  }
  const counted = results.slice(1);
  return {
    ms: median(counted.map(({ ms }) => ms)),
    entries: median(counted.map(({ entries = 0 }) => entries)),
  };
}

async function measureConfirmation(cluster: Cluster, count: number) {
  const { url } = await leaderOf(cluster);
  const name = `of${count}`;
  const readIndex = async () =>
    Number(((await post(url, '/v3/maintenance/status', {})) as { raftIndex: string }).raftIndex);
  await change(url, name, 0);
  using _ = await startFollowers(cluster, 'muster', name, count);

  return await repeat(async (value) => {
    const indexBefore = await readIndex();
    const startMs = performance.now();
    const rollout = await change(url, name, value, '?now=true');
    const ms = performance.now() - startMs;
    assert.deepEqual(
      [rollout.state, rollout.done, rollout.readers.taken],
      ['promoted', true, count],
      JSON.stringify(rollout),
    );

    // The events of a change are written a little later.
    await delay(2000);
    return { ms, entries: (await readIndex()) - indexBefore };
  });
}

async function measureDelivery(cluster: Cluster) {
  const { url } = await leaderOf(cluster);
  using followers = await startFollowers(cluster, 'etcd', 'orders', readers);

  return await repeat(async (pageSize) => {
    const delivered = expectMessage(followers.child);
    const startMs = performance.now();
    await post(url, '/v3/kv/put', { key: btoa('config/orders'), value: btoa(JSON.stringify({ pageSize })) });
    await delivered;
    return { ms: performance.now() - startMs };
  });
}

async function measureFailingValue(cluster: Cluster) {
  const endpoints = cluster.nodes.map(({ url }) => url);
  const { url } = await leaderOf(cluster);
  await change(url, 'orders', 10);
  await using _ = await startInstances(endpoints, { service: 'orders', count: FAILING.instances });
  await using caller = await startCaller(endpoints, 'orders', FAILING.perSecond);

  const ended = delay(seconds * 1000);
  await delay(seconds * 250);
  const startMs = performance.now();
  const { state, reason } = await change(url, 'orders', -1);
  const ms = performance.now() - startMs;
  assert.equal(state, 'rolled-back', reason);

  await ended;
  return { ms, ...caller.counts };
}

async function withCluster<T>(
  program: Cluster['program'],
  measure: (cluster: Cluster) => Promise<T>,
): Promise<T> {
  const cluster = await startCluster(program, 3, await portsInARow(6));
  try {
    return await measure(cluster);
  } finally {
    await cluster.close();
  }
}

const etcdPath = goProgram('etcd-3.7.5');
assert(etcdPath, 'etcd 3.7.5 is missing');
const [muster, etcd] = [
  musterProgram(flags.sources ? SERVER_SOURCES : resolve(await findPrograms(), 'muster-server.js')),
  etcdProgram(etcdPath),
];

const few = await withCluster(muster, (cluster) => measureConfirmation(cluster, FEW_READERS));
const many = await withCluster(muster, (cluster) => measureConfirmation(cluster, readers));
const delivery = await withCluster(etcd, measureDelivery);
const failing = await withCluster(muster, measureFailingValue);

const formatCount = (count: number): string => count.toLocaleString('en');
const rows: readonly (readonly [cells: string[], isOnTarget: boolean])[] = [
  [
    [
      `\`set --now\`, until ${formatCount(readers)} readers on as many connections have confirmed`,
      amount(many.ms, 'ms'),
      `etcd's delivery to as many watchers: ${amount(delivery.ms, 'ms')}`,
    ],
    many.ms <= Math.max(1000, 2 * delivery.ms),
  ],
  [
    ['Entries in the log for that change', `${many.entries}`, `with ${FEW_READERS} readers: ${few.entries}`],
    few.entries === many.entries,
  ],
  [
    ['A value that fails every call, until it is rolled back', amount(failing.ms, 'ms'), ''],
    failing.ms <= 3000,
  ],
  [
    [
      `Calls that failed in the ${seconds} s around it`,
      `${failing.failed} of ${formatCount(failing.all)}`,
      '',
    ],
    failing.failed <= FAILED_CALLS_MAX,
  ],
];

console.log(formatTable([['what', 'Muster', 'compared with'], ...rows.map(([cells]) => cells)]));
for (const [[title], isOnTarget] of rows) if (!isOnTarget) console.error(`This misses its target: ${title}`);

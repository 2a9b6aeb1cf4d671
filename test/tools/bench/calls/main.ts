/**
 * `node --expose-gc test/tools/bench/calls/main.ts [--speed-only] [--quick]`
 *
 * Measures what a call by name costs compared with undici's `Pool` and Node's `http.Agent`, and what it costs to have many services in view.
 */
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import http from 'node:http';
import { setTimeout as delay } from 'node:timers/promises';
import { connect } from '@muster/sdk';
import { type Dispatcher, Pool } from 'undici';
import { startMuster } from '../../../support/muster.ts';
import { formatTable } from '../page.ts';
import { compare, type Send } from './compare.ts';

const IS_QUICK = process.argv.includes('--quick');
const CONCURRENT = { inFlight: 50, requests: 400, pairs: IS_QUICK ? 10 : 300 };
const SEQUENTIAL = { inFlight: 1, requests: 10, pairs: IS_QUICK ? 10 : 800 };
const SERVICES = IS_QUICK ? 10 : 1_000;
const INSTANCES_EACH = 10;
/** For how long the processor is watched while nothing changes. */
const QUIET_MS = IS_QUICK ? 100 : 20_000;
/** Within this time, kept connections close by themselves and V8 shrinks the heap. */
const SETTLE_MS = IS_QUICK ? 0 : 30_000;

if (!globalThis.gc) throw new Error('memory cannot be measured without node --expose-gc');

const cluster = await startMuster(1);
const muster = connect({ endpoints: cluster.endpoints });
const children: ChildProcess[] = [];
const urls: string[] = [];
const pools: Pool[] = [];
for (const id of ['a', 'b']) {
  const child = fork(new URL('server.child.ts', import.meta.url));
  children.push(child);
  const [port] = (await once(child, 'message')) as [number];
  const url = `http://127.0.0.1:${port}`;
  urls.push(url);
  pools.push(new Pool(url));
  await muster.services.register({ name: 'bench', id, url, shutdown: false });
}

let turn = 0;
const get = async (dispatcher: Dispatcher, origin: string) => {
  const { body } = await dispatcher.request({ origin, path: '/', method: 'GET' });
  await body.dump();
};
const nextPool = () => pools[turn++ % pools.length] as Pool;
const read = async (response: Promise<Response>) => void (await (await response).arrayBuffer());
const keepAlive = new http.Agent({ keepAlive: true });
const getWith = (agent: http.Agent, url: string) =>
  new Promise<void>((resolve, reject) => {
    http.get(url, { agent }, (response) => response.resume().on('end', resolve)).on('error', reject);
  });
const ways: Record<'request' | 'fetch' | 'http.get', readonly [Send, Send]> = {
  'http.get': [
    () => getWith(keepAlive, urls[turn++ % urls.length] as string),
    () => getWith(muster.agent, 'http://bench.muster'),
  ],
  request: [() => get(nextPool(), 'http://127.0.0.1'), () => get(muster.dispatcher, 'http://bench.muster')],
  fetch: [
    () => read(fetch('http://127.0.0.1/', { dispatcher: nextPool() } as RequestInit)),
    () => read(muster.fetch('http://bench.muster/')),
  ],
};
const rows: string[][] = [];
for (const [api, load] of [
  ['request', CONCURRENT],
  ['request', SEQUENTIAL],
  ['fetch', SEQUENTIAL],
  ['http.get', CONCURRENT],
  ['http.get', SEQUENTIAL],
] as const) {
  rows.push([`\`${api}\``, `${load.inFlight}`, ...(await compare(...ways[api], load))]);
}

/** Registers them, and resolves with what it costs this process to have them in view. */
async function inView(): Promise<{ readonly megabytes: number; readonly cpuPercent: number }> {
  const ids = Array.from({ length: SERVICES * INSTANCES_EACH }, (_, i) => i);
  const register = async () => {
    for (let i = ids.pop(); i !== undefined; i = ids.pop()) {
      const path = `/v1/services/service-${i % SERVICES}/instances/i${i}`;
      const { status } = await fetch(`${cluster.endpoints[0]}${path}`, {
        method: 'PUT',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify({ url: urls[i % urls.length], ttl: 3600, zone: `zone-${i % 3}` }),
      });
      if (status !== 201) throw new Error(`${path}: ${status}`);
    }
  };
  await Promise.all(Array.from({ length: 32 }, register));
  const heap = async () => {
    await delay(500);
    globalThis.gc?.();
    return process.memoryUsage().heapUsed;
  };
  const before = await heap();
  for (let i = 0; i < SERVICES; i++) await get(muster.dispatcher, `http://service-${i}.muster`);
  const megabytes = ((await heap()) - before) / 1e6;
  await delay(SETTLE_MS);
  const cpu = process.cpuUsage();
  await delay(QUIET_MS);
  const { user, system } = process.cpuUsage(cpu);
  return { megabytes, cpuPercent: (user + system) / QUIET_MS / 10 };
}

async function measureViews(): Promise<string> {
  const { megabytes, cpuPercent } = await inView();
  const instances = (SERVICES * INSTANCES_EACH).toLocaleString('en');
  return formatTable([
    ['what', 'Muster'],
    [
      `Heap for ${SERVICES.toLocaleString('en')} services with ${instances} instances in view`,
      `${megabytes.toFixed(0)} MB`,
    ],
    ['- share of one core while nothing changes', `${cpuPercent.toFixed(2)} %`],
  ]);
}

const head = [
  'API',
  'in flight',
  'direct, requests/s',
  'by name, requests/s',
  'ratio',
  'added to the median latency, µs',
];
console.log(formatTable([head, ...rows]));
if (!process.argv.includes('--speed-only')) console.log(`\n${await measureViews()}`);

for (const child of children) child.kill();
await Promise.all(pools.map((pool) => pool.close()));
keepAlive.destroy();
await muster.close();
await cluster.close();

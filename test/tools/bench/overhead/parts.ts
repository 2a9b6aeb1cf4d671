/** The measurements of `main.ts`. Each starts its programs on `stack`, and returns a function that measures one round. */
import assert from 'node:assert/strict';
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Pool } from 'undici';
import { portsInARow } from '../../../support/ports.ts';
import { forkClients } from '../registry/clients.ts';
import { forkFleet, INSTANCES_OF_SERVICE } from '../registry/fleet-clients.ts';
import { MUSTER, type Request } from '../registry/workload.ts';
import { type Cluster, cpuSeconds, musterProgram, startCluster } from '../servers.ts';
import { type CallerSettings, measureRate, REPORT_MS, TTL_SECONDS } from './workload.ts';

export type Setup = {
  readonly stack: AsyncDisposableStack;
  readonly checkout: string;
  readonly clients: number;
  readonly seconds: number;
  readonly registers: boolean;
};

/** Within these times the leader has recorded its events, and the others have seen that. */
const RECORDING_MS = { leader: 700, all: 3200 };
const WARM_UP_SECONDS = 4;

/**
 * V8 shrinks the heap of an idle process, and its calls are slower from then on. That would hit only the side that waits while
 * the other starts.
 */
const STEADY = { execArgv: [...process.execArgv, '--no-memory-reducer'] };

/** Only the last matches. It divides the calls between two targets, as in a rollout, and evenly over the three instances. */
const TEN_ROUTES = [
  ...Array.from({ length: 9 }, (_, i) => ({
    ...(i % 3 === 0 ? { pathPrefix: `/v${i}/` } : { headers: { [`x-test-${i}`]: '1' } }),
    to: [{ zone: 'a' }],
  })),
  { to: [{ weight: 2 }, { zone: 'a', weight: 1 }] },
];

const findSdk = ({ checkout }: Setup) => resolve(checkout, 'packages/sdk/src/node/index.ts');
export const listUrls = ({ nodes }: Cluster) => nodes.map(({ url }) => url);

export async function startMembers({ stack, checkout }: Setup, size: number) {
  const program = musterProgram(resolve(checkout, 'apps/server/src/main.ts'));
  const cluster = await startCluster(program, size, await portsInARow(2 * size));
  stack.defer(cluster.close);
  const pools = listUrls(cluster).map((url) => stack.adopt(new Pool(url), (pool) => pool.destroy()));
  let turn = 0;
  const send = async ([method, path, body]: Request): Promise<string> => {
    const request = {
      method,
      path,
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(body),
    };
    const response = await (pools[turn++ % size] as Pool).request(request);
    const text = await response.body.text();
    assert.ok(response.statusCode < 300, `${method} ${path}: ${text}`);
    return text;
  };
  return { cluster, send };
}

/** Returns the members' CPU time in percent of one core. */
export async function measureCpu({ nodes }: Cluster, seconds: number): Promise<number> {
  const read = () => nodes.reduce((sum, { pid }) => sum + cpuSeconds(pid), 0);
  const [before, startMs] = [read(), performance.now()];
  await sleep(seconds * 1000);
  return (100_000 * (read() - before)) / (performance.now() - startMs);
}

/** Three processes are the instances of every service. */
async function startCallers(setup: Setup, members: number, callers: number, hasRules = false) {
  const { stack, registers } = setup;
  const { cluster, send } = await startMembers(setup, members);
  const services = Math.ceil(callers / INSTANCES_OF_SERVICE);
  for (const id of ['a', 'b', 'c']) {
    const server = stack.adopt(
      fork(new URL('../calls/server.child.ts', import.meta.url), STEADY),
      (one) => void one.kill(),
    );
    const [port] = await once(server, 'message');
    const body = { url: `http://127.0.0.1:${port}`, version: '1.0.0', zone: id, ttl: '1h' };
    const paths = Array.from({ length: services }, (_, i) => `/v1/services/s${i}/instances/${id}`);
    await Promise.all(paths.map((path) => send(['PUT', path, body])));
  }
  if (hasRules) await send(['PUT', '/v1/services/s0/rules', { routes: TEN_ROUTES }]);
  const settings: CallerSettings = {
    sdk: findSdk(setup),
    endpoints: listUrls(cluster),
    callers,
    services,
    registers,
  };
  const child = stack.use(await forkClients(new URL('callers.child.ts', import.meta.url), settings, STEADY));
  await child.ask('start');
  return { cluster, send, child };
}

export async function prepareCalls(setup: Setup, hasRules = false) {
  const { child } = await startCallers(setup, 1, 1, hasRules);
  await child.ask(WARM_UP_SECONDS);
  return () => child.ask<number>(setup.seconds);
}

export async function prepareRegistrations(setup: Setup) {
  const { send } = await startMembers(setup, 3);
  let next = 0;
  const register = async () => void (await send(MUSTER.register(next++)[0] as Request));
  const measure = async (seconds: number) => {
    const rate = await measureRate(register, seconds);
    // Otherwise the last events would be written in the other checkout's round.
    await sleep(RECORDING_MS.leader);
    return rate;
  };
  await measure(2 * WARM_UP_SECONDS);
  return () => measure(setup.seconds);
}

export async function prepareIdleFleet(setup: Setup) {
  const { stack, clients, seconds } = setup;
  const { cluster } = await startMembers(setup, 3);
  const connection = { endpoints: listUrls(cluster) };
  const fleet = stack.use(
    await forkFleet({ connection, clients, ttlSeconds: TTL_SECONDS, sdk: findSdk(setup) }),
  );
  await fleet.start();
  await sleep(RECORDING_MS.all);
  return async () => {
    const cpu = await measureCpu(cluster, seconds);
    await fleet.check();
    return cpu;
  };
}

/** Its function measures either state of the same callers. It logs their reports, which show that they were busy. */
export async function prepareBusyCallers(setup: Setup) {
  const { cluster, child } = await startCallers(setup, 3, setup.clients);
  const countReports = async () => {
    const pages = await Promise.all(
      listUrls(cluster).map(async (url) => (await fetch(`${url}/metrics?ns=`)).text()),
    );
    const counts = pages.map((page) =>
      /^muster_traffic_reports_total\{result="accepted"\} (\d+)/m.exec(page),
    );
    return counts.reduce((sum, found) => sum + Number(found?.[1] ?? 0), 0);
  };
  return async (state: 'idle' | 'busy') => {
    await child.ask(state);
    // Reports follow their calls by one interval.
    await sleep(Math.min(REPORT_MS, setup.seconds * 1000));
    const before = await countReports();
    const cpu = await measureCpu(cluster, setup.seconds);
    console.error(`  ${state}: ${(await countReports()) - before} reports`);
    return cpu;
  };
}

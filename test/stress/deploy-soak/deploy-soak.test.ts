/**
 * Instances are replaced all the time and members restart, while the SDK, HAProxy (DNS), Traefik (Consul's API) and gRPC's libraries
 * (xDS) call them, each configured as its guide says. `SOAK_MINUTES` sets the length, and a member restarts twelve times in it.
 */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { skip as lacksGrpc, startCallers } from '../../interop/adapters/xds-callers.ts';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { Child } from '../../support/child.ts';
import { condaProgram } from '../../support/conda.ts';
import { debianProgram } from '../../support/debian.ts';
import { makeGateway } from '../../support/gateway.ts';
import { type MusterMember, startMuster } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';
import { GATEWAY } from '../../support/programs.ts';
import { configOf } from '../../support/proxies.ts';
import { inParts, median, RISE_MAX, trendOf, VALUES } from '../../support/trend.ts';
import { until } from '../../support/until.ts';

const LENGTH_MS = Number(process.env.SOAK_MINUTES ?? 6) * 60_000;
const RESTARTS = 12;
const INSTANCES = 4;
/** A heap has grown if its peak in the last quarter exceeds that of the second by this much. */
const GROWTH_MAX = { ratio: 1.05, bytes: 2 * 2 ** 20 };
/** A series that rises steadily may gain this part of its median, and this much more. */
const TREND_MAX = { heap: { part: 0.05, more: GROWTH_MAX.bytes }, files: { part: 0.1, more: 20 } };
const [haproxy, traefik] = [debianProgram('haproxy'), condaProgram('traefik')];
const locate = (name: string) => fileURLToPath(new URL(name, import.meta.url));
const locateGuide = (name: string) => new URL(`../../../docs/guide/${name}.md`, import.meta.url);
const HEAP_ENV = {
  NODE_OPTIONS: `--expose-gc --import=${locate('report-heap.child.ts')}`,
  HEAP_REPORT_SECONDS: String(LENGTH_MS / 60_000),
};

type Ports = Record<'dns' | 'consul' | 'xds' | 'client', readonly number[]>;

function start(t: TestContext, ...args: ConstructorParameters<typeof Child>): Child {
  const child = new Child(...args);
  t.after(() => child.stop('SIGKILL'));
  return child;
}

/** HAProxy follows DNS, and also balances the connections of xDS and Consul's API over the members. */
async function startProxies(t: TestContext, ports: Ports) {
  const [viaDns, viaConsul, consul, xds] = (await freePorts(4)) as [number, number, number, number];
  const balance = (name: 'xds' | 'consul', port: number) => {
    const members = ports[name].map(
      (own, i) => [`10.0.0.1${i + 1}:8502 port 2379`, `127.0.0.1:${own} port ${ports.client[i]}`] as const,
    );
    const own = [
      ['listen xds\n', `listen ${name}_members\n`] as const,
      [':8502', `127.0.0.1:${port}`] as const,
    ];
    return configOf('haproxy', [...members, ...own], locateGuide('xds'));
  };
  const servers = ports.dns.map((port, i) => [`10.0.0.1${i + 1}:8600`, `127.0.0.1:${port}`] as const);
  const web = configOf(
    'haproxy',
    [...servers, ['bind :80', `bind 127.0.0.1:${viaDns}`], ['orders', 'web']],
    locateGuide('dns'),
  );
  const routes = configOf(
    'yaml',
    [
      [':80"', `127.0.0.1:${viaConsul}"`],
      [':8500', `:${consul}`],
    ],
    locateGuide('consul'),
  );
  const cwd = temporaryDirectory('soak');
  writeFileSync(join(cwd, 'haproxy.cfg'), [web, balance('xds', xds), balance('consul', consul)].join('\n'));
  writeFileSync(
    join(cwd, 'traefik.yml'),
    `global:\n  checkNewVersion: false\n  sendAnonymousUsage: false\n${routes}`,
  );
  start(t, haproxy as string, ['-db', '-f', 'haproxy.cfg'], { cwd });
  start(t, traefik as string, ['--configFile=traefik.yml'], { cwd });
  const urls = { viaDns: `http://127.0.0.1:${viaDns}/`, viaConsul: `http://127.0.0.1:${viaConsul}/` };
  for (const url of Object.values(urls)) await until(async () => (await fetch(url)).ok);
  return { ...urls, xds: `http://127.0.0.1:${xds}` };
}

function startHttpCaller(t: TestContext, name: string, url: string, endpoints = '') {
  const env = { ...HEAP_ENV, MUSTER_ENDPOINTS: endpoints };
  const child = start(t, process.execPath, [locate('caller.child.ts'), url], { env });
  const caller = { name, child, calls: 0, failures: [] as string[] };
  createInterface(child.process.stdout as Readable).on('line', (line) => {
    if (line.startsWith('calls ')) caller.calls = Number(line.slice(6));
    else caller.failures.push(`${new Date().toISOString()} ${line}`);
  });
  return caller;
}

/** `deploy` starts an instance, then stops the oldest one if there are enough, and resolves with the number started. */
function createDeployment(t: TestContext, endpoints: string) {
  const running: Child[] = [];
  const unclean: string[] = [];
  let count = 0;
  t.after(() => Promise.all(running.map((child) => child.stop('SIGKILL'))));
  const deploy = async (): Promise<number> => {
    const args = [locate('instance.child.ts'), `i${count}`, `127.0.1.${1 + (count % 250)}`];
    const child = new Child(process.execPath, args, { env: { MUSTER_ENDPOINTS: endpoints } });
    running.push(child);
    await child.ready(async () => assert.match(child.output, /^registered$/m), 60_000);
    const oldest = running.length > INSTANCES ? running.shift() : undefined;
    const how = await oldest?.stop();
    if (how && how !== 'exit code 0' && how !== 'SIGTERM') unclean.push(`${how}: ${oldest?.output}`);
    return ++count;
  };
  return { deploy, unclean };
}

/** Returns the highest heap that the log reports in each quarter of the run. */
function findHeapPeaks(log: string, startMs: number): number[] {
  const peaks = [0, 0, 0, 0];
  for (const [, atMs, bytes] of log.matchAll(/^heap (\d+) (\d+)$/gm)) {
    const quarter = Math.floor((4 * (Number(atMs) - startMs)) / LENGTH_MS);
    if (quarter in peaks) peaks[quarter] = Math.max(peaks[quarter] as number, Number(bytes));
  }
  return peaks;
}

/** Describes each series of the log that grows steadily after the first quarter of the run, in which caches fill. */
function findTrends(log: string, startMs: number): string[] {
  return Object.entries(TREND_MAX).flatMap(([series, { part, more }]) => {
    const samples = [...log.matchAll(new RegExp(`^${series} (\\d+) (\\d+)$`, 'gm'))]
      .filter(([, atMs]) => Number(atMs) >= startMs + LENGTH_MS / 4)
      .map(([, , value]) => Number(value));
    if (samples.length < VALUES) return `${series} has only ${samples.length} samples`;
    const trend = trendOf(inParts(samples, VALUES).map(median));
    const isGrowing = trend.rise > RISE_MAX && trend.growth > part * trend.median + more;
    return isGrowing ? `${series} grew by ${trend.growth}, at a median of ${trend.median}` : [];
  });
}

/** Each member restarts once in each quarter, by turns in order and by a kill. */
async function restartMembers(members: readonly MusterMember[], startMs: number): Promise<void> {
  for (let i = 0; i < RESTARTS; i++) {
    await sleep(startMs + ((i + 0.5) * LENGTH_MS) / RESTARTS - Date.now());
    const [member, signal] = [
      members[i % members.length] as MusterMember,
      i % 2 ? 'SIGKILL' : 'SIGTERM',
    ] as const;
    // A diagnostic would appear only at the end, and the runner aborts a silent test.
    console.log(`${new Date().toISOString()} ${member.name} restarts by ${signal}`);
    await member.stop(signal);
    await member.start();
  }
}

test('no call fails and no heap grows while instances are replaced and members restart', {
  skip: lacksGrpc || !haproxy || !traefik,
  timeout: LENGTH_MS + 300_000,
}, async (t) => {
  const [dns, consul, xds] = [await freePorts(3), await freePorts(3), await freePorts(3)];
  const { members, endpoints, close } = await startMuster(3, {
    env: HEAP_ENV,
    flags: ['--auto-compaction-retention=1m'],
    listFlags: (i) => [
      `--listen-dns=127.0.0.1:${dns[i]}`,
      `--listen-consul-urls=http://127.0.0.1:${consul[i]}`,
      `--listen-xds-urls=http://127.0.0.1:${xds[i]}`,
    ],
  });
  t.after(close);
  const program = { path: process.execPath, args: [GATEWAY], env: { ...process.env, ...HEAP_ENV } };
  const gateway = makeGateway((await freePorts(1))[0] as number, endpoints, ['--log-level=error'], program);
  t.after(() => gateway.stop('SIGKILL'));
  await gateway.start();
  const { deploy, unclean } = createDeployment(t, endpoints.join());
  while ((await deploy()) < INSTANCES);
  const proxies = await startProxies(t, {
    dns,
    consul,
    xds,
    client: endpoints.map((url) => Number(new URL(url).port)),
  });
  await using grpcCallers = await startCallers(proxies.xds);
  const httpCallers = [
    startHttpCaller(t, 'SDK', 'http://web.muster/', endpoints.join()),
    startHttpCaller(t, 'SDK at a gateway', 'http://web.muster/', gateway.url),
    startHttpCaller(t, 'HAProxy', proxies.viaDns),
    startHttpCaller(t, 'Traefik', proxies.viaConsul),
  ];
  await Promise.all(grpcCallers.map((caller) => caller.next(1)));

  const startMs = Date.now();
  const keepDeploying = async () => {
    let count = 0;
    while (Date.now() < startMs + LENGTH_MS) count = await deploy();
    t.diagnostic(`${count - INSTANCES} instances were replaced`);
  };
  await Promise.all([keepDeploying(), restartMembers(members, startMs)]);

  await Promise.all(grpcCallers.map((caller) => caller.next(1)));
  for (const { name, calls } of httpCallers) t.diagnostic(`${name} made ${calls} calls`);
  const sdkCallers = httpCallers.slice(0, 2).map(({ name, child }) => ({ name, log: () => child.output }));
  const processes = [...members, { ...gateway, name: 'gateway' }, ...sdkCallers];
  const trends = processes.flatMap(({ name, log }) =>
    findTrends(log(), startMs).map((trend) => `${name}: ${trend}`),
  );
  const grown = processes.filter(({ name, log }) => {
    const peaks = findHeapPeaks(log(), startMs);
    t.diagnostic(
      `heap of ${name} by quarter: ${peaks.map((bytes) => (bytes / 1e6).toFixed(1)).join(', ')} MB`,
    );
    const [, second = 0, , last = 0] = peaks;
    return last === 0 || last > second * GROWTH_MAX.ratio + GROWTH_MAX.bytes;
  });
  const failed = [...httpCallers, ...grpcCallers].flatMap(({ name, failures }) =>
    failures.length > 0
      ? [`${name}: ${failures.length} calls, first ${failures.slice(0, 3).join('; ')}`]
      : [],
  );
  assert.deepEqual(
    { failed, unclean, trends, grown: grown.map(({ name }) => name) },
    { failed: [], unclean: [], trends: [], grown: [] },
  );
  for (const { name, calls, child } of httpCallers)
    assert.ok(calls > 0 && child.process.exitCode === null, name);
});

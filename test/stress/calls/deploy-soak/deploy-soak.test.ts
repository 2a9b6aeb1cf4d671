/**
 * Instances are replaced, versions are rolled out, a configuration changes and members restart, all the time and under calls.
 * `SOAK_MINUTES` sets the length.
 *
 * The instances of `web` and `orders` always drain, so no call to them may fail, although nobody may repeat it. Their callers are the
 * SDK, Muster's proxy, HAProxy (DNS), Traefik (Consul's API) and gRPC's libraries (xDS), each configured as its guide says.
 * The instances of `catalog` are also killed, so the SDK and the proxy send them idempotent calls.
 */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '@muster/sdk';
import { skip as lacksGrpc, startCallers } from '../../../interop/adapters/xds-callers.ts';
import { temporaryDirectory } from '../../../support/at-exit.ts';
import { Child } from '../../../support/child.ts';
import { condaProgram } from '../../../support/conda.ts';
import { debianProgram } from '../../../support/debian.ts';
import { makeGateway } from '../../../support/gateway.ts';
import { Faults, note } from '../../../support/journal.ts';
import { type MusterCluster, type MusterMember, startMuster } from '../../../support/muster.ts';
import { startProxy } from '../../../support/musterd-proxy.ts';
import { freePorts } from '../../../support/ports.ts';
import { GATEWAY } from '../../../support/programs.ts';
import { configOf } from '../../../support/proxies.ts';
import { prepareTraefik } from '../../../support/traefik.ts';
import { until } from '../../../support/until.ts';
import { fillHistoryRing, Instances, locate, makeLeader, putKey, Rollouts } from './changes.ts';
import { ConfigChanges } from './config-changes.ts';
import { Samples } from './samples.ts';

const LENGTH_MS = Number(process.env.SOAK_MINUTES ?? 6) * 60_000;
const RESTARTS = 16;
const WEB_INSTANCES = 4;
const DEPLOY_EVERY_MS = 8000;
const CONFIG_EVERY_MS = 7000;
const WRITE_EVERY_MS = 200;
/** These bounds let the stores of events, of history and of the log reach their steady state within the first quarter of the run. */
const EVENT_LIMIT = '--event-limit=100';
const MEMBER_FLAGS = [
  EVENT_LIMIT,
  '--auto-compaction-retention=1m',
  '--snapshot-count=1000',
  '--snapshot-catchup-entries=500',
];
const [haproxy, traefik] = [debianProgram('haproxy'), condaProgram('traefik')];
const locateGuide = (name: string) => new URL(`../../../../docs/guide/${name}.md`, import.meta.url);
const faults = new Faults();
const samples = new Samples(LENGTH_MS);

type Ports = Record<'dns' | 'consul' | 'xds' | 'client', readonly number[]>;

function start(t: TestContext, ...args: ConstructorParameters<typeof Child>): Child {
  const child = new Child(...args);
  t.after(() => child.stop('SIGKILL'));
  return child;
}

/** Copies a proxy's output to the journal, where it can be read beside the faults. */
function noteOutput(name: string, { process: { stdout, stderr } }: Child): void {
  for (const stream of [stdout, stderr])
    createInterface(stream as Readable).on('line', (line) => note(`${name} says: ${line}`));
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
  const cwd = temporaryDirectory('soak');
  writeFileSync(join(cwd, 'haproxy.cfg'), [web, balance('xds', xds), balance('consul', consul)].join('\n'));
  noteOutput('HAProxy', start(t, haproxy as string, ['-db', '-f', 'haproxy.cfg'], { cwd }));
  const inTraefikFolder = { cwd: prepareTraefik(viaConsul, consul) };
  noteOutput('Traefik', start(t, traefik as string, ['--configFile=traefik.yml'], inTraefikFolder));
  const urls = { viaDns: `http://127.0.0.1:${viaDns}/`, viaConsul: `http://127.0.0.1:${viaConsul}/` };
  for (const url of Object.values(urls)) await until(async () => (await fetch(url)).ok);
  return { ...urls, xds: `http://127.0.0.1:${xds}` };
}

async function startServers(t: TestContext) {
  const [dns, consul, xds] = [await freePorts(3), await freePorts(3), await freePorts(3)];
  const cluster = await startMuster(3, {
    env: samples.getEnv(),
    flags: MEMBER_FLAGS,
    // Linux may divide the processor by sessions. Every other program here has its own, and would starve members that share one.
    under: ['setsid'],
    listFlags: (i) => [
      `--listen-dns=127.0.0.1:${dns[i]}`,
      `--listen-consul-urls=http://127.0.0.1:${consul[i]}`,
      `--listen-xds-urls=http://127.0.0.1:${xds[i]}`,
    ],
  });
  t.after(cluster.close);
  // A client that knew the lasting member would settle there, and see no more restarts.
  const [lasting = '', ...restarting] = cluster.endpoints;
  const env = { ...process.env, ...samples.getEnv('gateway') };
  const program = { path: process.execPath, args: [GATEWAY], env };
  const [port = 0] = await freePorts(1);
  const gateway = makeGateway(port, restarting, ['--log-level=error', EVENT_LIMIT], program);
  t.after(() => gateway.stop('SIGKILL'));
  await gateway.start();
  const client = cluster.endpoints.map((url) => Number(new URL(url).port));
  return { cluster, lasting, restarting, gateway, ports: { dns, consul, xds, client } };
}

function startHttpCaller(t: TestContext, name: string, urls: readonly string[], endpoints = '') {
  const env = { ...samples.getEnv(name), MUSTER_ENDPOINTS: endpoints };
  const child = start(t, process.execPath, [locate('caller.child.ts'), ...urls], { env });
  const caller = { name, child, calls: 0, changes: [] as number[] };
  createInterface(child.process.stdout as Readable).on('line', (line) => {
    if (line.startsWith('calls ')) caller.calls = Number(line.slice(6));
    else if (line.startsWith('change ')) caller.changes.push(Number(line.slice(7)));
    else faults.add(name, line);
  });
  return caller;
}

async function startAllCallers(t: TestContext, servers: Awaited<ReturnType<typeof startServers>>) {
  const { lasting, restarting, gateway, ports } = servers;
  const upstreams = ['--upstream', 'web', '--upstream', 'catalog'];
  const proxy = await startProxy(restarting.join(), upstreams, samples.getEnv('proxy'));
  t.after(() => proxy.child.stop('SIGKILL'));
  const foreign = await startProxies(t, ports);
  const grpc = await startCallers(foreign.xds);
  t.after(grpc[Symbol.asyncDispose]);
  await Promise.all(grpc.map((caller) => caller.next(1)));
  const byName = ['http://web.muster/', 'http://catalog.muster/'];
  const viaProxy = ['web', 'catalog'].map((name) => `http://127.0.0.1:${proxy.findUpstream(name)}/`);
  const sdk = [
    startHttpCaller(t, 'SDK', byName, restarting.join()),
    startHttpCaller(t, 'SDK-at-m1', byName, lasting),
    startHttpCaller(t, 'SDK-at-gateway', byName, gateway.url),
  ];
  const http = [
    ...sdk,
    startHttpCaller(t, 'via-proxy', viaProxy),
    startHttpCaller(t, 'via-HAProxy', [foreign.viaDns]),
    startHttpCaller(t, 'via-Traefik', [foreign.viaConsul]),
  ];
  await until(() => http.every(({ calls }) => calls > 0));
  return { sdk, http, grpc };
}

/**
 * Restarts two of the members in every combination: in order or by a kill, and as the leader or as a follower. The first member
 * lasts through the run, because a restart would hide a leak.
 */
async function restartMember(cluster: MusterCluster, number: number): Promise<void> {
  const member = cluster.members[1 + (number % 2)] as MusterMember;
  const signal = number & 2 ? 'SIGKILL' : 'SIGTERM';
  const isLeader = (number & 4) === 0;
  await makeLeader(cluster, isLeader ? member : (cluster.members[0] as MusterMember));
  note(`${member.name} restarts by ${signal} as ${isLeader ? 'the leader' : 'a follower'}`);
  const how = await member.stop(signal);
  if (how !== 0 && how !== signal) faults.add(member.name, `it ended with ${how}`);
  await member.start();
}

/** Takes a step in the middle of each period until the run ends, or at once if the last step was late. A step that fails is a fault. */
async function repeat(name: string, startMs: number, periodMs: number, step: (number: number) => unknown) {
  for (let number = 0; ; number++) {
    const atMs = Math.max(Date.now(), startMs + (number + 0.5) * periodMs);
    if (atMs >= startMs + LENGTH_MS) return;
    await sleep(Math.max(0, atMs - Date.now()));
    await faults.attempt(name, () => step(number));
  }
}

test('no call fails and no heap grows under deploys, rollouts, changes of configuration and restarts of members', {
  skip: lacksGrpc || !haproxy || !traefik,
  timeout: LENGTH_MS + 900_000,
}, async (t) => {
  const servers = await startServers(t);
  const { cluster, lasting } = servers;
  await fillHistoryRing(lasting);
  await using instances = new Instances(cluster.endpoints, faults);
  const startWeb = () => instances.start('instance.child.ts');
  const web = await Promise.all(Array.from({ length: WEB_INSTANCES }, startWeb));
  const muster = connect({ endpoints: [lasting] });
  t.after(() => muster.close());
  const rollouts = new Rollouts(muster, instances);
  await rollouts.deployFirstVersion();
  const { sdk, http, grpc } = await startAllCallers(t, servers);
  const configChanges = new ConfigChanges(muster, sdk);
  const countAll = () => ({ ...instances.counts, ...rollouts.counts, ...configChanges.counts });

  const deploy = async () => {
    web.push(await startWeb());
    const signalledAtMs = Date.now();
    await instances.stop(web.shift() as Child, 'SIGTERM');
    note(`an instance of web has ended, ${Date.now() - signalledAtMs} ms after SIGTERM`);
  };
  const collectGrpcFailures = () => {
    for (const { name, failures } of grpc) for (const text of failures.splice(0)) faults.add(name, text);
  };
  const noteProgress = () => {
    const calls = Object.fromEntries(http.map(({ name, calls }) => [name, calls]));
    note(JSON.stringify({ ...countAll(), calls, faults: faults.list().length }));
    note(samples.describeLatest());
  };
  const startMs = Date.now();
  note(`the soak begins, and lasts ${LENGTH_MS / 60_000} minutes`);
  await Promise.all([
    repeat('a deploy', startMs, DEPLOY_EVERY_MS, deploy),
    repeat('a rollout', startMs, DEPLOY_EVERY_MS, () => rollouts.runNext()),
    repeat('a change of configuration', startMs, CONFIG_EVERY_MS, () => configChanges.runNext()),
    repeat('a restart', startMs, LENGTH_MS / RESTARTS, (number) => restartMember(cluster, number)),
    repeat('a write', startMs, WRITE_EVERY_MS, (number) => putKey(lasting, number)),
    repeat('the journal', startMs, 1000, collectGrpcFailures),
    repeat('the journal', startMs, Math.max(15_000, LENGTH_MS / 60), noteProgress),
  ]);

  noteProgress();
  const sampled = [...cluster.members, ...http].map(({ name }) => name);
  for (const name of [...sampled, 'gateway', 'proxy'])
    for (const { summary, fault } of samples.judge(name, startMs)) {
      note(summary);
      if (fault) faults.add(name, fault);
    }
  const callsAtEnd = http.map(({ calls }) => calls);
  await until(() => http.every(({ calls }, i) => calls > (callsAtEnd[i] as number)));
  await Promise.all(grpc.map((caller) => caller.next(1)));
  await Promise.all([...http, ...grpc].map(({ child }) => child.stop('SIGKILL')));
  collectGrpcFailures();
  assert.deepEqual(faults.list(), []);
  for (const [name, count] of Object.entries(countAll())) assert.ok(count > 0, `nothing was ${name}`);
});

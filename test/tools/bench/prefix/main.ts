/**
 * `node test/tools/bench/prefix/main.ts [--quick]`
 *
 * Measures what following ten services by a prefix costs among few and among many other instances, and lookups by prefix beside etcd's range.
 */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect, type ServiceView } from '@muster/sdk';
import { servicesPrefix } from '@muster/services';
import { temporaryDirectory } from '../../../support/at-exit.ts';
import { fleet } from '../../../support/fleet.ts';
import { goProgram } from '../../../support/go.ts';
import { portsInARow } from '../../../support/ports.ts';
import { median } from '../median.ts';
import { formatTable } from '../page.ts';
import { base64 } from '../registry/workload.ts';
import { amount, formatRatio } from '../report.ts';
import {
  type Cluster,
  cpuSeconds,
  etcdProgram,
  musterProgram,
  type Node,
  type Program,
  post,
  startCluster,
} from '../servers.ts';
import { load } from '../wrk.ts';

const IS_QUICK = process.argv.includes('--quick');
const OTHERS = { few: 1000, many: IS_QUICK ? 2000 : 100_000 };
const ROUNDS = IS_QUICK ? 1 : 5;
const FOLLOWERS = IS_QUICK ? 2 : 50;
/** The subscriptions of each follower, and the changes, in one round. */
const WORK = IS_QUICK ? { subscriptions: 2, changes: 5 } : { subscriptions: 10, changes: 200 };
const PUTS_PER_TXN = 100;

const PATTERN = 'payments-*';
const MATCHES = fleet(100, { services: 10 }).map(
  ([, value], i) => [`${servicesPrefix('default', `payments-${i % 10}`)}i${i}`, value] as const,
);
const clusters: Cluster[] = [];

async function start(program: Program, others: number): Promise<Node> {
  const cluster = await startCluster(program, 1, await portsInARow(2));
  clusters.push(cluster);
  const [node] = cluster.nodes as [Node];
  const puts = [...fleet(others), ...MATCHES].map(([key, value]) => ({
    requestPut: { key: base64(key), value: base64(value) },
  }));
  const write = async () => {
    while (puts.length > 0)
      await post(node.url, '/v3/kv/txn', { success: puts.splice(-PUTS_PER_TXN) }, 60_000);
  };
  await Promise.all(Array.from({ length: 8 }, write));
  // The catalog has the whole namespace from now on, as it has on any member that is in use.
  if (program.hasV1)
    assert.ok((await fetch(`${node.url}/v1/services`, { headers: { 'x-timeout': '60s' } })).ok);
  return node;
}

let changes = 0;

/** Changes one of the matching instances, and resolves with the revision. */
async function change({ url }: Node): Promise<number> {
  const [key, value] = MATCHES[changes++ % MATCHES.length] as (typeof MATCHES)[number];
  const { header } = await post(url, '/v3/kv/put', { key: base64(key), value: base64(value) });
  return Number((header as { revision: string }).revision);
}

function awaitRevision(view: ServiceView, revision: number): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  const check = () => view.revision >= revision && resolve();
  const off = view.on('change', check);
  check();
  return promise.finally(off);
}

/** Returns the member's CPU time in microseconds for a subscription with its snapshot, and for a change that reaches all followers. */
async function follow(node: Node): Promise<{ readonly subscription: number; readonly change: number }> {
  const clients = Array.from({ length: FOLLOWERS }, () => connect({ endpoints: node.url }));
  const discoverAll = () =>
    Promise.all(clients.map(({ services }) => services.discover(PATTERN, { calls: true })));
  const measure = async (count: number, work: () => Promise<unknown>) => {
    const before = cpuSeconds(node.pid);
    for (let i = 0; i < count; i++) await work();
    return (1e6 * (cpuSeconds(node.pid) - before)) / count;
  };

  const views = await discoverAll();
  assert.ok(views.every(({ all }) => all.length === MATCHES.length));
  const changeUs = await measure(WORK.changes, async () => {
    const revision = await change(node);
    await Promise.all(views.map((view) => awaitRevision(view, revision)));
  });
  const subscriptionsUs = await measure(WORK.subscriptions, async () => {
    await change(node);
    await Promise.all((await discoverAll()).map((view) => view.close()));
  });
  await Promise.all(clients.map((client) => client.close()));
  return { subscription: subscriptionsUs / FOLLOWERS, change: changeUs };
}

/** Returns the lookups a second. */
async function lookUp({ url }: Node, method: string, path: string, body = ''): Promise<number> {
  const { instances, kvs } = (await (
    await fetch(url + path, { method, body: body || null })
  ).json()) as Record<string, unknown[]>;
  assert.equal((instances ?? kvs)?.length, MATCHES.length);

  const file = join(temporaryDirectory('bench'), 'requests');
  writeFileSync(file, `${method}\t${path}\t${body}\n`);
  return (
    await load({ wrk: 'wrk', url, script: 'replay', args: [file], connections: 64, threads: 1, seconds: 1 })
  ).perSecond;
}

try {
  const etcdPath = goProgram('etcd-3.7.5');
  assert.ok(etcdPath);
  const [few, many, etcd] = await Promise.all([
    start(musterProgram(), OTHERS.few),
    start(musterProgram(), OTHERS.many),
    start(etcdProgram(etcdPath), OTHERS.many),
  ]);
  const prefix = servicesPrefix('default', PATTERN);
  const range = JSON.stringify({ key: base64(prefix), range_end: base64(prefix.replace(/-$/, '.')) });
  const measureRound = async () => ({
    few: await follow(few),
    many: await follow(many),
    lookups: await lookUp(many, 'GET', `/v1/instances?service=${PATTERN}`),
    ranges: await lookUp(etcd, 'POST', '/v3/kv/range', range),
  });

  await measureRound();
  const rounds: Awaited<ReturnType<typeof measureRound>>[] = [];
  for (let i = 0; i < ROUNDS; i++) rounds.push(await measureRound());

  const toCosts = (title: string, kind: 'subscription' | 'change') => {
    const [amongFew, amongMany] = (['few', 'many'] as const).map((size) =>
      median(rounds.map((round) => round[size][kind])),
    ) as [number, number];
    return [
      title,
      `${amongMany.toFixed(0)} µs`,
      `${amongFew.toFixed(0)} µs`,
      formatRatio(amongMany, amongFew),
    ];
  };
  const [lookups, ranges] = [
    median(rounds.map((round) => round.lookups)),
    median(rounds.map((round) => round.ranges)),
  ];
  const sizes = [OTHERS.many, OTHERS.few].map((count) => `among ${count.toLocaleString('en')}`);
  console.log(
    formatTable([
      ['CPU of the member', ...sizes, 'ratio'],
      toCosts('For a subscription with its snapshot', 'subscription'),
      toCosts(`For a change that reaches ${FOLLOWERS} followers`, 'change'),
    ]),
  );
  console.log();
  console.log(
    formatTable([
      ['what', 'Muster', 'etcd', 'ratio'],
      ['Lookups by prefix', amount(lookups, '/s'), amount(ranges, '/s'), formatRatio(lookups, ranges)],
    ]),
  );
} finally {
  await Promise.all(clusters.map((cluster) => cluster.close()));
}

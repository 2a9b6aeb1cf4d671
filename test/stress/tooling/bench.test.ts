import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { PutRequestSchema } from '../../../packages/etcd/src/gen/rpc_pb.js';
import { condaProgram } from '../../support/conda.ts';
import { debianProgram } from '../../support/debian.ts';
import { goProgram } from '../../support/go.ts';
import { portsInARow } from '../../support/ports.ts';
import { findEnvoy } from '../../support/python.ts';
import { connect, OPERATIONS } from '../../tools/bench/cost/operations.ts';
import { grpcLoad } from '../../tools/bench/h2load.ts';
import { findSection, PAGE } from '../../tools/bench/page.ts';
import { HEADLINES } from '../../tools/bench/readme.ts';
import { meets, table } from '../../tools/bench/report.ts';
import { QUICK, ROWS, STAGES } from '../../tools/bench/scenarios.ts';
import { etcdProgram, musterProgram, type Node, startCluster } from '../../tools/bench/servers.ts';
import { bench } from '../../tools/bench/stages/run.ts';

const firstPort = await portsInARow(6);
const wrk = debianProgram('wrk');
const h2load = debianProgram('h2load');
const etcd = debianProgram('etcd');
const hasPeers = goProgram('etcd-3.7.5') && findEnvoy() && condaProgram('consul');

test('every stage runs on Muster and gives every figure', { skip: !wrk || !h2load }, async () => {
  const program = musterProgram();
  const only = STAGES.map((stage) => stage.name);
  const size = {
    ...QUICK,
    deploy: { ...QUICK.deploy, earlier: join(import.meta.dirname, '../../..') },
    // A smaller fleet may add less memory than the members free after their start.
    fleet: { ...QUICK.fleet, clients: 600 },
  };
  const options = { size, programs: [program], only, firstPort, wrk: wrk as string };
  const results = (await bench({ ...options, log: () => {} })).get(program);
  // A row with `own` has only etcd's figure.
  const ownRows = ROWS.filter((row) => !row.own);
  for (const row of ownRows) {
    const value = results?.get(row.id)?.value ?? Number.NaN;
    // The system counts CPU time in hundredths of a second: so little load may not take one.
    // A recovery need not write anything.
    assert.ok(
      /\.(cpu|revisions)$/.test(row.id) ? value >= 0 : value > 0,
      `${row.id} has no figure: ${value}`,
    );
  }
  const text = table(ROWS, results, undefined);
  for (const row of ownRows) assert.ok(text.includes(row.title));
});

test('etcd runs under the same harness', { skip: !wrk || !h2load || !etcd }, async () => {
  const program = etcdProgram(etcd as string);
  const only = ['put and range', 'gRPC', 'watch', 'fleet', 'subscribers'];
  const options = { size: QUICK, programs: [program], only, firstPort, wrk: wrk as string };
  const results = (await bench({ ...options, log: () => {} })).get(program);
  for (const id of ['put1', 'range1', 'grpc.put', 'grpc.range', 'http', 'socket', 'subscribers.grpc'])
    assert.ok((results?.get(id)?.value ?? 0) > 0, id);
});

test('gRPC errors do not count as throughput', { skip: !h2load }, async (t) => {
  const cluster = await startCluster(musterProgram(), 1, firstPort);
  t.after(() => cluster.close());
  const withoutKey = { path: '/etcdserverpb.KV/Put', schema: PutRequestSchema, request: {} };
  const load = {
    h2load: h2load as string,
    node: cluster.nodes[0] as Node,
    connections: 1,
    streams: 1,
    seconds: 1,
  };
  await assert.rejects(grpcLoad({ ...load, ...withoutKey }), /ended with a gRPC error/);
});

test('a target is met, missed or not comparable', () => {
  const row = (id: string) => ROWS.find((r) => r.id === id) as (typeof ROWS)[number];
  assert.equal(meets(row('put1'), 25, 10), true);
  assert.equal(meets(row('put1'), 24, 10), false);
  assert.equal(meets(row('put1.p99'), 11, 10), false);
  assert.equal(meets(row('restart'), 0.4, undefined), true);
  assert.equal(meets(row('put1'), 1, undefined), undefined);
});

test("the stages give the README's rows that stand beside etcd", () => {
  const titles = ROWS.map(({ title }) => title);
  const page = readFileSync(PAGE, 'utf8');
  const staged = findSection(page, 'The registry') + findSection(page, 'The store');
  const repeated = Object.values(HEADLINES).filter((title) => staged.includes(`| ${title} |`));
  assert.notDeepEqual(repeated, []);
  assert.deepEqual(
    repeated.filter((title) => !titles.includes(title)),
    [],
  );
});

test('a write that etcd refuses does not count towards the cost', { skip: !etcd }, async (t) => {
  const cluster = await startCluster(etcdProgram(etcd as string), 1, firstPort);
  const connection = connect(cluster.program, cluster.nodes[0] as Node);
  t.after(() => connection.close());
  t.after(() => cluster.close());

  for (const operation of OPERATIONS) await connection[operation](1);
  await assert.rejects(connection.update(1), /lease not found/);
  await assert.rejects(connection.heartbeat(1), /a lease is unknown/);
});

test('a renewal that Muster refuses does not count towards the cost', { timeout: 60_000 }, async (t) => {
  const cluster = await startCluster(musterProgram(), 1, firstPort);
  const connection = connect(cluster.program, cluster.nodes[0] as Node);
  t.after(() => connection.close());
  t.after(() => cluster.close());

  for (const operation of OPERATIONS) await connection[operation](1);
  await assert.rejects(connection.renew(1), /a lease was not renewed/);
});

test('a quick run prints a section and its time, and leaves the page alone', {
  skip: !hasPeers,
}, async () => {
  const before = readFileSync(PAGE, 'utf8');
  const main = join(import.meta.dirname, '../../tools/bench/main.ts');
  const { stdout } = await promisify(execFile)(process.execPath, [main, '--quick', '--only=calls'], {
    timeout: 300_000,
  });
  assert.match(stdout, /^\| API \|.*^calls took \d+ s$/ms);
  assert.equal(readFileSync(PAGE, 'utf8'), before);
});

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { PutRequestSchema } from '../../packages/etcd/src/gen/rpc_pb.js';
import { temporaryDirectory } from '../support/at-exit.ts';
import { debianProgram } from '../support/debian.ts';
import { portsInARow } from '../support/ports.ts';
import { grpcLoad } from '../tools/bench/h2load.ts';
import { bench } from '../tools/bench/main.ts';
import { HEADINGS, writePart } from '../tools/bench/page.ts';
import { meets, table } from '../tools/bench/report.ts';
import { QUICK, ROWS, STAGES } from '../tools/bench/scenarios.ts';
import { etcdProgram, musterProgram, type Node, startCluster } from '../tools/bench/servers.ts';

const firstPort = await portsInARow(6);
const wrk = debianProgram('wrk');
const h2load = debianProgram('h2load');
const etcd = debianProgram('etcd');

test('every stage runs on Muster and gives every figure', { skip: !wrk || !h2load }, async () => {
  const program = musterProgram();
  const only = STAGES.map((stage) => stage.name);
  const size = { ...QUICK, deploy: { ...QUICK.deploy, earlier: join(import.meta.dirname, '../..') } };
  const options = { size, programs: [program], only, firstPort, wrk: wrk as string };
  const results = (await bench({ ...options, log: () => {} })).get(program);
  for (const row of ROWS) {
    const value = results?.get(row.id)?.value ?? Number.NaN;
    // The system counts CPU time in hundredths of a second: so little load may not take one.
    // A recovery need not write anything.
    assert.ok(
      /\.(cpu|revisions)$/.test(row.id) ? value >= 0 : value > 0,
      `${row.id} has no figure: ${value}`,
    );
  }
  const text = table(ROWS, results, undefined);
  for (const row of ROWS) assert.ok(text.includes(row.title));
});

test('etcd runs under the same harness', { skip: !wrk || !h2load || !etcd }, async () => {
  const program = etcdProgram(etcd as string);
  const only = ['put and range', 'gRPC', 'watch', 'fleet', 'subscribers'];
  const options = { size: QUICK, programs: [program], only, firstPort, wrk: wrk as string };
  const results = (await bench({ ...options, log: () => {} })).get(program);
  for (const id of ['put1', 'range1', 'grpc.put', 'grpc.range', 'http', 'socket'])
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

test('each benchmark rewrites only its own part of the page', () => {
  const file = join(temporaryDirectory('page'), 'benchmarks.md');
  writeFileSync(file, `## The store\nold store\n\n${HEADINGS.calls}\nold calls\n\n## Neighbours\n`);
  writePart('store', '## The store\nnew store\n', file);
  assert.equal(
    readFileSync(file, 'utf8'),
    `## The store\nnew store\n\n${HEADINGS.calls}\nold calls\n\n## Neighbours\n`,
  );
  writePart('calls', `${HEADINGS.calls}\nnew calls\n`, file);
  assert.equal(
    readFileSync(file, 'utf8'),
    `## The store\nnew store\n\n${HEADINGS.calls}\nnew calls\n\n## Neighbours\n`,
  );
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Steps, utf8, utf8Text } from '@muster/base';
import { expectMarks } from '@muster/base/testing';
import { KvError } from '@muster/contract';
import type { RangeResult, RequestOp } from '@muster/kv';
import type { Member } from '../src/index.ts';
import { put, SimCluster, type SimMember } from './sim-cluster.ts';

const ALL = { key: utf8('k'), rangeEnd: utf8('l') };
const keys = Array.from({ length: 40 }, (_, i) => `k${i + 10}`);

/** One member with 40 keys, whose reads look at four records a millisecond. */
async function filled(): Promise<{ readonly cluster: SimCluster; readonly m: SimMember }> {
  const cluster = new SimCluster(1, 1, { readStepWeight: 4 });
  const m = await cluster.elect();
  for (const key of keys) await cluster.wait(put(m, key, 'before'));
  return { cluster, m };
}

const text = ({ kvs }: RangeResult): string[] => kvs.map((kv) => `${utf8Text(kv.key)}=${utf8Text(kv.value)}`);

test('a long read shows one revision while keys change, go and are compacted, and short reads pass it', async (t) => {
  expectMarks(t, 'kv: compaction-waits-for-a-reader');
  const { cluster, m } = await filled();
  const passed: string[] = [];
  const long = m.api.range(ALL);
  void long.then(() => passed.push('long'));
  await cluster.run(5);
  await cluster.wait(put(m, 'k49', 'after'));
  const gone = await cluster.wait(m.api.deleteRange({ key: utf8('k40'), rangeEnd: utf8('k48') }));
  await cluster.wait(m.api.compact({ revision: gone.header.revision as number }));
  const short = m.api.range({ key: utf8('k49') });
  void short.then(() => passed.push('short'));
  assert.deepEqual(text(await cluster.wait(short)), ['k49=after']);
  const answer = await cluster.wait(long);
  assert.deepEqual(
    text(answer),
    keys.map((key) => `${key}=before`),
  );
  assert.equal(answer.header.revision, keys.length + 1);
  assert.deepEqual(passed, ['short', 'long']);
  await cluster.run(1000);
  assert.equal((m.member as Member).machine.compactionPending, false);
});

test('what a long read has found counts for its client while it goes on, and ends with him', async () => {
  const { cluster, m } = await filled();
  const held: number[] = [];
  const caller = {
    connection: {},
    aborted: false,
    hold(bytes: number) {
      held.push(bytes);
      this.aborted = bytes > 1500;
    },
  };
  await assert.rejects(cluster.wait(m.api.range(ALL, { caller })), { code: 'CANCELED' });
  // Each step of the scan finds two pairs of nine bytes, and each counts 200 more.
  assert.deepEqual(held, [418, 836, 1254, 1672]);
});

/** Three members, one of them behind a cut and about to get a snapshot; its long reads take hundreds of time slices. */
async function lagging() {
  const cluster = new SimCluster(3, 3, { readStepWeight: 1 });
  const leader = await cluster.elect();
  const success = Array.from({ length: 100 }, (_, i): RequestOp => {
    return { type: 'put', put: { key: utf8(`k${i + 100}`), value: utf8('v') } };
  });
  await cluster.wait(leader.api.txn({ compare: [], success, failure: [] }));
  const [follower] = cluster.members.filter((m) => m !== leader) as [SimMember];
  await cluster.run(5000, () => follower.member?.applied === leader.member?.applied);
  const cutOff = async (): Promise<void> => {
    for (const m of cluster.members) if (m !== follower) cluster.network.cut(m.id, follower.id);
    await cluster.wait(put(leader, 'k', 'new'));
  };
  return { cluster, leader, follower, cutOff };
}

test('a long read that a snapshot overtakes begins again in the new state', async (t) => {
  expectMarks(t, 'member: read-begins-again-in-another-state');
  const { cluster, leader, follower, cutOff } = await lagging();
  await cutOff();
  const read = follower.api.range({ ...ALL, serializable: true });
  cluster.deliverSnapshot(leader, follower);
  assert.equal((await cluster.wait(read)).count, 101);
});

test('a transaction whose reads a snapshot overtakes says that it took place', async (t) => {
  expectMarks(t, 'member: snapshot-ends-the-reads-of-a-transaction');
  const { cluster, leader, follower, cutOff } = await lagging();
  const ops: RequestOp[] = [{ type: 'put', put: { key: utf8('other'), value: utf8('v') } }];
  for (let i = 0; i < 20; i++) ops.push({ type: 'range', range: ALL });
  const asked = assert.rejects(
    follower.api.txn({ compare: [], success: ops, failure: [] }),
    (error) => error instanceof KvError && /was applied/.test(error.detail ?? ''),
  );
  const { applied } = leader.member as Member;
  await cluster.run(5000, () => (follower.member?.applied ?? 0) > applied);
  await cutOff();
  cluster.deliverSnapshot(leader, follower);
  await cluster.wait(asked);
});

test('a write whose reads find no room is not called refused', async () => {
  const { cluster, m } = await filled();
  const { scheduler } = m.member as Member;
  let isBusy = true;
  function* busy(): Steps<void> {
    while (isBusy) yield;
  }
  for (let i = 0; i < 500; i++) void scheduler.run(busy());
  const ops: RequestOp[] = [{ type: 'put', put: { key: utf8('other'), value: utf8('v') } }];
  for (let i = 0; i < 20; i++) ops.push({ type: 'range', range: ALL });
  const answer = m.api.txn({ compare: [], success: ops, failure: [] }).finally(() => {
    isBusy = false;
  });
  await cluster.wait(assert.rejects(answer, { code: 'RESPONSE_DROPPED' }));
  assert.equal((await cluster.wait(m.api.range({ key: utf8('other') }))).count, 1);
});

test('a lease outlives its TTL while its renewal waits for slow writes, and ends afterwards', async () => {
  const { cluster, m } = await filled();
  const { reads } = m.member as Member;
  await cluster.wait(m.api.leaseGrant({ id: 1n, ttlSeconds: 2 }));
  const wait = reads.wait.bind(reads);
  reads.wait = (...args) => void (m.member as Member).clock.schedule(4000, () => wait(...args));
  assert.equal((await cluster.wait(m.api.leaseKeepAlive({ id: 1n }))).ttlSeconds, 2);
  await cluster.run(3000);
  assert.equal((m.member as Member).machine.leases.get(1n), undefined);
});

test("long lists of a lease's keys take turns", async () => {
  const { cluster, m } = await filled();
  await cluster.wait(m.api.leaseGrant({ id: 1n, ttlSeconds: 600 }));
  for (let from = 0; from < 2000; from += 100) {
    const success = Array.from({ length: 100 }, (_, i): RequestOp => {
      return { type: 'put', put: { key: utf8(`l${from + i}`), lease: 1n } };
    });
    await cluster.wait(m.api.txn({ compare: [], success, failure: [] }));
  }
  const served: string[] = [];
  const list = async (address = 'many') => {
    const caller = { connection: {}, address, aborted: false };
    const { keys } = await m.api.leaseTimeToLive({ id: 1n, keys: true }, { caller });
    served.push(address);
    return keys.length;
  };
  const lengths = await cluster.wait(Promise.all([...Array.from({ length: 40 }, () => list()), list('one')]));
  assert.deepEqual(new Set(lengths), new Set([2000]));
  assert.ok(served.indexOf('one') < 5, `it was served after ${served.indexOf('one')} others`);
});

test('a read of minutes gives way to a compaction', async () => {
  const { cluster, m } = await filled();
  let success: RequestOp[] = Array(30).fill({
    type: 'range',
    range: { ...ALL, sortTarget: 'value', limit: 1 },
  });
  for (let depth = 0; depth < 2; depth++)
    success = Array(30).fill({ type: 'txn', txn: { compare: [], success, failure: [] } });
  let outcome = 'running';
  m.api.txn({ compare: [], success, failure: [] }).then(
    () => (outcome = 'done'),
    (error) => (outcome = KvError.from(error).code),
  );
  await cluster.run(31_000);
  assert.equal(outcome, 'running', 'it is left alone while nothing waits for it');
  const { header } = await cluster.wait(put(m, 'k10', 'after'));
  await cluster.wait(m.api.compact({ revision: header.revision as number, physical: true }));
  assert.equal(outcome, 'TIMEOUT');
});

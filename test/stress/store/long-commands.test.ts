import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '@muster/base';
import { expectMarks } from '@muster/base/testing';
import type { RequestOp, TxnRequest, WatchResponse } from '@muster/kv';
import type { Member } from '../../../packages/member/src/index.ts';
import { put, SimCluster, type SimMember } from '../../../packages/member/test/sim-cluster.ts';

const KEYS = 600;
const ALL = { key: utf8('k'), rangeEnd: utf8('l') };

/** Three members with many keys, on each of which every change of a table takes 3 ms from now on. */
async function slowCluster(): Promise<{ readonly cluster: SimCluster; readonly leader: SimMember }> {
  const cluster = new SimCluster(3, 7, { readStepWeight: 4 });
  const leader = await cluster.elect();
  for (let i = 0; i < KEYS; i += 100) {
    const success = Array.from({ length: 100 }, (_, k): RequestOp => {
      const key = utf8(`k${String(i + k).padStart(5, '0')}`);
      return { type: 'put', put: { key, value: utf8('v') } };
    });
    await cluster.wait(leader.api.txn({ compare: [], success, failure: [] }));
  }
  const appliedAll = (m: SimMember) => m.member?.applied === leader.member?.applied;
  await cluster.run(5000, () => cluster.members.every(appliedAll));
  for (const m of cluster.members) slowDown(m);
  return { cluster, leader };
}

function slowDown(m: SimMember): void {
  const { engine } = m.disk;
  const write = engine.put.bind(engine);
  engine.put = (...args) => {
    m.clock.spend(3);
    write(...args);
  };
}

const count = async (m: SimMember, serializable: boolean): Promise<number> =>
  (await m.api.range({ ...ALL, countOnly: true, serializable })).count;

test('a delete of very many keys costs no leader its place, and its state is seen before or after', async (t) => {
  expectMarks(t, 'member: long-command-left-for-other-work', 'kv: listener-previews-a-long-command');
  const { cluster, leader } = await slowCluster();
  const [follower] = cluster.members.filter((m) => m !== leader) as [SimMember];
  const { term } = (leader.member as Member).soft;
  const seen = new Set<number>();
  const events: number[] = [];
  let isOver = false;
  const startedMs = cluster.clock.nowMs();
  const gone = leader.api.deleteRange(ALL).finally(() => {
    isOver = true;
  });
  await cluster.run(500);
  leader.api.watch({ ...ALL, prevKv: true }, (response: WatchResponse) => {
    if (response.type === 'events') events.push(response.batch.events.filter((e) => e.prevKv).length);
    return true;
  });
  const linearizable = count(follower, false);
  const look = async (): Promise<void> => {
    while (!isOver) for (const m of [leader, follower]) seen.add(await count(m, true));
  };
  const looking = look();
  assert.equal((await cluster.wait(gone, 60_000)).deleted, KEYS);
  assert.ok(cluster.clock.nowMs() - startedMs > 3000, 'it took longer than an election timeout');
  await cluster.wait(looking, 60_000);
  assert.equal(await cluster.wait(linearizable, 60_000), 0);
  await cluster.run(5000, () => events.length > 0);
  assert.deepEqual(events, [KEYS]);
  assert.ok(seen.has(KEYS), 'nobody read meanwhile');
  assert.deepEqual(
    [...seen].filter((keys) => keys !== KEYS && keys !== 0),
    [],
  );
  assert.equal(cluster.leader, leader);
  assert.equal((leader.member as Member).soft.term, term);
});

test('a member that dies within a long command applies it whole after its restart', async (t) => {
  expectMarks(t, 'member: long-command-left-for-other-work');
  const { cluster, leader } = await slowCluster();
  const [follower] = cluster.members.filter((m) => m !== leader) as [SimMember];
  const gone = leader.api.deleteRange(ALL);
  await cluster.run(1500);
  assert.equal(await cluster.wait(count(follower, true)), KEYS);
  cluster.crash(follower);
  cluster.start(follower);
  await cluster.wait(gone, 60_000);
  await cluster.wait(put(leader, 'k', 'again'), 60_000);
  const stands = (m: SimMember) => m.member?.applied === leader.member?.applied;
  await cluster.run(60_000, () => cluster.members.every(stands));
  const hashes = cluster.members.map((m) => (m.member as Member).machine.storeHash());
  assert.equal(new Set(hashes).size, 1, String(hashes));
});

test('a snapshot that comes in within a long command takes its place', async (t) => {
  expectMarks(t, 'member: long-command-left-for-other-work', 'member: snapshot-ends-a-long-command');
  const { cluster, leader } = await slowCluster();
  const [follower, other] = cluster.members.filter((m) => m !== leader) as [SimMember, SimMember];
  // Only that member is slow.
  for (const m of [leader, other]) m.clock.spend = () => {};
  await cluster.wait(leader.api.deleteRange(ALL), 60_000);
  assert.notEqual(follower.member?.applied, leader.member?.applied);
  for (const m of [leader, other]) cluster.network.cut(m.id, follower.id);
  await cluster.wait(put(leader, 'k', 'new'));
  cluster.deliverSnapshot(leader, follower);
  await cluster.run(60_000, () => follower.member?.applied === leader.member?.applied);
  assert.equal(await cluster.wait(count(follower, true)), 1);
  cluster.network.heal();
  await cluster.wait(put(leader, 'k', 'again'), 60_000);
  await cluster.run(5000, () => follower.member?.applied === leader.member?.applied);
  const hashes = cluster.members.map((m) => (m.member as Member).machine.storeHash());
  assert.equal(new Set(hashes).size, 1, String(hashes));
});

test('a transaction that compares too much is refused before it is in the log', async () => {
  const { cluster, leader } = await slowCluster();
  const compare = Array.from({ length: 100 }, () => ({ ...ALL, target: 'mod', result: 'greater' }) as const);
  const inner: RequestOp = { type: 'txn', txn: { compare, success: [], failure: [] } };
  const success: RequestOp[] = [{ type: 'put', put: { key: utf8('a') } }, inner, inner, inner, inner];
  const { applied } = leader.member as Member;
  const refused = leader.api.txn({ compare: [], success, failure: [] }).then(
    () => 'taken',
    (error: unknown) => (error as { code: string }).code,
  );
  assert.equal(await cluster.wait(refused, 60_000), 'TOO_MANY_OPS');
  assert.equal(leader.member?.applied, applied);
});

test('a transaction that reads too many bytes is refused before it is in the log', async () => {
  const cluster = new SimCluster(1, 7);
  const leader = await cluster.elect();
  const key = utf8('k');
  await cluster.wait(leader.api.put({ key, value: new Uint8Array(1_400_000) }));
  const nest = (txn: Partial<TxnRequest>): RequestOp => ({
    type: 'txn',
    txn: { compare: [], success: [], failure: [], ...txn },
  });
  const send = (op: RequestOp, count: number) => {
    const half = nest({ success: Array.from({ length: count / 2 }, () => op) });
    const success: RequestOp[] = [{ type: 'put', put: { key: utf8('a') } }, half, half];
    const sent = leader.api.txn({ compare: [], success, failure: [] });
    return cluster.wait(
      sent.then(
        () => 'taken',
        (error: { code: string }) => error.code,
      ),
    );
  };
  for (const keys of [{ key }, ALL]) {
    const op = nest({ compare: [{ ...keys, target: 'value', result: 'notEqual' }] });
    assert.equal(await send(op, 190), 'taken');
    const { applied } = leader.member as Member;
    assert.equal(await send(op, 200), 'TOO_MANY_OPS');
    assert.equal(leader.member?.applied, applied);
  }
  assert.equal(await send(nest({ compare: [{ key, target: 'mod', result: 'greater' }] }), 200), 'taken');
});

test('a compaction waits for a long command that is paused by the backlog of the engine', async () => {
  const { cluster, leader } = await slowCluster();
  const member = leader.member as Member;
  let isBehind = true;
  Object.defineProperty(member.engine, 'pendingBytes', {
    get: () => (isBehind && member.applyLoop.busy ? member.limits.engineBacklogBytesMax + 1 : 0),
  });
  const flush = member.engine.flush.bind(member.engine);
  member.engine.flush = (done) => void cluster.clock.schedule(50, () => flush(done));
  const compacted = leader.api.compact({ revision: member.machine.currentRevision, physical: true });
  const gone = leader.api.deleteRange(ALL);
  await cluster.run(300);
  assert.ok(member.applyLoop.busy && member.machine.compactionPending);
  isBehind = false;
  assert.equal((await cluster.wait(gone, 60_000)).deleted, KEYS);
  await cluster.wait(compacted, 60_000);
});

test('a lease is renewed beside a long command, unless a revoke of it is committed behind that', async (t) => {
  expectMarks(t, 'member: renewal-passes-unapplied-entries');
  const { cluster, leader } = await slowCluster();
  const followers = cluster.members.filter((m) => m !== leader) as [SimMember, SimMember];
  for (const m of followers) m.clock.spend = () => {};
  for (const id of [1n, 2n]) await cluster.wait(leader.api.leaseGrant({ id, ttlSeconds: 60 }));
  const gone = leader.api.deleteRange(ALL);
  await cluster.run(100);
  await cluster.wait(followers[0].api.leaseRevoke({ id: 2n }));
  await cluster.wait(followers[0].api.leaseGrant({ id: 3n, ttlSeconds: 60 }));
  const [kept, revoked, granted] = [1n, 2n, 3n].map((id) =>
    leader.api.leaseKeepAlive({ id }).then(({ ttlSeconds }) => ({
      ttlSeconds,
      beside: (leader.member as Member).applyLoop.busy,
    })),
  );
  assert.deepEqual(await cluster.wait(Promise.all([kept, revoked, granted]), 60_000), [
    { ttlSeconds: 60, beside: true },
    { ttlSeconds: 0, beside: false },
    { ttlSeconds: 60, beside: false },
  ]);
  await cluster.wait(gone, 60_000);
});

test('writes to a key that lies in many watched ranges are applied a few at a time', async (t) => {
  const cluster = new SimCluster(1, 1);
  const m = await cluster.elect();
  for (let i = 0; i < 1016; i++) m.api.watch({ key: utf8('a'), rangeEnd: utf8(`z${i}`) }, () => true);
  await cluster.run(10);
  const { applyLoop, machine } = m.member as Member;
  const run = applyLoop.run.bind(applyLoop);
  let longest = 0;
  t.mock.method(applyLoop, 'run', () => {
    const before = machine.currentRevision;
    const isMoreLeft = run();
    longest = Math.max(longest, machine.currentRevision - before);
    return isMoreLeft;
  });
  await cluster.wait(Promise.all(Array.from({ length: 300 }, () => put(m, 'b', 'v'))));
  assert.ok(longest > 1 && longest <= 51, `${longest} writes in one batch`);
});

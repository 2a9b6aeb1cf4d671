import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '@muster/base';
import { expectMarks } from '@muster/base/testing';
import type { KvError } from '@muster/contract';
import type { WatchResponse } from '@muster/kv';
import { SimCluster, type SimMember } from './sim-cluster.ts';

/** Records the responses of a watch that ends only when the leader is lost for good. */
function watchAt(m: SimMember): WatchResponse[] {
  const told: WatchResponse[] = [];
  const sink = (response: WatchResponse) => told.push(response) > 0;
  m.api.watch({ key: utf8('a') }, sink, { requireLeader: 'lasting' });
  return told;
}

const kinds = (told: readonly WatchResponse[]) => told.map((response) => response.type).join(' ');

test('an election ends no watch and turns none away', async () => {
  const cluster = new SimCluster(3, 71);
  const leader = await cluster.elect();
  await cluster.run(500);
  const follower = cluster.members.find((m) => m !== leader) as SimMember;
  const before = watchAt(follower);
  cluster.crash(leader);
  assert.ok(await cluster.run(5000, () => follower.member?.soft.leader === 0n), 'there is none for a while');
  const during = watchAt(follower);
  await cluster.elect();
  await cluster.run(5000);
  assert.deepEqual([before, during].map(kinds), ['created', 'created']);
});

test('where the others stay lost, watches end after three election timeouts and new ones are refused at once', async () => {
  const cluster = new SimCluster(3, 72);
  const leader = await cluster.elect();
  await cluster.run(500);
  const alone = cluster.members.find((m) => m !== leader) as SimMember;
  const told = watchAt(alone);
  for (const m of cluster.members) if (m !== alone) cluster.network.cut(m.id, alone.id);
  await cluster.run(2000);
  assert.equal(kinds(told), 'created');
  assert.ok(await cluster.run(5000, () => told.length > 1));
  const [, end] = told;
  assert.deepEqual(
    [end?.type, end?.type === 'canceled' && end.reason],
    ['canceled', 'etcdserver: no leader'],
  );
  const late = watchAt(alone);
  await cluster.run(5);
  assert.equal(kinds(late), 'canceled');
  await assert.rejects(alone.api.status({ requireLeader: 'lasting' }), { code: 'NO_LEADER' });
  assert.equal((await alone.api.status()).leader, 0n, 'who only looks is answered');
});

test('of thousands some end at a time, and the rest stay when a leader is found meanwhile', async () => {
  const cluster = new SimCluster(3, 73);
  const leader = await cluster.elect();
  await cluster.run(500);
  const alone = cluster.members.find((m) => m !== leader) as SimMember;
  const all = Array.from({ length: 2000 }, () => watchAt(alone));
  const ended = () => all.filter((told) => told.length > 1).length;
  for (const m of cluster.members) if (m !== alone) cluster.network.cut(m.id, alone.id);
  assert.ok(await cluster.run(10_000, () => ended() > 0));
  assert.equal(ended(), 500);
  cluster.network.heal();
  assert.ok(await cluster.run(5000, () => alone.member?.soft.leader !== 0n));
  const before = ended();
  assert.ok(before < 2000);
  await cluster.run(5000);
  assert.equal(ended(), before);
});

test('a member whose disk is full hears its leader and falls behind: watches and reads go to another one', async (t) => {
  expectMarks(t, 'member: read-behind-a-full-disk-refused');
  const cluster = new SimCluster(3, 74);
  const leader = await cluster.elect();
  await cluster.run(500);
  const behind = cluster.members.find((m) => m !== leader) as SimMember;
  const told = watchAt(behind);
  behind.disk.full = true;
  await cluster.wait(leader.api.put({ key: utf8('a'), value: utf8('1') }));
  const startedMs = cluster.clock.nowMs();
  await assert.rejects(cluster.wait(behind.api.range({ key: utf8('a') })), (error: KvError) => {
    assert.equal(error.code, 'NO_LEADER');
    assert.match(String(error.detail), /no space left/);
    return true;
  });
  assert.ok(cluster.clock.nowMs() - startedMs < 500, 'at once, not when the time is up');
  assert.ok(await cluster.run(5000, () => told.length > 1), 'the watch ends');
  assert.equal(kinds(told), 'created canceled');
  const late = watchAt(behind);
  await cluster.run(5);
  assert.equal(kinds(late), 'canceled');
  behind.disk.full = false;
  assert.ok(await cluster.run(5000, () => behind.member?.isFollowing === true));
  const { kvs } = await cluster.wait(behind.api.range({ key: utf8('a') }));
  assert.equal(kvs.length, 1);
  const again = watchAt(behind);
  await cluster.run(2000);
  assert.equal(kinds(again), 'created');
});

test('a transaction that only compares is no question for a member that is cut off', async () => {
  const cluster = new SimCluster(3, 75);
  const leader = await cluster.elect();
  await cluster.run(500);
  const alone = cluster.members.find((m) => m !== leader) as SimMember;
  const key = utf8('lock');
  const isNotThere = {
    compare: [{ key, target: 'version', result: 'equal' }],
    success: [],
    failure: [],
  } as const;
  assert.equal((await cluster.wait(alone.api.txn(isNotThere))).succeeded, true);
  for (const m of cluster.members) if (m !== alone) cluster.network.cut(m.id, alone.id);
  await cluster.wait(leader.api.put({ key, value: utf8('taken') }));
  let answer: unknown;
  alone.api.txn(isNotThere).then(
    ({ succeeded }) => {
      answer = succeeded;
    },
    (error: KvError) => {
      answer = error.code;
    },
  );
  await cluster.run(20_000, () => answer !== undefined);
  assert.equal(answer, 'TIMEOUT');
});

test('a member that has just found a leader again takes watches during the next election', async () => {
  const cluster = new SimCluster(3, 1);
  const leader = await cluster.elect();
  const follower = cluster.members.find((m) => m !== leader) as SimMember;
  for (const { id } of cluster.members) cluster.network.cut(id, follower.id);
  assert.ok(await cluster.run(10_000, () => follower.member?.watchdog.lost === true));
  cluster.network.heal();
  assert.ok(await cluster.run(900, () => follower.member?.watchdog.isBehind === false));
  cluster.crash(leader);
  assert.ok(await cluster.run(5000, () => follower.member?.soft.leader === 0n));
  const told = watchAt(follower);
  await cluster.run(3000);
  assert.equal(kinds(told), 'created');
});

test('the wait for a first leader does not count towards the next election', async () => {
  for (let seed = 1; seed <= 10; seed++) {
    const cluster = new SimCluster(3, seed);
    const leader = await cluster.elect();
    await cluster.run(150);
    const told = watchAt(cluster.members.find((m) => m !== leader) as SimMember);
    const ids = cluster.members.map(({ id }) => id);
    cluster.crash(leader);
    await cluster.run(5000, () => cluster.members.every((m) => !m.member?.soft.leader));
    for (const from of ids) for (const to of ids) cluster.network.cut(from, to);
    await cluster.run(1500);
    assert.equal(kinds(told), 'created', `seed ${seed}`);
  }
});

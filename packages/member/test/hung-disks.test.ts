/** A disk can hang without reporting an error. Its member then still answers heartbeats, but applies nothing. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '@muster/base';
import { expectMarks } from '@muster/base/testing';
import type { WatchResponse } from '@muster/kv';
import { put, SimCluster, type SimMember } from './sim-cluster.ts';

async function three(seed: number) {
  const cluster = new SimCluster(3, seed);
  const leader = await cluster.elect();
  await cluster.wait(put(leader, 'a', '0'));
  await cluster.run(500);
  const follower = cluster.members.find((m) => m !== leader) as SimMember;
  return { cluster, leader, follower };
}

function watchAt(m: SimMember): string[] {
  const told: string[] = [];
  const sink = (response: WatchResponse) =>
    told.push(response.type === 'canceled' ? response.reason : response.type) > 0;
  m.api.watch({ key: utf8('a') }, sink, { requireLeader: 'lasting' });
  return told;
}

test('a leader whose log hangs transfers leadership within seconds, so that leases can be renewed', async (t) => {
  expectMarks(t, 'member: disk-stalls');
  const { cluster, leader, follower } = await three(81);
  leader.disk.hangs = true;
  const { id } = await cluster.wait(follower.api.leaseGrant({ id: 0n, ttlSeconds: 10 }));
  assert.ok(await cluster.run(3000, () => cluster.leader !== undefined && cluster.leader !== leader));
  assert.equal((await cluster.wait(follower.api.leaseKeepAlive({ id }))).ttlSeconds, 10);
});

test('a leader whose data file hangs transfers leadership once it has stopped applying', async (t) => {
  const { cluster, leader } = await three(82);
  t.mock.getter(leader.disk.engine, 'pendingBytes', () => Number.POSITIVE_INFINITY);
  t.mock.method(leader.disk.engine, 'flush', () => {});
  assert.ok(!(await cluster.run(9000, () => cluster.leader !== leader)), 'a pause is normal');
  assert.ok(await cluster.run(3000, () => cluster.leader !== undefined && cluster.leader !== leader));
});

test('the leader stays if all disks hang, or only that of a follower', async () => {
  const { cluster, leader, follower } = await three(83);
  const term = leader.member?.soft.term;
  for (const hung of [cluster.members, [follower]]) {
    for (const m of hung) m.disk.hangs = true;
    put(leader, 'a', '1').catch(() => {});
    await cluster.run(30_000);
    for (const m of hung) m.disk.hangs = false;
    await cluster.wait(put(leader, 'a', '2'));
  }
  assert.equal(leader.member?.soft.term, term);
});

test('a follower that cannot keep up sends its watches elsewhere, and takes them again when it can', async (t) => {
  expectMarks(t, 'member: falls-behind-its-leader');
  const { cluster, leader, follower } = await three(84);
  const [behind, elsewhere] = [watchAt(follower), watchAt(leader)];
  follower.disk.hangs = true;
  await cluster.run(30_000);
  assert.deepEqual(behind, ['created'], 'it has missed nothing yet');
  await cluster.wait(put(leader, 'a', '1'));
  assert.ok(await cluster.run(10_000, () => behind.length > 1));
  const late = watchAt(follower);
  follower.disk.hangs = false;
  await cluster.run(2000);
  const again = watchAt(follower);
  await cluster.run(30_000);
  assert.deepEqual(
    { behind, late, elsewhere, again },
    {
      behind: ['created', 'etcdserver: no leader'],
      late: ['etcdserver: no leader'],
      elsewhere: ['created', 'events'],
      again: ['created'],
    },
  );
});

test('a single member keeps its watches while its data file pauses, since they have nowhere to go', async (t) => {
  const cluster = new SimCluster(1, 85);
  const only = await cluster.elect();
  await cluster.wait(put(only, 'a', '0'));
  const told = watchAt(only);
  const backlog = t.mock.getter(only.disk.engine, 'pendingBytes', () => Number.POSITIVE_INFINITY);
  put(only, 'a', '1').catch(() => {});
  await cluster.run(20_000);
  backlog.mock.restore();
  await cluster.run(1000);
  assert.deepEqual(told, ['created', 'events']);
});

test('a follower that hears its leader again takes no watches until it has caught up', async () => {
  const { cluster, leader, follower } = await three(85);
  for (const m of cluster.members) if (m !== follower) cluster.network.cut(m.id, follower.id);
  await cluster.wait(put(leader, 'a', '1'));
  assert.ok(await cluster.run(10_000, () => follower.member?.watchdog.lost === true));
  follower.disk.hangs = true;
  cluster.network.heal();
  assert.ok(await cluster.run(5000, () => follower.member?.watchdog.lost === false));
  const early = watchAt(follower);
  follower.disk.hangs = false;
  await cluster.wait(follower.api.range({ key: utf8('a') }));
  const again = watchAt(follower);
  await cluster.run(10_000);
  assert.deepEqual({ early, again }, { early: ['etcdserver: no leader'], again: ['created'] });
});

/** Tests branches of a whole member that random runs rarely reach. Each test expects its mark. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '@muster/base';
import { expectMarks } from '@muster/base/testing';
import type { Member } from '../src/index.ts';
import { put, SimCluster, type SimMember } from './sim-cluster.ts';

test("the first write that the quota forbids through a member raises that member's alarm; what frees space goes on", async (t) => {
  expectMarks(t, 'member: quota-raises-its-alarm');
  const cluster = new SimCluster(3, 41);
  const first = await cluster.elect();
  await cluster.wait(put(first, 'a', '1'));
  for (const m of cluster.members) cluster.crash(m);
  cluster.quotaBytes = 1;
  for (const m of cluster.members) cluster.start(m);
  const leader = await cluster.elect();
  const other = cluster.live().find((m) => m !== leader) as SimMember;
  for (const m of [leader, other]) {
    await assert.rejects(cluster.wait(put(m, 'b', '2')), { code: 'NO_SPACE' });
  }
  const { alarms } = await cluster.wait(other.api.alarm({ action: 'get', memberId: 0n, alarm: 'none' }));
  const raisedBy = [leader.id, other.id].sort();
  assert.deepEqual(
    alarms,
    raisedBy.map((memberId) => ({ memberId, alarm: 'nospace' })),
  );
  await cluster.wait(other.api.deleteRange({ key: utf8('a') }));
});

test('a snapshot for which there is no room waits for it, and keeps no member from stopping', async (t) => {
  expectMarks(t, 'member: snapshot-waits-for-room-on-the-disk');
  const cluster = new SimCluster(3, 42);
  const leader = await cluster.elect();
  const away = cluster.live().find((m) => m !== leader) as SimMember;
  for (const m of cluster.members) cluster.network.cut(away.id, m.id);
  for (let i = 0; i < 10; i++) await cluster.wait(put(leader, `k${i}`, 'x'));
  const { applied } = leader.member as Member;
  away.disk.snapshotRoom = false;
  cluster.deliverSnapshot(leader, away);
  await cluster.run(2500);
  const member = away.member as Member;
  assert.ok(member.applied < applied);
  assert.equal(member.diskTrouble, 'no room');
  away.disk.snapshotRoom = true;
  assert.ok(await cluster.run(2000, () => member.applied === applied));
  assert.equal(member.diskTrouble, undefined);
  for (let i = 0; i < 10; i++) await cluster.wait(put(leader, `l${i}`, 'x'));
  away.disk.snapshotRoom = false;
  cluster.deliverSnapshot(leader, away);
  await cluster.run(500);
  let stopped = false;
  member.stop(() => {
    stopped = true;
  });
  assert.ok(await cluster.run(1000, () => stopped));
});

test('a member told to stop while it installs a snapshot stops when that is done', async (t) => {
  expectMarks(t, 'member: stop-waits-for-a-snapshot');
  const cluster = new SimCluster(3, 42);
  const leader = await cluster.elect();
  const away = cluster.live().find((m) => m !== leader) as SimMember;
  for (const m of cluster.members) cluster.network.cut(away.id, m.id);
  for (let i = 0; i < 10; i++) await cluster.wait(put(leader, `k${i}`, 'x'));
  away.disk.installMs = 300;
  cluster.deliverSnapshot(leader, away);
  await cluster.run(50);
  const { applied } = leader.member as Member;
  let stopped = false;
  (away.member as Member).stop(() => {
    stopped = true;
  });
  await cluster.run(100);
  assert.equal(stopped, false);
  assert.ok(await cluster.run(1000, () => stopped));
  assert.equal(away.member?.applied, applied);
});

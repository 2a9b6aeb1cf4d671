import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '@muster/base';
import { codeOf, get } from './auth-harness.ts';
import { put, SimCluster, type SimMember } from './sim-cluster.ts';
import { systemError } from './sim-ports.ts';

for (const fullCount of [2, 3]) {
  test(`a long lease is still renewed while ${fullCount} of 3 disks are full`, async () => {
    const cluster = new SimCluster(3, 19);
    const leader = await cluster.elect();
    const { id } = await cluster.wait(leader.api.leaseGrant({ id: 0n, ttlSeconds: 45 }));
    for (const m of cluster.members) m.disk.full = m !== leader || fullCount === 3;
    put(leader, 'stuck', 'x').catch(() => {});
    for (let i = 0; i < 4; i++) {
      await cluster.run(15_000);
      assert.equal((await cluster.wait(leader.api.leaseKeepAlive({ id }))).ttlSeconds, 45);
    }
  });
}

test('no snapshot is created again for a member without room, which says so and recovers', async (t) => {
  const cluster = new SimCluster(3, 27, { logEntriesMax: 10, logCatchUpEntries: 5 });
  const leader = await cluster.elect();
  const small = cluster.members.find((m) => m !== leader) as SimMember;
  cluster.crash(small);
  for (let i = 0; i < 100; i++) {
    await cluster.wait(put(leader, `k${i}`, 'x'));
    leader.disk.engine.flush(() => {});
  }
  const { transport, member } = leader;
  assert.ok(transport && member);
  const noRoom = systemError('ENOSPC');
  transport.sendSnapshot = (_to, _message, _name, done) => cluster.clock.defer(() => done(noRoom));
  const created = t.mock.method(member.options.snapshots, 'create');
  cluster.start(small);
  const store = small.member?.options.snapshots;
  assert.ok(store);
  store.checkRoom = (_bytes, done) => cluster.clock.defer(() => done(noRoom));
  await cluster.run(60_000);
  assert.equal(created.mock.callCount(), 1);
  assert.equal(small.member?.diskTrouble, noRoom.message);
  assert.equal(await codeOf(put(small, 'a', 'x')), 'DISK_FULL');
  delete store.checkRoom;
  delete (transport as Partial<typeof transport>).sendSnapshot;
  await cluster.run(12_000);
  await cluster.wait(put(small, 'a', 'x'));
  assert.deepEqual((await cluster.wait(get(small, 'k99', {}))).kvs[0]?.value, utf8('x'));
});

test('moving the leadership to a member with a full disk names the cause', async () => {
  const cluster = new SimCluster(3, 19);
  const leader = await cluster.elect();
  const full = cluster.members.find((m) => m !== leader) as SimMember;
  full.disk.full = true;
  await cluster.wait(put(leader, 'a', 'x'));
  await cluster.run(500);
  const moved = cluster.wait(leader.api.moveLeader({ targetId: full.id }));
  await assert.rejects(moved, { code: 'BAD_LEADER_TRANSFEREE', message: /the disk of member \w+ is full/ });
});

test('a member with a full disk does not count as healthy when the voters change', async () => {
  const cluster = new SimCluster(3, 19);
  const leader = await cluster.elect();
  const [full, healthy] = cluster.members.filter((m) => m !== leader) as [SimMember, SimMember];
  await cluster.run(6000);
  full.disk.full = true;
  await cluster.wait(put(leader, 'a', 'x'));
  await cluster.run(500);
  const refusal = { code: 'UNHEALTHY_CLUSTER', detail: /full disk/ };
  await assert.rejects(cluster.wait(leader.api.memberRemove({ id: healthy.id })), refusal);
  await assert.rejects(
    cluster.wait(leader.api.memberAdd({ peerUrls: ['http://new:2380'], isLearner: false })),
    refusal,
  );
  await cluster.wait(leader.api.memberRemove({ id: full.id }));
  await cluster.wait(put(leader, 'b', 'x'));
});

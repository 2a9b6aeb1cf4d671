/** What a leader decides about one lease must not hit a later lease with the same id. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runSteps } from '@muster/base';
import type { Member } from '../src/index.ts';
import { put, SimCluster } from './sim-cluster.ts';

const ID = 7n;

/** Replaces a lease of `ttlSeconds` after `afterMs`, while the leader can commit nothing for half a second. */
async function replaceWhileStalled(cluster: SimCluster, id: bigint, ttlSeconds: number, afterMs: number) {
  const m = await cluster.elect();
  const old = await cluster.wait(m.api.leaseGrant({ id, ttlSeconds }));
  await cluster.run(afterMs);
  for (const other of cluster.live()) if (other !== m) cluster.network.cut(m.id, other.id);
  const calls: Promise<unknown>[] = [m.api.leaseRevoke({ id: old.id })];
  await cluster.run(10);
  calls.push(m.api.leaseGrant({ id: old.id, ttlSeconds: 100 }));
  await cluster.run(10);
  calls.push(put(m, 'key', '', old.id));
  await cluster.run(500);
  cluster.network.heal();
  await cluster.wait(Promise.all(calls));
  await cluster.run(500);
  return { m, id: old.id };
}

for (const [chooser, first] of Object.entries({ client: ID, member: 0n })) {
  test(`a late expiry spares a new lease with the same id, which a ${chooser} first chose`, async () => {
    const cluster = new SimCluster(3, 1);
    const { m, id } = await replaceWhileStalled(cluster, first, 2, 1750);
    assert.equal((m.member as Member).counters.leasesExpired, 1, 'the expiry was not in flight');
    for (const each of cluster.live())
      assert.equal(each.member && runSteps(each.member.machine.leases.keysInSteps(id)).length, 1);
    assert.ok(await cluster.run(101_000, () => !m.member?.machine.leases.has(id)), 'the new lease ends too');
  });
}

test('a late checkpoint does not shorten a new lease with the same id', async () => {
  const cluster = new SimCluster(3, 1, { leaseCheckpointMs: 2000 });
  const { m } = await replaceWhileStalled(cluster, ID, 5, 1750);
  assert.equal(m.member?.machine.leases.get(ID)?.remainingTtlSeconds, 0);
});

test('a lease keeps its incarnation through a restart, and still expires', async () => {
  const cluster = new SimCluster(1, 1);
  const m = await cluster.elect();
  await cluster.wait(m.api.leaseGrant({ id: ID, ttlSeconds: 5 }));
  const granted = m.member?.machine.leases.get(ID);
  assert.ok(granted?.incarnation);
  await cluster.run(1500);
  cluster.crash(m);
  cluster.start(m);
  await cluster.elect();
  assert.equal(m.member?.machine.leases.get(ID)?.incarnation, granted.incarnation);
  assert.ok(await cluster.run(8000, () => !m.member?.machine.leases.has(ID)));
});

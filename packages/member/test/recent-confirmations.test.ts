/** Renewals that a leader answers without a round of their own. The store's simulator checks them under faults. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '@muster/base';
import { cluster3, codeOf, login } from './auth-harness.ts';
import type { SimMember } from './sim-cluster.ts';

/** A cluster in which ann has the lease 7, and whose leader a majority is about to confirm. */
async function setup() {
  const cluster = await cluster3(1);
  const leader = await cluster.elect();
  const [root, ann] = [await login(cluster, leader, 'root'), await login(cluster, leader, 'ann')];
  await cluster.wait(leader.api.leaseGrant({ id: 7n, ttlSeconds: 60 }, ann));
  await cluster.run(1000);
  const followers = cluster.members.filter((m) => m !== leader);
  const renew = (id = 7n, at = leader) =>
    cluster.wait(at.api.leaseKeepAlive({ id }, { ...ann, timeoutMs: 100 }));
  const cutOff = () => {
    for (const { id } of followers) cluster.network.cut(leader.id, id);
  };
  return { cluster, leader, followers, root, renew, cutOff };
}

test('after one round, renewals at the leader and at its followers need no other for 250 ms', async (t) => {
  const { cluster, leader, followers, renew } = await setup();
  const rounds = t.mock.method(
    leader.member?.raft as { readIndex(context: number): unknown },
    'readIndex',
  ).mock;
  for (const at of [leader, leader, ...followers]) assert.equal((await renew(7n, at)).ttlSeconds, 60);
  assert.equal(rounds.callCount(), 1);
  await cluster.run(250);
  await renew();
  assert.equal(rounds.callCount(), 2);
});

test('a leader that was confirmed a moment ago renews a lease, but does not say that one is gone', async () => {
  const { renew, cutOff } = await setup();
  await renew();
  cutOff();
  assert.equal((await renew()).ttlSeconds, 60);
  assert.equal(await codeOf(renew(8n)), 'TIMEOUT');
});

test('a recent confirmation is no permission, and does not outlast a revoke', async () => {
  const { cluster, leader, root, renew } = await setup();
  await renew();
  await cluster.wait(leader.api.put({ key: utf8('z'), lease: 7n }, root));
  assert.equal(await codeOf(renew()), 'PERMISSION_DENIED');
  await cluster.wait(leader.api.leaseRevoke({ id: 7n }, root));
  assert.equal((await renew()).ttlSeconds, 0);
});

test('a confirmation gets old while the machine is suspended and its monotonic clock stands', async (t) => {
  const { leader, renew, cutOff } = await setup();
  await renew();
  cutOff();
  const clock = leader.member?.clock as { wallMs(): number };
  const resumedMs = clock.wallMs() + 60_000;
  t.mock.method(clock, 'wallMs', () => resumedMs);
  assert.equal(await codeOf(renew()), 'TIMEOUT');
});

test('each renewal needs a round while a member runs the previous release', async (t) => {
  const { leader, followers, renew, cutOff } = await setup();
  const former = followers[0] as SimMember;
  t.mock.method(
    leader.transport as { isCurrent(id: bigint): boolean },
    'isCurrent',
    (id: bigint) => id !== former.id,
  );
  await renew();
  cutOff();
  assert.equal(await codeOf(renew()), 'TIMEOUT');
});

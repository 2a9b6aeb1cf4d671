/** What a new password and a logout end, and what they leave alone. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { utf8 } from '@muster/base';
import { LOGOUTS_ROLE } from '@muster/contract';
import { createConcurrency, type EtcdCallOptions } from '@muster/kv';
import type { Member } from '../src/main-loop/member.ts';
import { cluster3, codeOf, get, login, put, signing, watched } from './auth-harness.ts';
import type { SimCluster, SimMember } from './sim-cluster.ts';

const INTERNAL: EtcdCallOptions = { internal: true };
const ENDED = 'canceled: rpc error: code = Unauthenticated desc = etcdserver: invalid auth token';
const BEYOND_TOKEN_TTL_MS = 301_000;

const setPassword = (m: SimMember) => m.api.userChangePassword({ name: 'ann', password: 'new' }, INTERNAL);

/** Cuts a follower off from the other members. */
async function isolate(cluster: SimCluster, cut: SimMember): Promise<void> {
  await cluster.run(500);
  for (const m of cluster.members) if (m !== cut) cluster.network.cut(m.id, cut.id);
}

async function split(cluster: SimCluster): Promise<readonly [leader: SimMember, follower: SimMember]> {
  const leader = await cluster.elect();
  return [leader, cluster.members.find((m) => m !== leader) as SimMember];
}

describe('a new password', () => {
  for (const [kind, open] of [
    ['simple', () => cluster3(1)],
    ['signed', () => signing(3, 2)],
  ] as const)
    test(`ends the watches of ${kind} tokens on every member before the next event, and no others`, async () => {
      const cluster = await open();
      const leader = await cluster.elect();
      const [ann, root] = [await login(cluster, leader, 'ann'), await login(cluster, leader, 'root')];
      const anns = cluster.members.map((m) => watched(m, 'a', 'b', ann));
      const others = [root, { certificateName: 'ann' }].map((options) => watched(leader, 'a', 'b', options));
      await cluster.run(BEYOND_TOKEN_TTL_MS);
      await cluster.wait(leader.api.roleAdd({ name: 'unrelated' }, INTERNAL));
      await cluster.wait(put(leader, 'a1', INTERNAL));
      await cluster.run(500);
      await cluster.wait(setPassword(leader));
      await cluster.wait(put(leader, 'a2', INTERNAL));
      await cluster.run(500);
      for (const seen of anns) assert.deepEqual(seen, ['created', 'put a1@2', ENDED]);
      for (const seen of others) assert.deepEqual(seen, ['created', 'put a1@2', 'put a2@3']);
    });

  test('ends a wait for a lock, which leaves its queue, and the observers of an election', async () => {
    const cluster = await cluster3(3);
    const leader = await cluster.elect();
    const ann = await login(cluster, leader, 'ann');
    const recipes = createConcurrency(leader.api);
    const name = utf8('a');
    const grant = () => cluster.wait(leader.api.leaseGrant({ id: 0n, ttlSeconds: 600 }, INTERNAL));
    await cluster.wait(recipes.lock({ name, lease: (await grant()).id }, INTERNAL));
    const waiting = codeOf(recipes.lock({ name, lease: (await grant()).id }, ann));
    const leaders = recipes.observe({ name }, ann)[Symbol.asyncIterator]();
    await cluster.wait(leaders.next());
    const observing = codeOf(leaders.next());
    await cluster.run(500);
    await cluster.wait(setPassword(leader));
    for (const ended of [waiting, observing]) assert.equal(await cluster.wait(ended), 'INVALID_AUTH_TOKEN');
    const queue = await cluster.wait(leader.api.range({ key: name, rangeEnd: utf8('b') }, INTERNAL));
    assert.equal(queue.kvs.length, 1);
  });
});

for (const [cause, end] of [
  ['a new password', setPassword],
  ['a logout', (m: SimMember, ann: EtcdCallOptions) => m.api.logout(ann)],
] as const)
  test(`a member that gets a snapshot in place of ${cause} ends the token and its watches`, async () => {
    const cluster = await cluster3(4);
    const [leader, cut] = await split(cluster);
    const ann = await login(cluster, cut, 'ann');
    const seen = watched(cut, 'a', 'b', ann);
    await isolate(cluster, cut);
    await cluster.wait(end(leader, ann));
    await cluster.wait(put(leader, 'a', INTERNAL));
    cluster.deliverSnapshot(leader, cut);
    const { applied } = leader.member as Member;
    await cluster.run(2000, () => (cut.member as Member).applied >= applied);
    assert.deepEqual(seen, ['created', ENDED]);
    assert.equal(await cluster.wait(codeOf(get(cut, 'a', ann, true))), 'INVALID_AUTH_TOKEN');
  });

describe('a logout', () => {
  test('ends its token and its watches on every member, and no other login of the same moment', async () => {
    const cluster = await cluster3(5);
    const [leader, follower] = await split(cluster);
    const [ended, other] = [await login(cluster, leader, 'ann'), await login(cluster, leader, 'ann')];
    const watches = cluster.members.map((m) =>
      [ended, other].map((options) => watched(m, 'a', 'b', options)),
    );
    await cluster.wait(follower.api.logout(ended));
    for (const m of cluster.members) {
      assert.equal(await cluster.wait(codeOf(put(m, 'a', ended))), 'INVALID_AUTH_TOKEN');
      assert.equal(await cluster.wait(codeOf(get(m, 'a', ended))), 'INVALID_AUTH_TOKEN');
    }
    await cluster.wait(put(follower, 'a', other));
    await cluster.run(500);
    for (const seen of watches)
      assert.deepEqual(seen, [
        ['created', ENDED],
        ['created', 'put a@2'],
      ]);
  });

  test('ends the watch of a token that has expired on every member', async () => {
    const cluster = await cluster3(6);
    const [leader, follower] = await split(cluster);
    const ann = await login(cluster, leader, 'ann');
    const seen = watched(follower, 'a', 'b', ann);
    await cluster.run(BEYOND_TOKEN_TTL_MS);
    for (const m of cluster.members)
      assert.equal(await cluster.wait(codeOf(get(m, 'a', ann))), 'INVALID_AUTH_TOKEN');
    await cluster.wait(leader.api.logout(ann));
    await cluster.run(500);
    assert.deepEqual(seen, ['created', ENDED]);
  });

  test('writes nothing for a token that nobody holds, and keeps a bounded number of records', async () => {
    const cluster = await cluster3(7);
    const leader = await cluster.elect();
    const { auth } = (leader.member as Member).machine;
    const { revision } = auth;
    for (const token of ['abcdefghijklmnop.1', 'nonsense'])
      assert.equal(await cluster.wait(codeOf(leader.api.logout({ token }))), 'INVALID_AUTH_TOKEN');
    assert.equal(auth.revision, revision);
    const first = await login(cluster, leader, 'ann');
    await cluster.wait(leader.api.logout(first));
    for (let i = 0; i < 300; i++) await cluster.wait(leader.api.logout(await login(cluster, leader, 'ann')));
    assert.equal(auth.role(LOGOUTS_ROLE)?.permissions.length, 256);
    assert.equal(await cluster.wait(codeOf(get(leader, 'a', first))), 'INVALID_AUTH_TOKEN');
  });

  test('fails for what stays valid: a signed token, a certificate, and the token of an impersonator', async () => {
    const [signed, simple] = [await signing(1, 8), await cluster3(9)];
    const [a, b] = [await signed.elect(), await simple.elect()];
    for (const [cluster, m, options] of [
      [signed, a, await login(signed, a, 'ann')],
      [simple, b, { certificateName: 'ann' }],
      [simple, b, { ...(await login(simple, b, 'root')), impersonate: 'ann' }],
    ] as const) {
      assert.equal(await cluster.wait(codeOf(m.api.logout(options))), 'NOT_CAPABLE');
      assert.equal(await cluster.wait(codeOf(get(m, 'a', options))), 'ok');
    }
  });
});

test('a flood of logins shares a token', async () => {
  const cluster = await cluster3(11);
  const { api } = await cluster.elect();
  const logins = Array.from({ length: 40 }, () => api.authenticate({ name: 'ann', password: 'ann' }));
  assert.equal(new Set((await cluster.wait(Promise.all(logins))).map(({ token }) => token)).size, 16);
});

/** A member whose state is missing or old must not let anybody do what the cluster forbids. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '@muster/base';
import type { EtcdCallOptions } from '@muster/kv';
import type { Member } from '../src/main-loop/member.ts';
import { codeOf, get, put, withUsers } from './auth-harness.ts';
import { SimCluster } from './sim-cluster.ts';

const INTERNAL: EtcdCallOptions = { internal: true };
const peerUrls = ['http://127.0.0.1:3000'];

async function joining(cluster: SimCluster) {
  const leader = await cluster.elect();
  await cluster.run(6000);
  const { member } = await cluster.wait(leader.api.memberAdd({ peerUrls }, INTERNAL));
  return cluster.join(member.id, leader);
}

test('a joining member does not take its empty store for one without authentication', async () => {
  const cluster = new SimCluster(3, 1);
  await withUsers(cluster);
  const m = await joining(cluster);
  const calls = [
    get(m, 'a', {}, true),
    m.api.memberAdd({ peerUrls: ['http://127.0.0.1:3001'], isLearner: true }),
    m.api.memberList({}),
    m.api.leaseTimeToLive({ id: 1n, keys: true }),
    m.api.leaseKeepAlive({ id: 1n }),
    m.api.status(),
  ];
  assert.deepEqual(
    await cluster.wait(Promise.all(calls.map(codeOf))),
    calls.map(() => 'USER_EMPTY'),
  );
});

test('a joining member serves no serializable read before it has the state', async () => {
  const cluster = new SimCluster(3, 2);
  await cluster.wait(put(await cluster.elect(), 'a', {}));
  const { api } = await joining(cluster);
  assert.equal((await cluster.wait(api.range({ key: utf8('a'), serializable: true }))).count, 1);
});

test('a change of members is checked again when it is applied', async () => {
  const cluster = new SimCluster(3, 3);
  await withUsers(cluster);
  const member = (await cluster.elect()).member as Member;
  const changes = [
    { type: 'memberAdd', id: 9n, peerUrls, isLearner: true, learnersMax: 1 },
    { type: 'memberRemove', id: (member.id % 3n) + 1n },
  ] as const;
  for (const command of changes) {
    // A member that has not applied `auth enable` yet proposes it like this.
    const code = new Promise((resolve) =>
      member.proposer.submit(
        command,
        undefined,
        (outcome) => resolve(outcome && 'error' in outcome && outcome.error.code),
        { origin: 'anonymous' },
      ),
    );
    assert.equal(await cluster.wait(code), 'USER_EMPTY');
  }
  assert.equal(member.machine.members().length, 3);
  assert.deepEqual([member.raft.confState.voters.length, member.raft.confState.learners], [3, []]);
});

test('a member that crashed before it stored `auth enable` serves nobody until it knows what became of it', async () => {
  const cluster = new SimCluster(3, 4);
  await withUsers(cluster);
  const leader = await cluster.elect();
  await cluster.wait(leader.api.authDisable(INTERNAL));
  await cluster.run(3000);
  const before = leader.disk.engine.crashCopy();
  await cluster.wait(leader.api.authEnable());
  for (const m of cluster.members) cluster.crash(m);
  leader.disk.engine = before;
  cluster.start(leader);
  assert.equal(await cluster.wait(codeOf(get(leader, 'a', {}, true))), 'TIMEOUT');
  for (const m of cluster.members) if (m !== leader) cluster.start(m);
  assert.equal(await cluster.wait(codeOf(get(leader, 'a', {}, true))), 'USER_EMPTY');
});

test('a joining learner does not act as a voter before it has the state', async () => {
  const cluster = new SimCluster(3, 4);
  const leader = await cluster.elect();
  const { member } = await cluster.wait(leader.api.memberAdd({ peerUrls, isLearner: true }, INTERNAL));
  const m = cluster.join(member.id, leader);
  const calls = [put(m, 'a', {}), get(m, 'a', {})];
  assert.deepEqual(
    await cluster.wait(Promise.all(calls.map(codeOf))),
    calls.map(() => 'LEARNER_UNSUPPORTED'),
  );
  await cluster.run(6000);
  await cluster.wait(leader.api.memberPromote({ id: member.id }, INTERNAL));
  await cluster.run(1000);
  await cluster.wait(put(m, 'a', {}));
});

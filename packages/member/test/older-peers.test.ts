import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '@muster/base';
import { expectMarks } from '@muster/base/testing';
import { isAct } from '@muster/kv';
import type { LocalApi, Member } from '../src/index.ts';
import { entriesAfter } from '../src/replication/recovery.ts';
import { put, SimCluster, type SimMember } from './sim-cluster.ts';

const act = ({ api }: SimMember, key = 'a') =>
  (api as LocalApi).act({ compare: [], writes: [{ type: 'put', put: { key: utf8(key) } }] });

const listActs = ({ memoryLog }: Member) =>
  entriesAfter(memoryLog, memoryLog.compactedIndex).filter(
    ({ type, data }) => type !== 'config' && isAct(data),
  );

async function startCluster(size: number) {
  const cluster = new SimCluster(size, 5);
  await cluster.wait(put(cluster.members[0] as SimMember, 'first', ''));
  await cluster.run(500);
  const leader = cluster.leader as SimMember;
  return { cluster, leader, follower: cluster.members.find((m) => m !== leader) as SimMember };
}

test('acts are proposed only while every member is connected and reads them', async () => {
  const { cluster, leader, follower } = await startCluster(3);
  assert.equal((await cluster.wait(act(follower))).succeeded, true);

  cluster.network.older.add(follower.id);
  await assert.rejects(act(leader), { code: 'UNIMPLEMENTED' });
  cluster.network.older.clear();
  cluster.crash(follower);
  await assert.rejects(act(leader), { code: 'UNIMPLEMENTED' });

  cluster.start(follower);
  await cluster.run(500);
  assert.equal((await cluster.wait(act(leader))).succeeded, true);
  await cluster.wait(leader.api.memberAdd({ peerUrls: ['http://10.0.0.9:2380'], isLearner: true }));
  await assert.rejects(act(leader), { code: 'UNIMPLEMENTED' });
});

test('no act follows the addition of a member into the log', async () => {
  const { cluster, leader } = await startCluster(1);
  const added = leader.api.memberAdd({ peerUrls: ['http://10.0.0.9:2380'] });
  await new Promise(setImmediate);
  await assert.rejects(cluster.wait(act(leader)), { code: 'UNIMPLEMENTED' });
  await cluster.wait(added);
});

test('a member that has missed an act and returns with an earlier release gets a snapshot', async (t) => {
  expectMarks(t, 'member: act-withheld-from-an-older-peer');
  const { cluster, leader, follower } = await startCluster(3);
  const missed = act(leader, 'missed');
  cluster.crash(follower);
  await cluster.wait(missed);

  cluster.network.older.add(follower.id);
  cluster.start(follower);
  await cluster.wait(put(leader, 'later', ''));
  assert.equal((await cluster.wait(follower.api.range({ key: utf8('missed') }))).count, 1);
  assert.deepEqual(listActs(follower.member as Member), []);
});

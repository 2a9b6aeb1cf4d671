import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '@muster/base';
import type { LocalApi, Member } from '../src/index.ts';
import { put, SimCluster, type SimMember } from './sim-cluster.ts';

test('a lease transaction is one entry also while a member is down, which applies it when it returns', async () => {
  const cluster = new SimCluster(3, 5);
  await cluster.wait(put(cluster.members[0] as SimMember, 'first', ''));
  await cluster.run(500);
  const leader = cluster.leader as SimMember;
  const follower = cluster.members.find((member) => member !== leader) as SimMember;
  cluster.crash(follower);

  const key = utf8('missed');
  const before = (leader.member as Member).applied;
  const leaseTxn = (leader.api as LocalApi).leaseTxn({
    compare: [],
    writes: [{ type: 'put', put: { key } }],
  });
  assert.equal((await cluster.wait(leaseTxn)).succeeded, true);
  assert.equal((leader.member as Member).applied, before + 1);

  cluster.start(follower);
  await cluster.run(500);
  assert.equal((await cluster.wait(follower.api.range({ key }))).count, 1);
});

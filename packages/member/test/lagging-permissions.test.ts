/** A member that lags must not renew leases or hand out backups by permissions that the cluster has taken away. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { utf8 } from '@muster/base';
import { ERRORS } from '@muster/contract';
import type { EtcdCallOptions } from '@muster/kv';
import { localApi } from '../src/index.ts';
import type { Member } from '../src/main-loop/member.ts';
import { codeOf, login, watched, withUsers } from './auth-harness.ts';
import { SimCluster, type SimMember } from './sim-cluster.ts';

const INTERNAL: EtcdCallOptions = { internal: true };
const id = 5n;

async function leased(seed: number) {
  const cluster = new SimCluster(3, seed);
  const leader = await cluster.elect();
  const follower = cluster.members.find((m) => m !== leader) as SimMember;
  const maintenance = { async *backup() {}, async defragment() {} };
  follower.api = localApi(follower.member as Member, {
    version: '3.6.5',
    quotaBytes: 0,
    auth: cluster.auth,
    maintenance,
  });
  await cluster.wait(follower.api.leaseGrant({ id, ttlSeconds: 100 }));
  await cluster.wait(follower.api.put({ key: utf8('a'), value: utf8(''), lease: id }));
  return { cluster, leader, follower };
}

/** The member applies nothing during `change` and for 300 ms after it, but stays in touch with the leader. */
async function lagBehind(t: TestContext, { member, clock }: SimMember, change: () => Promise<unknown>) {
  const gate = t.mock.method((member as Member).backpressure, 'mayApply', () => false);
  await change();
  clock.schedule(300, () => gate.mock.restore());
}

function backup({ api }: SimMember, options: EtcdCallOptions): Promise<string> {
  return codeOf(api.snapshot(options)[Symbol.asyncIterator]().next());
}

function guarded(cluster: SimCluster, m: SimMember, user: EtcdCallOptions, root: EtcdCallOptions) {
  return cluster.wait(
    Promise.all([
      codeOf(m.api.leaseKeepAlive({ id }, user)),
      codeOf(m.api.leaseTimeToLive({ id, keys: true }, user)),
      backup(m, { ...root, timeoutMs: 1 }),
    ]),
  );
}

test('a member that lags asks for a login once authentication is on', async (t) => {
  const { cluster, follower } = await leased(1);
  await lagBehind(t, follower, () => withUsers(cluster));
  assert.deepEqual(await guarded(cluster, follower, {}, {}), ['USER_EMPTY', 'USER_EMPTY', 'USER_EMPTY']);
});

test('a member that lags honours the permissions that remain, and no others', async (t) => {
  const { cluster, leader, follower } = await leased(2);
  await withUsers(cluster);
  const [ann, root] = [await login(cluster, follower, 'ann'), await login(cluster, follower, 'root')];
  await lagBehind(t, follower, () => cluster.wait(leader.api.roleAdd({ name: 'other' }, INTERNAL)));
  assert.deepEqual(await guarded(cluster, follower, ann, root), ['ok', 'ok', 'ok']);
  await lagBehind(t, follower, async () => {
    await cluster.wait(leader.api.roleDelete({ role: 'r' }, INTERNAL));
    await cluster.wait(leader.api.userChangePassword({ name: 'root', password: 'new' }, INTERNAL));
  });
  assert.deepEqual(await guarded(cluster, follower, ann, root), [
    'PERMISSION_DENIED',
    'PERMISSION_DENIED',
    'INVALID_AUTH_TOKEN',
  ]);
});

test('a renewal does not pass a change of permissions that the leader has yet to apply', async (t) => {
  const { cluster, leader, follower } = await leased(3);
  await withUsers(cluster);
  const ann = await login(cluster, leader, 'ann');
  await lagBehind(t, leader, () => cluster.wait(follower.api.roleDelete({ role: 'r' }, INTERNAL)));
  assert.equal(await cluster.wait(codeOf(leader.api.leaseKeepAlive({ id }, ann))), 'PERMISSION_DENIED');
});

test('a member without a majority still gives root a backup, and nobody else', async () => {
  const { cluster, follower } = await leased(4);
  await withUsers(cluster);
  const root = await login(cluster, follower, 'root');
  for (const m of cluster.members) if (m !== follower) cluster.crash(m);
  assert.equal(await cluster.wait(backup(follower, root)), 'ok');
  assert.equal(await cluster.wait(backup(follower, root), 50), 'ok', 'the second does not wait');
  assert.equal(await cluster.wait(backup(follower, {})), 'USER_EMPTY');
});

test('a watch that finds no room to wait for the newest permissions is sent to another member', async () => {
  const cluster = new SimCluster(3, 7, { pendingReadsMax: 1 });
  await withUsers(cluster);
  const leader = await cluster.elect();
  const unknown = { token: 'aaaaaaaaaaaaaaaa.999999' };
  const seen = [1, 2, 3].map(() => watched(leader, 'a', undefined, unknown));
  await cluster.run(2000);
  assert.deepEqual(seen.at(-1), [`canceled: ${ERRORS.UNAVAILABLE.text}`]);
});

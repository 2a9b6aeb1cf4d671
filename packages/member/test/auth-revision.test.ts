/** Outside issuers of signed tokens rely on etcd's count, in which enabling authentication is no change. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { codeOf, put, watched } from './auth-harness.ts';
import { SimCluster } from './sim-cluster.ts';

const INTERNAL = { internal: true };

async function withRoot() {
  const cluster = new SimCluster(3, 1);
  const leader = await cluster.elect();
  await cluster.wait(leader.api.userAdd({ name: 'root', password: 'root' }));
  await cluster.wait(leader.api.roleAdd({ name: 'root' }));
  await cluster.wait(leader.api.userGrantRole({ user: 'root', role: 'root' }));
  const status = async () => {
    const { enabled, authRevision } = await cluster.wait(leader.api.authStatus());
    return [enabled, authRevision];
  };
  const restart = () => {
    cluster.crash(leader);
    cluster.start(leader);
  };
  return { cluster, leader, status, restart };
}

test('enabling authentication keeps the auth revision and outlasts a restart, and disabling it counts', async () => {
  const { cluster, leader, status, restart } = await withRoot();
  assert.deepEqual(await status(), [false, 4]);
  await cluster.wait(leader.api.authEnable());
  assert.deepEqual(await status(), [true, 4]);
  // A crash loses only the latest writes of the engine, so the state is read from there and not from the log.
  for (let i = 0; i < 30; i++) await cluster.wait(put(leader, 'a', INTERNAL));
  restart();
  assert.deepEqual(await status(), [true, 4]);
  await cluster.wait(leader.api.authDisable(INTERNAL));
  assert.deepEqual(await status(), [false, 5]);
});

test('anonymous watches and writes get nothing from the batch that enables authentication', async () => {
  const { cluster, leader } = await withRoot();
  const watches = cluster.members.map((m) => watched(m, 'a', undefined, {}));
  await cluster.run(100);
  const calls = [leader.api.authEnable(), put(leader, 'a', INTERNAL), put(leader, 'a', {})];
  assert.deepEqual(await cluster.wait(Promise.all(calls.map(codeOf))), ['ok', 'ok', 'USER_EMPTY']);
  await cluster.run(500);
  for (const seen of watches) assert.match(seen.join(), /^created,canceled: .*user name is empty$/);
});

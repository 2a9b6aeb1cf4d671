import assert from 'node:assert/strict';
import { test } from 'node:test';
import { localApi } from '../src/index.ts';
import type { Member } from '../src/main-loop/member.ts';
import { codeOf, login, withUsers } from './auth-harness.ts';
import { put, SimCluster } from './sim-cluster.ts';

test('a burst of hashes opens few views at a time, and another address does not wait for all of it', async (t) => {
  const cluster = new SimCluster(1, 91);
  const leader = await cluster.elect();
  await cluster.wait(put(leader, 'a', '1'));
  const { engine } = leader.disk;
  const view = engine.view.bind(engine);
  let [open, most] = [0, 0];
  t.mock.method(engine, 'view', (done: Parameters<typeof view>[0]) => {
    most = Math.max(most, ++open);
    cluster.clock.schedule(1, () => {
      open--;
      view(done);
    });
  });
  const finished: string[] = [];
  const from = (address: string) => ({ caller: { address, connection: {}, aborted: false } });
  const flood = Array.from({ length: 50 }, () => [
    leader.api.hashKv({ revision: 0 }, from('flood')).then(() => finished.push('flood')),
    leader.api.hash(from('flood')).then(() => finished.push('flood')),
  ]);
  const other = leader.api.hashKv({ revision: 0 }, from('other')).then(() => finished.push('other'));
  await cluster.wait(Promise.all([...flood.flat(), other]));
  assert.equal(most, 2);
  assert.ok(finished.indexOf('other') < 6, `it came after ${finished.indexOf('other')} others`);
});

test('hashes and defragmentations that are queued are refused if their user has lost the permission meanwhile', async (t) => {
  const cluster = new SimCluster(1, 92);
  await withUsers(cluster);
  const leader = await cluster.elect();
  const disk = Promise.withResolvers<void>();
  const { engine } = leader.disk;
  const view = engine.view.bind(engine);
  t.mock.method(
    engine,
    'view',
    (done: Parameters<typeof view>[0]) => void disk.promise.then(() => view(done)),
  );
  const maintenance = { async *backup() {}, defragment: () => disk.promise };
  const api = localApi(leader.member as Member, {
    version: '3.6.5',
    quotaBytes: 0,
    auth: cluster.auth,
    maintenance,
  });
  await cluster.wait(api.userGrantRole({ user: 'ann', role: 'root' }, { internal: true }));
  const ann = await login(cluster, leader, 'ann');
  const ask = () => [api.hash(ann), api.hashKv({ revision: 0 }, ann), api.defragment(ann)].map(codeOf);
  const running = ask();
  await cluster.run(10);
  const waiting = ask();
  await cluster.wait(api.userRevokeRole({ name: 'ann', role: 'root' }, { internal: true }));
  disk.resolve();
  assert.deepEqual(await cluster.wait(Promise.all(running)), Array(3).fill('ok'));
  assert.deepEqual(await cluster.wait(Promise.all(waiting)), Array(3).fill('PERMISSION_DENIED'));
});

test('no defragmentation is left waiting after the check of its permissions, because those that wait share one', async (t) => {
  const cluster = new SimCluster(1, 93);
  const leader = await cluster.elect();
  const disk = Promise.withResolvers<void>();
  const maintenance = { async *backup() {}, defragment: t.mock.fn(() => disk.promise) };
  const api = localApi(leader.member as Member, {
    version: '3.6.5',
    quotaBytes: 0,
    auth: cluster.auth,
    maintenance,
  });
  const ask = () => codeOf(api.defragment({ internal: true }));
  const asked = [ask()];
  await cluster.run(10);
  asked.push(ask(), ask(), ask());
  await cluster.run(10);
  disk.resolve();
  assert.deepEqual(await cluster.wait(Promise.all(asked)), Array(4).fill('ok'));
  assert.equal(maintenance.defragment.mock.callCount(), 2);
});

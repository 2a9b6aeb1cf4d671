/** Calls with a good token while users and roles change all the time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { codeOf, login, put, withUsers } from './auth-harness.ts';
import { SimCluster, type SimMember } from './sim-cluster.ts';

test('many concurrent changes of roles fail no call with `revision of auth store is old`', async () => {
  const cluster = new SimCluster(3, 1);
  await withUsers(cluster);
  const [a] = cluster.members as [SimMember];
  const root = await login(cluster, a, 'root');
  const before = a.member?.applied ?? 0;
  const calls = cluster.members.flatMap((m, at) => [
    ...Array.from({ length: 30 }, (_, i) => m.api.roleAdd({ name: `r${at}.${i}` }, root)),
    put(m, 'a', root),
    m.api.authenticate({ name: 'ann', password: 'ann' }),
  ]);
  assert.deepEqual(new Set(await cluster.wait(Promise.all(calls.map(codeOf)))), new Set(['ok']));
  const entries = (a.member?.applied ?? 0) - before;
  assert.ok(entries < 10 * calls.length, `${calls.length} calls took ${entries} entries of the log`);
});

test('a write that is outrun by changes of roles gives up at its timeout', async () => {
  const cluster = new SimCluster(3, 2);
  await withUsers(cluster);
  const leader = await cluster.elect();
  const ann = await login(cluster, leader, 'ann');
  let isOver = false;
  const adders = [0, 1].map(async (at) => {
    for (let i = 0; !isOver; i++) await leader.api.roleAdd({ name: `r${at}.${i}` }, { internal: true });
  });
  const follower = cluster.members.find((m) => m !== leader) as SimMember;
  const code = await cluster.wait(codeOf(put(follower, 'a', { ...ann, timeoutMs: 300 })));
  isOver = true;
  await cluster.wait(Promise.all(adders));
  assert.match(code, /^(AUTH_OLD_REVISION|TIMEOUT)$/);
});

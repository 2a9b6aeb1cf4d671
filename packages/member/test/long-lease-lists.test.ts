/** Lists of leases and of their keys are made in steps, are charged, and end with their client. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '@muster/base';
import type { RequestOp } from '@muster/kv';
import type { Member } from '../src/index.ts';
import { login, withUsers } from './auth-harness.ts';
import { SimCluster } from './sim-cluster.ts';

const KEYS = 1200;

/** Lease 1 has many keys that ann may read. Her second permission is long, so that the check tells them all apart. */
async function filled() {
  const cluster = new SimCluster(1, 1);
  const m = await cluster.elect();
  await cluster.wait(m.api.leaseGrant({ id: 1n, ttlSeconds: 600 }));
  for (let from = 0; from < KEYS; from += 100) {
    const put = (i: number): RequestOp => ({ type: 'put', put: { key: utf8(`a${from + i}`), lease: 1n } });
    const success = Array.from({ length: 100 }, (_, i) => put(i));
    await cluster.wait(m.api.txn({ compare: [], success, failure: [] }));
  }
  await withUsers(cluster, [
    ['readwrite', 'a', 'b'],
    ['read', 'a long key'],
  ]);
  const [ann, root] = [await login(cluster, m, 'ann'), await login(cluster, m, 'root')];
  const permissions = (m.member as Member).machine.auth.permissionsOf('ann');
  assert.ok(permissions);
  return { cluster, api: m.api, ann, root, permissions };
}

test('the keys behind a list are checked in steps, and no longer than the client stays', async (t) => {
  const { cluster, api, ann, root, permissions } = await filled();
  const { mock } = t.mock.method(permissions, 'mayRead');
  const leaving = () => {
    mock.resetCalls();
    const caller = {
      connection: {},
      get aborted() {
        return mock.callCount() > 1;
      },
    };
    return { ...ann, caller };
  };
  const lists = [
    (options: typeof ann) => api.leaseLeases(options),
    (options: typeof ann) => api.leaseTimeToLive({ id: 1n, keys: true }, options),
  ];
  for (const list of lists) {
    await assert.rejects(cluster.wait<unknown>(list(leaving())), { code: 'CANCELED' });
    assert.ok(mock.callCount() < KEYS / 2, `${mock.callCount()} keys were checked`);
    await cluster.wait<unknown>(list(ann));
  }
  await cluster.wait(api.put({ key: utf8('z'), lease: 1n }, root));
  for (const list of lists)
    await assert.rejects(cluster.wait<unknown>(list(ann)), { code: 'PERMISSION_DENIED' });
});

test('a read whose client has left is not run, unless the server makes it', async () => {
  const cluster = new SimCluster(1, 1);
  const { api } = await cluster.elect();
  const caller = { connection: {}, aborted: false };
  const read = api.range({ key: utf8('a') }, { caller });
  caller.aborted = true;
  await assert.rejects(cluster.wait(read), { code: 'CANCELED' });
  await cluster.wait(api.range({ key: utf8('a') }, { caller, internal: true }));
});

test('long lists of leases are charged, and only a few grow at a time', async () => {
  const cluster = new SimCluster(1, 1);
  const { api } = await cluster.elect();
  const grants = Array.from({ length: 1100 }, () => api.leaseGrant({ id: 0n, ttlSeconds: 600 }));
  await cluster.wait(Promise.all(grants));
  const held = new Map<number, number>();
  let mostAtOnce = 0;
  const list = async (_: unknown, i: number) => {
    const hold = (bytes: number) => {
      mostAtOnce = Math.max(mostAtOnce, held.set(i, bytes).size);
    };
    const { leases } = await api.leaseLeases({ caller: { connection: {}, aborted: false, hold } });
    assert.equal(leases.length, 1100);
    assert.ok((held.get(i) ?? 0) > 8 * 1100);
    held.delete(i);
  };
  await cluster.wait(Promise.all(Array.from({ length: 20 }, list)));
  assert.ok(mostAtOnce <= 4, `${mostAtOnce} at once`);
});

test('the writes of a user with many permissions wait for a turn before their leases are checked', async (t) => {
  const cluster = new SimCluster(1, 1);
  const m = await cluster.elect();
  await cluster.wait(m.api.leaseGrant({ id: 1n, ttlSeconds: 600 }));
  await withUsers(
    cluster,
    Array.from({ length: 100 }, (_, i) => ['readwrite', `a${i}`] as const),
  );
  const ann = await login(cluster, m, 'ann');
  const { machine, scheduler } = m.member as Member;
  t.mock.getter(scheduler, 'shouldYield', () => true);
  const turns = t.mock.method(scheduler, 'yield').mock;
  const checks = t.mock.method(machine, 'refusalFor').mock;
  const puts = Array.from({ length: 10 }, (_, i) => m.api.put({ key: utf8(`a${i}`), lease: 1n }, ann));
  assert.equal(checks.callCount(), 0);
  const revisions = (await cluster.wait(Promise.all(puts))).map(({ revision }) => revision);
  assert.equal(turns.callCount(), 10);
  assert.deepEqual(revisions, [2, 3, 4, 5, 6, 7, 8, 9, 10, 11]);
});

/** Tests a cluster that has reached its limit of leases. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '@muster/base';
import { expectMarks } from '@muster/base/testing';
import type { EtcdCallOptions } from '@muster/kv';
import { json, putJson, testV1 } from '../../gateway/test/v1-harness.ts';
import { codeOf, login, withUsers } from './auth-harness.ts';
import { put, SimCluster, type SimMember } from './sim-cluster.ts';

const YEARS = 9_000_000_000;

async function full(size = 1, leasesMax = 8): Promise<{ cluster: SimCluster; m: SimMember }> {
  const cluster = new SimCluster(size, 22, { leasesMax });
  return { cluster, m: await cluster.elect() };
}

const grant = (
  cluster: SimCluster,
  m: SimMember,
  id: bigint,
  ttlSeconds: number,
  options?: EtcdCallOptions,
) => cluster.wait(codeOf(m.api.leaseGrant({ id, ttlSeconds }, options)));

const ids = (m: SimMember) =>
  [...m.member!.machine.leases.all()].map(({ id }) => Number(id)).sort((a, b) => a - b);

test('a client without permissions that grants leases without end keeps nobody from registering', async (t) => {
  expectMarks(t, 'member: unused-lease-ends-for-a-new-one');
  const { cluster, m } = await full();
  await withUsers(cluster, []);
  const nobody = await login(cluster, m, 'ann');
  for (let id = 1n; id <= 20n; id++) assert.equal(await grant(cluster, m, id, YEARS, nobody), 'ok');
  assert.equal(ids(m)?.length, 8);
  cluster.crash(m);
  cluster.start(m);
  await cluster.elect();
  const root = await login(cluster, m, 'root');
  const { ask } = testV1({ clock: cluster.clock, wrap: () => m.api });
  const headers = { authorization: `Bearer ${root.token}` };
  const register = (name: string) =>
    cluster.wait(
      ask(
        `/v1/services/orders/instances/${name}`,
        putJson({ address: '10.0.0.1', port: 80, ttl: '60s' }, 'PUT', headers),
      ),
    );
  for (const name of ['a', 'b', 'c']) assert.equal((await register(name)).status, 201);
  const again = await login(cluster, m, 'ann');
  for (let id = 21n; id <= 40n; id++) assert.equal(await grant(cluster, m, id, YEARS, again), 'ok');
  const list = await cluster.wait(ask('/v1/services/orders/instances', { headers }));
  assert.equal((await json<{ instances: object[] }>(list)).instances.length, 3);
});

test('the longest lease without a key ends first, the youngest last', async (t) => {
  expectMarks(t, 'member: unused-lease-ends-for-a-new-one');
  const { cluster, m } = await full();
  const ttls = [YEARS, 60, 100_000, 60, YEARS, 3600, 60, YEARS];
  for (const [i, ttl] of ttls.entries()) await grant(cluster, m, BigInt(i + 1), ttl);
  await cluster.wait(put(m, 'a', '1', 1n));
  const left: unknown[] = [];
  for (const id of [9n, 10n, 11n, 12n]) {
    assert.equal(await grant(cluster, m, id, 30), 'ok');
    left.push(ids(m));
  }
  assert.deepEqual(left, [
    [1, 2, 3, 4, 6, 7, 8, 9],
    [1, 2, 3, 4, 6, 7, 9, 10],
    [1, 2, 4, 6, 7, 9, 10, 11],
    [1, 2, 4, 7, 9, 10, 11, 12],
  ]);
});

test('when every lease holds a key a new one is refused with what to do, until one is free', async () => {
  const { cluster, m } = await full(1, 2);
  for (const id of [1n, 2n]) {
    assert.equal(await grant(cluster, m, id, 600), 'ok');
    await cluster.wait(put(m, `k${id}`, '1', id));
  }
  await assert.rejects(cluster.wait(m.api.leaseGrant({ id: 3n, ttlSeconds: 60 })), {
    code: 'TOO_MANY_REQUESTS',
    detail: /^2 leases exist, which is the limit: revoke those that nobody needs/,
  });
  await cluster.wait(m.api.deleteRange({ key: utf8('k1') }));
  await cluster.run(60_000);
  assert.equal(await grant(cluster, m, 3n, 60), 'ok');
  assert.deepEqual(ids(m), [2, 3]);
  await cluster.wait(put(m, 'k3', '1', 3n));
  await cluster.wait(m.api.leaseRevoke({ id: 2n }));
  assert.equal(await grant(cluster, m, 4n, 60), 'ok', 'one that is revoked leaves room at once');
});

test('no lease ends for somebody without a login', async () => {
  const { cluster, m } = await full(3, 2);
  await withUsers(cluster);
  const ann = await login(cluster, m, 'ann');
  for (const id of [1n, 2n]) assert.equal(await grant(cluster, m, id, YEARS, ann), 'ok');
  assert.equal(await grant(cluster, m, 3n, 60), 'USER_EMPTY');
  assert.deepEqual(ids(m), [1, 2]);
  assert.equal(await grant(cluster, m, 3n, 60, ann), 'ok');
});

test('grants through all members at once have room, and keys keep their leases', async (t) => {
  expectMarks(t, 'member: unused-lease-ends-for-a-new-one');
  const { cluster, m } = await full(3, 64);
  await grant(cluster, m, 1n, YEARS);
  await cluster.wait(put(m, 'a', '1', 1n));
  const many = (from: number) =>
    Array.from({ length: 30 }, (_, i) => {
      const { api } = cluster.members[i % 3] as SimMember;
      return codeOf(api.leaseGrant({ id: BigInt(from + i), ttlSeconds: YEARS }));
    });
  for (let round = 1; round <= 5; round++) {
    const codes = await cluster.wait(Promise.all(many(round * 100)));
    assert.deepEqual(new Set(codes), new Set(['ok']), `round ${round}`);
  }
  const left = ids(m) as number[];
  assert.ok(left.length >= 64 && left.length <= 64 + 30, `${left.length} leases`);
  assert.equal(left[0], 1);
});

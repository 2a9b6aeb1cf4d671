/** A flood of leases that expire must not keep another client's expired lease alive. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '@muster/base';
import type { RequestOp } from '@muster/kv';
import type { Member } from '../src/index.ts';
import { put, SimCluster, type SimMember } from './sim-cluster.ts';

const VICTIM = 1_000_000n;

/** Each flood gives the keys of its lease `id`. */
const FLOODS: Record<string, { readonly leases: number; readonly keysOf: (id: number) => string[] }> = {
  'without keys': { leases: 600, keysOf: () => [] },
  'with a key each': { leases: 300, keysOf: (id) => [`/services/ann${id}`] },
  'with many keys': { leases: 30, keysOf: (id) => Array.from({ length: 9 }, (_, i) => `/ann/${id}/${i}`) },
  'with long keys': { leases: 200, keysOf: (id) => [`/ann/${id}`.padEnd(5000, '.')] },
};

function slowDown(m: SimMember): void {
  const { engine } = m.disk;
  const remove = engine.delete.bind(engine);
  engine.delete = (...args) => {
    m.clock.spend(10);
    remove(...args);
  };
}

for (const [name, { leases, keysOf }] of Object.entries(FLOODS)) {
  test(`a lease ends in time behind a flood of leases ${name}, whose granter the leader does not know`, async () => {
    const cluster = new SimCluster(1, 3, { readStepWeight: 8, leaseExpiryWeightMax: 8 });
    const m = await cluster.elect();
    const fill = async (id: number) => {
      const lease = BigInt(id);
      await m.api.leaseGrant({ id: lease, ttlSeconds: 2 });
      const success = keysOf(id).map(
        (key): RequestOp => ({ type: 'put', put: { key: utf8(key), value: utf8(''), lease } }),
      );
      if (success.length > 0) await m.api.txn({ compare: [], success, failure: [] });
    };
    await cluster.wait(Promise.all(Array.from({ length: leases }, (_, i) => fill(i + 1))));
    await cluster.wait(m.api.leaseGrant({ id: VICTIM, ttlSeconds: 2 }));
    await cluster.wait(put(m, '/services/orders', '', VICTIM));
    cluster.crash(m);
    cluster.start(m);
    await cluster.elect();
    slowDown(m);
    const table = (m.member as Member).machine.leases;
    await cluster.run(2900);
    assert.equal(table.size, leases + 1, 'no lease ends early');
    assert.ok(await cluster.run(1000, () => !table.has(VICTIM)), 'the lease outlived its time by a second');
    assert.ok(table.size > leases / 2, 'the flood was too small to be in the way');
    assert.ok(await cluster.run(20_000, () => table.size === 0), 'the flood ends too');
  });
}

test('leases end as fast as the log takes them', async () => {
  const cluster = new SimCluster(1, 3);
  const m = await cluster.elect();
  const grants = Array.from({ length: 4000 }, () => m.api.leaseGrant({ id: 0n, ttlSeconds: 2 }));
  await cluster.wait(Promise.all(grants));
  assert.ok(await cluster.run(2500, () => m.member?.machine.leases.size === 0));
});

test('a lease ends while grants fill every slot for pending writes', async () => {
  const cluster = new SimCluster(1, 3, { pendingMax: 8 });
  const m = await cluster.elect();
  const { proposer, machine } = m.member as Member;
  await cluster.wait(m.api.leaseGrant({ id: VICTIM, ttlSeconds: 2 }));
  let id = 0n;
  const grant = (): void =>
    proposer.propose({ type: 'leaseGrant', id: ++id, ttlSeconds: 60 }, (error) => error ?? grant());
  for (let i = 0; i < 8; i++) grant();
  assert.ok(await cluster.run(2500, () => !machine.leases.has(VICTIM)));
});

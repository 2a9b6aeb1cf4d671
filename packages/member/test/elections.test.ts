/** Calls that require a leader, at a member that has none when they arrive. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '@muster/base';
import { createConcurrency, type EtcdCallOptions } from '@muster/kv';
import { NONE } from '@muster/raft';
import { codeOf, get, put, watched } from './auth-harness.ts';
import { SimCluster, type SimMember } from './sim-cluster.ts';

const LEASE = 7n;

async function started(limits = {}) {
  const cluster = new SimCluster(3, 81, limits);
  const leader = await cluster.elect();
  await cluster.wait(leader.api.leaseGrant({ id: LEASE, ttlSeconds: 600 }));
  await cluster.run(500);
  return { cluster, leader, followers: cluster.members.filter((m) => m !== leader) };
}

function isolate(cluster: SimCluster, alone: SimMember): void {
  for (const m of cluster.members) if (m !== alone) cluster.network.cut(m.id, alone.id);
}

/** Returns the first of the members that is without a leader. The steps are short, as is a leadership transfer. */
function leaderless(cluster: SimCluster, members: readonly SimMember[]): SimMember {
  for (let ms = 0; ms < 5000; ms++) {
    const found = members.find((m) => m.member?.soft.leader === NONE);
    if (found) return found;
    cluster.clock.advance(1);
  }
  assert.fail('every member has kept its leader');
}

/** Makes one call of each kind, and lists those that do not end with the code `expected`. */
async function unexpectedOutcomes(
  m: SimMember,
  options: EtcdCallOptions,
  expected: string,
): Promise<string[]> {
  const { api } = m;
  const calls = {
    put: put(m, 'a', options),
    range: get(m, 'a', options),
    serializable: get(m, 'a', options, true),
    txn: api.txn({ compare: [], success: [], failure: [] }, options),
    grant: api.leaseGrant({ id: 0n, ttlSeconds: 60 }, options),
    keepAlive: api.leaseKeepAlive({ id: LEASE }, options),
    timeToLive: api.leaseTimeToLive({ id: LEASE, keys: false }, options),
    status: api.status(options),
    memberList: api.memberList({}, options),
    authStatus: api.authStatus(options),
    roleAdd: api.roleAdd({ name: 'r' }, options),
    lock: createConcurrency(api).lock({ name: utf8('l'), lease: LEASE }, options),
    campaign: createConcurrency(api).campaign({ name: utf8('e'), lease: LEASE, value: utf8('v') }, options),
  };
  const ends = Object.entries(calls).map(async ([name, call]) => `${name}: ${await codeOf(call)}`);
  return (await Promise.all(ends)).filter((end) => !end.endsWith(expected));
}

const CHANGES: Record<string, (cluster: SimCluster, leader: SimMember) => void> = {
  dies: (cluster, leader) => cluster.crash(leader),
  'falls silent': isolate,
  'transfers leadership': (_, { id, member }) => member?.leadership.transfer((id % 3n) + 1n, 5000, () => {}),
};

for (const requireLeader of [true, 'lasting'] as const) {
  for (const [how, change] of Object.entries(CHANGES)) {
    test(`requireLeader ${requireLeader}: calls and watches are served when the leader ${how}`, async () => {
      const { cluster, leader, followers } = await started();
      change(cluster, leader);
      const m = leaderless(cluster, followers);
      const seen = watched(m, 'a', undefined, { requireLeader });
      assert.deepEqual(await cluster.wait(unexpectedOutcomes(m, { requireLeader }, 'ok')), []);
      await cluster.run(10_000);
      assert.match(seen.join(), /^created,put a@\d+$/);
    });
  }

  test(`requireLeader ${requireLeader}: a cut-off member refuses the calls that wait, and later ones at once`, async () => {
    const { cluster, leader } = await started();
    isolate(cluster, leader);
    const m = leaderless(cluster, [leader]);
    assert.deepEqual(await cluster.wait(unexpectedOutcomes(m, { requireLeader }, 'NO_LEADER'), 3100), []);
    assert.deepEqual(await unexpectedOutcomes(m, { requireLeader }, 'NO_LEADER'), []);
    cluster.network.heal();
    await cluster.run(5000);
    assert.equal(
      (await cluster.wait(get(m, 'a', { requireLeader }))).count,
      0,
      'no refused write is applied',
    );
  });
}

test('the calls that wait for an election are bounded, and heed their timeouts and signals', async () => {
  const { cluster, leader } = await started({ pendingReadsMax: 8 });
  isolate(cluster, leader);
  const m = leaderless(cluster, [leader]);
  const options = [{ timeoutMs: 200 }, { signal: AbortSignal.abort() }, ...Array(8).fill({})];
  const calls = options.map((more) => codeOf(put(m, 'a', { requireLeader: true, ...more })));
  const codes = new Set(await cluster.wait(Promise.all(calls)));
  assert.deepEqual([...codes], ['TIMEOUT', 'CANCELED', 'NO_LEADER', 'TOO_MANY_REQUESTS']);
});

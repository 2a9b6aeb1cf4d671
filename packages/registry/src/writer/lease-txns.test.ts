import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { Prng, toSpan, utf8Text } from '@muster/base';
import { KvError } from '@muster/contract';
import { instanceKey, REGISTRY_PREFIX } from '@muster/services';
import type { LocalApi } from '../../../member/src/index.ts';
import { put, SimCluster, type SimMember } from '../../../member/test/sim-cluster.ts';
import { startRecording } from '../../test/recording-server.ts';

const A = { ns: 'default', service: 'orders', id: 'a' };
const CALL = { source: '10.0.0.9' };

async function setup(t: TestContext, isInSteps = false) {
  const cluster = new SimCluster(3, 1);
  await cluster.wait(put(cluster.members[0] as SimMember, 'first', ''));
  await cluster.run(500);
  // Behind a stand-alone gateway, the store has no lease transactions.
  if (isInSteps) for (const { api } of cluster.members) Reflect.deleteProperty(api as LocalApi, 'leaseTxn');
  const start = (m: SimMember) => {
    const server = startRecording(m, new Prng(1), { isMember: true, eventLimit: 0 });
    t.after(() => server.registry.close());
    return server;
  };
  return { cluster, leader: cluster.leader as SimMember, start };
}

/** Takes an instance through its life, and returns what each write has cost and what the store's watchers and the log have seen. */
async function live(t: TestContext, isInSteps: boolean) {
  const { cluster, leader, start } = await setup(t, isInSteps);
  const { registry, lines } = start(leader);
  const member = leader.member ?? assert.fail();
  const seen: string[] = [];
  leader.api.watch(toSpan(REGISTRY_PREFIX), (response) => {
    for (const { type, kv } of response.type === 'events' ? response.batch.events : []) {
      const value = utf8Text(kv.value).replace(/"registeredAt":"[^"]*"/, '');
      seen.push(`${kv.modRevision} ${type} ${utf8Text(kv.key)} ${kv.lease} ${value}`);
    }
    return true;
  });

  const barriers = t.mock.method(member.reads, 'wait');
  const costs: [entries: number, readIndexes: boolean][] = [];
  for (const act of [
    () => registry.register(A, { url: 'http://10.0.0.1', ttl: '1m' }, CALL),
    () => registry.patchOverride(A, { weight: 2 }, CALL),
    () => registry.register(A, { url: 'http://10.0.0.2', ttl: '1m' }, CALL),
    () => registry.deregister(A, undefined, CALL),
  ]) {
    const { applied } = member;
    barriers.mock.resetCalls();
    await cluster.wait<unknown>(act());
    costs.push([member.applied - applied, barriers.mock.callCount() > 0]);
  }
  await cluster.run(50);
  assert.equal(member.machine.leases.size, 0);
  return { costs, seen, lines };
}

test('each write takes one log entry, and looks to watchers and the audit as it does with the calls of etcd', async (t) => {
  const atOnce = await live(t, false);
  const inSteps = await live(t, true);
  // Only the takeover needs a linearizable read.
  assert.deepEqual(atOnce.costs, [
    [1, false],
    [1, false],
    [1, true],
    [1, false],
  ]);
  assert.deepEqual(inSteps.costs, [
    [2, false],
    [1, false],
    [3, true],
    [3, false],
  ]);
  assert.deepEqual([atOnce.seen.length, atOnce.lines.length], [6, 2]);
  assert.deepEqual(atOnce.seen, inSteps.seen);
  assert.deepEqual(atOnce.lines, inSteps.lines);
});

test('a member that lags neither refuses nor skips a change because of what it has stored', async (t) => {
  const { cluster, leader, start } = await setup(t);
  const follower = cluster.members.find((m) => m !== leader) as SimMember;
  const [{ registry: current }, { registry: lagging }] = [start(leader), start(follower)];
  /** Changes the store while the follower hears nothing, and asks the follower before it has caught up. */
  const askAfter = async <T>(change: () => Promise<unknown>, ask: () => Promise<T>): Promise<T> => {
    await cluster.run(300);
    cluster.network.cut(leader.id, follower.id);
    await cluster.wait(change());
    cluster.network.heal();
    return cluster.wait(ask());
  };
  const register = (leaseId: string) => () =>
    current.register(A, { url: 'http://10.0.0.1', ttl: '1m', leaseId }, {});
  const weigh =
    (weight: number, at = current) =>
    () =>
      at.patchOverride(A, { weight }, {});

  assert.equal((await askAfter(register('1'), weigh(2, lagging))).instance.weight, 2);
  await askAfter(weigh(3), weigh(2, lagging));
  assert.equal((await cluster.wait(current.getInstance(A, {}))).instance.weight, 2);
  await assert.rejects(
    askAfter(register('2'), () => lagging.deregister(A, 1n, {})),
    { code: 'CONFLICT' },
  );
  await askAfter(register('3'), () => lagging.deregister(A, 3n, {}));
  await assert.rejects(cluster.wait(current.getInstance(A, {})), { code: 'NOT_FOUND' });
});

test('a deregistration that loses every race against updates still drains the instance and names its author', async (t) => {
  const { cluster, leader, start } = await setup(t);
  const { registry: owner } = start(cluster.members.find((m) => m !== leader) as SimMember);
  let weight = 0;
  const update = () => owner.register(A, { url: 'http://10.0.0.1', ttl: '1m', weight: ++weight }, {});
  const api = leader.api as LocalApi;
  const { leaseTxn } = api;
  t.mock.method(api, 'leaseTxn', async (...args: Parameters<typeof leaseTxn>) => {
    await update();
    return leaseTxn(...args);
  });
  const { registry, lines } = start(leader);
  await cluster.wait(update());
  await cluster.run(300);

  const { revision } = await cluster.wait(registry.deregister(A, undefined, CALL));

  const read = (at: number) => cluster.wait(leader.api.range({ key: instanceKey(A), revision: at }));
  const [last] = (await read(Number(revision) - 1)).kvs;
  const { status, changedBy } = JSON.parse(utf8Text(last?.value ?? assert.fail()));
  assert.deepEqual([status, changedBy?.action, changedBy?.address], ['draining', 'deregister', CALL.source]);
  assert.deepEqual((await read(0)).kvs, []);
  assert.equal(lines.length, 1);
});

test('a deregistration in steps is audited although its deletion fails', async (t) => {
  const { cluster, leader, start } = await setup(t, true);
  const api = leader.api as LocalApi;
  const { txn } = api;
  t.mock.method(api, 'txn', (...[request, call]: Parameters<typeof txn>) =>
    request.success[0]?.type === 'deleteRange' ? Promise.reject(new KvError('TIMEOUT')) : txn(request, call),
  );
  const { registry, lines } = start(leader);
  await cluster.wait(registry.register(A, { url: 'http://10.0.0.1', ttl: '1m' }, {}));

  await assert.rejects(cluster.wait(registry.deregister(A, undefined, CALL)), { code: 'TIMEOUT' });

  assert.equal((await cluster.wait(registry.getInstance(A, {}))).instance.status, 'draining');
  assert.equal(lines.length, 1);
});

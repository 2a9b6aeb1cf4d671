import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng, runSteps, utf8 } from '@muster/base';
import { KvError } from '@muster/contract';
import type { EtcdApi, EtcdCallOptions } from '@muster/kv';
import { instanceKey, servicesPrefix } from '@muster/services';
import { codeOf, login, permissionOf, withUsers } from '../../../member/test/auth-harness.ts';
import { SimCluster, type SimMember } from '../../../member/test/sim-cluster.ts';
import { remote } from '../../test/remote.ts';
import { Catalog } from '../catalog/catalog.ts';
import type { Snapshot } from '../catalog/snapshot.ts';
import { ServerSession } from '../election/session.ts';
import { RoutingTable } from '../routing/routing-table.ts';
import type { Credentials } from '../store/login.ts';
import type { KnownService } from './cached-service.ts';
import { ServiceCache } from './service-cache.ts';

const listIds = ({ snapshot }: KnownService) =>
  runSteps(snapshot.instances({})).entries.map(({ value }) => value.id);

async function setup(chooseApi = (m: SimMember, _: SimCluster): EtcdApi => m.api, servicesMax?: number) {
  const cluster = new SimCluster(3, 1);
  const member = await cluster.elect();
  const api = chooseApi(member, cluster);
  const context = { api, clock: cluster.clock, prng: new Prng(1), log: { debug() {}, info() {}, warn() {} } };
  const catalog = new Catalog(context);
  const routing = new RoutingTable(new ServerSession(context, undefined), false);
  const cache = new ServiceCache(context, { catalog, routing }, { servicesMax });
  const toKey = (service: string, id: string) => instanceKey({ ns: 'default', service, id });
  const internal: EtcdCallOptions = { internal: true };
  const put = (service: string, id: string, to = member.api) =>
    cluster.wait(to.put({ key: toKey(service, id), value: utf8('{"url":"http://a"}') }, internal));
  const remove = (service: string, id: string) =>
    cluster.wait(member.api.deleteRange({ key: toKey(service, id) }, internal));
  const ask = (service: string, credentials?: Credentials) =>
    cache.read({ ns: 'default', service, credentials });
  const read = (service: string, credentials?: Credentials) =>
    cluster.wait(Promise.resolve(ask(service, credentials)));
  const follow = (service: string, credentials?: Credentials) => {
    const seen: string[] = [];
    const subscription = cache.subscribe({ ns: 'default', service, credentials }, (state) =>
      seen.push(state instanceof KvError ? state.code : listIds(state).join()),
    );
    return { seen, subscription };
  };
  const loseQuorum = () => {
    for (const other of cluster.members) if (other !== member) cluster.crash(other);
    return cluster.run(10_000);
  };
  return { cluster, member, catalog, cache, put, remove, ask, read, follow, loseQuorum };
}

test('a service is answered without the store until it changes, and its revision rises with a deletion', async (t) => {
  const { cluster, member, put, remove, ask, read } = await setup();
  await put('orders', 'a');
  await put('orders', 'b');
  const first = await read('orders');
  await cluster.run(100);
  const range = t.mock.method(member.api, 'range');
  await put('billing', 'a');
  assert.equal(ask('orders'), first);
  assert.equal(range.mock.callCount(), 0);
  const { header } = await remove('orders', 'b');
  const second = await read('orders');
  assert.deepEqual([listIds(second), second.changedAt], [['a'], header.revision]);
});

test('one slow answer of the quorum is no outage, so the next read of the latest state asks the store', async (t) => {
  const { cluster, member, cache, put, read } = await setup();
  const readLatest = () =>
    cluster.wait(Promise.resolve(cache.readLatest({ ns: 'default', service: 'orders' })));
  await put('orders', 'a');
  await read('orders');
  const range = t.mock.method(member.api, 'range');
  range.mock.mockImplementationOnce(() => Promise.reject(new KvError('DEADLINE')));
  assert.equal((await readLatest()).isCurrent, false);

  await put('orders', 'b');
  const latest = await readLatest();
  assert.deepEqual([listIds(latest), latest.isCurrent], [['a', 'b'], true]);
});

test('a read of the latest state does not wait once an outage is known, and asks the store again after it', async (t) => {
  const { cluster, member, cache, put, read } = await setup();
  const askLatest = () => cache.readLatest({ ns: 'default', service: 'orders' });
  await put('orders', 'a');
  await read('orders');
  const range = t.mock.method(member.api, 'range', () => Promise.reject(new KvError('DEADLINE')));
  const lastKnown = await cluster.wait(Promise.resolve(askLatest()));
  assert.equal(askLatest(), lastKnown);

  range.mock.restore();
  await cluster.run(2000);
  await read('orders');
  const afterOutage = askLatest();
  assert.ok(afterOutage instanceof Promise, 'an unchanged service is not answered from memory');
  assert.equal((await cluster.wait(afterOutage)).isCurrent, true);
  await put('orders', 'b');
  assert.deepEqual(listIds(await cluster.wait(Promise.resolve(askLatest()))), ['a', 'b']);
});

test('a burst of changes in a large service is merged, except for readers that may not lag', async () => {
  const { cluster, member, cache, put, read, follow } = await setup();
  const value = utf8('{"url":"http://a"}');
  for (let from = 0; from < 2000; from += 100) {
    const success = Array.from({ length: 100 }, (_, i) => {
      const key = instanceKey({ ns: 'default', service: 'orders', id: `${from + i}` });
      return { type: 'put', put: { key, value } } as const;
    });
    await cluster.wait(member.api.txn({ compare: [], success, failure: [] }, { internal: true }));
  }
  const { seen } = follow('orders');
  const lagging = new Set<Snapshot>();
  await cluster.run(200);
  for (let i = 0; i < 10; i++) {
    await put('orders', `new-${i}`);
    await cluster.run(60);
    const known = cache.read({ ns: 'default', service: 'orders', mayLag: true });
    lagging.add((await cluster.wait(Promise.resolve(known))).snapshot);
    if (i === 0) assert.match(seen.at(-1) ?? '', /new-0/, 'the first change does not wait');
  }
  await cluster.run(1000);
  assert.match(seen.at(-1) ?? '', /new-9/);
  assert.ok(seen.length <= 5 && lagging.size <= 4, `${seen.length} and ${lagging.size} states`);
  for (const id of ['x', 'y']) {
    await put('orders', id);
    assert.ok(listIds(await read('orders')).includes(id));
  }
});

test('a subscriber is told of changes only, and costs no call while there are none', async (t) => {
  const { cluster, member, put, remove, follow } = await setup();
  const { seen, subscription } = follow('orders');
  for (const step of [
    () => {},
    () => put('orders', 'a'),
    () => put('other', 'a'),
    () => remove('orders', 'a'),
  ]) {
    await step();
    await cluster.run(200);
  }
  const range = t.mock.method(member.api, 'range');
  const { header } = await put('other', 'b');
  await cluster.run(60_000);
  assert.deepEqual(
    [seen, range.mock.callCount(), subscription.revision],
    [['', 'a', ''], 0, header.revision],
  );
});

test('without a quorum the last state is served, and a service is never said to be empty', async () => {
  const { cluster, member, put, ask, read, follow, loseQuorum } = await setup();
  for (const service of ['orders', 'billing']) await put(service, 'a');
  await read('orders');
  const { seen } = follow('orders');
  await loseQuorum();
  const known = ask('orders') as KnownService;
  assert.deepEqual([listIds(known), known.isCurrent], [['a'], false]);
  assert.deepEqual(listIds(await read('billing')), ['a']);
  assert.equal(await codeOf(read('unknown')), 'NO_LEADER');
  for (const other of cluster.members) if (other !== member) cluster.start(other);
  await cluster.run(10_000);
  await put('orders', 'b');
  await cluster.run(200);
  assert.deepEqual([seen, (await read('orders')).isCurrent], [['a,b'], true]);
  assert.deepEqual(listIds(await read('unknown')), []);
});

test('each user sees what the store permits, until the permission or the password ends', async () => {
  const { cluster, member, put, read, follow } = await setup();
  const span = [servicesPrefix('default', 'orders'), `${servicesPrefix('default')}orders0`] as const;
  await withUsers(cluster, [['read', ...span]]);
  await put('orders', 'a');
  const { token = '' } = await login(cluster, member, 'ann');
  const ann = [{ user: 'ann' }, { user: 'ann', password: 'ann' }, { token }];
  const codes = async (service: string, all: readonly (Credentials | undefined)[]) => {
    const found = [];
    for (const credentials of all) found.push(await codeOf(read(service, credentials)));
    return found.join();
  };
  assert.equal(await codes('orders', ann), 'ok,ok,ok');
  assert.equal(await codes('billing', ann), 'PERMISSION_DENIED,PERMISSION_DENIED,PERMISSION_DENIED');
  const others = [undefined, { user: 'ann', password: 'x' }, { token: 'ann' }, { user: 'nobody' }];
  assert.equal(await codes('orders', others), 'USER_EMPTY,AUTH_FAILED,INVALID_AUTH_TOKEN,PERMISSION_DENIED');
  const root = await login(cluster, member, 'root');
  await cluster.wait(member.api.userChangePassword({ name: 'ann', password: 'new' }, root));
  await put('orders', 'b');
  assert.equal(await codes('orders', ann), 'ok,AUTH_FAILED,INVALID_AUTH_TOKEN');
  const { seen } = follow('orders', ann[0]);
  await cluster.wait(member.api.roleRevokePermission({ role: 'r', ...permissionOf('read', ...span) }, root));
  await cluster.run(200);
  assert.deepEqual([seen, await codes('orders', [ann[0]])], [['PERMISSION_DENIED'], 'PERMISSION_DENIED']);
});

test('the first read after a pause knows that an outage or a password has ended', async () => {
  const { cluster, member, put, read, loseQuorum } = await setup();
  await withUsers(cluster, [['read', servicesPrefix('default'), '/muster/default/services0']]);
  await put('orders', 'a');
  const ann = { user: 'ann', password: 'ann' };
  await read('orders', ann);
  await loseQuorum();
  assert.equal((await read('orders', ann)).isCurrent, false);
  for (const other of cluster.members) if (other !== member) cluster.start(other);
  await cluster.run(10_000);
  await put('orders', 'b');
  assert.deepEqual(listIds(await read('orders', ann)), ['a', 'b']);
  const root = await login(cluster, member, 'root');
  await cluster.wait(member.api.userChangePassword({ name: 'ann', password: 'new' }, root));
  await cluster.run(10_000);
  assert.equal(await codeOf(read('orders', ann)), 'AUTH_FAILED');
});

test('after a wipe, instances have time to register again before their service is empty', async () => {
  let store: SimMember | undefined;
  const world = await setup((member, { clock }) =>
    remote(
      () => (store ?? member).api,
      clock,
      () => 5,
    ),
  );
  const { cluster, catalog, cache, put, follow } = world;
  for (const service of ['gone', 'other', 'orders']) await put(service, 'a');
  const [orders, gone] = [follow('orders'), follow('gone')];
  await cluster.run(200);
  const wiped = new SimCluster(1, 2);
  store = await wiped.elect();
  const run = async (ms: number) => {
    for (let passed = 0; passed < ms; passed += 50) for (const one of [cluster, wiped]) await one.run(50);
  };
  catalog.reconnected();
  cache.reconnected();
  await run(5000);
  void store.api.put({ key: instanceKey({ ns: 'default', service: 'orders', id: 'b' }), value: utf8('{}') });
  await run(2000);
  assert.deepEqual([orders.seen, gone.seen], [['a', 'b'], ['a']]);
  await run(30_000);
  assert.deepEqual(gone.seen, ['a', '']);
});

test('made-up names displace neither real services nor subscribers', async () => {
  const { put, ask, read, follow } = await setup(undefined, 10);
  await put('orders', 'a');
  const known = await read('orders');
  for (let i = 0; i < 30; i++) await read(`unknown${i}`);
  assert.equal(ask('orders'), known);
  for (let i = 0; i < 10; i++) follow(`followed${i}`);
  assert.throws(() => follow('more'), { code: 'TOO_MANY_REQUESTS' });
});

test('peek neither waits nor begins to follow, and only a young state is returned in spite of a change', async (t) => {
  const { cluster, member, cache, put, read } = await setup();
  const query = { ns: 'default', service: 'orders' };
  await put('orders', 'a');
  const range = t.mock.method(member.api, 'range');
  assert.equal(cache.peek(query), undefined);
  await cluster.run(100);
  assert.equal(range.mock.callCount(), 0);
  const first = await read('orders');
  assert.equal(cache.peek(query), first);
  await put('orders', 'b');
  assert.equal(cache.peek(query, 1000), first);
  assert.equal(cache.read(query, 1000), first);
  await cluster.run(1000);
  assert.equal(cache.peek(query, 1000), undefined);
  assert.deepEqual(listIds(await cluster.wait(Promise.resolve(cache.read(query, 1000)))), ['a', 'b']);
});

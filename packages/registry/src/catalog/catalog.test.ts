import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Prng, runSteps, utf8 } from '@muster/base';
import { KvError } from '@muster/contract';
import type { EtcdCallOptions, RangeRequest } from '@muster/kv';
import { instanceKey, serviceSpan } from '@muster/services';
import { StoppedClock } from '../../../../test/support/stopped-clock.ts';
import { countParses } from '../../../gateway/test/parses.ts';
import { StoreApi } from '../../../kv/test/store-api.ts';
import { decoded } from '../../test/oracle.ts';
import { remote } from '../../test/remote.ts';
import { CATALOG_LIMITS, Catalog, type CatalogLimits } from './catalog.ts';

/** With `delayMs`, the store is remote. It has no epoch, like etcd. */
function setup(limits: Partial<CatalogLimits> = {}, delayMs?: number) {
  const clock = new StoppedClock();
  const world = { store: new StoreApi(clock) };
  const api =
    delayMs === undefined
      ? world.store
      : remote(
          () => world.store,
          clock,
          () => delayMs,
        );
  const log = { debug() {}, info() {}, warn() {} };
  const catalog = new Catalog({ api, clock, prng: new Prng(1), log }, { ...CATALOG_LIMITS, ...limits });
  const put = (service: string, id: string, ns = 'default') =>
    world.store.put({ key: instanceKey({ ns, service, id }), value: utf8('{"url":"http://counted"}') });
  const fill = (service: string, length: number, ns?: string) =>
    Promise.all(Array.from({ length }, (_, i) => put(service, `i${i}`, ns)));
  const list = async (service: string, ns = 'default', call: EtcdCallOptions = {}) =>
    runSteps((await catalog.read({ ns, service }, call)).snapshot.instances({}));
  const ids = async (service: string) => decoded(await list(service)).map(({ id }) => id);
  const watches = () => world.store.hub.stats().watchers;
  /** Lets time pass until the promise settles. */
  const awaiting = async <T>(promise: Promise<T>): Promise<T> => {
    while (await Promise.race([promise.then(() => false), nextTurn(true)])) clock.advance(10);
    return promise;
  };
  return { clock, world, catalog, put, fill, list, ids, watches, awaiting };
}

/** Runs `before` ahead of each range. */
function intercept(t: TestContext, store: StoreApi, before: (request: RangeRequest) => unknown): void {
  const range = store.range.bind(store);
  t.mock.method(store, 'range', async (request: RangeRequest) => {
    await before(request);
    return range(request);
  });
}

const isOfNamespace = ({ rangeEnd }: RangeRequest) =>
  `${rangeEnd}` === `${serviceSpan('default', '*').rangeEnd}`;

test('one watch keeps all services, a change is parsed once, and other answers stay encoded', async (t) => {
  const { put, fill, list, ids, watches } = setup();
  for (const service of 'abc') await fill(service, 2);
  assert.equal(watches(), 0, 'nothing is loaded before the first read');
  for (const service of 'abc*') await list(service);
  const encoded = (await list('a')).chunk(0);
  const parses = countParses(t, 'counted');
  await put('b', 'new');
  for (const service of 'abc*') await list(service);
  assert.deepEqual([watches(), parses()], [1, 1]);
  assert.equal((await list('a')).chunk(0), encoded);
  assert.deepEqual(await ids('b'), ['i0', 'i1', 'new']);
});

test('a service is answered while its namespace loads, and a list that has to wait says why', async (t) => {
  const { world, fill, list, ids, awaiting } = setup();
  await fill('a', 1);
  const released = Promise.withResolvers<void>();
  intercept(t, world.store, (request) => isOfNamespace(request) && !request.countOnly && released.promise);
  assert.deepEqual(await ids('a'), ['i0']);
  await assert.rejects(awaiting(list('*', 'default', { timeoutMs: 50 })), {
    code: 'DEADLINE',
    detail: /still loading/,
  });
  released.resolve();
  assert.deepEqual(await ids('*'), ['i0']);
});

test('a service that outgrows the limit fails alone, and works again when it has shrunk', async (t) => {
  const { world, catalog, fill, list, ids } = setup({ catalogBytes: 20_000 });
  await fill('small', 1);
  await list('*');
  await fill('large', 100);
  for (const service of ['large', '*'])
    await assert.rejects(list(service), { code: 'UNPROCESSABLE', detail: /large/ });
  let loads = 0;
  intercept(t, world.store, (request) => isOfNamespace(request) && loads++);
  for (let i = 0; i < 3; i++) assert.deepEqual(await ids('small'), ['i0']);
  assert.equal(loads, 0);
  assert.ok(catalog.bytes <= 20_000);
  await world.store.deleteRange(serviceSpan('default', 'large'));
  assert.deepEqual(await ids('*'), ['i0']);
  await world.store.deleteRange(serviceSpan('default', '*'));
  assert.deepEqual([await ids('*'), catalog.bytes], [[], 0]);
});

test('an idle namespace makes room for a larger one, and the number of views is bounded', async () => {
  const { clock, fill, list, watches } = setup({ catalogBytes: 30_000, catalogViews: 5 });
  await Promise.all([fill('a', 15, 'old'), fill('a', 30, 'new')]);
  await list('*', 'old');
  clock.advance(60_000);
  assert.equal((await list('*', 'new')).entries.length, 30);
  for (let i = 0; i < 20; i++) await list('*', `empty${i}`);
  assert.equal(watches(), 5);
});

test('a reader gets no change that was made after it lost its permission', async (t) => {
  const { world, put, list } = setup();
  let isRevoked = false;
  intercept(t, world.store, ({ countOnly }) => {
    if (countOnly && isRevoked) throw new KvError('PERMISSION_DENIED');
    isRevoked ||= !countOnly;
    return isRevoked && put('a', 'secret');
  });
  await assert.rejects(list('a'), { code: 'PERMISSION_DENIED' });
});

test('writes to other keys do not make a reader wait for a remote watch', async () => {
  const { world, fill, ids } = setup({}, 3_600_000);
  await fill('a', 1);
  await ids('*');
  await world.store.put({ key: utf8('other') });
  assert.deepEqual(await ids('a'), ['i0']);
});

test('a large selection asks the watch for progress, and does not make the store read it', async (t) => {
  const { world, fill, list, awaiting } = setup({}, 0);
  await fill('a', 1001);
  await list('*');
  await world.store.put({ key: utf8('other') });
  intercept(t, world.store, ({ countOnly }) => assert.ok(countOnly));
  assert.equal(decoded(await awaiting(list('*'))).length, 1001);
});

test('a watch that hangs is given up', async () => {
  const { put, ids, awaiting } = setup({}, 3_600_000);
  await ids('*');
  await put('a', 'new');
  assert.deepEqual(await awaiting(ids('a')), ['new']);
});

for (const [sign, writes] of [
  ['a lower revision', 1],
  ['a new connection', 2],
] as const) {
  test(`an etcd that was wiped shows by ${sign}`, async () => {
    const { clock, world, catalog, put, fill, ids } = setup({}, 0);
    await fill('a', 2);
    await ids('*');
    world.store = new StoreApi(clock);
    for (let i = 0; i < writes; i++) await put('a', 'new');
    if (writes === 2) catalog.reconnected();
    assert.deepEqual(await ids('a'), ['new']);
  });
}

test('two stores that differ only in an address have different digests', async () => {
  const [one, other] = [setup(), setup()];
  await one.put('a', 'i');
  const key = instanceKey({ ns: 'default', service: 'a', id: 'i' });
  await other.world.store.put({ key, value: utf8('{"url":"http://another"}') });
  assert.notEqual((await one.list('a')).digest, (await other.list('a')).digest);
});

test('loading, a large change and a query all give way to other work', async (t) => {
  const { clock, world, catalog, fill, list } = setup();
  await fill('a', 1000);
  const parses = countParses(t, 'counted');
  t.mock.method(clock, 'nowMs', () => parses() / 4);
  const deferrals = t.mock.method(clock, 'defer');
  await list('*');
  assert.ok(deferrals.mock.callCount() > 50);
  const value = utf8('{"url":"http://counted"}');
  const success = Array.from({ length: 100 }, (_, i) => {
    return {
      type: 'put',
      put: { key: instanceKey({ ns: 'default', service: 'b', id: `${i}` }), value },
    } as const;
  });
  await nextTurn();
  await world.store.txn({ compare: [], success, failure: [] });
  assert.ok(parses() > 1000 && parses() < 1020, `${parses()} parses`);
  assert.equal((await list('b')).entries.length, 100);
  const { snapshot } = await catalog.read({ ns: 'default', service: 'a' }, {});
  assert.equal(snapshot.instances({ zone: 'none' }).next().done, false);
});

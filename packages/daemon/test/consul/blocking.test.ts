import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { test } from 'node:test';
import { KvError } from '@muster/contract';
import { AdapterFallbacks, type Network } from '@muster/registry/fallbacks';
import { RealClock } from '../../../../test/support/real-clock.ts';
import { until } from '../../../../test/support/until.ts';
import { gatewayLimits } from '../../../gateway/src/index.ts';
import type { StoreApi } from '../../../kv/test/store-api.ts';
import { idsOf, startConsul } from './harness.ts';

const ORDERS = 'health/service/orders';

test("a service's index ignores other services, and rises when an instance comes, drains and goes", async (t) => {
  const { get, block, put, remove } = await startConsul(t, { clock: new RealClock() });
  const steps = [
    [() => put('orders/a'), 'a'],
    [() => put('orders/b'), 'a,b'],
    [() => put('orders/a', { status: 'draining' }), 'b'],
    [() => remove('orders/b'), 'a'],
    [() => remove('orders/a'), ''],
  ] as const;
  for (const [change, expected] of steps) {
    const { index, reply } = await block(ORDERS);
    await put('billing/a');
    assert.equal((await get(ORDERS)).index, index);
    const { header } = await change();
    assert.deepEqual([idsOf(await reply), (await reply).index], [expected, header.revision]);
  }
});

test('an expired instance that runs stays in the lists, and the index rises when a probe finds it gone', async (t) => {
  const { store, registry, get, ids, block } = await startConsul(t, { clock: new RealClock() });
  const probed = Promise.withResolvers<(result: 'refused') => void>();
  const probe: Network['probe'] = (_, done) => {
    probed.resolve(done);
    return () => {};
  };
  const confirm: Network['confirm'] = (_url, _name, report) => {
    setImmediate(report, true);
    return () => {};
  };
  const fallbacks = new AdapterFallbacks(registry.context, registry, { probe, confirm });
  t.after(() => fallbacks.close());
  registry.cache.useOverlays(fallbacks);
  const { lease } = await registry.register(
    { ns: 'default', service: 'orders', id: 'a' },
    { url: 'http://10.0.0.1', ttl: 3600 },
    {},
  );
  await get(ORDERS);
  await store.leaseRevoke({ id: lease });
  assert.deepEqual(
    [await ids(`${ORDERS}?passing`), (await get('catalog/services')).json],
    ['a', { orders: [] }],
  );
  const { index, reply } = await block(ORDERS);
  (await probed.promise)('refused');
  assert.deepEqual([idsOf(await reply), (await reply).index > index], ['', true]);
});

test('a wait ends with the whole body, and an older index or one from another store is answered at once', async (t) => {
  const { get, put } = await startConsul(t, { clock: new RealClock() });
  await put('orders/a');
  for (const query of ['index=2&wait=20ms', 'index=1', 'index=0', 'index=3', 'index=18446744073709551615']) {
    const reply = await get(`${ORDERS}?${query}`);
    assert.deepEqual([reply.status, reply.index, idsOf(reply)], [200, 2, 'a'], query);
  }
});

test('a later index that another member has given waits for the next change', async (t) => {
  const { get, put, v1 } = await startConsul(t, { clock: new RealClock() });
  await put('orders/a');
  await get(ORDERS);
  await put('billing/a');
  const reply = get(`${ORDERS}?index=3`);
  await until(() => v1.stats().streams === 1);
  await put('orders/b');
  assert.equal(idsOf(await reply), 'a,b');
});

test('a query follows a service that appears and disappears in another spelling', async (t) => {
  const { get, block, put, remove } = await startConsul(t, { clock: new RealClock() });
  const { reply } = await block(ORDERS);
  await put('Orders/a');
  const { index } = await reply;
  assert.equal(idsOf(await reply), 'a');
  await remove('Orders/a');
  await get('catalog/services');
  const gone = await get(`${ORDERS}?index=${index}`);
  assert.deepEqual([gone.json, gone.index], [[], index + 1]);
});

test("the catalog's index ignores health and instances, whereas the checks change with every instance", async (t) => {
  const { get, block, put } = await startConsul(t, { clock: new RealClock() });
  await put('orders/a');
  const catalog = await block('catalog/services');
  for (const fields of [{ health: 'critical' }, { health: 'critical', url: 'http://10.0.0.1:81' }]) {
    const checks = await block('health/state/any');
    const { header } = await put('orders/a', fields);
    assert.equal((await checks.reply).json[0].ModifyIndex, header.revision);
  }
  assert.equal((await get('catalog/services')).index, catalog.index);
  // Another member may have given this index for a list that this one has not seen.
  assert.equal((await get(`catalog/services?index=${catalog.index + 1}`)).index, catalog.index + 2);
  await put('orders/b', { tags: ['new'] });
  assert.deepEqual((await catalog.reply).json, { orders: ['new'] });
});

test('blocking queries count as streams, end when their client leaves, and are answered at shutdown', async (t) => {
  const { port, get, block, put, v1 } = await startConsul(t, {
    clock: new RealClock(),
    limits: gatewayLimits({ streams: 20 }),
  });
  await put('orders/a');
  const sockets = Array.from({ length: 20 }, (_, i) => {
    const socket = connect(port, '127.0.0.1').resume();
    socket.write(
      `GET /v1/${ORDERS}?index=2 HTTP/1.1\r\nHost: localhost\r\n${i % 2 ? 'Connection: close\r\n' : ''}\r\n`,
    );
    return socket;
  });
  await until(() => sockets.filter(({ bytesRead }) => bytesRead > 0).length + v1.stats().streams === 20);
  const refused = await get(`${ORDERS}?index=2`);
  assert.deepEqual([refused.status, refused.headers['retry-after']], [429, '1']);
  assert.equal((await get(ORDERS)).status, 200);
  for (const socket of sockets) socket.destroy();
  await until(() => v1.stats().streams === 0);
  const { reply } = await block(ORDERS);
  await v1.drain();
  assert.equal(idsOf(await reply), 'a');
});

test('an outage gives the last known state, and an error if there is none or the query is consistent', async (t) => {
  const { get, put, store } = await startConsul(t, { clock: new RealClock() });
  await put('orders/a');
  await get(ORDERS);
  store.failure = new KvError('NO_LEADER');
  for (const path of [`${ORDERS}?consistent`, `${ORDERS}?ns=other`, 'catalog/services?ns=other&index=1']) {
    const { status, text, index } = await get(path);
    assert.deepEqual([status, index], [503, Number.NaN], path);
    assert.match(text, /^Muster cannot tell/);
  }
  for (const query of ['', 'stale', 'index=2&wait=10ms', 'index=99&wait=10ms']) {
    const reply = await get(`${ORDERS}?${query}`);
    assert.deepEqual([idsOf(reply), reply.headers['x-consul-knownleader']], ['a', 'false']);
  }
});

test('without a quorum, a service is found in another spelling', async (t) => {
  const wrap = (store: StoreApi) => {
    const range = store.range.bind(store);
    store.range = (request) =>
      request.serializable ? range(request) : Promise.reject(new KvError('NO_LEADER'));
    return store;
  };
  const { get, put } = await startConsul(t, { clock: new RealClock(), wrap });
  await put('Orders/a');
  const reply = await get(ORDERS);
  assert.deepEqual([reply.status, idsOf(reply), reply.headers['x-consul-knownleader']], [200, 'a', 'false']);
});

test('a drain lingers for those who ask for instances, but not for Prometheus or for a list of names', async (t) => {
  const { get, block, put, registry } = await startConsul(t, { clock: new RealClock() });
  const linger = async (ns: string) =>
    (await registry.listObservers({ ns, service: 'orders' }, {})).result.linger;
  for (const [ns, ask, expected] of [
    ['blocks', () => block(`${ORDERS}?ns=blocks`), 3],
    ['polls', () => get('catalog/service/ORDERS?ns=polls'), 3],
    ['traefik', () => block('health/state/any?ns=traefik'), 3],
    ['names', () => block('catalog/services?ns=names'), undefined],
    ['scrapes', () => block(`${ORDERS}?ns=scrapes`, { 'user-agent': 'Prometheus/3.5.0' }), undefined],
  ] as const) {
    await put(`${ns}/orders/a`);
    const asked = await ask();
    await until(async () => (await linger(ns)) === expected);
    await put(`${ns}/orders/b`, { tags: ['new'] });
    if ('reply' in asked) await asked.reply;
    assert.equal(await linger(ns), expected, ns);
  }
});

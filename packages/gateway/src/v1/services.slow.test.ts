import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { utf8, utf8Text } from '@muster/base';
import {
  type Instance,
  type InstanceList,
  KvError,
  type OverrideList,
  type RegistrationResult,
  type ServiceList,
} from '@muster/contract';
import type { EtcdApi, RangeRequest } from '@muster/kv';
import { overrideKey } from '@muster/services';
import { StoppedClock } from '../../../../test/support/stopped-clock.ts';
import { json, putJson, testV1 } from '../../test/v1-harness.ts';

function registry() {
  const clock = new StoppedClock();
  const made = testV1({ clock });
  const at = (id: string, service = 'orders') => `/v1/services/${service}/instances/${id}`;
  return {
    ...made,
    clock,
    at,
    put: (id: string, body: object = {}, service = 'orders') => made.ask(at(id, service), putJson(body)),
    list: async (query = '', service = 'orders') =>
      (await json<InstanceList>(made.ask(`/v1/services/${service}/instances${query}`))).instances,
    names: async () => (await json<ServiceList>(made.ask('/v1/services'))).services,
  };
}

test('an instance is an ordinary leased key, and expires with its lease', async () => {
  const { put, list, api, ask, clock, at } = registry();
  const response = await put('a', { url: 'http://10.0.0.1:80', ttl: '10s', metadata: { team: 'red' } });
  assert.equal(response.status, 201);
  const registered = await json<RegistrationResult>(response);
  assert.equal(registered.ttl, 10);
  assert.equal(registered.heartbeatEvery, 3.333);
  const { kvs } = await api.range({ key: utf8('/muster/default/services/orders/a') });
  assert.equal(kvs[0]?.lease, BigInt(`0x${registered.leaseId}`));
  assert.equal((await list())[0]?.url, 'http://10.0.0.1:80');
  clock.advance(9_000);
  assert.equal((await ask(`${at('a')}/heartbeat`, { method: 'POST' })).status, 200);
  clock.advance(9_000);
  assert.equal((await list()).length, 1);
  clock.advance(1_001);
  assert.deepEqual(await list(), []);
  const late = await ask(`${at('a')}/heartbeat`, { method: 'POST' });
  assert.equal(late.status, 404);
  assert.equal((await json(late)).code, 'INSTANCE_EXPIRED');
  assert.equal((await put('a', { ttl: '10s' })).status, 201, 'registering again is always possible');
});

test('a URL that nobody could call is refused, and one that was stored before stays', async () => {
  const { put, list, api, ask, at } = registry();
  for (const url of [
    'localhost:80',
    'http://localhost:undefined',
    '10.0.0.7',
    'http://',
    'http://a/ -o x',
    'file:///x',
    'http://a/\n',
  ]) {
    const refused = await put('a', { url });
    assert.equal(refused.status, 400, url);
    assert.match((await json<{ detail: string }>(refused)).detail, /^url: expected a URL such as http:/);
  }
  for (const url of ['grpc://[::1]:9000', 'unix:///run/orders.sock', 'http://10.0.0.7/orders?v=2']) {
    assert.ok((await put('b', { url })).ok, url);
  }
  const lease = await api.leaseGrant({ id: 0n, ttlSeconds: 60 });
  const value = utf8(JSON.stringify({ url: 'localhost:80', status: 'up', health: 'unknown' }));
  await api.put({ key: utf8('/muster/default/services/orders/a'), value, lease: lease.id });
  assert.equal((await ask(`${at('a')}/heartbeat`, { method: 'POST' })).status, 200);
  assert.deepEqual(
    (await list()).map(({ url }) => url),
    ['localhost:80', 'http://10.0.0.7/orders?v=2'],
  );
});

test('an address that is no host is refused', async () => {
  const { put } = registry();
  for (const address of ['<img src=x>', 'a b', '10.0.0.7/orders', 'user@host', 'host:80', 'a,b c']) {
    const refused = await put('a', { address, port: 80 });
    assert.equal(refused.status, 400, address);
    assert.match(
      (await json<{ detail: string }>(refused)).detail,
      /^address: expected the name or the IP address/,
    );
  }
  for (const address of [
    '10.0.0.7',
    '::1',
    'fe80::1%eth0',
    'my_service',
    'orders.internal',
    'bücher.example',
  ]) {
    assert.ok((await put('b', { address, port: 80 })).ok, address);
  }
});

test('many who ask for the services at once share a read, and see what was there when they asked', async () => {
  let reads = 0;
  const made = testV1({
    wrap: (api) => {
      const range = api.range.bind(api);
      return Object.assign(api, {
        range: (...args: Parameters<typeof range>) => {
          if (!args[0].countOnly) reads++;
          return range(...args);
        },
      });
    },
  });
  const register = (id: string) => made.ask(`/v1/services/orders/instances/${id}`, putJson({}));
  await register('a');
  reads = 0;
  const early = made.ask('/v1/services');
  await register('b');
  const names = Array.from({ length: 50 }, () => made.ask('/v1/services'));
  const lists = Array.from({ length: 50 }, (_, i) =>
    made.ask(`/v1/services/orders/instances?limit=${1 + (i % 2)}`),
  );
  await early;
  for (const answer of await Promise.all(names)) {
    assert.equal((await json<ServiceList>(answer)).services[0]?.instances, 2);
  }
  const lengths = (await Promise.all(lists)).map(
    async (one) => (await json<InstanceList>(one)).instances.length,
  );
  assert.deepEqual((await Promise.all(lengths)).slice(0, 4), [1, 2, 1, 2]);
  assert.ok(reads <= 12, `${reads} reads`);
});

test('PUT again keeps the lease, renews it, and writes nothing when nothing changed', async () => {
  const { put, clock, list } = registry();
  const first = await json<RegistrationResult>(put('a', { url: 'http://x', ttl: 10 }));
  clock.advance(8_000);
  const response = await put('a', { url: 'http://x', ttl: 10 });
  assert.equal(response.status, 200);
  assert.deepEqual(await response.json(), first);
  clock.advance(8_000);
  assert.equal((await list()).length, 1, 'it was a heartbeat');
  const changed = await json<RegistrationResult>(put('a', { url: 'http://x', ttl: 10, weight: 2 }));
  assert.equal(changed.leaseId, first.leaseId);
  assert.equal(changed.revision, first.revision + 1);
});

test('a lease id of the caller’s choice makes a resend harmless; another one takes over', async () => {
  const { put, api, list } = registry();
  // The answer to the grant was lost: the lease is there, the instance is not.
  await api.leaseGrant({ id: 0x77n, ttlSeconds: 15 });
  const first = await json<RegistrationResult>(put('a', { leaseId: '77' }));
  assert.equal(first.leaseId, '0000000000000077');
  assert.deepEqual(await json(put('a', { leaseId: '77' })), first);
  assert.equal((await api.leaseLeases()).leases.length, 1);
  const second = await json<RegistrationResult>(put('a', { leaseId: '88' }));
  assert.equal(second.leaseId, '0000000000000088');
  assert.deepEqual((await api.leaseLeases()).leases, [0x88n], 'the former lease has ended');
  assert.equal((await list())[0]?.leaseId, '0000000000000088');
  assert.equal((await put('a', { leaseId: '0' })).status, 400);
});

test('the ttl that counts is the lease’s own, whatever was asked for it later', async () => {
  const { put } = registry();
  await put('a', { leaseId: '77', ttl: 10 });
  assert.equal((await json<RegistrationResult>(put('a', { leaseId: '77', ttl: 60 }))).ttl, 10);
});

test('another ttl is another lease', async () => {
  const { put, api } = registry();
  const first = await json<RegistrationResult>(put('a', { ttl: 10 }));
  const second = await json<RegistrationResult>(put('a', { ttl: 20 }));
  assert.notEqual(first.leaseId, second.leaseId);
  assert.equal((await api.leaseTimeToLive({ id: BigInt(`0x${second.leaseId}`), keys: true })).keys.length, 1);
});

test('an instance that registers with another ttl leaves no lease behind', async () => {
  const { put, api } = registry();
  for (const ttl of [10, 20, 30]) await put('a', { ttl });
  assert.equal((await api.leaseLeases()).leases.length, 1);
});

test('a heartbeat writes health and load only when they change', async () => {
  const { put, ask, at, list } = registry();
  await put('a');
  const beat = (body: object) => json<RegistrationResult>(ask(`${at('a')}/heartbeat`, putJson(body, 'POST')));
  const first = await beat({ health: 'warning', load: 0.5 });
  assert.equal((await beat({ health: 'warning', load: 0.5 })).revision, first.revision);
  const [instance] = await list();
  assert.deepEqual([instance?.health, instance?.load], ['warning', 0.5]);
  assert.equal((await json<RegistrationResult>(put('a'))).revision, first.revision + 1);
  assert.equal(
    (await list())[0]?.health,
    'warning',
    'what is observed is not forgotten by a put that does not say',
  );
});

test('a load that differs at every heartbeat is stored once a minute, or with a new health', async () => {
  const { put, ask, at, list, clock, api } = registry();
  await put('a', { ttl: '1h' });
  const beat = (body: object) => ask(`${at('a')}/heartbeat`, putJson(body, 'POST'));
  const before = api.machine.currentRevision;
  const stored = async () => [api.machine.currentRevision - before, (await list())[0]?.load];
  for (let load = 1; load <= 100; load++) await beat({ load });
  assert.deepEqual(await stored(), [1, 1]);
  clock.advance(60_000);
  await beat({ load: 1.05 });
  assert.deepEqual(await stored(), [1, 1]);
  await beat({ load: 7 });
  assert.deepEqual(await stored(), [2, 7]);
  assert.equal((await list())[0]?.loadReportedAt, new Date(clock.wallMs()).toISOString());
  await beat({ load: 9, health: 'warning' });
  assert.deepEqual(await stored(), [3, 9]);
});

test('a heartbeat that names its lease renews no registration that somebody else has taken over', async () => {
  const made = registry();
  const { put, ask, at, clock, list } = made;
  const beat = (body: object) => ask(`${at('a')}/heartbeat`, putJson(body, 'POST'));
  await put('a', { address: '10.0.0.1', port: 80, ttl: 10, leaseId: 'a1' });
  assert.equal((await beat({ leaseId: 'a1', load: 1 })).status, 200);
  await put('a', { address: '10.0.0.2', port: 80, ttl: 10, leaseId: 'b1' });
  clock.advance(6_000);
  const late = await beat({ leaseId: 'a1', load: 2 });
  assert.equal(late.status, 409);
  const { code, detail } = await json(late);
  assert.deepEqual([code, detail], ['CONFLICT', 'a is registered under lease 00000000000000b1']);
  assert.notEqual((await list())[0]?.load, 2);
  clock.advance(5_000);
  assert.deepEqual(await list(), [], 'nobody has renewed it');
  assert.equal((await beat({ leaseId: '0' })).status, 404);
});

test('a member that is behind acknowledges no heartbeat by its old copy', async (t) => {
  const { put, ask, at, api, list } = registry();
  const beat = (health: string) => ask(`${at('a')}/heartbeat`, putJson({ leaseId: 'a1', health }, 'POST'));
  const key = utf8('/muster/default/services/orders/a');
  await put('a', { leaseId: 'a1', health: 'critical' });
  const stale = await api.range({ key });
  await beat('passing');
  const range = api.range.bind(api);
  t.mock.method(api, 'range', async (request: RangeRequest) =>
    request.serializable && !request.rangeEnd ? stale : range(request),
  );
  assert.equal((await beat('critical')).status, 200);
  assert.equal((await list())[0]?.health, 'critical');
  await api.deleteRange({ key });
  assert.equal((await beat('critical')).status, 404);
});

test('a heartbeat renews its lease even if the current state is slow to come or cannot be read', async (t) => {
  const { put, ask, at, api, clock } = registry();
  await put('a', { leaseId: 'a1' });
  const range = api.range.bind(api);
  const [asked, renewed, current] = [
    Promise.withResolvers<void>(),
    Promise.withResolvers<void>(),
    Promise.withResolvers<never>(),
  ];
  t.mock.method(api, 'range', (request: RangeRequest) => {
    asked.resolve();
    return request.serializable ? range(request) : current.promise;
  });
  const renewals = t.mock.method(api, 'leaseKeepAlive', async () => renewed.resolve());
  const beat = (leaseId: string) => ask(`${at('a')}/heartbeat`, putJson({ leaseId }, 'POST'));
  const slow = beat('a1');
  await asked.promise;
  clock.advance(250);
  await renewed.promise;
  current.reject(new KvError('NO_LEADER'));
  for (const answer of [await slow, await beat('a1'), await beat('b1')]) assert.equal(answer.status, 503);
  assert.equal(renewals.mock.callCount(), 2, 'each heartbeat of the owner renews once');
});

test('a heartbeat or registration renews the lease that it names even if no read gets to run', async (t) => {
  for (const [path, method] of [
    ['/heartbeat', 'POST'],
    ['', 'PUT'],
  ] as const) {
    const { put, ask, at, api, clock } = registry();
    await put('a', { leaseId: 'a1' });
    const asked = Promise.withResolvers<void>();
    t.mock.method(api, 'range', () => new Promise(() => asked.resolve()));
    const renewals = t.mock.method(api, 'leaseKeepAlive');
    void ask(at('a') + path, putJson({ leaseId: 'a1' }, method));
    await asked.promise;
    clock.advance(500);
    await nextTurn();
    assert.deepEqual(
      renewals.mock.calls.map((call) => call.arguments[0]),
      [{ id: 0xa1n }],
      method,
    );
  }
});

test('a member that is behind does not take the new owner for another', async () => {
  let stale: Awaited<ReturnType<EtcdApi['range']>> | undefined;
  const { ask, api } = testV1({
    wrap: (of) => {
      const range = of.range.bind(of);
      return Object.assign(of, {
        range: async (request: Parameters<typeof range>[0]) =>
          (request.serializable && stale) || range(request),
      });
    },
  });
  const at = '/v1/services/orders/instances/a';
  await ask(at, putJson({ leaseId: 'a1' }));
  stale = await api.range({ key: utf8('/muster/default/services/orders/a') });
  await ask(at, putJson({ leaseId: 'b1' }));
  assert.equal((await ask(`${at}/heartbeat`, putJson({ leaseId: 'b1' }, 'POST'))).status, 200);
});

test('heartbeats and overrides leave the rest of a document as somebody else wrote it', async () => {
  const { ask, at, api } = registry();
  const key = utf8('/muster/default/services/orders/a');
  const { id: lease } = await api.leaseGrant({ id: 0n, ttlSeconds: 60 });
  const text = '{"url":"http://a","serial":12345678901234567890,"ratio":1.50,"nested":{"__proto__":1e400}}';
  await api.put({ key, value: utf8(text), lease });
  const stored = async () => Buffer.from((await api.range({ key })).kvs[0]?.value ?? []).toString();
  await ask(`${at('a')}/heartbeat`, putJson({ health: 'passing' }, 'POST'));
  assert.equal(await stored(), text.replace(/\}$/, ',"health":"passing"}'));
  await ask(at('a'), putJson({ status: 'draining' }, 'PATCH'));
  await ask(at('a'), putJson({ status: null }, 'PATCH'));
  assert.equal(
    (await stored()).replace(/,"changedBy":\{.*?\}/, ''),
    text.replace(/\}$/, ',"health":"passing"}'),
  );
});

test('an owner who may write the key of its instance alone does not get past what an operator decided', async () => {
  let isOwner = false;
  let isRemote = false;
  const { ask } = testV1({
    wrap: (api) => {
      const range: EtcdApi['range'] = async (request, options) => {
        const isDenied =
          isOwner && (isRemote || !options?.internal) && utf8Text(request.key).endsWith('/override');
        if (isDenied) throw new KvError('PERMISSION_DENIED');
        return api.range(request);
      };
      return new Proxy(api, {
        get: (of, name) => (name === 'range' ? range : Reflect.get(of, name)?.bind(of)),
      });
    },
  });
  const at = '/v1/services/orders/instances/a';
  await ask(at, putJson({}));
  await ask(at, putJson({ status: 'maintenance' }, 'PATCH'));
  await ask(at, { method: 'DELETE' });
  isOwner = true;
  // A stand-alone gateway cannot read the override on the owner's behalf.
  isRemote = true;
  const refused = await ask(at, putJson({ status: 'up' }));
  assert.equal(refused.status, 403);
  assert.match(await refused.text(), /read.*orders\/a\/override/);
  isRemote = false;
  await ask(at, putJson({ status: 'up' }));
  assert.equal((await json<Instance>(ask(at))).status, 'maintenance');
});

test('what an operator decided outlives a pause of the instance, until it is taken back', async () => {
  const { put, ask, at, list, clock } = registry();
  const overrides = async () => (await json<OverrideList>(ask('/v1/overrides'))).overrides;
  const decide = (id: string, body: object) => ask(at(id), { ...putJson(body), method: 'PATCH' });
  await put('a', { ttl: '10s' });
  await decide('a', { status: 'maintenance', weight: 3 });
  clock.advance(10_001);
  assert.deepEqual(await list(), []);
  const [left] = await overrides();
  assert.deepEqual(
    [left?.service, left?.id, left?.registered, left?.override],
    ['orders', 'a', false, { status: 'maintenance', weight: 3 }],
  );
  await put('a', { ttl: '10s' });
  const [back] = await list();
  assert.deepEqual([back?.status, back?.weight, back?.override], ['maintenance', 3, left?.override]);
  assert.deepEqual((await overrides())[0]?.registered, true);
  // An owner that signs off for a restart changes nothing of that either.
  await ask(at('a'), { method: 'DELETE' });
  await put('a', {});
  await decide('a', { status: null });
  assert.deepEqual((await overrides())[0]?.override, { weight: 3 });
  assert.equal((await ask(`${at('a')}/override`, { method: 'DELETE' })).status, 204);
  assert.deepEqual([(await list())[0]?.weight, await overrides()], [1, []]);
  assert.equal((await ask(`${at('a')}/override`, { method: 'DELETE' })).status, 404);
  await decide('a', { status: 'draining' });
  await ask(at('a'), { method: 'DELETE' });
  assert.equal((await ask(`${at('a')}/override`, { method: 'DELETE' })).status, 204, 'not registered');
  await put('a', {});
  assert.equal((await list())[0]?.status, 'up');
});

test('a listing of too many keys shows whose they are', async () => {
  const { ask, api } = testV1({
    limits: { catalogBytes: 10_000 },
    deps: { log: { debug() {}, info() {}, warn() {} } },
  });
  for (const service of ['a', 'z']) await ask(`/v1/services/${service}/instances/i`, putJson({}));
  for (let i = 0; i < 10; i++) await api.put({ key: utf8(`/muster/default/services/crowded/${i}`) });
  const response = await ask('/v1/services');
  assert.equal(response.status, 422);
  assert.match(await response.text(), /crowded.+ is the largest/);
  assert.equal((await json<InstanceList>(ask('/v1/services/z/instances'))).instances.length, 1);
});

test('the overrides of one service are listed without reading those of others', async (t) => {
  const { ask, api } = registry();
  for (const service of ['orders', 'orders2']) {
    await ask(`/v1/services/${service}/instances/a`, putJson({}));
    await ask(`/v1/services/${service}/instances/a`, putJson({ weight: 0 }, 'PATCH'));
  }
  // The first read in a namespace loads it.
  await ask('/v1/services');
  const range = t.mock.method(api, 'range');
  const { overrides } = await json<OverrideList>(ask('/v1/overrides?service=orders'));
  assert.deepEqual(
    overrides.map(({ service }) => service),
    ['orders'],
  );
  const read = await Promise.all(range.mock.calls.map(({ result }) => result));
  assert.equal(read.flatMap((response) => response?.kvs).length, 0);
});

test('of instances that are gone for good so many overrides are kept, the newest', async () => {
  const { put, ask, at } = registry();
  await put('stays', {});
  await ask(at('stays'), { ...putJson({ weight: 0 }), method: 'PATCH' });
  for (let i = 0; i < 103; i++) {
    await put(`x${i}`, {});
    await ask(at(`x${i}`), { ...putJson({ status: 'draining' }), method: 'PATCH' });
    await ask(at(`x${i}`), { method: 'DELETE' });
  }
  const { overrides } = await json<OverrideList>(ask('/v1/overrides'));
  const ids = overrides.map(({ id }) => id);
  // The last one was still there when it was set.
  assert.equal(ids.length, 102);
  assert.ok(ids.includes('stays') && ids.includes('x102') && !ids.includes('x0') && !ids.includes('x1'));
});

test('overrides list their service now and then, and read no other service', async (t) => {
  const { ask, api, put, at } = registry();
  await ask('/v1/services/other/instances/a', putJson({}));
  for (let i = 0; i < 20; i++) await put(`x${i}`, {});
  const range = t.mock.method(api, 'range');
  for (let i = 0; i < 20; i++) await ask(at(`x${i}`), putJson({ weight: 2 }, 'PATCH'));
  const listings = range.mock.calls
    .map(({ arguments: [request] }) => request)
    .filter((read) => read.rangeEnd);
  assert.deepEqual(
    listings.map(({ key, keysOnly }) => [utf8Text(key), keysOnly]),
    [['/muster/default/services/orders/', true]],
  );
});

test('one PATCH deletes only some of very many old overrides, so that it answers in time', async () => {
  const { ask, api } = testV1();
  const key = (i: number) => overrideKey({ ns: 'default', service: 'orders', id: `x${i}` });
  for (let i = 0; i < 300; i++) await api.put({ key: key(i), value: utf8('{"weight":0}') });
  await ask('/v1/services/orders/instances/a', putJson({}));
  await ask('/v1/services/orders/instances/a', putJson({ weight: 0 }, 'PATCH'));
  const ids = (await json<OverrideList>(ask('/v1/overrides'))).overrides.map(({ id }) => id);
  assert.equal(ids.length, 301 - 16);
  assert.ok(!ids.includes('x15') && ids.includes('x16'), 'the oldest go first');
});

test("an operator's `up` does not hide that the owner is draining", async () => {
  const { put, ask, at, list } = registry();
  await put('a', { status: 'down' });
  await ask(at('a'), putJson({ status: 'up' }, 'PATCH'));
  assert.equal((await list())[0]?.status, 'up');
  await put('a', { status: 'draining' });
  const [shown] = await list();
  assert.deepEqual([shown?.status, shown?.override], ['draining', { status: 'up' }]);
});

test('what an operator overrides stays over what the owner says, until it is taken away', async () => {
  const { put, ask, at, list } = registry();
  await put('a', { weight: 5, tags: ['blue'] });
  const patch = (body: object, headers = {}) => ask(at('a'), putJson(body, 'PATCH', headers));
  const drained = await json<Instance>(patch({ status: 'draining', weight: 0 }));
  assert.deepEqual(
    [drained.status, drained.weight, drained.override],
    ['draining', 0, { status: 'draining', weight: 0 }],
  );
  await put('a', { weight: 9, tags: ['blue'], status: 'up' });
  assert.deepEqual([(await list())[0]?.status, (await list())[0]?.weight], ['draining', 0]);
  assert.equal((await patch({ status: null }, { 'if-match': '"2"' })).status, 412);
  const after = await json<Instance>(patch({ status: null, weight: null }));
  assert.deepEqual([after.status, after.weight, after.override], ['up', 9, undefined]);
  assert.equal((await ask(at('none'), putJson({ status: 'up' }, 'PATCH'))).status, 404);
  assert.equal((await patch({})).status, 400);
  assert.equal((await patch({ status: 'asleep' })).status, 400);
});

test('deregistering deletes the key and revokes a lease that holds nothing else', async () => {
  const { put, ask, at, api, list } = registry();
  await put('a', { leaseId: '77' });
  await put('b', { leaseId: '77' });
  assert.equal((await ask(`${at('a')}?leaseId=99`, { method: 'DELETE' })).status, 409);
  assert.equal((await ask(`${at('a')}?leaseId=77`, { method: 'DELETE' })).status, 204);
  assert.deepEqual(
    (await list()).map((i) => i.id),
    ['b'],
  );
  assert.equal((await api.leaseLeases()).leases.length, 1, 'b still hangs on it');
  assert.equal((await ask(at('b'), { method: 'DELETE' })).status, 204);
  assert.equal((await api.leaseLeases()).leases.length, 0);
  assert.equal((await ask(at('b'), { method: 'DELETE' })).status, 404);
});

test('filters find a tag with a comma, and do not ignore the name __proto__', async () => {
  const { put, list } = registry();
  await put('a', { tags: ['x,y'], metadata: JSON.parse('{"__proto__":"p"}') });
  await put('b', { tags: ['x', 'y'] });
  const ids = async (query: string) => (await list(query)).map((i) => i.id).join('');
  assert.equal(await ids('?tag=x%2Cy'), 'a');
  assert.equal(await ids('?tag=x,y'), 'b');
  assert.equal(await ids('?status=up%2Cdraining'), 'ab');
  assert.equal(await ids('?meta.__proto__=p'), 'a');
  assert.equal(await ids('?meta.__proto__=q'), '');
});

test('a list of instances says that its limit has cut it, and so does its ETag', async () => {
  const { put, ask } = registry();
  const limited = (headers = {}) => ask('/v1/services/orders/instances?limit=1&zone=x', { headers });
  await put('a', { zone: 'x' });
  await put('b', { zone: 'y' });
  const whole = await limited();
  assert.equal((await json(whole)).more, undefined);
  await put('c', { zone: 'x' });
  const cut = await limited({ 'if-none-match': whole.headers.get('etag') });
  assert.equal(cut.status, 200);
  assert.equal((await json(cut)).more, true);
});

test('filters, their ETag, and an unknown service', async () => {
  const { put, ask, list } = registry();
  await put('a', { zone: 'x', version: '2.1.0', tags: ['blue', 'new'], metadata: { team: 'red' } });
  await put('b', { zone: 'y', version: '2.0.9', tags: ['blue'], status: 'draining', health: 'critical' });
  await put('c', { zone: 'y', version: '3.0.0' });
  const ids = async (query: string) => (await list(query)).map((i) => i.id).join('');
  assert.equal(await ids(''), 'abc');
  assert.equal(await ids('?zone=y'), 'bc');
  assert.equal(await ids('?status=up'), 'ac');
  assert.equal(await ids('?status=up,draining'), 'abc');
  assert.equal(await ids('?status=down'), '');
  assert.equal(await ids('?health=unknown&zone=y'), 'c');
  assert.equal(await ids('?version=^2'), 'ab');
  assert.equal(await ids('?version=^2.1'), 'a');
  assert.equal(await ids('?version=2.0.9'), 'b');
  assert.equal(await ids('?tag=blue&tag=new'), 'a');
  assert.equal(await ids('?meta.team=red'), 'a');
  assert.equal(await ids('?meta=team=red'), 'a');
  assert.equal(await ids('?meta=team%3Dred&meta=absent%3D'), '');
  for (const wrong of [
    'meta=team',
    'meta[team]=red',
    'meta=team=red,team=blue',
    'meta=team=red&meta.team=blue',
  ])
    assert.equal((await ask(`/v1/services/orders/instances?${wrong}`)).status, 400, wrong);
  assert.equal(await ids('?limit=2'), 'ab');
  assert.equal((await ask('/v1/services/orders/instances?meta.=red')).status, 400);
  assert.equal((await ask('/v1/services/orders/instances?color=red')).status, 400);
  const etag = (await ask('/v1/services/orders/instances?zone=x')).headers.get('etag') as string;
  await put('d', { zone: 'z' });
  const headers = { 'if-none-match': etag };
  assert.equal((await ask('/v1/services/orders/instances?zone=x', { headers })).status, 304);
  assert.deepEqual(await list('', 'nothing'), []);
});

test('names with counts; a service does not see another whose name begins alike', async () => {
  const { put, names, list } = registry();
  await put('a', {}, 'user');
  await put('b', { status: 'draining' }, 'user');
  await put('c', { health: 'passing' }, 'user-admin');
  assert.deepEqual(await names(), [
    {
      name: 'user',
      instances: 2,
      serving: 0,
      running: 1,
      status: { up: 1, draining: 1 },
      health: { unknown: 2 },
    },
    { name: 'user-admin', instances: 1, serving: 0, running: 1, status: { up: 1 }, health: { passing: 1 } },
  ]);
  assert.deepEqual(
    (await list('', 'user')).map((i) => i.id),
    ['a', 'b'],
  );
});

test('namespaces are apart, by query or header', async () => {
  const { ask, list, at } = registry();
  await ask(`${at('a')}?ns=prod`, putJson({}));
  await ask(at('b'), putJson({}, 'PUT', { 'x-namespace': 'prod' }));
  assert.deepEqual(await list(), []);
  assert.equal((await list('?ns=prod')).length, 2);
  assert.equal((await ask(`${at('a')}?ns=a/b`)).status, 400);
});

test('a cache is told that listings and instances depend on X-Namespace, also by a 304', async () => {
  const { ask, put, at } = registry();
  await put('a', {});
  for (const path of ['/v1/services', '/v1/services/orders/instances', at('a')]) {
    const first = await ask(path);
    const again = await ask(path, { headers: { 'if-none-match': first.headers.get('etag') as string } });
    assert.deepEqual([first.status, again.status], [200, 304]);
    for (const { headers } of [first, again]) assert.equal(headers.get('vary'), 'Accept, X-Namespace');
  }
});

test('pick takes only what is up, not critical and can be called, by weight', async () => {
  const { put, ask } = registry();
  assert.equal((await ask('/v1/services/orders/pick')).status, 503);
  const url = 'http://10.0.0.1/';
  await put('a', { weight: 1, address: '10.0.0.1', port: 80 });
  await put('b', { weight: 3, url });
  await put('c', { status: 'draining', url });
  await put('d', { health: 'critical', url });
  await put('e', { weight: 0, url });
  await put('f', {});
  await put('g', { address: '10.0.0.1' });
  const seen: Record<string, number> = {};
  for (let i = 0; i < 400; i++) {
    const { id } = await json<Instance>(ask('/v1/services/orders/pick'));
    seen[id] = (seen[id] ?? 0) + 1;
  }
  assert.deepEqual(Object.keys(seen).sort(), ['a', 'b']);
  assert.ok((seen.b as number) > (seen.a as number) * 2, JSON.stringify(seen));
});

test('an instance with address and port has a url, too', async () => {
  const { put, list } = registry();
  await put('a', { address: '10.0.0.1', port: 80 });
  await put('b', { address: '::1', port: 81 });
  await put('c', { address: '10.0.0.1', port: 80, url: 'https://c.example/' });
  await put('d', { address: '10.0.0.1' });
  assert.deepEqual(
    (await list()).map(({ url }) => url),
    ['http://10.0.0.1:80', 'http://[::1]:81', 'https://c.example/', undefined],
  );
});

test('whatever another client wrote under the prefix is shown or left out, never an error', async () => {
  const { api, list, ask, at } = registry();
  const put = (key: string, value: string) =>
    api.put({ key: utf8(`/muster/default/services/orders/${key}`), value: utf8(value) });
  await put('a', 'not json');
  await put('b', '[1]');
  await put(
    'c',
    '{"port":"80","tags":[1,"x"],"status":"odd","weight":"1","metadata":{"a":1,"b":"c"},"override":7}',
  );
  await put('d', '{"weight":1e999,"load":-1,"port":65536,"address":"10.0.0.1","url":"http://a/ -o x"}');
  await api.put({ key: utf8('/muster/default/services/odd'), value: utf8('{}') });
  const [a, b, c, d] = await list();
  assert.equal(a?.malformed, true);
  assert.equal(b?.malformed, true);
  assert.deepEqual(
    [c?.tags, c?.metadata, c?.status, c?.weight, c?.port],
    [['x'], { b: 'c' }, 'down', 1, undefined],
  );
  assert.deepEqual([d?.weight, d?.load, d?.port, d?.url], [1, undefined, undefined, undefined]);
  assert.equal((await ask(at('a'))).status, 200);
  assert.equal((await ask(`${at('a')}/heartbeat`, { method: 'POST' })).status, 404, 'it has no lease');
});

test('bad registrations are refused with what was expected, and write nothing', async () => {
  const { put, api, ask, at } = registry();
  const before = api.machine.currentRevision;
  for (const body of [
    { ttl: 1 },
    { ttl: '100000s' },
    { ttl: 'x' },
    { port: 0 },
    { port: 70000 },
    { port: '80' },
    { status: 'sleepy' },
    { weight: -1 },
    { tags: 'x' },
    { tags: [''] },
    { metadata: { a: 1 } },
    { leaseId: 'zz' },
    { surprise: 1 },
    [],
    null,
    'x',
  ]) {
    assert.equal((await put('a', body as object)).status, 400, JSON.stringify(body));
  }
  assert.equal((await ask(at('a'), { method: 'PUT', body: '{}' })).status, 415);
  assert.equal((await ask(at('a'), putJson({}, 'PUT', { 'content-type': 'text/plain' }))).status, 415);
  for (const id of ['%20', '%2F', 'a%2Fb', '-a', 'x'.repeat(129), '%zz', '%ff']) {
    assert.equal((await put(id)).status, 400, id);
  }
  assert.equal(api.machine.currentRevision, before);
  assert.equal((await api.leaseLeases()).leases.length, 0);
});

test('registrations of one instance at the same time end as one', async () => {
  const { put, list, api } = registry();
  const answers = await Promise.all(Array.from({ length: 6 }, (_, i) => put('a', { url: `http://h${i}` })));
  assert.equal(answers.filter((r) => r.status === 201).length, 1);
  assert.ok(answers.every((r) => r.status < 300));
  assert.equal((await list()).length, 1);
  const held = (await api.leaseLeases()).leases;
  assert.equal(held.length, 1, `${held.length} leases for one instance`);
});

test('a lease that somebody has granted for years beforehand does not hold an instance', async () => {
  const { put, ask } = registry();
  await ask('/v1/leases', putJson({ ttl: 1_000_000, id: 'c1a' }, 'POST'));
  const refused = await put('a', { address: '10.0.0.9', port: 1, ttl: '5s', leaseId: 'c1a' });
  assert.equal(refused.status, 409);
  assert.match(await refused.text(), /TTL of 1000000 s, not 5 s/);
  assert.equal((await put('a', { address: '10.0.0.9', port: 1, leaseId: 'c1a' })).status, 409);
});

test('a hand-written ttl or date that is none is left out', async () => {
  const { api, ask, at } = registry();
  const value = utf8('{"url":"http://10.0.0.1:80","ttl":-1,"registeredAt":"x"}');
  await api.put({ key: utf8('/muster/default/services/orders/a'), value, lease: 0n });
  const { status, ttl, registeredAt } = await json<Instance>(ask(at('a')));
  assert.deepEqual([status, ttl, registeredAt], ['up', undefined, undefined]);
});

test("an escaped name in metadata is not confused with a name in another client's", async () => {
  const { ask } = testV1();
  const register = (id: string, body: string) =>
    ask(`/v1/services/orders/instances/${id}`, { ...putJson({}), body });
  await register('a', String.raw`{"metadata":{"rare":"","owner\\/nam":"a"}}`);
  await register('b', String.raw`{"metadata":{"rare":"","owner\/name":"b"}}`);
  const { metadata } = await json<Instance>(ask('/v1/services/orders/instances/b'));
  assert.deepEqual(metadata, { rare: '', 'owner/name': 'b' });
});

test('instances of all services are found by host and port', async () => {
  const { ask } = registry();
  const urls = {
    'a/instances/1': 'http://127.0.0.1:8080/api',
    'b/instances/2': 'grpc://LOCALHOST:8080',
    'b/instances/3': 'https://10.0.0.7',
  };
  for (const [path, url] of Object.entries(urls)) await ask(`/v1/services/${path}`, putJson({ url }));
  const at = async (query: string) =>
    (await json<InstanceList>(ask(`/v1/instances?${query}`))).instances.map(({ id }) => id);
  assert.deepEqual(await at('url=http://[::1]:8080&url=tcp://10.0.0.7:443&url=http://10.0.0.7'), [
    '1',
    '2',
    '3',
  ]);
  await ask('/v1/services/a/instances/1', putJson({ url: 'http://10.0.0.7' }));
  await ask('/v1/services/b/instances/3', { method: 'DELETE' });
  assert.deepEqual(await at('url=http://localhost:8080&url=tcp://10.0.0.7:443'), ['2']);
  assert.deepEqual(await at('url=http://10.0.0.7:80'), ['1']);
  assert.deepEqual(await at('url=http://10.0.0.7:80&ns=staging'), []);
  const third = { address: '10.0.0.70', port: 81, version: '2.1.0', zone: 'EU', tags: ['canary'] };
  await ask('/v1/services/c/instances/4', putJson({ ...third, metadata: { zone: 'us' } }));
  for (const words of [
    '2.1',
    'version=2.1.0 zone=EU',
    'tag=canary',
    '10.0.0.70:81',
    'service=c',
    'meta.zone=us',
  ])
    assert.deepEqual(await at(`q=${encodeURIComponent(words)}`), ['4'], words);
  for (const words of [
    'version=2.1',
    'zone=eu',
    'service=c zone=',
    'zone=us',
    'canary critical',
    'undefined',
  ])
    assert.deepEqual(await at(`q=${encodeURIComponent(words)}`), [], words);
  assert.deepEqual(await at('q=host%3D10.0.0.7'), ['1']);
  for (const query of ['', 'url=10.0.0.7', 'q=a&url=http://a'])
    assert.equal((await ask(`/v1/instances?${query}`)).status, 400);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { utf8, utf8Text } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import type { ServiceList } from '@muster/contract';
import type { EtcdApi } from '@muster/kv';
import { servicesPrefix } from '@muster/services';
import { json, putJson, serveV1, testV1 } from '../../test/v1-harness.ts';

test('an instance cannot claim a short TTL while it keeps its long lease', async (t) => {
  const server = await serveV1();
  t.after(() => server.stop());
  const register = (body: object) => server.ask('/v1/services/orders/instances/a', putJson(body));
  const { leaseId } = await json<{ leaseId: string }>(register({ ttl: 600 }));
  const { detail } = await json<{ detail?: string }>(register({ ttl: 3, leaseId }));
  assert.match(String(detail), /already exists with a TTL of 600 s, not 3 s/);
  assert.equal((await register({ ttl: 600, leaseId })).status, 200);
});

const AT = '/v1/services/orders/instances/a';

function registry(wrap = (api: EtcdApi) => api) {
  const clock = new ManualClock();
  const { api, ask } = testV1({ clock, wrap });
  return {
    api,
    ask,
    clock,
    put: (body: object) => ask(AT, putJson(body)),
    beat: (body: object) => ask(`${AT}/heartbeat`, putJson(body, 'POST')),
  };
}

test('a lease that another client granted beforehand does not make an instance outlive its TTL', async () => {
  const { api, put } = registry();
  await api.leaseGrant({ id: 0x77n, ttlSeconds: 60 });
  for (const ttl of [undefined, 5]) {
    const refused = await put({ leaseId: '77', ttl });
    assert.equal(refused.status, 409);
    assert.match(String((await json(refused)).detail), /choose another id.*send "ttl": 60$/);
  }
  assert.deepEqual((await api.leaseLeases()).leases, [0x77n]);
  assert.equal((await put({ leaseId: '77', ttl: 60 })).status, 201);
});

test("a retry finds its lease although the store's least TTL is longer than the one asked for", async () => {
  const { api, put } = registry((api) => {
    const grant = api.leaseGrant.bind(api);
    const leaseGrant: EtcdApi['leaseGrant'] = ({ id, ttlSeconds }) =>
      grant({ id, ttlSeconds: Math.max(75, ttlSeconds) });
    return Object.assign(api, { leaseGrant });
  });
  await api.leaseGrant({ id: 0x77n, ttlSeconds: 75 });
  assert.equal((await json(put({ leaseId: '77', ttl: 5 }))).ttl, 75);
});

for (const [how, former, next] of [
  ['another URL', { url: 'http://old' }, { url: 'http://new' }],
  ['another address', { address: 'old', port: 1 }, { address: 'new', port: 1 }],
  ['another port', { address: 'a', port: 1 }, { address: 'a', port: 2 }],
  ['no lease id where the former named one', { url: 'http://a', leaseId: '77' }, { url: 'http://a' }],
] as const) {
  test(`a former owner does not keep alive a new one that has ${how}`, async () => {
    const { ask, clock, put, beat } = registry();
    const { leaseId } = await json(put(former));
    const taken = await json(put(next));
    assert.deepEqual(await json(put(next)), taken, 'a repetition only renews');
    clock.advance(10_000);
    assert.equal((await beat({ leaseId })).status, 409);
    assert.equal((await ask(`${AT}?leaseId=${leaseId}`, { method: 'DELETE' })).status, 409);
    await ask(`/v1/leases/${leaseId}/keepalive`, { method: 'POST' });
    clock.advance(5_001);
    assert.equal((await ask(AT)).status, 404);
  });
}

test("a new owner leaves none of the former owner's leases behind", async () => {
  const { api, put } = registry();
  await put({ url: 'http://old' });
  const lease = BigInt(`0x${(await json(put({ url: 'http://new' }))).leaseId}`);
  assert.deepEqual((await api.leaseLeases()).leases, [lease]);
});

test('an owner that names its lease keeps it at another address', async () => {
  const { put } = registry();
  const { leaseId } = await json(put({ url: 'http://old' }));
  assert.equal((await json(put({ url: 'http://new', leaseId }))).leaseId, leaseId);
});

test("a new owner does not inherit the former owner's health", async () => {
  const { ask, put } = registry();
  for (const next of [{ url: 'http://new' }, { url: 'http://old', leaseId: '88' }]) {
    await put({ url: 'http://old', health: 'critical' });
    await put(next);
    assert.equal((await json(ask(AT))).health, 'unknown');
  }
});

test('a pick in a service of ordinary size is one read, which no compaction can come between', async (t) => {
  const { api, ask } = testV1();
  const large = { url: 'http://a', metadata: { a: 'x'.repeat(300_000) } };
  await api.put({ key: utf8(`${servicesPrefix('default', 'large')}a`), value: utf8(JSON.stringify(large)) });
  await ask('/v1/services/small/instances/a', putJson({ url: 'http://a' }));
  assert.deepEqual((await json(ask('/v1/services/large/pick'))).metadata, large.metadata);
  const range = t.mock.method(api, 'range');
  assert.equal((await json(ask('/v1/services/small/pick'))).id, 'a');
  assert.equal(range.mock.callCount(), 1);
});

test('concurrent picks and patches do not each read the whole service', async () => {
  let scans = 0;
  const { ask } = registry((api) => {
    const read = api.range.bind(api);
    const range: EtcdApi['range'] = async (request, options) => {
      if (!request.countOnly && !request.keysOnly && utf8Text(request.key).endsWith('/')) {
        scans++;
        // A scan lasts until all requests have arrived.
        for (let i = 0; i < 100; i++) await nextTurn();
      }
      return read(request, options);
    };
    return Object.assign(api, { range });
  });
  const paths = Array.from({ length: 30 }, (_, i) => `${AT}${i}`);
  for (const path of paths) await ask(path, putJson({ url: 'http://a' }));
  const picks = await Promise.all(paths.map(() => json(ask('/v1/services/orders/pick'))));
  assert.ok(new Set(picks.map(({ id }) => id)).size > 10, 'each request draws for itself');
  assert.equal(scans, 2);
  await Promise.all(paths.map((path) => ask(path, putJson({ weight: 2 }, 'PATCH'))));
  assert.equal(scans, 2);
});

test('an instance on a shorter lease than it asked for is listed with the TTL that it has', async () => {
  const { api, ask, put } = registry();
  await api.leaseGrant({ id: 0x77n, ttlSeconds: 2 });
  assert.equal((await json(put({ leaseId: '77', ttl: 60 }))).ttl, 2);
  const listed = await json(ask(AT));
  assert.equal(listed.ttl, 2);
  assert.equal((await put({ leaseId: '77', ttl: 60 })).status, 200);
  assert.deepEqual(await json(ask(AT)), listed, 'a repetition writes nothing');
});

/** Lease 77 has expired and cannot be renewed, but its revoke comes only after `renewals` attempts to do so. */
async function withExpiredLease(renewals: number) {
  const { api, clock, put } = registry();
  await put({ leaseId: '77', ttl: 5 });
  const renew = api.leaseKeepAlive.bind(api);
  let attempts = 0;
  const revoke = () => api.leaseRevoke({ id: 0x77n });
  api.leaseKeepAlive = async (request) => {
    const renewed = await renew(request);
    if (++attempts === renewals) await revoke();
    return { ...renewed, ttlSeconds: 0 };
  };
  let response: Response | undefined;
  void Promise.resolve(put({ leaseId: '77', ttl: 5, load: 1 })).then((answer) => (response = answer));
  for (; response === undefined; clock.advance(1)) await nextTurn();
  return { api, response, attempts };
}

test('a registration is not put on an expired lease that is about to be revoked', async () => {
  const { api, response, attempts } = await withExpiredLease(4);
  assert.deepEqual([response.ok, attempts], [true, 4], 'it is acknowledged only after the revoke');
  assert.equal((await api.leaseTimeToLive({ id: 0x77n, keys: true })).keys.length, 1);
});

test('a registration whose expired lease is not revoked soon is told to try again', async () => {
  const { response } = await withExpiredLease(Number.POSITIVE_INFINITY);
  assert.equal(response.status, 503);
  assert.match(String((await json(response)).detail), /has expired.*try again, or choose another id/);
});

const OWNED = { url: 'http://a', leaseId: '77' };

/** A registry that runs `hook.next`, once, after `hook.passed` more transactions. */
function interrupted() {
  const hook: { passed: number; next?: (() => Promise<unknown>) | undefined } = { passed: 0 };
  const made = registry((api) => {
    const original = api.txn.bind(api);
    const txn: EtcdApi['txn'] = async (...call) => {
      const { next } = hook;
      if (next && hook.passed-- === 0) {
        hook.next = undefined;
        await next();
      }
      return original(...call);
    };
    return Object.assign(api, { txn });
  });
  return { ...made, hook };
}

test('an instance that changes all the time can be deregistered', async () => {
  const { api, ask, put, hook } = interrupted();
  await put(OWNED);
  const key = utf8(`${servicesPrefix('default', 'orders')}a`);
  const change = async () => {
    await api.put({ key, value: new Uint8Array(), ignoreValue: true, ignoreLease: true });
    Object.assign(hook, { passed: 0, next: change });
  };
  hook.next = change;
  assert.equal((await ask(AT, { method: 'DELETE' })).status, 204);
  assert.equal((await ask(AT)).status, 404);
});

test('the list of services counts the instances that get calls', async () => {
  const { ask } = testV1();
  const url = 'http://a';
  const bodies = [{ url }, { url, health: 'warning' }, { url, health: 'critical' }, { url, weight: 0 }, {}];
  for (const [id, body] of bodies.entries()) await ask(`/v1/services/orders/instances/${id}`, putJson(body));
  const serving = async () => (await json<ServiceList>(ask('/v1/services'))).services[0]?.serving;
  assert.equal(await serving(), 2);
  await ask('/v1/services/orders/instances/0', putJson({ status: 'draining' }, 'PATCH'));
  assert.equal(await serving(), 1);
});

test('namespaces are listed while they have instances', async () => {
  const { ask } = registry();
  for (const ns of ['b', 'a-b', 'a', 'gone']) await ask(`${AT}?ns=${ns}`, putJson({}));
  await ask(`${AT}?ns=gone`, { method: 'DELETE' });
  assert.deepEqual(await json(ask('/v1/namespaces')), { namespaces: ['a', 'a-b', 'b'], more: false });
});

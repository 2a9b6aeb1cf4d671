/** Requests under `/v1` that stand for much more work or memory than their size shows. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { getScheduler, MemoryBudget } from '@muster/admission';
import { utf8 } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import { KvError } from '@muster/contract';
import type { EtcdCallOptions, RangeRequest } from '@muster/kv';
import { servicesPrefix } from '@muster/services';
import { countParses } from '../../test/parses.ts';
import { putJson, serveV1, testV1 } from '../../test/v1-harness.ts';

test('a list of instances that the budget could never hold is refused, and a part of it is not', async () => {
  const budget = new MemoryBudget(8_000_000);
  const { api, ask } = testV1({ deps: { budget } });
  const value = utf8(JSON.stringify({ url: 'http://a', status: 'up', metadata: { a: 'x'.repeat(100_000) } }));
  for (let i = 0; i < 100; i++)
    await api.put({ key: utf8(`${servicesPrefix('default', 'big')}${i}`), value });
  const paths = ['instances', 'instances?limit=2', 'pick'];
  const statuses = [];
  for (const path of paths) statuses.push((await ask(`/v1/services/big/${path}`)).status);
  assert.deepEqual(statuses, [429, 200, 200]);
});

test('batches of renewals leave room in the store for other calls', async () => {
  let [open, most] = [0, 0];
  const { ask } = testV1({
    wrap: (api) =>
      Object.assign(api, {
        async leaseKeepAlive({ id }: { id: bigint }) {
          most = Math.max(most, ++open);
          await nextTurn();
          open--;
          return { id, ttlSeconds: 5, header: { clusterId: 1n, memberId: 1n, raftTerm: 1 } };
        },
      }),
  });
  const ids = Array.from({ length: 200 }, (_, i) => (i + 1).toString(16).padStart(16, '0'));
  const batch = async () => {
    const response = await ask('/v1/leases/keepalive', { ...putJson({ ids }), method: 'POST' });
    return ((await response.json()) as { results: { id: string }[] }).results.map(({ id }) => id);
  };
  for (const renewed of await Promise.all(Array.from({ length: 120 }, batch))) assert.deepEqual(renewed, ids);
  assert.ok(most <= 5000, `${most} renewals were open at once`);
});

/** The smallest batch that needs a permit. */
const FIVE_IDS = Array(5).fill('0000000000000001');

test('one address cannot take every permit for batches of renewals, and small ones need none', async (t) => {
  const [full, released] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  let begun = 0;
  const leaseKeepAlive = async () => {
    if (++begun === 48 * 5) full.resolve();
    if (begun <= 48 * 5) await released.promise;
    return { header: {}, ttlSeconds: 5 };
  };
  const { port, stop } = await serveV1({ wrap: (api) => Object.assign(api, { leaseKeepAlive }) });
  t.after(stop);
  const batch = async (timeout: string, ids = FIVE_IDS) => {
    const init = putJson({ ids }, 'POST', { 'x-timeout': timeout });
    return (await fetch(`http://127.0.0.1:${port}/v1/leases/keepalive`, init)).text();
  };
  const first = Array.from({ length: 48 }, () => batch('30s'));
  await full.promise;
  const last = await batch('100ms');
  assert.match(await batch('30s', FIVE_IDS.slice(1)), /"ttl":5/);
  released.resolve();
  await Promise.all(first);
  assert.match(last, /"code":"TIMEOUT"/);
});

test('all renewals of a batch share one deadline', async () => {
  const clock = new ManualClock();
  const { ask } = testV1({
    clock,
    wrap: (api) =>
      Object.assign(api, {
        // The store needs 400 ms for a renewal.
        leaseKeepAlive: ({ id }: { id: bigint }, { timeoutMs = 0 }: EtcdCallOptions = {}) =>
          new Promise((resolve, reject) => {
            if (timeoutMs < 400) clock.schedule(timeoutMs, () => reject(new KvError('TIMEOUT')));
            else clock.schedule(400, () => resolve({ header: {}, id, ttlSeconds: 5 }));
          }),
      }),
  });
  const ids = Array.from({ length: 1000 }, (_, i) => (i + 1).toString(16).padStart(16, '0'));
  let response: Response | undefined;
  void ask('/v1/leases/keepalive', putJson({ ids }, 'POST', { 'x-timeout': '1s' })).then((given) => {
    response = given;
  });
  while (response === undefined) {
    clock.advance(clock.untilNext() ?? 0);
    await nextTurn();
  }
  assert.equal(clock.nowMs(), 1000);
  const { results } = (await response.json()) as { results: { ttl: number; problem?: { code: string } }[] };
  assert.deepEqual(
    results.map(({ ttl, problem }) => problem?.code ?? ttl),
    ids.map((_, i) => (i < 100 ? 5 : 'TIMEOUT')),
  );
});

test('a batch of renewals that waits for a permit ends at its deadline', async () => {
  const clock = new ManualClock();
  let open = 0;
  const leaseKeepAlive = () => new Promise(() => open++);
  const { ask } = testV1({ clock, wrap: (api) => Object.assign(api, { leaseKeepAlive }) });
  const batch = (timeout: string) =>
    ask('/v1/leases/keepalive', putJson({ ids: FIVE_IDS }, 'POST', { 'x-timeout': timeout }));
  const passUntil = async (isOver: () => boolean, ms: number) => {
    for (let turns = 0; turns < 500 && !isOver(); turns++) {
      clock.advance(ms);
      await nextTurn();
    }
    assert.ok(isOver());
  };
  for (let i = 0; i < 100; i++) void batch('30s');
  await passUntil(() => open === 100 * 5, 0);
  let response: Response | undefined;
  void batch('100ms').then((given) => (response = given));
  await passUntil(() => response !== undefined, 1);
  assert.match(await (response as Response).text(), /"code":"TIMEOUT"/);
});

test('large values that wait for a time slice to be sent count against the budget', async () => {
  const budget = new MemoryBudget(2_000_000);
  const { api, ask } = testV1({ deps: { budget } });
  const key = '/muster/default/services/big/i';
  const value = utf8(JSON.stringify({ url: 'http://a', metadata: { a: 'x'.repeat(200_000) } }));
  await api.put({ key: utf8(key), value });
  const statusesOf = async (path: string) => {
    const responses = await Promise.all(Array.from({ length: 20 }, () => ask(path)));
    assert.equal(budget.used, 0);
    return [...new Set(responses.map(({ status }) => status))].sort();
  };
  for (const path of [`/v1/kv/${key}`, '/v1/services/big/instances/i'])
    assert.deepEqual(await statusesOf(path), [200, 429], path);
  const keys = Array.from({ length: 20 }, (_, i) => `k${i}`);
  for (const each of keys) await api.put({ key: utf8(each), value });
  const puts = keys.map((each) => ask(`/v1/kv/${each}?prev=true`, { method: 'PUT', body: 'x' }));
  for (const { status } of await Promise.all(puts)) assert.equal(status, 200, 'a write has taken effect');
  assert.equal(budget.used, 0);
});

for (const [name, path, init] of [
  ['a read', (i: number) => `/v1/services/big/instances/${i}`, {}],
  [
    'a deletion',
    (i: number) => `/v1/kv/${servicesPrefix('default', 'big')}${i}?prev=true`,
    { method: 'DELETE' },
  ],
] as const) {
  test(`large values are decoded one in each iteration if each takes a slice: ${name}`, async (t) => {
    const clock = new ManualClock();
    const { api, v1 } = testV1({ clock });
    const value = utf8(JSON.stringify({ url: 'http://a', metadata: { a: 'x'.repeat(200_000) } }));
    for (let i = 0; i < 10; i++)
      await api.put({ key: utf8(`${servicesPrefix('default', 'big')}${i}`), value });
    let [decoded, most, answered] = [0, 0, 0];
    const { decode } = TextDecoder.prototype;
    t.mock.method(TextDecoder.prototype, 'decode', function (this: TextDecoder, bytes: Uint8Array) {
      if (bytes.length === value.length) most = Math.max(most, ++decoded);
      return decode.call(this, bytes);
    });
    t.mock.method(clock, 'nowMs', () => 10 * decoded);
    for (let i = 0; i < 10; i++)
      void Promise.resolve(v1.app.request(`http://test${path(i)}`, init)).then(() => answered++);
    while (answered < 10) {
      await nextTurn();
      decoded = 0;
      clock.runDeferred();
    }
    assert.equal(most, 1);
  });
}

test('a page that is evicted while it waits for the store ends its read, which would keep it in memory', async (t) => {
  const budget = new MemoryBudget(1_000_000);
  const { api, ask } = testV1({ deps: { budget }, limits: { sliceItemsFirst: 1, sliceBytes: 100_000 } });
  for (let i = 0; i < 9; i++) await api.put({ key: utf8(`k${i}`), value: new Uint8Array(100_000) });
  const range = api.range.bind(api);
  const over: (boolean | undefined)[] = [];
  t.mock.method(api, 'range', (request: RangeRequest, call?: EtcdCallOptions) => {
    if (over.length === 7) budget.share({ address: 'other', connection: {} }, () => {}).hold(400_000);
    over.push(call?.caller?.aborted);
    return range(request);
  });
  assert.equal((await ask('/v1/kv?prefix=k')).status, 429);
  assert.equal(over.at(-1), true);
});

test('an unread list of small instances is charged for more than their stored text', async () => {
  const budget = new MemoryBudget();
  const { api, v1 } = testV1({ deps: { budget } });
  const value = utf8('{"url":"http://a"}');
  for (let i = 0; i < 2000; i++) await api.put({ key: utf8(`${servicesPrefix('default', 's')}${i}`), value });
  const reader = (await v1.app.request('http://test/v1/services/s/instances')).body?.getReader();
  await reader?.read();
  assert.ok(budget.used > 2000 * 200, `${budget.used} bytes`);
  await reader?.cancel();
  assert.equal(budget.used, 0);
});

test('a large value is sent as JSON in parts, because its escapes take six times its size', async () => {
  const { api, v1 } = testV1();
  const value = `\u0001${'😀'.repeat(40_000)}${'\u0001'.repeat(500_000)}`;
  await api.put({ key: utf8('k'), value: utf8(value) });
  const requests: [string, RequestInit][] = [
    ['kv/k', { headers: { accept: 'application/json' } }],
    ['kv?prefix=k', {}],
    ['batch', putJson({ ops: [{ put: { key: 'k', value: '', prev: true } }] }, 'POST')],
  ];
  for (const [path, init] of requests) {
    const parts: Uint8Array[] = [];
    for await (const part of (await v1.app.request(`http://test/v1/${path}`, init)).body ?? [])
      parts.push(part);
    assert.ok(Math.max(...parts.map(({ length }) => length)) < 500_000, path);
    const body = JSON.parse(Buffer.concat(parts).toString());
    assert.ok((body.items?.[0] ?? body.results?.[0].put.prev ?? body).value === value, path);
  }
});

test('a long body counts against the budget for as long as its call waits for the store', async () => {
  const budget = new MemoryBudget(8_000_000);
  const [arrived, leader] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const { ask } = testV1({
    deps: { budget },
    wrap: (api) => {
      const grant = api.leaseGrant.bind(api);
      api.leaseGrant = async (...given) => {
        arrived.resolve();
        await leader.promise;
        return grant(...given);
      };
      return api;
    },
  });
  const init = { ...putJson({}, 'POST'), body: '{"ttl":5}'.padEnd(1_000_000) };
  const grant = () => ask('/v1/leases', init);
  const first = grant();
  await arrived.promise;
  assert.equal(budget.used, 1_000_000);
  const others = Array.from({ length: 10 }, grant);
  assert.equal((await Promise.race(others)).status, 429);
  leader.resolve();
  assert.ok((await first).ok);
  await Promise.all(others);
  assert.equal(budget.used, 0);
});

test("a small batch of renewals does not wait behind its address's other work", async (t) => {
  const clock = new ManualClock();
  const { api, ask } = testV1({ clock });
  await api.leaseGrant({ id: 1n, ttlSeconds: 5 });
  t.mock.getter(getScheduler(clock), 'shouldYield', () => true);
  const turn = t.mock.method(getScheduler(clock), 'yield', async () => {});
  const response = await ask('/v1/leases/keepalive', putJson({ ids: ['0000000000000001'] }, 'POST'));
  assert.match(await response.text(), /"ttl":5/);
  assert.equal(turn.mock.callCount(), 0);
});

for (const [method, path, body] of [
  ['GET', '', undefined],
  ['POST', '/heartbeat', { load: 1 }],
  ['PATCH', '', { weight: 2 }],
  ['PUT', '', { url: 'http://b' }],
  ['DELETE', '', undefined],
] as const) {
  test(`documents of a few kilobytes, and their overrides, are decoded in time slices too: ${method}`, async (t) => {
    const clock = new ManualClock();
    const { api, registry, v1 } = testV1({ clock });
    const { id: lease } = await api.leaseGrant({ id: 0n, ttlSeconds: 3600 });
    const value = utf8(JSON.stringify({ url: 'http://a', parts: Array(1000).fill({}) }));
    const ids = Array.from({ length: 20 }, (_, i) => `i${i}`);
    for (const id of ids.flatMap((one) => [one, `${one}/override`]))
      await api.put({ key: utf8(`${servicesPrefix('default', 'big')}${id}`), value, lease });
    // A first override reads the catalog, whose slices this clock would run all at once.
    t.mock.method(registry.catalog, 'read', () => Promise.reject(new KvError('UNAVAILABLE')));
    const parses = countParses(t, '"parts"');
    t.mock.method(clock, 'nowMs', () => 10 * parses());
    const statuses: number[] = [];
    for (const id of ids) {
      const url = `http://test/v1/services/big/instances/${id}${path}`;
      const response = v1.app.request(url, body ? putJson(body, method) : { method });
      void Promise.resolve(response).then(({ status }) => statuses.push(status));
    }
    let most = 0;
    for (let before = 0; statuses.length < ids.length; clock.runDeferred()) {
      await nextTurn();
      most = Math.max(most, parses() - before);
      before = parses();
    }
    assert.ok(
      statuses.every((status) => status < 300),
      `${statuses}`,
    );
    assert.ok(most <= 3, `${most} documents were parsed in one iteration`);
  });
}

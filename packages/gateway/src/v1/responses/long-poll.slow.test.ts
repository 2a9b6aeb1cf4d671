import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { MemoryBudget } from '@muster/admission';
import { utf8 } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import { collectGarbage } from '../../../../../test/support/garbage.ts';
import { until } from '../../../../../test/support/until.ts';
import { startServer } from '../../../test/gateway-harness.ts';
import { json, putJson, testV1 } from '../../../test/v1-harness.ts';

const put = (ask: ReturnType<typeof testV1>['ask'], key: string, body = 'v') =>
  ask(`/v1/kv/${key}`, { method: 'PUT', body });

/** Lets requests in flight get as far as they can, with every deferred callback of the clock. */
async function settle(clock: ManualClock): Promise<void> {
  for (let i = 0; i < 50; i++) {
    await new Promise((resolve) => setImmediate(resolve));
    clock.runDeferred();
  }
}

function held() {
  const clock = new ManualClock();
  return { clock, ...testV1({ clock }) };
}

test('a held read answers when the key changes, not when another does', async () => {
  const { clock, ask, v1 } = held();
  await put(ask, 'k');
  let answered = false;
  const waiting = ask('/v1/kv/k', { headers: { 'if-none-match': '"2"', prefer: 'wait=30' } });
  void waiting.then(() => (answered = true));
  await settle(clock);
  assert.equal(v1.stats().streams, 1);
  await put(ask, 'other');
  await settle(clock);
  assert.equal(answered, false);
  await put(ask, 'k', 'new');
  await settle(clock);
  const response = await waiting;
  assert.equal(response.status, 200);
  assert.equal(await response.text(), 'new');
  assert.equal(v1.stats().streams, 0);
});

test('a held read that nothing happens to is 304, with what was waited', async () => {
  const { clock, ask, v1 } = held();
  await put(ask, 'k');
  const waiting = ask('/v1/kv/k', { headers: { 'if-none-match': '"2"', prefer: 'wait=30' } });
  await settle(clock);
  clock.advance(29_999);
  await settle(clock);
  assert.equal(v1.stats().streams, 1, 'not before its time');
  clock.advance(2_000);
  await settle(clock);
  const response = await waiting;
  assert.equal(response.status, 304);
  assert.equal(response.headers.get('preference-applied'), 'wait=30');
  assert.equal(v1.stats().streams, 0);
});

test('?wait&since sees what happened in between, deletes too, and waits when nothing did', async () => {
  const { clock, ask } = held();
  await put(ask, 'a/1');
  const cursor = (await ask('/v1/kv?prefix=a/')).headers.get('x-store-cursor');
  await ask('/v1/kv/a/1', { method: 'DELETE' });
  const gone = ask(`/v1/kv?prefix=a/&wait=10s&since=${cursor}`);
  await settle(clock);
  const response = await gone;
  assert.equal(response.status, 200);
  const { items, cursor: next } = (await response.json()) as { items: unknown[]; cursor: string };
  assert.deepEqual(items, []);
  const waiting = ask(`/v1/kv?prefix=a/&wait=10s&since=${next}`);
  await settle(clock);
  await put(ask, 'a/2');
  await settle(clock);
  assert.equal(((await (await waiting).json()) as { items: unknown[] }).items.length, 1);
});

test('?wait alone waits from now on, for a change or for a key to appear', async () => {
  const { clock, ask } = held();
  await put(ask, 'k', 'old');
  const changing = ask('/v1/kv/k?wait=10s');
  const coming = ask('/v1/kv/later?wait=10s');
  await settle(clock);
  await put(ask, 'k', 'new');
  await put(ask, 'later', 'now');
  await settle(clock);
  assert.equal(await (await changing).text(), 'new');
  assert.equal(await (await coming).text(), 'now');
  const still = [ask('/v1/kv/k?wait=10s'), ask('/v1/kv/never?wait=10s')];
  await settle(clock);
  clock.advance(11_000);
  await settle(clock);
  assert.deepEqual(
    (await Promise.all(still)).map(({ status }) => status),
    [304, 404],
  );
});

for (const [path, goneStatus] of [
  ['/v1/kv/k', 404],
  ['/v1/kv?key=k', 404],
  ['/v1/entry?key=k', 404],
  ['/v1/kv?prefix=k', 200],
  ['/v1/kv?prefix=k&countOnly=true', 200],
  ['/v1/kv?prefix=k&delimiter=/', 200],
  ['/v1/services', 200],
  ['/v1/services?prefix=pay', 200],
  ['/v1/services/payments/instances', 200],
  ['/v1/instances?service=pay*', 200],
] as const)
  test(`a loop that polls ${path} with its last ETag waits after a deletion too`, async () => {
    const { clock, ask, v1 } = held();
    const instance = '/v1/services/payments/instances/a';
    const create = () => Promise.all([put(ask, 'k'), ask(instance, putJson({ permanent: true }))]);
    const remove = () => Promise.all(['/v1/kv/k', instance].map((own) => ask(own, { method: 'DELETE' })));
    let etag = '"none"';
    const poll = async (meanwhile?: () => unknown) => {
      const waiting = ask(path, { headers: { 'if-none-match': etag, prefer: 'wait=30' } });
      await settle(clock);
      assert.equal(v1.stats().streams, meanwhile ? 1 : 0);
      await meanwhile?.();
      await settle(clock);
      const { status, headers } = await waiting;
      etag = headers.get('etag') as string;
      return status;
    };
    await create();
    assert.equal(await poll(), 200);
    assert.equal(await poll(remove), goneStatus);
    assert.equal(await poll(() => clock.advance(32_000)), 304);
    assert.equal(await poll(create), 200);
  });

test('a held read does not keep the value that it has seen', async (t) => {
  const { clock, ask, api, v1 } = held();
  await put(ask, 'k');
  const range = api.range.bind(api);
  const read: WeakRef<object>[] = [];
  // A mock would keep its results.
  api.range = async (...args) => {
    const result = await range(...args);
    const kvs = result.kvs.map((kv) => ({ ...kv }));
    for (const kv of kvs) read.push(new WeakRef(kv));
    return { ...result, kvs };
  };
  t.after(() => put(ask, 'k'));
  void ask('/v1/kv/k?wait=30s');
  await settle(clock);
  assert.equal(v1.stats().streams, 1);
  collectGarbage();
  assert.deepEqual(
    read.map((each) => each.deref()),
    [undefined],
  );
});

test('a key that is not there yet can be waited for', async () => {
  const { clock, ask } = held();
  await put(ask, 'x');
  const cursor = (await ask('/v1/kv/x')).headers.get('x-store-cursor');
  const waiting = ask(`/v1/kv/later?wait=10s&since=${cursor}`);
  await settle(clock);
  await put(ask, 'later', 'now');
  await settle(clock);
  assert.equal(await (await waiting).text(), 'now');
});

test('since before the compaction or of another store is 410', async () => {
  const { clock, ask, api } = held();
  for (let i = 0; i < 5; i++) await put(ask, 'k', String(i));
  await api.compact({ revision: 5 });
  const compacted = ask('/v1/kv/k?wait=10s&since=abcdef0123456789.2');
  await settle(clock);
  assert.equal((await compacted).status, 410);
  assert.equal(((await (await compacted).json()) as { compactRevision: number }).compactRevision, 5);
  assert.equal((await ask('/v1/kv/k?wait=10s&since=0000000000000001.2')).status, 410);
});

test('a filtered change does not wake a held list of instances', async () => {
  const { clock, ask, v1 } = held();
  const instance = (id: string, body: object) =>
    ask(`/v1/services/orders/instances/${id}`, {
      method: 'PUT',
      body: JSON.stringify(body),
      headers: { 'content-type': 'application/json' },
    });
  await instance('a', { zone: 'x' });
  const path = '/v1/services/orders/instances?zone=x';
  const etag = (await ask(path)).headers.get('etag') as string;
  const waiting = ask(path, { headers: { 'if-none-match': etag, prefer: 'wait=60' } });
  await settle(clock);
  await instance('b', { zone: 'y' });
  await settle(clock);
  assert.equal(v1.stats().streams, 1);
  await instance('c', { zone: 'x' });
  await settle(clock);
  assert.equal(((await (await waiting).json()) as { instances: unknown[] }).instances.length, 2);
});

test('a client that goes away is not waited for, and held requests are bounded', async () => {
  const { clock, ask, v1 } = held();
  await put(ask, 'k');
  const abort = new AbortController();
  const headers = { 'if-none-match': '"2"', prefer: 'wait=600' };
  void ask('/v1/kv/k', { headers, signal: abort.signal }).catch(() => {});
  await settle(clock);
  assert.equal(v1.stats().streams, 1);
  abort.abort();
  await settle(clock);
  assert.equal(v1.stats().streams, 0);
  const few = testV1({ clock, limits: { streams: 1 } });
  await put(few.ask, 'k');
  void few.ask('/v1/kv/k', { headers });
  await settle(clock);
  const second = await few.v1.app.request('http://test/v1/kv/k', { headers });
  assert.equal(second.status, 429);
  assert.equal(second.headers.get('retry-after'), '1');
});

test('a server that stops answers what it holds', async () => {
  const { clock, ask, v1 } = held();
  await put(ask, 'k');
  const waiting = ask('/v1/kv/k', { headers: { 'if-none-match': '"2"', prefer: 'wait=600' } });
  await settle(clock);
  await v1.drain();
  assert.equal((await waiting).status, 304);
});

test('a long poll that arrives while the server stops does not hold up the stop', async () => {
  const { clock, ask, v1 } = held();
  await put(ask, 'k');
  await v1.drain();
  let status: number | undefined;
  void ask('/v1/kv/k?wait=60s').then((response) => (status = response.status));
  await settle(clock);
  assert.equal(status, 304);
});

test('a long poll at a member that is cut off gives its advice once', async () => {
  const { clock, ask, api } = held();
  await put(ask, 'k');
  const waiting = ask('/v1/kv/k', { headers: { 'if-none-match': '"2"', prefer: 'wait=30' } });
  await settle(clock);
  api.hub.closeAll('NO_LEADER');
  await settle(clock);
  assert.equal(
    (await json(waiting)).detail,
    'this member is cut off from the cluster: try another member, or read local state with consistency=serializable',
  );
});

/** Starts a poll from before a write of `written`, whose watch gets nothing until `replay` is called. */
async function pollWithSlowHistory(t: TestContext, written: string) {
  const { clock, ask, api } = held();
  await put(ask, 'k');
  const since = (await ask('/v1/kv/k')).headers.get('x-store-cursor');
  await put(ask, written, 'new');
  const watch = api.watch.bind(api);
  const slow = Promise.withResolvers<void>();
  t.mock.method(api, 'watch', (...args: Parameters<typeof watch>) => {
    const started = slow.promise.then(() => watch(...args));
    const later = (call: 'cancel' | 'resume' | 'requestProgress') => () =>
      void started.then((handle) => handle[call]());
    return { cancel: later('cancel'), resume: later('resume'), requestProgress: later('requestProgress') };
  });
  const waiting = ask(`/v1/kv/k?since=${since}&wait=1ms`);
  await settle(clock);
  /** Lets the time pass, and then the history come. */
  const replayAfter = async (ms: number): Promise<Response> => {
    clock.advance(ms);
    await settle(clock);
    slow.resolve();
    await settle(clock);
    return waiting;
  };
  return { since, replayAfter };
}

test('a poll whose wait ends before its history has been read still gets the change', async (t) => {
  const { replayAfter } = await pollWithSlowHistory(t, 'k');
  assert.equal(await (await replayAfter(100)).text(), 'new');
});

test('such a poll gets a newer cursor once its history has shown no change', async (t) => {
  const { since, replayAfter } = await pollWithSlowHistory(t, 'other');
  const { status, headers } = await replayAfter(100);
  assert.deepEqual([status, headers.get('x-store-cursor')], [304, since?.replace(/2$/, '3')]);
});

test('a poll whose history never comes gets the current state, and is not told that nothing has changed', async (t) => {
  const { replayAfter } = await pollWithSlowHistory(t, 'k');
  const response = await replayAfter(60_000);
  assert.deepEqual([response.status, await response.text()], [200, 'new']);
});

test('a poll whose watch is at a member that lags asks for progress again', async (t) => {
  const { clock, ask, api } = held();
  await put(ask, 'k');
  const since = (await ask('/v1/kv/k')).headers.get('x-store-cursor');
  await put(ask, 'other');
  const watch = api.watch.bind(api);
  let lag = 1;
  t.mock.method(api, 'watch', (...[request, sink]: Parameters<typeof watch>) => {
    const lagging: typeof sink = (told) =>
      sink(told.type === 'progress' ? { ...told, header: { ...told.header, revision: 3 - lag-- } } : told);
    return watch(request, lagging);
  });
  let cursor: string | null | undefined;
  void ask(`/v1/kv/k?since=${since}&wait=1s`).then(({ headers }) => (cursor = headers.get('x-store-cursor')));
  await settle(clock);
  clock.advance(1100);
  await settle(clock);
  assert.equal(cursor, since?.replace(/2$/, '3'));
});

test('a waiting poll is not charged for the listing that it has read and dropped', async (t) => {
  const budget = new MemoryBudget();
  const { api, port, stop } = await startServer({ budget });
  t.after(stop);
  for (let i = 0; i < 20; i++) await api.put({ key: utf8(`a/${i}`), value: new Uint8Array(10_000) });
  const watch = api.watch.bind(api);
  const range = api.range.bind(api);
  // A member charges its caller for what it reads, and the store of these tests does not.
  t.mock.method(api, 'range', (...args: Parameters<typeof range>) => {
    args[1]?.caller?.hold?.(200_000);
    return range(...args);
  });
  const watched = Promise.withResolvers<void>();
  t.mock.method(api, 'watch', (...args: Parameters<typeof watch>) => {
    watched.resolve();
    return watch(...args);
  });
  const waiting = fetch(`http://127.0.0.1:${port}/v1/kv?prefix=a/&wait=60s`);
  await watched.promise;
  await new Promise(setImmediate);
  assert.equal(budget.used, 0);
  await api.deleteRange({ key: utf8('a/0') });
  assert.equal((await json<{ items: unknown[] }>(waiting)).items.length, 19);
});

test('a long poll whose client has left during its first read takes no slot', async () => {
  const { clock, ask, v1 } = held();
  await put(ask, 'k');
  void ask('/v1/kv/k?wait=10m', { signal: AbortSignal.abort() }).catch(() => {});
  await settle(clock);
  assert.equal(v1.stats().streams, 0);
});

type Change = [method: string, path: string, body?: string];

const INSTANCE = '{"url":"http://10.0.0.1:80","ttl":600}';
const MOVED = '{"url":"http://10.0.0.2:80","ttl":600}';
const KEY_CHANGES: Change[] = [
  ['PUT', 'kv/f/c', '2'],
  ['PUT', 'kv/f/cc', '1'],
  ['POST', 'batch', '{"ops":[{"delete":{"key":"f/cc"}},{"put":{"key":"f/cd","value":"1"}}]}'],
  ['DELETE', 'kv/f/b'],
];
const INSTANCE_CHANGES: Change[] = [
  ['PUT', 'services/s/instances/c', MOVED],
  ['PATCH', 'services/s/instances/c', '{"weight":5}'],
  ['DELETE', 'services/s/instances/c/override'],
  ['PUT', 'services/s/instances/d', INSTANCE],
  ['DELETE', 'services/s/instances/b'],
];
/** The changes of a selection that has a limit lie beyond its first page. */
const POLLS: Record<string, Change[]> = {
  'kv?prefix=f/&limit=1': KEY_CHANGES,
  'kv?prefix=f/&limit=1&keysOnly=true&order=desc': KEY_CHANGES,
  'kv?prefix=f/&limit=1&sort=create': KEY_CHANGES,
  'kv?prefix=f/&limit=1&delimiter=/': KEY_CHANGES,
  'kv?start=f/&end=f0&limit=1': KEY_CHANGES,
  'services/s/instances': INSTANCE_CHANGES,
  'services/s/instances?limit=1': INSTANCE_CHANGES,
  services: [
    ['PUT', 'services/s/instances/d', INSTANCE],
    ['PATCH', 'services/s/instances/d', '{"status":"draining"}'],
    ['DELETE', 'services/s/instances/b'],
  ],
};

for (const [path, changes] of Object.entries(POLLS))
  test(`a poll of ${path} ends at each change of its selection, and its tag stays at others`, async () => {
    const { clock, ask } = held();
    const settled = async (asked: Promise<Response>) => {
      await settle(clock);
      clock.advance(0);
      return asked;
    };
    const apply = async ([method, target, body]: Change) => {
      const headers = { 'content-type': 'application/json' };
      const response = await settled(ask(`/v1/${target}`, { method, ...(body && { body, headers }) }));
      assert.ok(response.ok, await response.text());
    };
    const readTag = async () => (await settled(ask(`/v1/${path}`))).headers.get('etag') as string;
    for (const name of 'abcd') await apply(['PUT', `kv/f/${name}`, '1']);
    for (const name of 'abc') await apply(['PUT', `services/s/instances/${name}`, INSTANCE]);

    for (const change of changes) {
      const tag = await readTag();
      await apply(['PUT', 'kv/other', '1']);
      assert.equal(await readTag(), tag);

      const poll = () => ask(`/v1/${path}`, { headers: { 'if-none-match': tag, prefer: 'wait=30' } });
      const waiting = poll();
      await settle(clock);
      await apply(change);
      const late = poll();
      await settle(clock);
      clock.advance(40_000);
      assert.deepEqual([(await waiting).status, (await late).status], [200, 200], change.join(' '));
    }
  });

test('a poll of a configuration ends at a change of any layer of its value', async (t) => {
  const { ask, configs, v1 } = testV1();
  configs.follow(() => true, t.signal);
  const path = '/v1/configs/orders?ns=prod&over=shared';
  const changes: Change[] = [
    ['PUT', 'configs/orders', '{"a":1}'],
    ['PUT', 'configs/shared', '{"b":1}'],
    ['PUT', 'configs/orders?ns=prod', '{"a":2}'],
    ['PUT', 'configs/shared?ns=prod', '{"b":2}'],
    ['PUT', 'configs/orders?ns=prod', '{"a":"2"}'],
    ['POST', 'configs/orders/rollback?ns=prod'],
    ['PUT', 'configs/orders', '{"a":1,"c":1}'],
    ['DELETE', 'configs/shared?ns=prod'],
    ['DELETE', 'configs/orders?ns=prod'],
  ];

  for (const [method, target, body] of changes) {
    const headers = { 'if-none-match': (await ask(path)).headers.get('etag') as string };
    const waiting = ask(`${path}&wait=10s`, { headers });
    await until(() => v1.stats().streams === 1);
    const written = await ask(`/v1/${target}`, {
      method,
      headers: { prefer: 'wait', 'content-type': 'application/json' },
      ...(body && { body }),
    });
    assert.ok(written.ok, await written.text());

    const polled = await waiting;
    assert.equal(polled.status, 200, `${method} ${target}`);
    assert.equal(await polled.text(), await (await ask(path)).text());
  }
});

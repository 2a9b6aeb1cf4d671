/** Calls between real servers of two clusters. The pool's time passes only when a test says so. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import { type AddressInfo, createServer as createTcpServer } from 'node:net';
import { type TestContext, test } from 'node:test';
import { Prng } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import { type KnownInstance, RetainingSource } from '@muster/services';
import { createFixedSource } from '@muster/services/testing';
import { until } from '../../../test/support/until.ts';
import { ServicePool } from './index.ts';

type Mode = 'well' | '500' | 'hang' | 'reset';
const EU = { cluster: 'eu', zone: 'a' };

async function startServer(t: TestContext, name: string) {
  const server = createServer((request, response) => {
    own.calls++;
    const { bad = request.url } = request.headers;
    if (bad?.includes('fail')) response.writeHead(500).end();
    else if (bad?.includes('quiet'))
      response.writeHead(200, { 'content-type': 'text/event-stream' }).flushHeaders();
    else if (own.mode === 'hang' || bad?.includes('slow')) own.held.push(response);
    else if (own.mode === 'reset') request.socket.destroy();
    else response.writeHead(own.mode === '500' ? 500 : 200).end(own.mode === '500' ? '500' : name);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const own = {
    url: `http://127.0.0.1:${port}`,
    mode: 'well' as Mode,
    calls: 0,
    held: [] as ServerResponse[],
    server,
    kill: () => server.close().closeAllConnections(),
  };
  t.after(own.kill);
  return own;
}

/** Forty remote instances share one URL, and only they are in the caller's zone. */
async function setUp(
  t: TestContext,
  count: number,
  local: Partial<KnownInstance> = {},
  remote: Partial<KnownInstance> = {},
) {
  const locals = await Promise.all(Array.from({ length: count }, () => startServer(t, 'local')));
  const edge = await startServer(t, 'eu');
  const source = createFixedSource('orders', [
    ...locals.map(({ url }, i) => ({ id: `${i}`, url, zone: 'b', ...local })),
    ...Array.from({ length: 40 }, (_, i) => ({ id: `${i}@eu`, url: edge.url, ...EU, ...remote })),
  ]);
  const clock = new ManualClock();
  const schedule = clock.schedule.bind(clock);
  // The short pause before a retry ends by itself.
  clock.schedule = (ms, run) => {
    if (ms === 25) setImmediate(() => clock.advance(0));
    return schedule(ms === 25 ? 0 : ms, run);
  };
  const pool = new ServicePool('orders', source, { clock, prng: new Prng(1), zone: 'a' });
  t.after(() => pool.close());
  const call = async (more = {}) => (await pool.request({ method: 'GET', path: '/', ...more })).body.text();
  /** Returns the different answers to so many calls. */
  const ask = async (calls: number, hasKeys = false) => {
    const answers = new Set<string>();
    for (let i = 0; i < calls; i++) answers.add(await call({ affinity: hasKeys ? `${i}` : undefined }));
    return [...answers].sort().join();
  };
  const setMode = (mode: Mode, some = locals) => {
    for (const one of some) one.mode = mode;
  };
  const countHeld = () => locals.reduce((sum, { held }) => sum + held.length, 0);
  return { locals, edge, clock, pool, call, ask, setMode, countHeld };
}

test('nothing goes abroad while one local instance serves well', async (t) => {
  const { locals, edge, ask, setMode } = await setUp(t, 4);
  setMode('500', locals.slice(2));
  locals[1]?.kill();
  await ask(60, true);
  assert.deepEqual([await ask(30), await ask(30, true), edge.calls], ['local', 'local', 0]);
});

const BAD_REQUESTS = {
  operation: (fault: string, i: number) => ({ path: `/${fault}/${i}` }),
  query: (fault: string) => ({ path: `/?${fault}` }),
};

for (const [part, describe] of Object.entries(BAD_REQUESTS))
  for (const count of [1, 2]) {
    test(`requests whose ${part} fails everywhere send no others away from ${count} local instances`, async (t) => {
      const { pool, call, ask } = await setUp(t, count);
      const findOwners = () => [...'abcdefgh'].map((affinity) => pool.pick({ affinity }).id);
      const owners = findOwners();
      for (const tries of [5, 6, 10, 30]) {
        for (let i = 0; i < tries; i++) await call({ ...describe('fail', i), affinity: 'a' });
        assert.deepEqual(await Promise.all([ask(5), ask(5, true)]), ['local', 'local']);
      }
      await call({ affinity: 'a' });
      assert.deepEqual(findOwners(), owners);
    });

    test(`requests whose ${part} is slow everywhere send no others away from ${count} local instances`, async (t) => {
      const { clock, edge, call, ask, countHeld } = await setUp(t, count);
      for (let i = 1; i <= 10; i++) {
        call({ ...describe('slow', i), method: 'POST' }).catch(() => {});
        await until(() => countHeld() + edge.held.length === i);
        clock.advance(100);
      }
      assert.equal(await ask(10), 'local');
    });
  }

test('bad requests that look like good ones send at most one of those away', async (t) => {
  const { edge, call, ask } = await setUp(t, 1);
  for (let tries = 5; tries <= 13; tries++) {
    for (let i = 0; i < tries; i++) await call({ headers: { bad: 'fail' } });
    edge.calls = 0;
    await ask(5);
    assert.ok(edge.calls <= 1, `${edge.calls} calls after ${tries} tries`);
  }
});

test('an instance that is down for one path keeps the calls to others', async (t) => {
  const { call, ask, setMode } = await setUp(t, 1);
  setMode('500');
  for (let i = 0; i < 12; i++) await call({ path: '/old' });
  setMode('well');
  assert.deepEqual([await call({ path: '/old' }), await ask(10)], ['eu', 'local']);
});

test('streams that are quiet everywhere stay at home', async (t) => {
  const { clock, pool, edge } = await setUp(t, 1);
  for (let i = 0; i < 10; i++) {
    (await pool.request({ method: 'GET', path: '/quiet' })).body.on('error', () => {});
    clock.advance(200);
  }
  assert.equal(edge.calls, 0);
});

test('a version that was rolled back gets calls only while it succeeds where the old one fails', async (t) => {
  const { clock, pool, ask, setMode } = await setUp(t, 1, {}, { cluster: undefined as never, version: '2' });
  pool.setRouting({ routes: [{ to: [{}, { version: '2', weight: 0 }] }], lanes: [] });
  setMode('500');
  assert.equal(await ask(5), '500');
  setMode('well');
  assert.equal(await ask(10), 'local');
  setMode('500');
  await ask(10);
  assert.equal(await ask(20), 'eu');
  setMode('well');
  clock.advance(2_000);
  assert.equal(await ask(10), 'local');
});

test('the only local instance keeps a call that met the end of an idle connection', async (t) => {
  const { locals, ask, setMode } = await setUp(t, 1);
  await ask(3);
  setMode('reset');
  locals[0]?.server.once('request', () => setMode('well'));
  assert.equal(await ask(1), 'local');
});

for (const hasKeys of [false, true])
  test(`calls ${hasKeys ? 'with' : 'without'} keys leave instances that answer 500, and return before the ejections end`, async (t) => {
    const { clock, pool, ask, setMode } = await setUp(t, 3);
    setMode('500');
    await ask(60, hasKeys);
    assert.equal(await ask(30, hasKeys), 'eu');
    assert.ok(
      pool.explain().instances.every(({ called, instance }) => called === (instance.cluster === 'eu')),
    );
    setMode('well');
    clock.advance(2_000);
    assert.equal(await ask(30, hasKeys), 'local');
  });

test('calls leave an instance that hangs, and return when it answers', async (t) => {
  const { locals, clock, call, ask, setMode, countHeld } = await setUp(t, 1);
  setMode('hang');
  const calls = [call(), call(), call()];
  clock.advance(300);
  calls.push(call());
  await until(() => countHeld() === 4);
  setMode('well');
  assert.equal(await ask(10), 'eu');
  for (const response of locals[0]?.held ?? []) response.end();
  await Promise.all(calls);
  assert.equal(await ask(10), 'local');
});

for (const count of [1, 3, 30])
  test(`no call fails when ${count} local instances die with more calls in flight than the retry budget has`, async (t) => {
    const { locals, call, setMode, countHeld } = await setUp(t, count);
    const load = (length = 30) => Promise.all(Array.from({ length }, () => call()));
    await load();
    setMode('hang');
    const calls = load(150);
    await until(() => countHeld() === 150);
    for (const { kill } of locals) kill();
    assert.deepEqual(new Set((await Promise.all([calls, load()])).flat()), new Set(['eu']));
  });

test('a call that meets one dying instance after another ends abroad, if it is idempotent', async (t) => {
  const { edge, call, ask, setMode } = await setUp(t, 6);
  setMode('reset');
  await assert.rejects(call({ method: 'POST' }));
  assert.equal(await ask(5), 'eu');
  edge.mode = 'reset';
  await assert.rejects(call());
  assert.equal(edge.calls, 6);
});

test('a local last resort comes after remote instances, unless those cannot be reached', async (t) => {
  const { edge, pool, ask } = await setUp(t, 1, { health: 'critical' });
  assert.equal(await ask(1), 'eu');
  edge.kill();
  assert.equal(await ask(2), 'local');
  assert.equal(pool.pick().cluster, undefined);
});

test('a call turns to a local last resort after two connections that never come about', async (t) => {
  const silent = createTcpServer((socket) => t.after(() => socket.destroy())).unref();
  await once(silent.listen(0, '127.0.0.1'), 'listening');
  const url = `https://127.0.0.1:${(silent.address() as AddressInfo).port}`;
  const { clock, pool, call } = await setUp(t, 1, { status: 'draining' }, { url });
  const answer = call();
  clock.advance(500);
  assert.equal(pool.explain().instances.find(({ instance }) => !instance.cluster)?.inFlight, 1);
  assert.equal(await answer, 'local');
});

test('the share of a cluster stays at home while that fails', async (t) => {
  const { edge, clock, pool, ask } = await setUp(t, 2);
  pool.setRouting({ routes: [{ to: [{}, { cluster: 'eu', weight: 3 }] }], lanes: [] });
  assert.equal(await ask(30), 'eu,local');
  assert.ok(pool.explain().instances.every(({ called }) => called));
  edge.mode = '500';
  await ask(400);
  assert.equal(await ask(30), 'local');
  edge.mode = 'well';
  clock.advance(2_000);
  assert.equal(await ask(30), 'eu,local');
  edge.kill();
  assert.equal(await ask(30), 'local');
});

test('a remote URL that fits the scheme better attracts no call', async (t) => {
  const { pool } = await setUp(t, 1, { url: 'h2c://127.0.0.1:1' });
  assert.equal(pool.choose({ scheme: 'http' })?.isRemote, false);
});

test('remote instances neither outvote nor replace an expired local one', () => {
  const url = 'http://127.0.0.1:1';
  const source = createFixedSource('orders', [{ url }, ...['a', 'b', 'c'].map((id) => ({ id, url, ...EU }))]);
  let accept = () => {};
  const retaining = new RetainingSource(source, {
    clock: new ManualClock(),
    prng: new Prng(1),
    confirm: () => () => {},
    isStoreReplaced: () => true,
    probe: (_, done) => {
      accept = () => done('accepted');
      return () => {};
    },
  });
  const [local, gone, after] = source.all as [KnownInstance, KnownInstance, KnownInstance];
  source.apply({ removed: [{ instance: local, reason: 'expired' }] });
  accept();
  source.apply({ removed: [{ instance: gone, reason: 'deregistered' }], changed: [{ after }] });
  assert.deepEqual(retaining.suspects, [{ ...local, suspect: true, trusted: true }]);
});

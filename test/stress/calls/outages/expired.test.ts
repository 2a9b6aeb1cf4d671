/** Instances lose the registry, but their callers do not. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type { RequestListener } from 'node:http';
import { createServer } from 'node:net';
import { describe, type TestContext, test } from 'node:test';
import type { DiscoverOptions, ServiceView } from '@muster/sdk';
import { temporaryDirectory } from '../../../support/at-exit.ts';
import { MUSTERD } from '../../../support/programs.ts';
import { sampleCases, stressTest } from '../../../support/stress.ts';
import { until } from '../../../support/until.ts';
import { count, keysOf, kill, portOf, rig, vanish } from '../../../system/calls/outages/rig.ts';

const untilKept = (view: ServiceView, size: number) =>
  until(() => view.explain().instances.filter(({ why }) => /kept as a suspect/.test(why)).length === size);

/** Starts `size` instances, of which the first `lost` expire behind a cut relay. */
async function cutOff(t: TestContext, lost: number, size: number, filter?: DiscoverOptions) {
  const world = await rig(t);
  const ids = Array.from({ length: size }, (_, i) => `i${i}`);
  const instances = await Promise.all(
    ids.map((id, i) =>
      world.instance(id, { version: '1.0.0', ...(i < lost && { by: world.relayed, ttl: '2s' }) }),
    ),
  );
  const caller = world.client();
  const view = await caller.services.discover('orders', filter);
  await caller.fetch('http://orders.muster/');
  world.cut();
  await until(() => view.all.length === size - lost);
  return { ...world, ids, instances, caller, view };
}

describe('when instances expire but keep serving', { concurrency: 4 }, () => {
  for (const [lost, size] of sampleCases([
    [3, 3],
    [1, 1],
    [2, 2],
    [9, 10],
  ] as const)) {
    test(`${lost} of ${size} keep their share of the calls`, async (t) => {
      const { caller, view, ids, warnings, heal } = await cutOff(t, lost, size);
      await untilKept(view, lost);
      await until(
        () => warnings.filter((line) => /most instances of orders have expired/.test(line)).length === 2,
      );
      assert.deepEqual(keysOf(await count(600, () => caller.fetch('http://orders.muster/'), 10)), ids);
      assert.equal(new Set(Array.from({ length: 500 }, () => view.pick().id)).size, size);
      heal();
      await until(() => view.explain().instances.every(({ why }) => !/expired/.test(why)));
    });
  }

  test('a minority is called only when the registered ones fail', async (t) => {
    const { view, instances } = await cutOff(t, 1, 3);
    assert.deepEqual(keysOf(await count(200, () => view.fetch('/'), 10)), ['i1', 'i2']);
    for (const { server } of instances.slice(1)) kill(server);
    assert.deepEqual(await count(20, () => view.fetch('/')), { i0: 20 });
  });

  test('those that stop are dropped', async (t) => {
    const { view, instances } = await cutOff(t, 2, 2);
    await untilKept(view, 2);
    for (const { server } of instances) kill(server);
    await assert.rejects(view.fetch('/'));
    await assert.rejects(view.fetch('/'), { code: 'NO_INSTANCE' });
  });

  stressTest('dead ones behind forwarders are dropped, although they are the majority', async (t) => {
    const { rest, instance, client } = await rig(t);
    await instance('well');
    const view = await client().services.discover('orders');
    let expired = 0;
    view.on('change', ({ removed }) => (expired += removed.length));
    for (const id of ['a', 'b']) {
      const forwarder = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
      t.after(() => void forwarder.close());
      await once(forwarder, 'listening');
      await rest('PUT', id, { url: `http://127.0.0.1:${portOf(forwarder)}`, ttl: 2 });
    }
    await until(() => expired === 2);
    assert.deepEqual(await count(100, () => view.fetch('/', { method: 'POST', body: 'x' })), { well: 100 });
    await until(() => view.explain().instances.length === 1);
  });

  test('one that drains without the registry gets no more calls, although it listens', async (t) => {
    const { view, instances } = await cutOff(t, 2, 2);
    await untilKept(view, 2);
    await instances[0]?.registration.drain();
    assert.deepEqual(await count(50, () => view.fetch('/', { method: 'POST', body: 'x' })), { i1: 50 });
  });

  for (const [what, document, filter] of [
    ['in maintenance', { status: 'maintenance' }, undefined],
    ['outside the filter of the view', { version: '2.0.0' }, { version: '^1' }],
  ] as const) {
    stressTest(`a new instance at the same URL replaces one, also ${what}`, async (t) => {
      const { view, instances, rest } = await cutOff(t, 1, 1, filter);
      await untilKept(view, 1);
      await rest('PUT', 'successor', { url: `http://127.0.0.1:${instances[0]?.port}`, ...document });
      await untilKept(view, 0);
      await assert.rejects(view.fetch('/'), { code: 'NO_INSTANCE' });
    });
  }
});

describe("a stranger at an expired instance's port gets no call", { concurrency: true }, () => {
  const answerAsStranger: RequestListener = (_, response) => response.end('a stranger');

  test('if it has come before the expiry', async (t) => {
    const { rest, listen, client } = await rig(t);
    const view = await client().services.discover('orders');
    const expired = new Promise((resolve) => view.on('change', ({ removed }) => removed[0] && resolve(0)));
    await rest('PUT', 'a', { url: `http://127.0.0.1:${portOf(await listen(answerAsStranger))}`, ttl: 2 });
    await expired;
    await assert.rejects(view.fetch('/'), { code: 'NO_INSTANCE' });
    assert.throws(() => view.pick(), { code: 'NO_INSTANCE' });
  });

  test('if it comes while the instance is kept', async (t) => {
    const { view, instances, listen } = await cutOff(t, 2, 2);
    const { server, port } = instances[0] ?? assert.fail();
    await untilKept(view, 2);
    await vanish(server);
    await listen(answerAsStranger, port);
    await untilKept(view, 1);
    assert.deepEqual(await count(50, () => view.fetch('/'), 5), { i1: 50 });
  });

  test('if the registry was wiped, once the lease would have ended', async (t) => {
    const { rest, listen, client, member, startEmpty } = await rig(t);
    const view = await client().services.discover('orders');
    await rest('PUT', 'a', { url: `http://127.0.0.1:${portOf(await listen(answerAsStranger))}`, ttl: 3 });
    await until(() => view.all.length === 1);
    await member.stop('SIGKILL');
    await startEmpty();
    await until(() => view.explain().instances.length === 0);
  });
});

test('a program under `musterd run` keeps its calls without the registry, until it ends', async (t) => {
  const { client, relayUrl, cut } = await rig(t);
  const program = `require('node:http').createServer((_, response) => response.end(String(process.pid))).listen(process.env.PORT, '127.0.0.1')`;
  const args = [MUSTERD, 'run', 'orders', '--ttl=2s', '--', process.execPath, '-e', program];
  const env = { ...process.env, MUSTER_ENDPOINTS: relayUrl };
  const run = spawn(process.execPath, args, { env, cwd: temporaryDirectory('run'), stdio: 'ignore' });
  t.after(() => run.kill('SIGKILL'));
  const view = await client().services.discover('orders');
  await until(() => view.instances.length === 1);
  const pid = await (await view.fetch('/')).text();

  cut();
  await until(async () => {
    assert.equal(await (await view.fetch('/')).text(), pid);
    return view.all.length === 0;
  });
  await untilKept(view, 1);
  assert.deepEqual(await count(20, () => view.fetch('/')), { [pid]: 20 });

  process.kill(Number(pid), 'SIGKILL');
  await untilKept(view, 0);
});

test('a call waits for the only instance, which has expired because it computes', async (t) => {
  const { member, client } = await rig(t);
  // Reading its input blocks the process until the test lets it go on.
  const program = `
    import { readSync } from 'node:fs';
    import { createServer } from 'node:http';
    import { connect } from '@muster/sdk';
    const server = createServer(({ url }, response) => {
      if (url === '/compute') readSync(0, Buffer.alloc(1));
      response.end(url);
    }).listen(0, '127.0.0.1');
    await connect({ endpoints: '${member.clientUrl}' }).services.register({ name: 'orders', server, ttl: '2s' });`;
  const child = spawn(process.execPath, ['--input-type=module', '-e', program], { cwd: import.meta.dirname });
  t.after(() => child.kill('SIGKILL'));
  const view = await client().services.discover('orders');
  await until(() => view.all.length === 1);

  const first = count(1, () => view.fetch('/compute'));
  await until(() => /does not answer/.test(view.explain().instances[0]?.why ?? ''));
  assert.throws(() => view.pick(), { code: 'NO_INSTANCE' });
  const second = count(1, () => view.fetch('/other', { method: 'POST' }));
  child.stdin.write('.');
  assert.deepEqual(await Promise.all([first, second]), [{ '/compute': 1 }, { '/other': 1 }]);
});

test('calls go on when the registry comes back empty', async (t) => {
  const { rest, listen, client, member, startEmpty } = await rig(t);
  for (const id of ['a', 'b']) {
    const server = await listen((_, response) => response.end(id));
    await rest('PUT', id, { url: `http://127.0.0.1:${portOf(server)}` });
  }
  const view = await client().services.discover('orders');
  await member.stop('SIGKILL');
  await startEmpty();
  await untilKept(view, 2);
  assert.deepEqual(keysOf(await count(200, () => view.fetch('/'), 10)), ['a', 'b']);
});

test('the only instance gets no call after it has been deregistered, or has died and expired', async (t) => {
  const { rest, listen, client } = await rig(t);
  const server = await listen((_, response) => response.end());
  const url = `http://127.0.0.1:${portOf(server)}`;
  const view = await client().services.discover('orders');
  await rest('PUT', 'a', { url });
  await until(() => view.all.length === 1);
  await rest('DELETE', 'a');
  await until(() => view.all.length === 0);
  assert.throws(() => view.pick(), { code: 'NO_INSTANCE' });
  kill(server);
  const removed = new Promise((resolve) => view.on('change', (diff) => diff.removed[0] && resolve(diff)));
  await rest('PUT', 'b', { url, ttl: 2 });
  await removed;
  await until(() => view.explain().instances.length === 0);
});

test('a dead instance is not kept because an unregistered program has taken its port', async (t) => {
  const { rest, listen, client } = await rig(t);
  const server = await listen((_, response) => response.end());
  const port = portOf(server);
  kill(server);
  await rest('PUT', 'a', { url: `http://127.0.0.1:${port}`, ttl: 3 });
  const view = await client().services.discover('orders');
  const abandoned = new AbortController();
  const waiting = assert.rejects(view.fetch('/', { signal: abandoned.signal }), { name: 'AbortError' });
  await until(() => /not at its address/.test(view.explain().instances[0]?.why ?? ''));
  abandoned.abort();
  await waiting;
  await listen((_, response) => response.end('another service'), port);
  await until(() => view.all.length === 0);
  await assert.rejects(view.fetch('/'), { code: 'NO_INSTANCE' });
});

stressTest('a dead instance is not kept when another service has registered its address', async (t) => {
  const { rest, listen, client } = await rig(t);
  const port = portOf(await listen((_, response) => response.end('billing')));
  await rest('PUT', 'a', { url: `http://127.0.0.1:${port}/api`, ttl: 4 });
  const muster = client();
  const view = await muster.services.discover('orders');
  await muster.services.register({ name: 'billing', url: `http://localhost:${port}`, shutdown: false });
  await until(() => view.all.length === 0 && view.explain().instances.length === 0);
  await assert.rejects(view.fetch('/'), { code: 'NO_INSTANCE' });
});

stressTest('expired instances become a last resort once as many are registered', async (t) => {
  const { view, instance } = await cutOff(t, 1, 1);
  await untilKept(view, 1);
  await instance('successor');
  await untilKept(view, 0);
  assert.deepEqual(await count(50, () => view.fetch('/'), 5), { successor: 50 });
});

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import { describe, type TestContext, test } from 'node:test';
import { promisify } from 'node:util';
import type { Diff, ServiceView } from '@muster/sdk';
import { type Muster, startMuster } from '../../../apps/musterd/src/test-kit/index.ts';

const O1 = { url: 'http://127.0.0.1:9001/' };

async function started(t: TestContext): Promise<Muster> {
  const muster = await startMuster();
  t.after(() => muster.close());
  return muster;
}

const nextChange = (view: ServiceView) => new Promise<Diff>((resolve) => view.on('change', resolve));
const idsOf = (view: ServiceView) => view.instances.map(({ id }) => id);

/** Rejects when nothing listens there. */
async function get(muster: Muster, path: string): Promise<{ status: number; text: string }> {
  const response = await fetch(`${muster.url}${path}`);
  return { status: response.status, text: await response.text() };
}

const refused = (error: Error) => (error.cause as NodeJS.ErrnoException).code === 'ECONNREFUSED';

describe('a registry for tests', () => {
  test('answers REST, sockets and gRPC on one port', async (t) => {
    const muster = await started(t);
    const watch = muster.client.watch('app/');
    await watch.ready;
    await fetch(`${muster.url}/v1/kv/app/greeting`, { method: 'PUT', body: 'hello' });
    for await (const change of watch) {
      if (change.type === 'put') {
        assert.equal(change.entry.value, 'hello');
        break;
      }
    }
    const session = connectHttp2(muster.url);
    const call = session.request({
      ':method': 'POST',
      ':path': '/grpc.health.v1.Health/Check',
      'content-type': 'application/grpc',
      te: 'trailers',
    });
    call.resume().end(Buffer.alloc(5));
    const [trailers] = await once(call, 'trailers');
    session.close();
    assert.equal(trailers['grpc-status'], '0');
  });

  test('shares nothing with another one', async (t) => {
    const [one, other] = await Promise.all([started(t), started(t)]);
    await one.client.kv.put('a', '1');
    assert.equal(await other.client.kv.get('a'), null);
  });

  test('has made-up instances, and ends their leases', async (t) => {
    const muster = await started(t);
    const view = await muster.client.services.discover('orders');
    const added = nextChange(view);
    await muster.register('orders/o1', O1);
    await added;
    assert.equal(view.instances[0]?.url, O1.url);
    const removed = nextChange(view);
    await muster.expire('orders/o1');
    assert.equal((await removed).removed[0]?.reason, 'expired');
    assert.deepEqual(idsOf(view), []);
  });

  test('a program that lives is back after its lease ended, and out while it counts as crashed', async (t) => {
    const muster = await started(t);
    const { services } = muster.client;
    const registration = await services.register({ name: 'orders', id: 'o1', ...O1, shutdown: false });
    const next = () => new Promise((resolve) => registration.on('state', ({ state }) => resolve(state)));
    const lost = next();
    await muster.advance('1m');
    assert.equal(await lost, 'lost');
    await registration.update({ weight: 2 });

    const view = await services.discover('orders');
    const gone = nextChange(view);
    await muster.expire('orders/o1');
    await gone;
    const answer = await fetch(`${muster.url}/v1/services/orders/instances/o1`, {
      method: 'PUT',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(O1),
    });
    assert.match(await answer.text(), /the test had orders\/o1 crash: it is out until muster\.heal\(\)/);
    assert.deepEqual(idsOf(view), []);
    const back = nextChange(view);
    await muster.heal();
    await back;
    assert.deepEqual(idsOf(view), ['o1']);
  });

  test('says which instances there are when it is asked for another', async (t) => {
    const muster = await started(t);
    await assert.rejects(muster.expire('orders/o1'), {
      message: 'expire: no instance orders/o1; none is registered',
    });
    await muster.register('orders/o1', O1);
    await muster.register('green/orders/o2', O1);
    await assert.rejects(muster.expire('orders/o2'), {
      message: 'expire: no instance orders/o2; registered are orders/o1, green/orders/o2',
    });
    await muster.expire('green/orders/o2');
    await assert.rejects(muster.register('o1', O1), /expected the names of a service and an instance/);
    await assert.rejects(muster.advance('soon' as '1s'), /expected a time with its unit, .*"soon"/);
    await assert.rejects(muster.advance(600 as 0), /advance: expected a time with its unit, .*got 600/);
    await assert.rejects(muster.register('orders/o1', { ...O1, ttl: 600 as 0 }), /ttl: expected a time with/);
  });

  test('lets time pass for leases, in steps too', async (t) => {
    const muster = await started(t);
    await muster.register('orders/o1', { ...O1, ttl: '30s' });
    await muster.register('orders/o2', { ...O1, ttl: '90s' });
    const instances = async () => idsOf(await muster.client.services.discover('orders'));
    await muster.advance('20s');
    assert.deepEqual(await instances(), ['o1', 'o2']);
    await muster.advance('20000ms');
    assert.deepEqual(await instances(), ['o2']);
    await muster.advance('1m');
    assert.deepEqual(await instances(), []);
  });

  test('is out of reach until it is healed, and goes on meanwhile', async (t) => {
    const muster = await started(t);
    await muster.register('orders/o1', O1);
    const view = await muster.client.services.discover('orders');
    const stale = new Promise((resolve) => view.on('stale', resolve));
    await muster.cut();
    await stale;
    await assert.rejects(get(muster, '/health'), refused);
    await muster.expire('orders/o1');
    assert.deepEqual(idsOf(view), ['o1']);
    const repaired = nextChange(view);
    await muster.heal();
    await repaired;
    assert.deepEqual(idsOf(view), []);
    assert.equal((await get(muster, '/health')).status, 200);
  });

  test('forgets its history', async (t) => {
    const muster = await started(t);
    const { revision } = await muster.client.kv.put('a', '1');
    await muster.client.kv.put('a', '2');
    const before = () => get(muster, `/v1/kv/a?at=${revision}`);
    assert.equal((await before()).text, '1');
    await muster.compact();
    await muster.compact();
    assert.equal((await before()).status, 410);
    assert.equal((await muster.client.kv.get('a'))?.value, '2');
  });

  test('starts again with its data on the same port', async (t) => {
    const muster = await started(t);
    await muster.client.kv.put('a', '1');
    await muster.register('orders/o1', O1);
    for (let i = 0; i < 2; i++) {
      await muster.restart();
      assert.equal((await get(muster, '/v1/kv/a')).text, '1');
    }
    await muster.expire('orders/o1');
  });

  test('can be closed while it is cut off, and is asked one thing after the other', async () => {
    const muster = await startMuster();
    await muster.client.services.register({ name: 'orders', ...O1 });
    await Promise.all([muster.cut(), muster.heal(), muster.restart(), muster.compact(), muster.cut()]);
    await assert.rejects(get(muster, '/health'), refused);
    await muster.close();
  });

  test('is not there after it was closed', async () => {
    const muster = await startMuster();
    await muster.client.services.register({ name: 'orders', ...O1 });
    await Promise.all([muster.close(), muster.close()]);
    await assert.rejects(get(muster, '/health'), refused);
    await assert.rejects(muster.compact(), { message: 'compact: this registry is closed' });
  });

  test('goes on under fake timers', async (t) => {
    t.mock.timers.enable({ apis: ['setTimeout', 'setInterval', 'setImmediate', 'Date'] });
    const muster = await startMuster();
    await muster.register('orders/o1', O1);
    await muster.expire('orders/o1');
    await muster.close();
  });

  test('keeps no process alive that forgot to close it', async () => {
    const kit = new URL('../../../apps/musterd/src/test-kit/index.ts', import.meta.url).href;
    const program = `import { startMuster } from '${kit}'; await (await startMuster()).client.kv.put('a', '1');`;
    await promisify(execFile)(process.execPath, ['--input-type=module', '-e', program], { timeout: 30_000 });
  });
});

describe('a stand-in', () => {
  const call = async (muster: Muster, init?: RequestInit) =>
    (await muster.client.fetch('http://orders.muster/a?b', init)).text();

  test('gets the whole request, at once even from a client that has just missed the service', async (t) => {
    const muster = await started(t);
    await assert.rejects(call(muster), { code: 'NO_INSTANCE' });
    await muster.standIn('orders', async (request) => {
      const copy = new Request(request);
      return new Response(`${copy.method} ${new URL(copy.url).search} ${await copy.text()}`);
    });
    assert.equal(await call(muster, { method: 'POST', body: 'hello' }), 'POST ?b hello');
    await muster.standIn('orders', () => new Response('replaced'));
    assert.equal(await call(muster), 'replaced');
  });

  test('reports a handler that throws or returns no response', async (t) => {
    const muster = await started(t);
    const logged = t.mock.method(console, 'error', () => {});
    await muster.standIn('orders', () => assert.fail('unexpected'));
    assert.match(await call(muster), /orders\/stand-in failed at GET \/a: .*unexpected/);
    await muster.standIn('orders', () => ({ id: 7 }) as never);
    assert.match(await call(muster), /expected the handler to return a Response/);
    assert.equal(logged.mock.callCount(), 2);
  });

  test('stops when it expires and when the kit closes, even with a request in flight', async (t) => {
    const muster = await started(t);
    const reached = Promise.withResolvers<void>();
    await muster.standIn('orders/o1', () => new Response());
    await muster.standIn('orders/o2', () => new Promise(() => reached.resolve()));
    const { instances } = await muster.client.services.discover('orders');
    const [o1 = '', o2 = ''] = instances.map(({ url }) => url);
    await muster.expire('orders/o1');
    await assert.rejects(fetch(o1), refused);
    const cut = assert.rejects(fetch(o2));
    await reached.promise;
    await muster.close();
    await cut;
    await assert.rejects(fetch(o2), refused);
  });
});

/** Real servers that hang or crash, called on a clock that the test moves. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { type TestContext, test } from 'node:test';
import { Prng } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import { createFixedSource } from '@muster/services/testing';
import { ServicePool } from './index.ts';

async function listen(t: TestContext, listener: RequestListener) {
  const server = createServer(listener).listen(0, '127.0.0.1');
  const kill = () => server.close().closeAllConnections();
  t.after(kill);
  await once(server, 'listening');
  return { kill, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
}

/** The instance that hangs is alone in the caller's zone, so that it would get all calls. */
async function startHung(t: TestContext, headers: Record<string, string>) {
  const hung = await listen(t, (_, response) => response.writeHead(201, headers).flushHeaders());
  const well = await listen(t, (_, response) => response.end());
  const clock = new ManualClock();
  const source = createFixedSource('orders', [
    { id: 'hung', url: hung.url, zone: 'home' },
    { id: 'well', url: well.url },
  ]);
  const pool = new ServicePool('orders', source, { clock, prng: new Prng(1), zone: 'home' });
  t.after(() => pool.close());
  /** Makes 100 calls, each of which a timer aborts after a second, and counts those that reach the instance that hangs. */
  return async (everyMs: number, hasAffinity = false) => {
    const keys = Array.from({ length: 100 }, (_, i) => `${i}`);
    const affinity = hasAffinity ? keys.find((key) => pool.pick({ affinity: key }).id === 'hung') : undefined;
    let count = 0;
    for (let i = 0; i < 100; i++) {
      const controller = new AbortController();
      const options = { method: 'GET', path: '/', signal: controller.signal, affinity };
      const { statusCode, body } = await pool.request(options);
      const read = body.text().catch(() => {});
      if (statusCode === 201) count++;
      else await read;
      clock.schedule(1_000, () => controller.abort());
      clock.advance(statusCode === 201 ? everyMs : 10);
      await new Promise(setImmediate);
    }
    return count;
  };
}

for (const [body, headers] of Object.entries({ chunked: {}, sized: { 'content-length': '9' } })) {
  for (const [calls, everyMs, hasAffinity] of [
    ['one after another', 1_000, false],
    ['for a key that it owns', 1_000, true],
    ['that overlap', 50, false],
  ] as const) {
    test(`an instance that hangs before a ${body} body gets few calls ${calls}`, async (t) => {
      const count = await (await startHung(t, headers))(everyMs, hasAffinity);
      assert.ok(count >= 1 && count <= 10, `${count} calls`);
    });
  }
}

for (const type of ['text/event-stream', 'application/grpc'])
  for (const hasAffinity of [false, true])
    test(`an instance that hangs after the headers of ${type} gets few calls, ${hasAffinity ? 'with' : 'without'} a key`, async (t) => {
      const count = await (await startHung(t, { 'content-type': type }))(1_000, hasAffinity);
      assert.ok(count >= 1 && count <= 10, `${count} calls`);
    });

/** Starts three instances, or those of `indexes`, which answer as `handle` says. */
async function startThree(
  t: TestContext,
  handle: (index: number, path: string) => 'answer' | 'cut' | 'crash',
  indexes = [0, 1, 2],
) {
  const alive = new Set(indexes);
  const servers = await Promise.all(
    [...alive].map(async (index) => {
      const server = await listen(t, ({ url = '' }, response) => {
        const action = handle(index, url);
        if (action === 'answer') response.end();
        else if (action === 'cut') response.destroy();
        else if (alive.delete(index)) server.kill();
      });
      return server;
    }),
  );
  const source = createFixedSource(
    'orders',
    servers.map(({ url }, i) => ({ id: `${i}`, url })),
  );
  const pool = new ServicePool('orders', source, { prng: new Prng(1) });
  t.after(() => pool.close());
  const get = (path: string, affinity?: string) =>
    pool.request({ method: 'GET', path, ...{ affinity } }).then(({ body }) => body.text());
  return { alive, servers, get };
}

test('a request that crashes its server leaves one of three instances', async (t) => {
  const { alive, get } = await startThree(t, (_, path) => (path === '/crash' ? 'crash' : 'answer'));
  await assert.rejects(get('/crash'), { code: 'UND_ERR_SOCKET' });
  assert.equal(alive.size, 1);
  await get('/');
});

test('a request that crashes its server is not repeated at the last instance', async (t) => {
  const { alive, get } = await startThree(t, (_, path) => (path === '/?a=%' ? 'crash' : 'answer'), [0, 1]);
  await get('/?a=1');
  await assert.rejects(get('/?a=%'));
  assert.equal(alive.size, 1);
  await get('/');
});

test('a request that has been answered before is repeated at the last instance', async (t) => {
  let count = 0;
  const { alive, get } = await startThree(t, () => (++count === 2 ? 'crash' : 'answer'), [0, 1]);
  await get('/');
  await get('/');
  assert.deepEqual([alive.size, count], [1, 3]);
});

test('a request whose server has only hung up is repeated at the last instance', async (t) => {
  const receivers: number[] = [];
  const { get } = await startThree(t, (index) => (receivers.push(index) === 1 ? 'cut' : 'answer'), [0, 1]);
  await get('/');
  assert.deepEqual(receivers, receivers[0] === 0 ? [0, 1] : [1, 0]);
});

test('requests go past two instances that are known to break connections', async (t) => {
  const { get } = await startThree(t, (index) => (index < 2 ? 'cut' : 'answer'));
  let failures = 0;
  for (let i = 0; i < 30; i++) await get('/', `${i}`).catch(() => failures++);
  assert.ok(failures <= 1, `${failures} failures`);
});

test('requests go past two instances that have died at once, with idle connections', async (t) => {
  const { servers, get } = await startThree(t, () => 'answer');
  const getMany = (count: number) => Promise.all(Array.from({ length: count }, (_, i) => get('/', `${i}`)));
  await getMany(60);
  await new Promise(setImmediate);
  for (const { kill } of servers.slice(1)) kill();
  await getMany(15);
});

for (const [what, id] of [
  ['a successor', 'new'],
  ['a successor with the same id', 'old'],
  ['nobody', undefined],
] as const) {
  test(`a call that has run out of instances waits for a refresh, which finds ${what}`, async (t) => {
    const { url } = await listen(t, (request, response) => request.pipe(response));
    const source = createFixedSource('orders', [{ id: 'old', url: 'http://127.0.0.1:1' }]);
    const refresh = t.mock.fn((done: () => void) => {
      setImmediate(() =>
        id ? source.apply({ added: createFixedSource('orders', [{ id, url }]).all }) : done(),
      );
      return true;
    });
    const pool = new ServicePool('orders', source, { clock: new ManualClock(), refresh });
    t.after(() => pool.close());
    const post = () =>
      pool.request({ method: 'POST', path: '/', body: 'tea' }).then(
        ({ body }) => body.text(),
        ({ code }) => code,
      );
    for (let i = 0; i < 3; i++) assert.equal(await post(), id ? 'tea' : 'ECONNREFUSED');
    assert.equal(refresh.mock.callCount(), 1);
  });
}

test('a session outlasts a bad request, but leaves an issuer that hangs', async (t) => {
  const clock = new ManualClock();
  let hung = '';
  let controller = new AbortController();
  const start = async (id: string) => {
    const { url } = await listen(t, (request, response) => {
      if (id === hung) controller.abort(new DOMException('too late', 'TimeoutError'));
      else response.writeHead(request.url === '/bad' ? 500 : 200, { session: 'secret' }).end(id);
    });
    return { id, url };
  };
  const source = createFixedSource('orders', [await start('a'), await start('b')]);
  const pool = new ServicePool('orders', source, { clock, prng: new Prng(1) });
  t.after(() => pool.close());
  pool.setRouting({ routes: [], lanes: [], affinity: { header: 'session' } });
  const ask = async (session = '', path = '/') => {
    clock.advance(100);
    const { signal } = (controller = new AbortController());
    const { headers, body } = await pool.request({ method: 'POST', path, headers: { session }, signal });
    return { id: await body.text(), session: String(headers.session) };
  };
  const { id, session } = await ask();
  for (let i = 0; i < 10; i++) await ask(session, '/bad').then(() => ask());
  assert.equal((await ask(session)).id, id);
  hung = id;
  for (let i = 0; i < 10; i++) for (const given of [session, '']) await ask(given).catch(() => {});
  assert.notEqual((await ask(session)).id, id);
});

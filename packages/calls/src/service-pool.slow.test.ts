/** A balancing proxy, built from this package and a fixed list. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type RequestListener, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { longTimers, Prng } from '@muster/base';
import type { Subset } from '@muster/services';
import { createFixedSource } from '@muster/services/testing';
import { DispatcherCall } from './attempt/dispatcher-call.ts';
import { TrafficMeter } from './attempt/traffic-meter.ts';
import { type Route, ServicePool } from './index.ts';

const STABLE: Subset = { name: 'stable', includes: ({ version }) => version === '1' };
const CANARY: Subset = { name: 'canary', includes: ({ version }) => version === '2' };
const BETA = { headers: { 'X-Beta': '1' } };

const byRequest: Route = (request) => {
  if (request.path === '/any') return undefined;
  const isBeta =
    request.getHeader('x-beta') === '1' || request.method === 'DELETE' || request.path.startsWith('/beta/');
  return isBeta ? CANARY : STABLE;
};

async function listen(t: TestContext, listener: RequestListener) {
  const server = createServer(listener).listen(0, '127.0.0.1');
  t.after(() => kill(server));
  await once(server, 'listening');
  return { server, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
}

const kill = (server: Server | undefined) => server?.close().closeAllConnections();

/** The instances `a1` and `b1` have version 1, and `a2` and `b2` version 2. Each responds with its id and the request's body. */
async function startProxy(t: TestContext, route = byRequest) {
  const received: string[] = [];
  const instances = await Promise.all(
    ['a1', 'b1', 'a2', 'b2'].map(async (id) => {
      const listening = await listen(t, async (request, response) => {
        received.push(id);
        if (request.url === '/reset') request.socket.destroy();
        else response.end(id + (await text(request)));
      });
      return { id, version: id.slice(1), ...listening };
    }),
  );
  const source = createFixedSource(
    'orders',
    instances.map(({ server: _, ...instance }) => instance),
  );
  // With a real clock, a busy machine could make an instance look slow.
  const clock = { ...longTimers<NodeJS.Timeout>(setTimeout, clearTimeout), nowMs: () => 1, wallMs: Date.now };
  const pool = new ServicePool('orders', source, { route, clock, prng: new Prng(1) });
  t.after(() => pool.close());
  const proxy = await listen(t, (request, response) => {
    const { method = 'GET', url: path = '/', headers } = request;
    const body = method === 'POST' ? request : null;
    pool
      .stream({ method, path, headers, body }, (head) => response.writeHead(head.statusCode, head.headers))
      .catch((error) => response.writeHead(502).end(error.code));
  });
  /** Returns the different responses to so many requests that all of a subset's instances get one. */
  const ask = async (path: string, init?: RequestInit) => {
    const texts = Array.from({ length: 24 }, async () => (await fetch(proxy.url + path, init)).text());
    return [...new Set(await Promise.all(texts))].sort();
  };
  const stop = (id: string) => kill(instances.find((one) => one.id === id)?.server);
  return { pool, source, ask, stop, received };
}

test("a proxy balances within the subset that its route chooses by a request's headers, path or method", async (t) => {
  const { ask } = await startProxy(t);
  assert.deepEqual(await ask('/'), ['a1', 'b1']);
  assert.deepEqual(await ask('/', BETA), ['a2', 'b2']);
  assert.deepEqual(await ask('/beta/7'), ['a2', 'b2']);
  assert.deepEqual(await ask('/', { method: 'DELETE' }), ['a2', 'b2']);
  assert.deepEqual(await ask('/any'), ['a1', 'a2', 'b1', 'b2']);
});

test('a request goes past a dead instance with its body, and the ejection counts in other routes too', async (t) => {
  const { pool, ask, stop } = await startProxy(t);
  stop('a2');
  assert.deepEqual(await ask('/', { ...BETA, method: 'POST', body: ' tea' }), ['b2 tea']);
  assert.deepEqual(
    pool.explain().instances.map(({ why, inFlight }) => [why.replace(/, for.*/, ''), inFlight]),
    [
      ['serving', 0],
      ['left out after it was not at its address', 0],
      ['serving', 0],
      ['serving', 0],
    ],
  );
  pool.dispatch({ method: 'GET', path: '/any' }, { onRequestStart() {}, onResponseError() {} });
  assert.deepEqual(
    pool.explain().instances.map(({ called }) => called),
    [true, false, true, true],
  );
});

test('no retry leaves the route, whether or not the request was sent', async (t) => {
  const { ask, stop, received } = await startProxy(t);
  assert.deepEqual(await ask('/reset', BETA), ['UND_ERR_SOCKET']);
  assert.equal(received.length, 48, 'each request has tried both instances');
  stop('a2');
  stop('b2');
  assert.deepEqual(await ask('/', BETA), ['ECONNREFUSED']);
  assert.deepEqual([...new Set(received)].sort(), ['a2', 'b2']);
});

test('a subset follows the source, and an empty one fails with a reason', async (t) => {
  const { pool, source, ask } = await startProxy(t);
  assert.deepEqual(await ask('/', BETA), ['a2', 'b2']);
  source.apply({ changed: source.all.map((one) => ({ after: { ...one, version: '1' } })) });
  assert.deepEqual(await ask('/'), ['a1', 'a2', 'b1', 'b2']);
  await assert.rejects(pool.request({ method: 'GET', path: '/beta/' }), {
    code: 'NO_INSTANCE',
    message: /a1: outside the route to canary/,
  });
});

test('fetch and pick() go through the route too', async (t) => {
  const { pool } = await startProxy(t);
  for (let i = 0; i < 20; i++) {
    const response = await fetch('http://orders/', { ...BETA, dispatcher: pool } as RequestInit);
    assert.match(await response.text(), /2$/);
    assert.equal(pool.pick({ affinity: `key ${i}` }).version, '1');
  }
});

test('the members of a subset are not worked out again for each request', async (t) => {
  const includes = t.mock.fn(STABLE.includes);
  const subset = { ...STABLE, includes };
  await (await startProxy(t, () => subset)).ask('/');
  assert.equal(includes.mock.callCount(), 4);
});

test('a route that throws fails only its call', async (t) => {
  const { pool, ask } = await startProxy(t, ({ path }) =>
    path === '/' ? STABLE : assert.fail('no such route'),
  );
  await assert.rejects(pool.request({ method: 'GET', path: '/x' }), /no such route/);
  assert.deepEqual(await ask('/'), ['a1', 'b1']);
});

test('a handler that throws at the end of a response ends its request once', async (t) => {
  const { pool } = await startProxy(t);
  const error = await new Promise((onResponseError) => {
    const onResponseEnd = () => assert.fail('of the handler');
    pool.dispatch(
      { method: 'GET', path: '/' },
      { onRequestStart() {}, onResponseEnd, onResponseError: (_, one) => onResponseError(one) },
    );
  });
  assert.match(String(error), /of the handler/);
  assert.deepEqual(
    pool.explain().instances.map(({ inFlight }) => inFlight),
    [0, 0, 0, 0],
  );
});

test('the span and the meter agree on whether an abort is a timeout', async (t) => {
  let nowMs = 1;
  let onHang = () => {};
  const { url } = await listen(t, ({ url }, response) => (url === '/?hang' ? onHang() : response.end()));
  const clock = {
    ...longTimers<NodeJS.Timeout>(setTimeout, clearTimeout),
    nowMs: () => nowMs,
    wallMs: Date.now,
  };
  const meter = new TrafficMeter('orders', () => {});
  const pool = new ServicePool('orders', createFixedSource('orders', [{ url }]), { clock, meter });
  t.after(() => pool.close());
  await (await pool.request({ method: 'GET', path: '/' })).body.dump();
  meter.take();
  for (const [status, waitMs] of Object.entries({ cancelled: 10, timeout: 1000 })) {
    const ended = Promise.withResolvers();
    const onRequestStart = (controller: { abort(reason: Error): void }) => {
      onHang = () => {
        nowMs += waitMs;
        controller.abort(new Error('aborted'));
      };
    };
    const call = new DispatcherCall({ method: 'GET', path: '/?hang' }, { onRequestStart });
    call.span = {
      headers: {},
      tried() {},
      goesTo() {},
      attemptFailed() {},
      answered() {},
      end: ended.resolve,
      suppress: (dispatch) => dispatch(),
    };
    pool.start(call);
    assert.equal((await ended.promise) !== undefined, status === 'timeout');
    assert.deepEqual(meter.take()[0]?.statuses, { [status]: 1 });
  }
});

test('a retry after close keeps no share of the connections that other pools use', async (t) => {
  const broken = await listen(t, (request) => request.socket.destroy());
  const { server, url } = await listen(t, (_, response) => response.end());
  server.keepAliveTimeout = 600_000;
  const route: Route = () => ({ ...STABLE, fallback: CANARY });
  const instances = [
    { url: broken.url, version: '1' },
    { url, version: '2' },
  ];
  const other = new ServicePool('orders', createFixedSource('orders', [{ url }]));
  const connected = once(server, 'connection');
  await (await other.request({ method: 'GET', path: '/' })).body.dump();
  const closed = new ServicePool('orders', createFixedSource('orders', instances), { route });
  const retried = closed.request({ method: 'GET', path: '/' });
  await closed.close();
  await (await retried).body.dump();
  const ended = once((await connected)[0], 'close');
  await other.close();
  await ended;
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@muster/base/testing';
import type { KnownInstance } from '@muster/services';
import { createFixedSource } from '@muster/services/testing';
import { type CallHandler, RequestController, ServicePool } from '../index.ts';

const { url: _url, ...ANNOUNCED } = createFixedSource('orders', [{ url: '', id: 'a', status: 'starting' }])
  .all[0] as KnownInstance;

/** Every instance refuses connections. */
function createPool(...statuses: KnownInstance['status'][]) {
  const clock = new ManualClock();
  const seen = { attempts: 0, errors: [] as string[] };
  const refusal = Object.assign(new Error('refused'), { code: 'ECONNREFUSED' });
  const dispatch = (_: unknown, handler: unknown) => {
    seen.attempts++;
    clock.schedule(1, () => new RequestController(handler as CallHandler).reportError(refusal));
    return true;
  };
  const source = createFixedSource(
    'orders',
    statuses.map((status) => ({ url: 'http://a', status })),
  );
  const pool = new ServicePool('orders', source, {
    clock,
    waits: true,
    openPool: () => ({ dispatch, close() {} }),
  });
  /** Makes calls, and returns the errors that are reported within `ms`. */
  const call = async (count: number, ms: number, options = {}) => {
    for (let i = 0; i < count; i++)
      pool.dispatch(
        { method: 'POST', path: '/', ...options },
        { onResponseError: (_, { message }) => seen.errors.push(message) },
      );
    clock.advance(ms);
    await undefined;
    return seen.errors.splice(0);
  };
  const list = (fields: Partial<KnownInstance>) => source.apply({ added: [{ ...ANNOUNCED, ...fields }] });
  const removeAll = () =>
    source.apply({ removed: source.all.map((instance) => ({ instance, reason: 'deregistered' })) });
  return { pool, source, seen, call, list, removeAll };
}

test('waiting calls share their attempts, and calls to a service that stays dead stop waiting', async () => {
  const { seen, call } = createPool('up');
  assert.deepEqual(await call(50, 4_900), []);
  assert.deepEqual(await call(0, 200), Array(50).fill('refused, after waiting 5000 ms for an instance'));
  assert.ok(seen.attempts <= 150, `${seen.attempts} attempts`);
  assert.deepEqual(await call(1, 6_000), ['refused']);
  assert.deepEqual(await call(1, 100), [], 'after a pause in the calls, the outage may be a new one');
});

test('no call waits for an unknown service, for maintenance, or for an instance that left long ago', async () => {
  assert.deepEqual(await createPool().call(1, 0), ['no instance of orders is registered']);
  const { source, call } = createPool('maintenance');
  assert.equal((await call(1, 0)).length, 1);
  source.apply({ removed: source.all.map((instance) => ({ instance, reason: 'deregistered' })) });
  assert.match(String(await call(1, 5_000)), /is registered, after waiting 5000 ms/);
  assert.equal((await call(1, 0)).length, 1);
});

test('calls wait for an instance that has just gone down, but not for one that stays down', async () => {
  const { source, call } = createPool('up');
  const markDown = () =>
    source.apply({ changed: source.all.map((before) => ({ after: { ...before, status: 'down' } })) });
  markDown();
  assert.match(String(await call(1, 5_000)), /its status is down\), after waiting 5000 ms/);
  markDown();
  assert.match(String(await call(1, 0)), /its status is down\)$/);
});

/** The only instance closes the connection under the first request, and then refuses connections. Its successor answers. */
function createCrashingPool(bytesRead: number) {
  const clock = new ManualClock();
  const source = createFixedSource('orders', [{ url: 'http://crashing', id: 'a' }]);
  const closed = Object.assign(new Error('closed'), { code: 'UND_ERR_SOCKET', socket: { bytesRead } });
  const refusal = Object.assign(new Error('refused'), { code: 'ECONNREFUSED' });
  const outcomes: string[] = [];
  let hasCrashed = false;
  const respond = (origin: string, controller: RequestController) => {
    if (origin === 'http://crashing' && hasCrashed) return controller.reportError(refusal);
    controller.reportStart();
    if (hasCrashed) return void outcomes.push('received by the successor');
    hasCrashed = true;
    controller.reportError(closed);
  };
  const openPool = (origin: string) => ({
    dispatch: (_: unknown, handler: unknown) => {
      clock.schedule(1, () => respond(origin, new RequestController(handler as CallHandler)));
      return true;
    },
    close() {},
  });
  const pool = new ServicePool('orders', source, { clock, waits: true, openPool });
  const [crashing] = source.all as [KnownInstance];

  /** Sends a request, lets the supervisor report the crash after `reportMs`, and returns what became of the request. */
  return async (method: string, reportMs: number) => {
    pool.dispatch({ method, path: '/' }, { onResponseError: (_, { message }) => outcomes.push(message) });
    clock.advance(reportMs);
    source.apply({ changed: [{ after: { ...crashing, status: 'down' } }] });
    clock.advance(1_000);
    source.apply({ added: [{ ...crashing, id: 'b', url: 'http://successor' }] });
    clock.advance(100);
    await undefined;
    return outcomes;
  };
}

for (const [connection, bytesRead] of Object.entries({ new: 0, reused: 100 }))
  for (const reportMs of [5, 200])
    test(`a GET on a ${connection} connection waits for the successor of the only instance, whose crash is known after ${reportMs} ms`, async () => {
      assert.deepEqual(await createCrashingPool(bytesRead)('GET', reportMs), ['received by the successor']);
      assert.deepEqual(await createCrashingPool(bytesRead)('POST', reportMs), ['closed']);
    });

test('calls wait a minute for an instance whose check never passes, and then fail at once', async () => {
  const { call, list } = createPool();
  list({ url: 'http://a', health: 'critical' });
  assert.deepEqual(await call(1, 59_000), []);
  list({ url: 'http://a', health: 'critical', healthReason: 'another reason' });
  assert.match(String(await call(0, 1_000)), /starting\), after waiting 60000 ms/);
  await call(0, 30_000);
  assert.equal((await call(1, 0)).length, 1);
});

test('calls wait through a stop, a long start that fails, and the return of the old version', async () => {
  const { call, list, removeAll, seen } = createPool();
  const steps = [
    [() => list({ status: 'draining', weight: 0, url: 'http://a' }), 17_000],
    [removeAll, 200],
    [() => list({}), 300_000],
    [() => list({ status: 'down' }), 1_000],
    [removeAll, 200],
    [() => list({}), 12_000],
    [() => list({ url: 'http://a', health: 'critical' }), 30_000],
  ] as const;
  for (const [change, ms] of steps) {
    change();
    assert.deepEqual(await call(1, ms), []);
  }
  assert.equal(seen.attempts, 0);

  list({ status: 'up', url: 'http://a' });
  await call(0, 50);
  assert.equal(seen.attempts, steps.length);
});

test('a wait ends soon after a failed start, and at once after a second one', async () => {
  const { call, list } = createPool();
  const failToStart = async (calls: number, downMs: number) => {
    list({});
    assert.deepEqual(await call(calls, 12_000), []);
    list({ status: 'down' });
    return (await call(0, downMs)).length;
  };
  assert.equal(await failToStart(500, 5_050), 500);
  assert.equal(await failToStart(500, 250), 0);
  assert.equal(await failToStart(0, 50), 500);
});

test('no call waits for a worker, or for an instance in another lane', async () => {
  const { call, list } = createPool();
  list({ status: 'up' });
  list({ id: 'b', lane: 'alice' });
  assert.match(String(await call(1, 0)), /a: it has no url/);
  assert.deepEqual(await call(1, 20_000, { headers: { baggage: 'muster-lane=alice' } }), []);
});

test('waiting calls are not polled, and those whose client has left make no attempt', async () => {
  const { pool, call, list, seen } = createPool('starting');
  let looks = 0;
  let hasLeft = false;
  const isAbandoned = () => {
    looks++;
    return hasLeft;
  };
  const handler = { isAbandoned, onResponseError() {} };
  for (let i = 0; i < 1_000; i++) pool.dispatch({ method: 'GET', path: '/' }, handler);
  await call(0, 10_000);
  assert.ok(looks < 2_000, `${looks} looks`);

  hasLeft = true;
  list({ status: 'up', url: 'http://b' });
  await call(0, 50);
  assert.equal(seen.attempts, 0);
});

test('the number of waiting calls is limited', async () => {
  assert.equal((await createPool('starting').call(4_100, 0)).length, 4);
});

test("a wait ends with the call's deadline, its signal, or the pool", async () => {
  const { pool, call } = createPool('starting');
  assert.match(String(await call(1, 200, { scheme: 'grpc', headers: { 'grpc-timeout': '120m' } })), /120 ms/);
  assert.deepEqual(await call(1, 50, { signal: AbortSignal.abort(new Error('late')) }), ['late']);

  const controller = new AbortController();
  await call(1, 10_000, { signal: controller.signal });
  controller.abort(new Error('left'));
  assert.deepEqual(await call(0, 0), ['left']);

  await call(1, 0);
  await pool.close();
  assert.equal((await call(0, 50)).length, 1);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@muster/base/testing';
import { type Instance, type LegacyHandler, ServicePool } from '../index.ts';
import { createFixedSource } from '../testing/fixed-source.ts';

/** Every instance refuses connections. */
function createPool(...statuses: Instance['status'][]) {
  const clock = new ManualClock();
  const seen = { attempts: 0, errors: [] as string[] };
  const refusal = Object.assign(new Error('refused'), { code: 'ECONNREFUSED' });
  const dispatch = (_: unknown, handler: unknown) => {
    seen.attempts++;
    clock.schedule(1, () => (handler as LegacyHandler).onError(refusal));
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
        { onError: ({ message }) => seen.errors.push(message) },
      );
    clock.advance(ms);
    await undefined;
    return seen.errors.splice(0);
  };
  return { pool, source, seen, call };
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

test('calls wait for a starting instance for a minute', async () => {
  const { call } = createPool('starting');
  for (let i = 0; i < 12; i++) assert.match(String(await call(1, 5_000)), /starting\), after waiting/);
  assert.equal((await call(1, 0)).length, 1);
});

test('the number of waiting calls is limited', async () => {
  assert.equal((await createPool('starting').call(4_100, 0)).length, 4);
});

test("a wait ends with the call's deadline, its signal, or the pool", async () => {
  const { pool, call } = createPool('starting');
  assert.match(String(await call(1, 200, { scheme: 'grpc', headers: { 'grpc-timeout': '120m' } })), /150 ms/);
  assert.deepEqual(await call(1, 50, { signal: AbortSignal.abort(new Error('late')) }), ['late']);
  await call(1, 0);
  await pool.close();
  assert.equal((await call(0, 50)).length, 1);
});

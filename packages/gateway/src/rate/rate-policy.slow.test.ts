import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Ledger, RateLimiter } from '@muster/admission';
import { utf8 } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import { METHODS } from '@muster/etcd';
import RedisMock from 'ioredis-mock';
import { RateLimiterMemory, RateLimiterRes } from 'rate-limiter-flexible';
import { sharedLedger } from './ledger.ts';
import { RatePolicy } from './rate-policy.ts';

const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

/** A ledger on the test's clock that counts how often it is asked. */
function countingLedger(clock: ManualClock, max: number, windowMs: number) {
  const budgets = new Map<string, { consumed: number; endMs: number }>();
  const ledger: Ledger & { asked: number } = {
    asked: 0,
    async consume(key, points) {
      ledger.asked++;
      const now = clock.nowMs();
      let budget = budgets.get(key);
      if (budget === undefined || now >= budget.endMs)
        budgets.set(key, (budget = { consumed: 0, endMs: now + windowMs }));
      budget.consumed += points;
      const answer = new RateLimiterRes(
        Math.max(0, max - budget.consumed),
        budget.endMs - now,
        budget.consumed,
      );
      if (budget.consumed > max) throw answer;
      return answer;
    },
  };
  return ledger;
}

test('a budget is held to a hundredth, over several servers, and the ledger is asked for slices alone', async () => {
  const clock = new ManualClock();
  const ledger = countingLedger(clock, 10_000, 1000);
  const servers = [
    new RateLimiter(clock, ledger, 10_000, 1000),
    new RateLimiter(clock, ledger, 10_000, 1000),
  ];
  for (let window = 0; window < 3; window++) {
    let passed = 0;
    for (let i = 0; i < 20_000; i++) {
      if (servers[i % 2]?.take('a').ok) passed++;
      if (i % 10 === 0) await settled();
    }
    assert.ok(passed > 9700 && passed < 10_300, `${passed} passed`);
    assert.equal(servers[0]?.take('b').ok, true);
    clock.advance(1000);
  }
  assert.ok(ledger.asked < 1000, `asked ${ledger.asked} times`);
});

test('calls that come in one piece cannot outrun the ledger', () => {
  const clock = new ManualClock();
  const budgets = new RateLimiter(clock, countingLedger(clock, 10, 1000), 10, 1000);
  const passed = Array.from({ length: 100 }, () => budgets.take('a')).filter(({ ok }) => ok).length;
  assert.equal(passed, 10);
});

test('two servers with one Redis hold one budget', async () => {
  const clock = new ManualClock();
  const budget = { points: 1000, duration: 60, keyPrefix: 'test' };
  const servers = [0, 1].map(() => {
    const ledger = sharedLedger(new RedisMock(), budget, new RateLimiterMemory(budget));
    return new RateLimiter(clock, ledger, 1000, 60_000);
  });
  let passed = 0;
  for (let i = 0; i < 2000; i++) {
    if (servers[i % 2]?.take('a').ok) passed++;
    await settled();
  }
  assert.ok(passed > 950 && passed < 1050, `${passed} passed`);
});

test('address, token and user have a budget each; renewals count and pass; others are refused with a reason', async () => {
  const clock = new ManualClock();
  const refused: unknown[] = [];
  const rate = new RatePolicy({
    clock,
    ledger: countingLedger(clock, 10, 1000),
    max: 10,
    windowMs: 1000,
    findUser: (token) => (token.startsWith('ann') ? 'ann' : undefined),
    refusals: { add: (reason, _, fields) => refused.push([reason, fields]) },
  });
  const take = (address: string, token?: string, path = '/v3/kv/put') => rate.take({ address, token }, path);
  for (let i = 0; i < 10; i++) {
    assert.equal(take(`10.0.0.${i}`, `ann ${i}`).ok, true);
    await settled();
  }
  assert.deepEqual([take('10.0.1.1', 'ann 11').ok, take('10.0.1.1', 'ann 11').by], [false, 'user']);
  assert.equal(take('10.0.1.1', 'bob').ok, true);
  for (const path of [
    '/v1/leases/7/keepalive',
    '/v1/leases/keepalive',
    '/v1/services/s/instances/i/heartbeat',
    '/v3/lease/keepalive',
    '/etcdserverpb.Lease/LeaseKeepAlive',
    // A renewal needs a new token from time to time.
    '/v1/auth/login',
    '/v3/auth/authenticate',
    '/etcdserverpb.Auth/Authenticate',
  ]) {
    assert.equal(take('10.0.1.1', 'ann 11', path).ok, true, path);
  }
  // Keys and services may have such names.
  for (const path of ['/v1/kv/keepalive', '/v1/kv/a/heartbeat', '/v1/services/heartbeat'])
    assert.equal(take('10.0.1.1', 'ann 11', path).ok, false, path);
  assert.deepEqual(refused[0], ['rate', { from: '10.0.1.1', user: 'ann' }]);
  clock.advance(1000);
  assert.equal(take('10.0.1.1', 'ann 11').ok, true);
  for (let i = 0; i < 12; i++) {
    take(`2001:db8::${i}`);
    await settled();
  }
  assert.equal(take('2001:db8::99').by, 'address');
  assert.equal(take('2001:db8::99').ok, false);
});

test('without its ledger a server holds the budget alone, and nobody can fill the memory with tokens', async () => {
  const clock = new ManualClock();
  const budgets = new RateLimiter(clock, { consume: () => Promise.reject(new Error('down')) }, 10, 1000);
  for (let i = 0; i < 20; i++) {
    assert.equal(budgets.take('a').ok, i < 10);
    await settled();
  }
  for (let i = 0; i < 50_000; i++) budgets.take(`token ${i}`);
  assert.ok(budgets.size <= 20_000);
});

test('rounding does not make the time until a refill longer than the window', () => {
  const clock = new ManualClock(1048.3);
  assert.equal(new RateLimiter(clock, countingLedger(clock, 5, 1000), 5, 1000).take('a').resetMs, 1000);
});

test('beyond the limit, gRPC serves only what heartbeats and health checks read', () => {
  const clock = new ManualClock();
  const rate = new RatePolicy({ clock, ledger: countingLedger(clock, 1, 1000), max: 1, windowMs: 1000 });
  const passes = ({ path }: { path: string }, request: object) => {
    const verdict = rate.admit({ source: '10.0.0.1' }, path);
    return typeof verdict === 'boolean' ? verdict : verdict(request);
  };
  const key = utf8('/muster/default/services/s/i');
  assert.ok(passes(METHODS.put, { key }));
  assert.ok(passes(METHODS.range, { key }));
  assert.ok(passes(METHODS.range, { key: utf8('health'), keysOnly: true }));
  assert.ok(passes(METHODS.alarm, { action: 'get' }));
  assert.ok(!passes(METHODS.put, { key }));
  assert.ok(!passes(METHODS.range, { key, rangeEnd: Uint8Array.of(0) }));
  assert.ok(!passes(METHODS.range, { key: utf8('health') }));
  assert.ok(!passes(METHODS.range, { key: utf8('a'), keysOnly: true }));
  assert.ok(!passes(METHODS.alarm, { action: 'activate' }));
});

test('a user who logs in by certificate does not escape the limit by using several addresses', () => {
  const clock = new ManualClock();
  let isOn = false;
  const ledger = countingLedger(clock, 2, 1000);
  const rate = new RatePolicy({
    clock,
    ledger,
    max: 2,
    windowMs: 1000,
    authEnabled: () => isOn,
    findUser: (token) => token,
  });
  let host = 0;
  const put = (more = {}) =>
    rate.admit({ source: `10.0.0.${host++}`, certificateName: 'ann', ...more }, METHODS.put.path);
  assert.deepEqual([put(), put(), put()], [true, true, true]);
  isOn = true;
  assert.deepEqual([put(), put({ token: 'ann' }), put(), put({ token: 'bob' })], [true, true, false, true]);
});

test('datagrams, whose source may be forged, do not use up the budget of connections from that address', () => {
  const clock = new ManualClock();
  const rate = new RatePolicy({ clock, ledger: countingLedger(clock, 2, 1000), max: 2, windowMs: 1000 });
  const ask = (transport: 'udp' | 'tcp') => rate.admitQuery('10.0.0.1', transport);
  assert.deepEqual([ask('udp'), ask('udp'), ask('udp')], [true, true, false]);
  assert.ok(rate.take({ address: '10.0.0.1', token: undefined }, '/v1/kv/a').ok);
  assert.deepEqual([ask('tcp'), ask('tcp')], [true, false]);
});

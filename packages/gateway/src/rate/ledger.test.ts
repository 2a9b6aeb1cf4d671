import assert from 'node:assert/strict';
import { once } from 'node:events';
import { PassThrough } from 'node:stream';
import { test } from 'node:test';
import RedisMock from 'ioredis-mock';
import { RateLimiterMemory } from 'rate-limiter-flexible';
import { containErrors, sharedLedger } from './ledger.ts';

test('a reply that cannot be parsed ends the connection to Redis, not the process', async () => {
  const stream = new PassThrough();
  containErrors(stream);
  stream.on('data', () => {
    throw new RangeError('cannot parse');
  });
  stream.write('+OK\r\n');
  const [error] = await once(stream, 'error');
  assert.deepEqual([error.message, stream.destroyed], ['cannot parse', true]);
});

test('a Redis that thaws does not charge the requests of the whole freeze at once', async () => {
  const budget = { points: 100, duration: 60, keyPrefix: 'thaw' };
  const redis = new RedisMock();
  const ledger = sharedLedger(redis, budget, new RateLimiterMemory(budget));
  // The limiter defines this command. A frozen Redis lets it time out, and still runs it later.
  const commands = redis as unknown as { rlflxIncr(...args: unknown[]): Promise<unknown> };
  const run = commands.rlflxIncr.bind(redis);
  const unread: unknown[][] = [];
  commands.rlflxIncr = (...args) => {
    unread.push(args);
    return Promise.reject(new Error('Command timed out'));
  };
  for (let i = 0; i < 50; i++) await ledger.consume('a', 1);
  commands.rlflxIncr = run;
  for (const args of unread) await run(...args);
  assert.equal(await redis.get('thaw:a'), '1');
  while ((await redis.get('thaw:a')) === '1') await ledger.consume('a', 1);
});

test('a reply of Redis that is no count within one window does not shut a client out', async () => {
  const budget = { points: 100, duration: 60, keyPrefix: 'odd' };
  for (const reply of [
    [null, 'x'],
    ['x', 5],
    [1000, 1e15],
  ]) {
    const redis = new RedisMock();
    const ledger = sharedLedger(redis, budget, new RateLimiterMemory(budget));
    Object.assign(redis, { rlflxIncr: async () => reply });
    const { consumedPoints, msBeforeNext } = await ledger.consume('a', 1);
    assert.deepEqual([consumedPoints, msBeforeNext <= 60_000], [1, true], String(reply));
  }
});

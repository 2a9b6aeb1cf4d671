import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as settled } from 'node:timers/promises';
import { ManualClock } from '@muster/base/testing';
import { type Limit, Limiter, limiterStats } from './limiter.ts';

function takeAll(limiter: Limiter, key?: string): number {
  let taken = 0;
  while (limiter.tryAcquire(key)) taken++;
  return taken;
}

/** A limiter whose jobs run until the test ends them. */
function withJobs(limit: Limit) {
  const clock = new ManualClock();
  const limiter = new Limiter(limit, clock);
  const running: { readonly address: string; end(): void }[] = [];
  const start = (address: string, count = 1, timeoutMs?: number) =>
    Array.from({ length: count }, () =>
      limiter
        .run(
          { address, connection: address },
          () => new Promise<void>((end) => running.push({ address, end })),
          { timeoutMs },
        )
        .catch((error) => error.code),
    );
  return { clock, limiter, running, start };
}

test('a client that takes all it can get leaves a tenth to others', () => {
  const limiter = new Limiter({ capacity: 100 });
  assert.equal(takeAll(limiter, 'greedy'), 90);
  assert.equal(takeAll(limiter, 'other'), 10);
  assert.equal(takeAll(limiter), 0);
  limiter.release('greedy', 90);
  assert.equal(takeAll(limiter), 80);
});

test('a few addresses cannot take the whole capacity together', () => {
  const limiter = new Limiter({ capacity: 10_000 });
  const taken = Array.from({ length: 20 }, (_, i) => takeAll(limiter, `10.0.0.${i}`));
  assert.deepEqual(taken.slice(0, 3), [9000, 250, 188]);
  assert.equal(limiter.admits('10.0.1.1'), true);
});

test('weights count against a client, and releasing twice frees one unit', () => {
  const limiter = new Limiter({ clientCapacity: 10 });
  const release = limiter.tryAcquire('a');
  limiter.take('a', 9);
  assert.deepEqual([limiter.admits('a'), limiter.admits('b')], [false, true]);
  release?.();
  release?.();
  assert.equal(limiter.used, 9);
});

test('addresses are served round-robin, and so are the connections of each', async () => {
  const limiter = new Limiter({ concurrency: 1 });
  const order: string[] = [];
  const work = (address: string, connection: string) =>
    limiter.run({ address, connection }, async () => void order.push(connection));
  const all = [
    ...['a', 'a', 'a', 'b'].map((name) => work('one', name)),
    ...['c', 'd'].map((name) => work('two', name)),
  ];
  await Promise.all(all);
  assert.deepEqual(order, ['a', 'a', 'c', 'b', 'd', 'a']);
});

test('a job that fails releases its permit', async () => {
  const limiter = new Limiter({ concurrency: 1 });
  const failing = limiter.run(undefined, () => Promise.reject(new Error('no')));
  const next = limiter.run(undefined, async () => 'done');
  await assert.rejects(failing);
  assert.equal(await next, 'done');
});

test('a waiter leaves at its deadline or when its client has gone, and takes no permit with it', async () => {
  const clock = new ManualClock();
  const limiter = new Limiter({ concurrency: 1 }, clock);
  const first = Promise.withResolvers<string>();
  void limiter.run(undefined, () => first.promise);
  const wait = (client: { connection: string; aborted?: boolean }, timeoutMs: number) =>
    limiter.run(client, async () => 'ran', { timeoutMs }).catch((error) => error.code);
  const leaving = { connection: 'b', aborted: false };
  const [gone, late, patient] = [
    wait(leaving, 9000),
    wait({ connection: 'a' }, 10),
    wait({ connection: 'a' }, 9000),
  ];
  clock.advance(10);
  assert.equal(await late, 'TIMEOUT');
  leaving.aborted = true;
  clock.advance(1000);
  assert.equal(await gone, 'CANCELED');
  first.resolve('');
  assert.equal(await patient, 'ran');
  assert.equal(clock.untilNext(), undefined);
  assert.equal(await wait({ connection: 'c' }, 9000), 'ran');
  assert.equal(limiter.used, 0);
});

test('a job gets the time that is left, and does not begin for a client that has just gone', async () => {
  const clock = new ManualClock();
  const limiter = new Limiter({ concurrency: 1 }, clock);
  const first = Promise.withResolvers<void>();
  void limiter.run(undefined, () => first.promise);
  const leaving = { connection: 'b', aborted: false };
  const all = [{ connection: 'a' }, leaving].map((client) =>
    limiter.run(client, async (leftMs) => leftMs, { timeoutMs: 100 }).catch((error) => error.code),
  );
  clock.advance(30);
  leaving.aborted = true;
  first.resolve();
  assert.deepEqual(await Promise.all(all), [70, 'CANCELED']);
});

test('one client gets only its own concurrency, and its queue does not hold up another', async () => {
  const { running, start } = withJobs({ concurrency: 3, clientConcurrency: 2 });
  start('many', 10);
  start('other', 2);
  assert.deepEqual(
    running.map(({ address }) => address),
    ['many', 'many', 'other'],
  );
  running[0]?.end();
  await settled();
  assert.equal(running[3]?.address, 'other');
});

test('the capacity bounds the queue, and the metrics count what is admitted and refused', async () => {
  const { clock, start } = withJobs({ name: 'jobs', capacity: 10, concurrency: 1 });
  assert.equal(await start('many', 10).at(-1), 'TOO_MANY_REQUESTS');
  start('other');
  assert.deepEqual(limiterStats(clock).get('jobs'), { admitted: 10, refused: 1 });
});

test('a permit that is held for too long stops counting, also once it is released', async () => {
  const { clock, running, start } = withJobs({ concurrency: 2, holdMs: 250 });
  start('slow', 6);
  clock.advance(249);
  await settled();
  assert.equal(running.length, 2);
  clock.advance(1);
  await settled();
  assert.equal(running.length, 4);
  for (const { end } of running.slice(0, 2)) end();
  await settled();
  assert.equal(running.length, 4);
});

test('thousands of waiters share one timer, and all leave soon after their deadlines', async (t) => {
  const { clock, start } = withJobs({ concurrency: 1 });
  const { mock } = t.mock.method(clock, 'schedule');
  start('first');
  const all = Array.from({ length: 5000 }, (_, i) => start('many', 1, 1000 + i / 5)).flat();
  clock.advance(2050);
  assert.deepEqual(new Set(await Promise.all(all)), new Set(['TIMEOUT']));
  assert.ok(mock.callCount() < 500, `${mock.callCount()} timers`);
});

test('waiters that release their permit at once do not overflow the stack', () => {
  const limiter = new Limiter({ concurrency: 1 });
  let [releaseFirst, granted] = [() => {}, 0];
  limiter.acquire(undefined, (release) => (releaseFirst = release));
  for (let i = 0; i < 50_000; i++) limiter.acquire(undefined, (release) => ++granted && release());
  assert.equal(limiter.used, 50_001);
  releaseFirst();
  assert.deepEqual([granted, limiter.used], [50_000, 0]);
});

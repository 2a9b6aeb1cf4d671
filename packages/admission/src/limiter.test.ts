import assert from 'node:assert/strict';
import { test } from 'node:test';
import { deferred, ManualClock } from '@muster/base';
import { Limiter } from './limiter.ts';

test('addresses take turns, and so do the connections of each', async () => {
  const turns = new Limiter(1);
  const order: string[] = [];
  const work = (address: string, connection: string) =>
    turns.run({ address, connection }, async () => void order.push(connection));
  const all = [
    ...['a', 'a', 'a', 'b'].map((name) => work('one', name)),
    ...['c', 'd'].map((name) => work('two', name)),
  ];
  await Promise.all(all);
  assert.deepEqual(order, ['a', 'a', 'c', 'b', 'd', 'a']);
});

test('work that fails gives its turn on', async () => {
  const turns = new Limiter(1);
  const failing = turns.run(undefined, () => Promise.reject(new Error('no')));
  const next = turns.run(undefined, async () => 'done');
  await assert.rejects(failing);
  assert.equal(await next, 'done');
});

test('a waiter leaves at its deadline or when its client has gone, and takes no turn with it', async () => {
  const clock = new ManualClock();
  const turns = new Limiter(1);
  const first = deferred<string>();
  void turns.run(undefined, () => first.promise);
  const wait = (owner: { connection: string; aborted?: boolean }, timeoutMs: number) =>
    turns.run(owner, async () => 'ran', { clock, timeoutMs, giveUp: () => `left ${owner.connection}` });
  const leaving = { connection: 'b', aborted: false };
  const [late, gone, patient] = [
    wait({ connection: 'a' }, 10),
    wait(leaving, 9000),
    wait({ connection: 'a' }, 9000),
  ];
  clock.advance(10);
  assert.equal(await late, 'left a');
  leaving.aborted = true;
  clock.advance(1000);
  assert.equal(await gone, 'left b');
  first.resolve('');
  assert.equal(await patient, 'ran');
  assert.equal(clock.untilNext(), undefined);
  assert.equal(await wait({ connection: 'c' }, 9000), 'ran');
});

test('a job gets the time that is left, and does not begin for a client that has just gone', async () => {
  const clock = new ManualClock();
  const turns = new Limiter(1);
  const first = deferred<void>();
  void turns.run(undefined, () => first.promise);
  const owners = [
    { connection: 'a', aborted: false },
    { connection: 'b', aborted: false },
  ] as const;
  const all = owners.map((owner) =>
    turns.run(owner, async (leftMs) => leftMs, { clock, timeoutMs: 100, giveUp: () => -1 }),
  );
  clock.advance(30);
  Object.assign(owners[1], { aborted: true });
  first.resolve();
  assert.deepEqual(await Promise.all(all), [70, -1]);
});

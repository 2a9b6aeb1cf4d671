import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as settled } from 'node:timers/promises';
import type { Steps } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import { Scheduler } from './scheduler.ts';

test('one address has its turns by connection: a client does not wait for all that its neighbour asked', () => {
  const clock = new ManualClock();
  const queue = new Scheduler(clock).queues.input;
  const order: string[] = [];
  const begin = (connection: string) =>
    queue.enqueue({ address: 'nat', connection }, () => void order.push(connection));
  for (let i = 0; i < 1000; i++) begin('flood');
  begin('heartbeat');
  while (order.length < 1001) clock.runDeferred();
  assert.equal(order.indexOf('heartbeat'), 1);
});

/** Work takes time on it. */
class BusyClock extends ManualClock {
  spentMs = 0;

  #next: (() => void)[] = [];

  override nowMs(): number {
    return super.nowMs() + this.spentMs;
  }

  override defer(run: () => void): void {
    this.#next.push(run);
  }

  /** Like `runDeferredOnce`, and as in Node the microtasks of each call run before the next. */
  async runIteration(): Promise<void> {
    for (const run of this.#next.splice(0)) {
      run();
      await settled();
    }
  }

  /** What is deferred in it comes in the next one. */
  runDeferredOnce(): void {
    for (const run of this.#next.splice(0)) run();
  }
}

test('whose requests take long has fewer turns than who asks for little', () => {
  const clock = new BusyClock();
  const queue = new Scheduler(clock).queues.input;
  const order: string[] = [];
  const begin = (address: string, tookMs: number) =>
    queue.enqueue({ address, connection: address }, () => {
      order.push(address);
      clock.spentMs += tookMs;
    });
  for (let i = 0; i < 10; i++) begin('heavy', 45);
  for (let i = 0; i < 200; i++) begin('light', 0.5);
  while (order.length < 210) clock.runDeferredOnce();
  assert.equal(order.slice(0, 90).filter((address) => address === 'heavy').length, 1);
});

test('where other work makes the turns of the event loop long, more requests are begun in each', () => {
  const clock = new BusyClock();
  const queue = new Scheduler(clock).queues.input;
  const begun: number[] = [];
  let turn = 0;
  for (let i = 0; i < 400; i++) {
    queue.enqueue({ address: 'a', connection: i }, () => {
      begun[turn] = (begun[turn] ?? 0) + 1;
      clock.spentMs += 0.5;
    });
  }
  for (; turn < 6; turn++) {
    clock.runDeferredOnce();
    clock.spentMs += 40;
  }
  assert.deepEqual(begun, [1, 6, 22, 26, 27, 27]);
});

test('a withdrawn task does not run, and withdrawing one that has started disturbs no other', () => {
  const clock = new BusyClock();
  const queue = new Scheduler(clock).queues.input;
  const ran: number[] = [];
  const withdraw = [0, 1, 2].map((i) =>
    queue.enqueue({ address: 'a', connection: 'c' }, () => {
      ran.push(i);
      withdraw[i]?.();
    }),
  );
  withdraw[1]?.();
  withdraw[1]?.();
  for (let turn = 0; turn < 3; turn++) clock.runDeferredOnce();
  assert.deepEqual(ran, [0, 2]);
  assert.equal(queue.hasTime(), true);
});

test('the steps of an aborted client are dropped at once, however many others wait before them', async () => {
  const clock = new BusyClock();
  const { feed } = new Scheduler(clock).queues;
  function* endless(): Steps<void> {
    for (; ; clock.spentMs++) yield;
  }
  const clients = Array.from({ length: 100 }, (_, connection) => ({ connection, aborted: false }));
  const ended: number[] = [];
  for (const client of clients)
    void feed.advance(client, endless())?.then(() => ended.push(client.connection));
  for (const client of clients.slice(98)) client.aborted = true;
  for (let i = 0; i < 2; i++) await clock.runIteration();
  assert.deepEqual(ended, [98, 99]);
});

test('a long task of a class that pauses is followed by a pause as long as itself', () => {
  const clock = new BusyClock();
  const { parse } = new Scheduler(clock).queues;
  let parsed = 0;
  const task = () => {
    parsed++;
    clock.spentMs += 20;
  };
  for (let i = 0; i < 3; i++) parse.submit({ connection: i }, task);
  clock.runDeferredOnce();
  clock.advance(19);
  assert.equal(parsed, 1);
  clock.advance(1);
  assert.equal(parsed, 2);
});

test('a class that has used up its slice leaves the others theirs', () => {
  const clock = new BusyClock();
  const { input, peer } = new Scheduler(clock).queues;
  input.submit({ connection: 1 }, () => (clock.spentMs += 5));
  assert.deepEqual([input.hasTime(), peer.hasTime()], [false, true]);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@muster/base';
import { LoopTurns } from './loop-turns.ts';

test('one address has its turns by connection: a client does not wait for all that its neighbour asked', () => {
  const clock = new ManualClock();
  const turns = new LoopTurns(clock);
  const order: string[] = [];
  const begin = (connection: string) =>
    turns.later({ address: 'nat', connection }, () => void order.push(connection));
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

  /** What is deferred in it comes in the next one. */
  runTurn(): void {
    for (const run of this.#next.splice(0)) run();
  }
}

test('whose requests take long has fewer turns than who asks for little', () => {
  const clock = new BusyClock();
  const turns = new LoopTurns(clock);
  const order: string[] = [];
  const begin = (address: string, tookMs: number) =>
    turns.later({ address, connection: address }, () => {
      order.push(address);
      clock.spentMs += tookMs;
    });
  for (let i = 0; i < 10; i++) begin('heavy', 45);
  for (let i = 0; i < 200; i++) begin('light', 0.5);
  while (order.length < 210) clock.runTurn();
  assert.equal(order.slice(0, 90).filter((address) => address === 'heavy').length, 1);
});

test('where other work makes the turns of the event loop long, more requests are begun in each', () => {
  const clock = new BusyClock();
  const turns = new LoopTurns(clock);
  const begun: number[] = [];
  let turn = 0;
  for (let i = 0; i < 400; i++) {
    turns.later({ address: 'a', connection: i }, () => {
      begun[turn] = (begun[turn] ?? 0) + 1;
      clock.spentMs += 0.5;
    });
  }
  for (; turn < 6; turn++) {
    clock.runTurn();
    clock.spentMs += 40;
  }
  assert.deepEqual(begun, [1, 6, 22, 26, 27, 27]);
});

test('a withdrawn task does not run, and withdrawing one that has started disturbs no other', () => {
  const clock = new BusyClock();
  const turns = new LoopTurns(clock);
  const ran: number[] = [];
  const withdraw = [0, 1, 2].map((i) =>
    turns.later({ address: 'a', connection: 'c' }, () => {
      ran.push(i);
      withdraw[i]?.();
    }),
  );
  withdraw[1]?.();
  withdraw[1]?.();
  for (let turn = 0; turn < 3; turn++) clock.runTurn();
  assert.deepEqual(ran, [0, 2]);
  assert.equal(turns.isFree(), true);
});

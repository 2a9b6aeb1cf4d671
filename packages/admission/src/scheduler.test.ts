import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runSteps, type Steps } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import { FairQueue } from './fair-queue.ts';
import { Scheduler, whileWanted } from './scheduler.ts';

/** An event loop in which nothing but work takes time, a millisecond a step. */
class Loop extends ManualClock {
  readonly scheduler = new Scheduler(this, 3);
  #deferred: (() => void)[] = [];
  #nowMs = 0;
  #done = '';
  longestTurnMs = 0;

  override nowMs(): number {
    return this.#nowMs;
  }

  override defer(run: () => void): void {
    this.#deferred.push(run);
  }

  did(what: string): void {
    this.#nowMs += 1;
    this.#done += what;
  }

  *work(name: string, steps: number): Steps<string> {
    for (let i = 1; i < steps; i++) {
      this.did(name);
      yield;
    }
    this.did(name);
    return name;
  }

  /** What was done in the next turn. */
  async turn(): Promise<string> {
    const startedMs = this.#nowMs;
    this.#done = '';
    for (const run of this.#deferred.splice(0)) {
      run();
      await new Promise((resolve) => setImmediate(resolve));
    }
    this.longestTurnMs = Math.max(this.longestTurnMs, this.#nowMs - startedMs);
    return this.#done;
  }
}

test('long work gives way after a slice, and two pieces of it take turns', async () => {
  const loop = new Loop();
  const both = [loop.scheduler.run(loop.work('a', 8)), loop.scheduler.run(loop.work('b', 5))];
  const turns: string[] = [];
  while (loop.scheduler.size > 0) turns.push(await loop.turn());
  assert.deepEqual(turns, ['aaa', 'bb', 'aa']);
  assert.deepEqual(await Promise.all(both), ['a', 'b']);
});

test('work that is done within a slice is answered at once', () => {
  const loop = new Loop();
  assert.equal(loop.scheduler.run(loop.work('a', 3)), 'a');
  assert.equal(runSteps(loop.work('b', 3)), 'b');
});

test('short work passes long work, and much of it is spread over turns, each owner in his turn', async () => {
  const loop = new Loop();
  const { scheduler } = loop;
  const long = scheduler.run(loop.work('L', 15));
  const short = async (owner: string): Promise<void> => {
    if (scheduler.shouldYield) await scheduler.yield({ connection: owner });
    loop.did(owner);
  };
  const all = ['x', 'x', 'x', 'x', 'x', 'x', 'x', 'y'].map(short);
  const turns: string[] = [];
  while (scheduler.size > 0) turns.push(await loop.turn());
  assert.deepEqual(turns, ['LLLxyx', 'LLLxx', 'LLL', 'LLL']);
  await Promise.all([...all, long]);
});

test('what fails in a later slice rejects, and others go on', async () => {
  const loop = new Loop();
  const failing = (function* (): Steps<never> {
    yield* loop.work('f', 4);
    throw new Error('no more');
  })();
  const failed = assert.rejects(async () => loop.scheduler.run(failing), /no more/);
  const other = loop.scheduler.run(loop.work('o', 4));
  while (loop.scheduler.size > 0) await loop.turn();
  await failed;
  assert.equal(await other, 'o');
});

test('who has many connections has no more turns than who has one', () => {
  const queue = new FairQueue<string>();
  for (let i = 0; i < 5; i++) queue.push({ address: 'many', connection: i }, `m${i}`);
  queue.push({ address: 'many', connection: 0 }, 'm0 again');
  queue.push({ address: 'one', connection: 9 }, 'o1');
  queue.push({ address: 'one', connection: 9 }, 'o2');
  const order = Array.from({ length: 9 }, () => queue.shift());
  assert.deepEqual(order, ['m0', 'o1', 'm1', 'o2', 'm2', 'm3', 'm4', 'm0 again', undefined]);
});

test('everybody has his turn, however much another put in before', () => {
  const queue = new FairQueue<string>();
  for (const item of ['a1', 'a2', 'a3', 'b1', 'b2', 'c1']) queue.push({ connection: item[0] }, item);
  const order = Array.from({ length: 7 }, () => queue.shift());
  assert.deepEqual(order, ['a1', 'b1', 'c1', 'a2', 'b2', 'a3', undefined]);
  assert.equal(queue.size, 0);
});

test('work of a few slices is not held up by any number of long ones, which go on too', async () => {
  const loop = new Loop();
  const { scheduler } = loop;
  const long = Array.from({ length: 40 }, () => scheduler.run(loop.work('L', 60)));
  for (let i = 0; i < 200; i++) await loop.turn();
  const medium = scheduler.run(loop.work('m', 9));
  let turns = 0;
  let done = '';
  while (!done.includes('mmmmmm')) {
    done += (await loop.turn()).replaceAll('L', '');
    turns++;
  }
  assert.ok(turns <= 3, `${turns} turns`);
  assert.equal(await medium, 'm');
  while (scheduler.size > 0) await loop.turn();
  await Promise.all(long);
});

test('when too much is unfinished, only what is short is taken', async () => {
  const loop = new Loop();
  const { scheduler } = loop;
  const refusal = () => new Error('too much');
  const all = Array.from({ length: 450 }, () => scheduler.run(loop.work('L', 5), undefined, refusal));
  assert.throws(() => scheduler.run(loop.work('L', 5), undefined, refusal), /too much/);
  assert.equal(scheduler.run(loop.work('s', 3), undefined, refusal), 's');
  const other = scheduler.run(loop.work('L', 5), { address: '10.0.0.1', connection: 1 }, refusal);
  while (scheduler.size > 0) await loop.turn();
  await Promise.all([...all, other]);
});

test('once all is done, the next piece of work begins at once', async () => {
  const loop = new Loop();
  const { scheduler } = loop;
  const long = scheduler.run(loop.work('L', 9));
  while (scheduler.size > 0) await loop.turn();
  await long;
  await loop.turn();
  loop.did('something else for a while');
  loop.did('and on');
  loop.did('and on');
  assert.equal(scheduler.shouldYield, false);
});

test('the work of an evicted client ends within two iterations, and does not keep its memory behind hundreds of others', async () => {
  const loop = new Loop();
  const { scheduler } = loop;
  const ended: string[] = [];
  const clients = Array.from({ length: 100 }, (_, connection) => ({ connection, aborted: false }));
  for (const client of clients) {
    const steps = whileWanted(loop.work('a', 1000), client);
    (scheduler.run(steps, client) as Promise<string>).catch(() => ended.push(`run ${client.connection}`));
    void scheduler
      .yield(client)
      .then(() => (client.aborted ? ended.push(`turn ${client.connection}`) : loop.did('b')));
  }
  for (const client of clients.slice(98)) client.aborted = true;
  assert.deepEqual([await loop.turn(), await loop.turn()], ['aaabbb', 'aaabbb']);
  assert.deepEqual(ended.sort(), ['run 98', 'run 99', 'turn 98', 'turn 99']);
});

test('work that goes on after its client has left is finished, and does not keep others from their turn', async () => {
  const loop = new Loop();
  const { scheduler } = loop;
  const gone = { connection: 'gone', aborted: true };
  const long = scheduler.run(loop.work('L', 10), gone);
  for (let i = 0; i < 6; i++) void scheduler.yield(gone).then(() => loop.did('g'));
  void scheduler.yield({ connection: 'here' }).then(() => loop.did('h'));
  const turns: string[] = [];
  while (scheduler.size > 0) turns.push(await loop.turn());
  assert.deepEqual(turns, ['h', 'LggLLL', 'gggLLL', 'g']);
  assert.equal(await long, 'L');
});

test('a sweep keeps the order of the other items, and searches a long queue only now and then', () => {
  const queue = new FairQueue<number>();
  for (let i = 0; i < 1500; i++) queue.push({ address: `${i % 3}`, connection: 0 }, i);
  const sweep = () => queue.sweep((i) => i % 3 === 0 || i > 5).length;
  assert.deepEqual([sweep(), sweep(), sweep(), queue.size], [0, 0, 1496, 4]);
  assert.deepEqual(
    [1, 2, 3, 4, 5].map(() => queue.shift()),
    [1, 2, 4, 5, undefined],
  );
});

test('many tasks that start in one turn do not each get a whole first slice', async () => {
  const loop = new Loop();
  const all = Array.from({ length: 200 }, () => loop.scheduler.run(loop.work('a', 3)));
  assert.ok(loop.nowMs() < 250, `the turn took ${loop.nowMs()} steps`);
  while (loop.scheduler.size > 0) await loop.turn();
  assert.equal((await Promise.all(all)).join(''), 'a'.repeat(200));
  assert.equal(loop.scheduler.run(loop.work('b', 3)), 'b');
});

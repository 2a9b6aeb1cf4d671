import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FairTurns } from './fair-turns.ts';

test('addresses take turns, and so do the connections of each', async () => {
  const turns = new FairTurns(1);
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
  const turns = new FairTurns(1);
  const failing = turns.run(undefined, () => Promise.reject(new Error('no')));
  const next = turns.run(undefined, async () => 'done');
  await assert.rejects(failing);
  assert.equal(await next, 'done');
});

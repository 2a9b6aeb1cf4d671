import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FairTurns } from './fair-turns.ts';

test('whoever asks for much waits behind himself: sources take turns, and in one its names', async () => {
  const turns = new FairTurns(1);
  const order: string[] = [];
  const work = (source: string, name: string) => turns.run(source, name, async () => void order.push(name));
  const all = [
    ...['a', 'a', 'a', 'b'].map((name) => work('one', name)),
    ...['c', 'd'].map((name) => work('two', name)),
  ];
  await Promise.all(all);
  assert.deepEqual(order, ['a', 'a', 'c', 'b', 'd', 'a']);
});

test('work that fails gives its turn on', async () => {
  const turns = new FairTurns(1);
  const failing = turns.run('', '', () => Promise.reject(new Error('no')));
  const next = turns.run('', '', async () => 'done');
  await assert.rejects(failing);
  assert.equal(await next, 'done');
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '@muster/base';
import { PrefixQueue } from './prefix-queue.ts';

test('a flood under one prefix is served every other time at most, however its names branch', () => {
  for (const other of ['/s/orders', '/s/an', '/s/anm', '', 'z']) {
    const queue = new PrefixQueue<string>();
    for (let i = 0; i < 5000; i++) queue.push(`/s/ann${i.toString(i % 2 ? 2 : 36)}`, 'flood');
    for (const item of ['first', 'second']) queue.push(other, item);
    const order = Array.from({ length: 4 }, () => queue.shift());
    assert.deepEqual(order, ['flood', 'first', 'flood', 'second'], other);
  }
});

test('every item comes out exactly once', () => {
  const prng = new Prng(1);
  const queue = new PrefixQueue<number>();
  const waiting = new Set<number>();
  const take = () => assert.ok(waiting.delete(queue.shift() as number));
  for (let item = 0; item < 20_000; item++) {
    queue.push(Array.from({ length: prng.int(0, 12) }, () => prng.pick(['a', 'b', 'c'])).join(''), item);
    waiting.add(item);
    while (waiting.size > 0 && prng.int(0, 9) < (item < 10_000 ? 5 : 2)) take();
  }
  while (waiting.size > 0) take();
  assert.deepEqual([queue.isEmpty, queue.shift()], [true, undefined]);
});

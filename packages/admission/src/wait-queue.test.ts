import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@muster/base/testing';
import { WaitQueue } from './wait-queue.ts';

test('room for one wakes few of a crowd, in turn, and room for all wakes all', () => {
  const clock = new ManualClock();
  let room = 0;
  const woken: number[] = [];
  const line = new WaitQueue<number>(
    clock,
    () => room > 0,
    (one) => {
      woken.push(one);
      room--;
    },
  );
  for (let i = 0; i < 1000; i++) line.add(i);
  line.delete(1);
  room = 2;
  line.advance();
  clock.runDeferred();
  assert.deepEqual(woken, [0, 2]);
  room = Number.POSITIVE_INFINITY;
  line.advance();
  line.advance();
  assert.ok(woken.length < 100, 'the others in later turns');
  clock.runDeferred();
  assert.equal(woken.length, 999);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { longTimers } from './clock.ts';

test('a deadline that has passed is no negative delay, of which Node would warn in the log', () => {
  const delays: number[] = [];
  const timers = longTimers(
    (_, delayMs) => delays.push(delayMs),
    () => {},
  );
  timers.schedule(-11, () => {});
  assert.deepEqual(delays, [0]);
});

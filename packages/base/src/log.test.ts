import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LogThrottle } from './log.ts';

test('a throttle reports suppressed lines once, with the first line of the next period', () => {
  const throttle = new LogThrottle(2, 10);
  assert.deepEqual(
    [0, 1, 2, 9, 10, 11, 20].map((nowMs) => throttle.admit(nowMs)),
    [{}, {}, undefined, undefined, { others: 2 }, {}, {}],
  );
});

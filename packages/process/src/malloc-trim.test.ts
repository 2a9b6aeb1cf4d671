import assert from 'node:assert/strict';
import { test } from 'node:test';
import { paceTrims } from './malloc-trim.ts';

/** Returns the pauses before trims that take the given times, each after three collections. */
function listPauses(tookMs: readonly number[]): number[] {
  const pauses: number[] = [];
  let nowMs = 0;
  let due = () => {};
  const schedule = (delayMs: number, run: () => void) => {
    pauses.push(delayMs);
    due = run;
  };
  const trimSoon = paceTrims(() => (nowMs += tookMs[pauses.length - 1] as number), {
    nowMs: () => nowMs,
    schedule,
  });

  for (const _ of tookMs) {
    for (let collections = 0; collections < 3; collections++) trimSoon();
    due();
  }
  return pauses;
}

test('collections share one trim, and none is scheduled without a collection', () => {
  assert.deepEqual(listPauses([1, 1]), [1000, 1000]);
});

test('a slow trim lengthens the next pause, up to a bound', () => {
  assert.deepEqual(listPauses([10, 5000, 1, 1]), [1000, 3000, 20_000, 1000]);
});

import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import { test } from 'node:test';
import { ManualClock } from './testing/manual-clock.ts';
import { onAbort, sleep, waitAtMost } from './waiting.ts';

test('onAbort calls at once for a signal that has fired, and not after it was stopped', () => {
  const calls: string[] = [];
  const stop = new AbortController();
  onAbort(stop.signal, () => calls.push('stopped'))();
  onAbort(stop.signal, () => calls.push('early'));
  stop.abort();
  onAbort(stop.signal, () => calls.push('late'));
  assert.deepEqual(calls, ['early', 'late']);
});

test('sleep leaves neither a timer nor a listener behind', async () => {
  const clock = new ManualClock();
  const stop = new AbortController();
  const whole = sleep(clock, 10, stop.signal);
  clock.advance(10);
  await whole;
  assert.equal(getEventListeners(stop.signal, 'abort').length, 0);
  const cut = sleep(clock, 10, stop.signal);
  stop.abort();
  await cut;
  assert.equal(clock.untilNext(), undefined);
});

test('waitAtMost settles like its promise, or with undefined when the time is up', async () => {
  const clock = new ManualClock();
  assert.equal(await waitAtMost(clock, 10, Promise.resolve(1)), 1);
  await assert.rejects(waitAtMost(clock, 10, Promise.reject(new Error('no'))), /no/);
  assert.equal(clock.untilNext(), undefined);
  const late = waitAtMost(clock, 10, new Promise(() => {}));
  clock.advance(10);
  assert.equal(await late, undefined);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@muster/base/testing';
import { suspendAwareClock } from './suspend-aware-clock.ts';

test('time counts for which the machine slept, and nothing else that happens to the wall clock', () => {
  const clock = new ManualClock();
  let setMs = 0;
  const { wallMs } = clock;
  clock.wallMs = () => wallMs.call(clock) + setMs;
  const steady = suspendAwareClock(clock);
  clock.advance(1_000);
  assert.equal(steady.nowMs(), 1_000);
  setMs += 60_000;
  assert.equal(steady.nowMs(), 61_000, 'it slept for a minute');
  setMs += 20;
  clock.advance(1_000);
  assert.equal(steady.nowMs(), 62_000, 'it was set right a little');
  setMs -= 3_600_000;
  assert.equal(steady.nowMs(), 62_000, 'it was set back');
  setMs += 1_000;
  assert.equal(steady.nowMs(), 63_000, 'it slept for a second after that');
});

test('a process that is interrupted while it reads the two clocks has not slept', () => {
  const clock = new ManualClock();
  const steady = suspendAwareClock(clock);
  const { nowMs, wallMs } = clock;
  let reads = 0;
  // The process pauses between the first two clock readings.
  clock.nowMs = () => {
    if (++reads === 1) clock.advance(500);
    return nowMs.call(clock);
  };
  clock.wallMs = () => wallMs.call(clock);
  assert.equal(steady.nowMs(), 500);
  assert.equal(steady.nowMs(), 500);
});

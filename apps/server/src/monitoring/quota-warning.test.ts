import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@muster/base/testing';
import { warnBeforeQuota } from './quota-warning.ts';

/** The store grows by one percent of its quota each minute. Returns the minutes that had a warning. */
function warnedMinutes(compactRevisionAt: (minute: number) => number): number[] {
  const clock = new ManualClock();
  const minute = () => Math.floor(clock.nowMs() / 60_000);
  const warned: number[] = [];
  const store = () => ({ size: () => ({ inUse: minute() }), compactRevision: compactRevisionAt(minute()) });
  warnBeforeQuota(
    { autoCompaction: { mode: 'off' }, quotaBytes: 100 },
    clock,
    { warn: () => void warned.push(minute()) },
    store,
  );
  clock.advance(100 * 60_000);
  return warned;
}

test('a store that nobody compacts warns three times before its quota', () => {
  assert.deepEqual(
    warnedMinutes(() => 0),
    [50, 75, 90],
  );
});

test('a store that a client compacts warns only an hour after that has stopped', () => {
  assert.deepEqual(
    warnedMinutes((minute) => minute),
    [],
  );
  assert.deepEqual(
    warnedMinutes((minute) => Math.min(minute, 20)),
    [80, 90],
  );
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ActivityMeter } from './activity-meter.ts';

/** Returns a meter of a process that has used a whole core since its start, with a collection every 10 ms. */
function measureBusyProcess(ageMs: number): ActivityMeter {
  const meter = new ActivityMeter();
  for (let nowMs = 10; nowMs <= ageMs; nowMs += 10) meter.recordCollections(1, nowMs, nowMs);
  return meter;
}

test('the start of a member on a slow machine does not count as load', () => {
  const meter = measureBusyProcess(2250);
  assert.equal(meter.cpuShare, 0);
  assert.equal(meter.collectionsPerSecond, 0);
});

test('a process that is busy from its first moment shows its load after the start', () => {
  const meter = measureBusyProcess(4000);
  assert.equal(meter.cpuShare, 1);
  assert.equal(meter.collectionsPerSecond, 100);
});

test('the load falls when the process has become idle', () => {
  const meter = measureBusyProcess(4000);
  meter.recordCollections(25, 4250, 29_000);
  assert.equal(meter.cpuShare, 0.01);
  assert.equal(meter.collectionsPerSecond, 1);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TrafficMeter } from './traffic-meter.ts';

test('connections of plain TCP are reported under a status that 1.0.0-rc.1 accepts', () => {
  const meter = new TrafficMeter('db', () => {});
  for (const status of ['connected', 'connected', 'refused']) meter.record(undefined, 'other', status);

  const counts = meter.take().map(({ statuses, connections }) => ({ statuses, connections }));
  assert.deepEqual(counts, Array(2).fill({ statuses: { 200: 2, refused: 1 }, connections: 2 }));
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type GatewayLimits, gatewayLimits } from '@muster/gateway';
import { logLoweredLimits } from './lowered-limits.ts';

function logged(limits: Partial<GatewayLimits>, mib: number): unknown[] {
  const lines: unknown[] = [];
  logLoweredLimits(
    { info: (fields: unknown) => void lines.push(fields) },
    gatewayLimits(limits),
    (heap) => ({ watches: heap < 4096 ? 7 : 8, reads: 9 }),
    mib,
  );
  return lines;
}

test('one line names the limits that a small heap has lowered, but none that the operator has chosen', () => {
  assert.deepEqual(logged({ connections: 2500, sockets: 10_000, streams: 5 }, 256), [
    { heapMib: 256, lowered: { 'max-connections': 2500, watches: 7 } },
  ]);
});

test('a limit that the heap has left alone is not named, and nothing is logged with a heap of 4 GiB', () => {
  assert.deepEqual(logged({}, 2048), [{ heapMib: 2048, lowered: { watches: 7 } }]);
  assert.deepEqual(logged({}, 4096), []);
});

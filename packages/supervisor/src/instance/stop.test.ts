import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { PortConnection } from '../core/host.ts';
import type { ServiceSpec } from '../core/service-spec.ts';
import { classifyDemand, findSignalTimeMs, type Stop } from './stop.ts';

const QUERY = { isAnswered: false, quietMs: 9_000 };
const DOWNLOAD = { isAnswered: true, quietMs: 1_000 };
const SILENT = { isAnswered: true, quietMs: 9_000 };

function findWaitMs(scheme: string, stop: Stop, connection: PortConnection, isAwaited = false): number {
  const spec = { scheme } as ServiceSpec;
  const usage = { isKnown: true, isListening: true, connections: [connection] };
  const demand = classifyDemand(spec, usage, isAwaited);
  return findSignalTimeMs(spec, stop, { demand, isKnown: true }, { beganAtMs: 0, endedAtMs: 0 });
}

for (const cause of ['interrupt', 'command', 'signal', 'forwardedSignal'] as const)
  test(`what is owed gets its whole finish at a stop by ${cause}`, () => {
    for (const scheme of ['http', 'grpc', 'tcp']) {
      assert.equal(findWaitMs(scheme, { cause }, QUERY), 30_000);
      assert.equal(findWaitMs(scheme, { cause }, DOWNLOAD), 30_000);
      assert.equal(findWaitMs(scheme, { cause }, SILENT, true), 30_000);
    }
  });

test('a silent connection is idle in TCP, and may be a pause within a response in HTTP', () => {
  assert.equal(findWaitMs('tcp', { cause: 'command' }, SILENT), 0);
  assert.equal(findWaitMs('http', { cause: 'command' }, SILENT), 30_000);
});

test('a client that has closed its side still awaits its answer in TCP, and has given up in HTTP', () => {
  assert.equal(findWaitMs('tcp', { cause: 'command' }, { ...QUERY, isHalfClosed: true }), 30_000);
  assert.equal(findWaitMs('http', { cause: 'command' }, { ...QUERY, isHalfClosed: true }), 0);
});

test('a program gets its signal before Docker kills its container', () => {
  assert.equal(findWaitMs('http', { cause: 'forwardedSignal', stopsContainer: true }, QUERY), 7_500);
});

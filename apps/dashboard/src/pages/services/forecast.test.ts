import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Instance, RouteTarget } from '@muster/contract';
import { forecastCalls } from './forecast.ts';

const INSTANCES = ['1', '1', '2'].map((version, at) => {
  const state = { status: 'up', health: 'passing', weight: 1, tags: [], metadata: {} };
  return { service: 's', id: `i${at}`, url: 'http://10.0.0.1', version, ...state } as unknown as Instance;
});

const forecast = (to: RouteTarget[], leaving: string[], canary?: string) =>
  forecastCalls({ routes: [{ to }], canary }, INSTANCES, new Set(leaving));

test('only the instances that the rules call are left, and a forecast names those that would stand in', () => {
  const rolledBack = [{ weight: 100 }, { version: '2', weight: 0 }];
  assert.deepEqual(forecast(rolledBack, ['i0']), { before: 2, left: 1, remote: 0, overflow: undefined });
  assert.match(`${forecast(rolledBack, ['i0', 'i1']).overflow}`, /version 2, which was rolled back/);

  assert.match(`${forecast([{ version: '2' }], ['i2']).overflow}`, /i0 of version 1 and i1 .* give none now/);

  const canary = [{ weight: 95 }, { version: '2', weight: 5 }];
  assert.equal(forecast(canary, ['i0'], '2').overflow, undefined);
  assert.match(
    `${forecast(canary, ['i0', 'i1'], '2').overflow}`,
    /canary 2 of s would get 100\s% .* of 5\s%/,
  );
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Instance } from '@muster/contract';
import { sortedInstances, summarizeService } from './condition.ts';
import { assessServices } from './trouble.ts';

const instance = (fields: Partial<Instance> = {}): Instance => ({
  service: 'orders',
  id: 'a',
  url: 'http://10.0.0.1',
  status: 'up',
  health: 'passing',
  weight: 1,
  tags: [],
  metadata: {},
  createRevision: 1,
  modRevision: 1,
  ...fields,
});

test('services are ordered by their worst trouble, and then by the share that is left', () => {
  const service = (name: string, odd: Partial<Instance>, count: number) =>
    summarizeService(
      name,
      Array.from({ length: 10 }, (_, i) => instance(i < count ? odd : {})),
    );
  const sorted = [
    service('unavailable', { status: 'starting', health: 'critical' }, 10),
    service('degraded', { health: 'critical' }, 7),
    service('degraded', { health: 'warning' }, 1),
    service('stopped', { status: 'maintenance' }, 10),
    service('unknown', { status: 'draining' }, 9),
  ];
  const assessed = assessServices(sorted.toReversed(), { rows: [], calls: [], isComplete: false });
  assert.deepEqual(
    assessed.map(({ state, serving }) => [state, serving]),
    sorted.map(({ name, serving }) => [name, serving]),
  );
});

test('instances that fail, are avoided or have errors come first', () => {
  const rows = [{}, { errors: 3 }, { avoided: 'slow' }, { failingShare: 0.27 }];
  const instances = rows.map((_, at) => instance({ id: String(at) }));
  assert.deepEqual(
    sortedInstances(instances, ({ id }) => ({ traffic: rows[Number(id)] })),
    instances.toReversed(),
  );
});

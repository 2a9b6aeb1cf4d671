import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Instance } from '@muster/contract';
import { sortedServices, summarizeService } from './condition.ts';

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
    service('all in maintenance', { status: 'maintenance' }, 10),
    service('seven critical', { health: 'critical' }, 7),
    service('one down', { status: 'down' }, 1),
    service('nine draining', { status: 'draining' }, 9),
    service('one warning', { health: 'warning' }, 1),
    service('one without weight', { weight: 0 }, 1),
    service('healthy', {}, 0),
  ];
  assert.deepEqual(sortedServices(sorted.toReversed()), sorted);
  assert.equal(sorted[1]?.serving, 3);
});

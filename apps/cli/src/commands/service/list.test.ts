import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Instance } from '@muster/contract';
import { countInstances, tabulateServices } from './list.ts';

test('the list of services reads each instance a few times, however many services there are', () => {
  let reads = 0;
  const instances = Array.from({ length: 1000 }, (_, i) => ({
    status: i % 2 === 0 ? 'up' : 'draining',
    get service() {
      reads++;
      return `s${i >> 1}`;
    },
  }));

  const rows = tabulateServices(countInstances(instances as Instance[])).json?.() as unknown[];
  assert.equal(rows.length, 500);
  assert.deepEqual(rows[499], { name: 's499', instances: 2, up: 1, draining: 1 });
  assert(reads <= 2 * instances.length, `${reads} reads`);
});

test("the registry's counts give the same row as the instances do", () => {
  const instances = [
    { service: 'orders', status: 'up', health: 'passing', check: { tcp: true } },
    { service: 'orders', status: 'down', health: 'unknown', malformed: true },
    { service: 'orders', status: 'up', health: 'critical', cluster: 'west' },
  ] as unknown as Instance[];
  const summary = {
    name: 'orders',
    instances: 2,
    checked: 1,
    status: { up: 1, malformed: 1 },
    health: { passing: 1, unknown: 1 },
    remote: { instances: 1 },
  };

  const rows = [{ name: 'orders', instances: 2, up: 1, draining: 0, critical: 0, remote: 1, down: 1 }];
  assert.deepEqual(tabulateServices([summary]).json?.(), rows);
  assert.deepEqual(tabulateServices(countInstances(instances)).json?.(), rows);
});

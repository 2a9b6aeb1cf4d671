/** A range must report the memory that it gathers while it scans, so that its client's budget can stop it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runSteps, Sorter } from '@muster/base';
import { Harness, rangeRequest } from '../../test/store-harness.ts';
import type { RangeRequest } from '../api/types.ts';

const KEYS = 4000;
const h = new Harness();
for (let i = 0; i < KEYS; i++) h.put(`k/${i}`, String((i * 7919) % 1000));

const ORDERS: Readonly<Record<string, Partial<RangeRequest>>> = {
  'by key': {},
  'of keys only': { keysOnly: true },
  'by revision': { sortTarget: 'mod', sortOrder: 'descend' },
  'by value': { sortTarget: 'value', sortOrder: 'ascend' },
};

for (const [name, order] of Object.entries(ORDERS)) {
  test(`a range ${name} reports more than the length of its short keys, from its first steps on`, () => {
    const steps = h.machine.rangeSteps({ ...rangeRequest('k/', { end: 'k0' }), ...order });
    let bytes = 0;
    for (let i = 0; i < 10; i++) bytes += (steps.next().value as number | undefined) ?? 0;
    assert.ok(bytes > 600 * 200, `${bytes} bytes were reported for more than 600 keys`);
    assert.equal(runSteps(steps).kvs.length, KEYS);
  });
}

test('a sort with a limit drops keys while it scans, and still gives the first ones in a stable order', (t) => {
  const prune = t.mock.method(Sorter.prototype, 'prune');
  const request = { ...rangeRequest('k/', { end: 'k0' }), ...ORDERS['by value'] };
  const limited = h.machine.range({ ...request, limit: 600 });
  assert.ok(prune.mock.callCount() > 2, `pruned ${prune.mock.callCount()} times`);
  assert.deepEqual(limited.kvs, h.machine.range(request).kvs.slice(0, 600));
});

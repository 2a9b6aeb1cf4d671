import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@muster/base/testing';
import { instanceIdentity, type KnownInstance } from '@muster/services';
import { createFixedSource } from '@muster/services/testing';
import { ServicePool } from '../index.ts';

function createService() {
  const clock = new ManualClock();
  const source = createFixedSource('db', [{ url: 'tcp://a:1' }]);
  const instance = source.all[0] as KnownInstance;
  const pool = new ServicePool('db', source, { clock });
  const draining = new Set<string>();

  const list = (fields: Partial<KnownInstance>) => source.apply({ added: [{ ...instance, ...fields }] });
  const open = (name: string) =>
    pool.drains.follow(instanceIdentity(instance), () => {
      draining.add(name);
      return () => draining.delete(name);
    });
  return { clock, pool, draining, list, open };
}

for (const [cause, change] of [
  ['another instance serves', { id: 'b' }],
  ['its weight is 0', { status: 'draining', weight: 0 }],
] as const)
  test(`a client leaves a sole draining instance twice, and then stays until ${cause}`, () => {
    const { clock, draining, list, open } = createService();
    open('first');
    list({ status: 'draining' });
    open('second');
    clock.advance(7_500);
    assert.deepEqual([...draining], ['first']);

    clock.advance(500);
    open('third');
    list({ status: 'draining', health: 'passing' });
    clock.advance(600_000);
    assert.deepEqual([...draining], ['first', 'second']);

    list(change);
    assert.ok(draining.has('third'));
  });

test('connections stay if a drain is called off, or if their pool merely closes', async () => {
  const { clock, pool, draining, list, open } = createService();
  open('first');
  list({ status: 'draining' });
  open('second');
  list({ status: 'up' });
  await pool.close();
  clock.advance(60_000);
  assert.deepEqual([...draining], []);
});

test('draining all includes a connection that was still being opened', () => {
  const { pool, draining, open } = createService();
  open('ended')();
  open('first');
  pool.drains.drainAll();
  open('late');
  assert.deepEqual([...draining], ['first', 'late']);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { IS_STRESS, SEED } from '../../../test/support/stress.ts';
import { runEventsModel } from './events-model.ts';

test("the events equal the store's history, under kills, stalls and compactions", async (t) => {
  const types = new Set<string>();
  for (let seed = SEED; seed < SEED + (IS_STRESS ? 100 : 3); seed++)
    await t.test(`seed ${seed}`, async () => {
      for (const { type } of await runEventsModel(seed)) types.add(type);
    });
  assert.deepEqual([...types].sort(), [
    'config',
    'deregistered',
    'expired',
    'health',
    'override',
    'registered',
  ]);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { IS_STRESS, SEED } from '../../../test/support/stress.ts';
import { runModel } from './model.ts';

for (let seed = SEED; seed < SEED + (IS_STRESS ? 60 : 3); seed++) {
  test(`the catalog equals a scan of the store, at every member and after every write: seed ${seed}`, async () => {
    assert.ok((await runModel(seed)) > 100);
  });
}

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { IS_STRESS, SEED } from '../../../support/stress.ts';
import { runCallsSeed } from './run.ts';

const SEEDS = IS_STRESS ? 10_000 : 300;

test(`calls by name keep their invariants in ${SEEDS} simulated outages`, async () => {
  for (let seed = SEED; seed < SEED + SEEDS; seed++) {
    const { violation } = await runCallsSeed(seed);
    assert.equal(violation, undefined, `replay with: npm run sim:calls -- --from ${seed} --seeds 1`);
  }
});

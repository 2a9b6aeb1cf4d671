import assert from 'node:assert/strict';
import { test } from 'node:test';
import { IS_STRESS, SEED, scaleRuns } from '../../../support/stress.ts';
import { runChanges, runLoneServices } from './changes/run.ts';
import { runApplication, runSupervisorSeed } from './run.ts';

const SEEDS = IS_STRESS ? 20_000 : 120;
const LONE_SEEDS = IS_STRESS ? 20_000 : 15;
const CHANGE_SEEDS = IS_STRESS ? 20_000 : 40;

/** Seeds that once failed, with what they found. */
const FAILED_SEEDS = [
  // After a crash on a trial value, the program got a promoted value that had failed on another host.
  10_555,
  // A restart that had failed halfway left two replicas with one number, and thus with one reader.
  12_878,
  // A trial that had failed was repeated, because the old value failed too while the registry was away.
  2_303_346,
  // Replicas ended for good on a bad first value, while its repair waited for the change of another replica.
  2_310_680,
  // A restart that was tried again as a canary kept a replica of its first attempt.
  5_536,
  // A first program that began to work while its successor started left no fallback in the cache.
  1_062,
];

test(`the supervisor keeps its promises in ${SEEDS} simulated applications`, async () => {
  for (let seed = SEED; seed < SEED + SEEDS; seed++) {
    const { violation } = await runApplication(seed);
    assert.equal(violation, undefined, `replay with: npm run sim:supervisor -- --from ${seed} --seeds 1`);
  }
});

test(`it keeps them in ${CHANGE_SEEDS} services whose configurations change`, async () => {
  for (let seed = SEED; seed < SEED + CHANGE_SEEDS; seed++) {
    const { violation } = await runChanges(seed);
    assert.equal(violation, undefined, `replay with: npm run sim:supervisor -- --from ${seed} --seeds 1`);
  }
});

test(`it keeps them for ${LONE_SEEDS} jobs, workers and slow programs under musterd run`, async () => {
  for (let seed = SEED; seed < SEED + LONE_SEEDS; seed++) {
    const { violation } = await runLoneServices(seed);
    assert.equal(violation, undefined, `replay with: npm run sim:supervisor -- --from ${seed} --seeds 1`);
  }
});

test('seeds that once failed pass', async () => {
  for (const seed of FAILED_SEEDS) {
    const { violation } = await runSupervisorSeed(seed);
    assert.equal(violation, undefined, `replay with: npm run sim:supervisor -- --from ${seed} --seeds 1`);
  }
});

test('a seed gives the same run each time', async () => {
  for (let seed = 1; seed <= scaleRuns(9); seed++)
    assert.deepEqual(await runSupervisorSeed(seed), await runSupervisorSeed(seed));
});

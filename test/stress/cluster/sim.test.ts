import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SEED } from '../../support/stress.ts';
import { runSeeds } from '../../tools/sim/seeds.ts';

const SEEDS = 200;
const THREADS = 2;

test(`the simulator passes ${SEEDS} seeds from ${SEED}, under all kinds of faults`, async () => {
  for await (const { seed, failed } of runSeeds(SEED, SEEDS, THREADS)) {
    if (failed) assert.fail(`${failed.text}\nreplay with: npm run sim -- --seed ${seed} --shrink`);
  }
});

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { sampleCases } from '../../support/stress.ts';
import { type SeedTally, tallyOf } from './seeds.ts';

const seeds =
  readFileSync(new URL('./seeds.txt', import.meta.url), 'utf8').match(/^\d+/gm) ?? assert.fail('no seeds');

// The seeds run before the first test, because node:test tracks every promise from then on, which doubles their time.
const results: SeedTally[] = [];
for (const seed of sampleCases(seeds, 3)) results.push(await tallyOf(Number(seed)));

test('seeds that once failed pass', () => {
  const failures = results.flatMap(({ seed, failed }) =>
    failed ? [`${failed.text}; replay with: npm run sim -- --seed ${seed} --shrink`] : [],
  );
  assert.deepEqual(failures, []);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runSeed } from '../../sim/run.ts';
import { settingsOf } from '../../sim/settings.ts';

/** Far more than it takes. */
const SEEDS_MAX = 80;
const WANTED = [
  'members added',
  'members promoted',
  'members removed',
  'removed members started',
  'lost members replaced',
  'images',
];

test('members come and go, and lost ones are replaced, in worlds that stay well', async (t) => {
  const missing = new Set(WANTED);
  for (let seed = 1; seed <= SEEDS_MAX && missing.size > 0; seed++) {
    if (!settingsOf(seed).workloads.includes('membership')) continue;
    const { counts, violation } = await runSeed(seed);
    assert.equal(violation, undefined, `seed ${seed}: ${violation?.message}`);
    for (const what of missing) if ((counts[what] ?? 0) > 0) missing.delete(what);
    if (missing.size === 0) t.diagnostic(`all of it by seed ${seed}`);
  }
  assert.deepEqual([...missing], []);
});

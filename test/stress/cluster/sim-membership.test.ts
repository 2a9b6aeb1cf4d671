import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runSeed } from '../../tools/sim/run.ts';
import { settingsOf } from '../../tools/sim/settings.ts';

/** Far more than it takes. */
const SEEDS_MAX = 80;
const WANTED = [
  'members added',
  'members promoted',
  'members removed',
  'removed members started',
  'lost members replaced',
  'snapshots',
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

test('a seed is one world: it goes the same way again, whether somebody looks on or not', async () => {
  const [once, again, unseen] = [await runSeed(3, true), await runSeed(3, true), await runSeed(3)];
  assert.deepEqual(again, once);
  assert.deepEqual([unseen.counts, unseen.virtualMs], [once.counts, once.virtualMs]);
  assert.ok((once.counts.operations ?? 0) > 0 && once.timeline.length > 0);
});

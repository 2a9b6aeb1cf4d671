import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { openStrays } from './strays.ts';

test('the strays that were saved last are there at the next start', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'muster-strays-'));
  t.after(() => rm(directory, { recursive: true }));
  const file = await openStrays(directory);
  assert.deepEqual(file.ids, []);
  await Promise.all([file.save([1n, 2n, 3n]), file.save([2n ** 64n - 1n, 10n])]);
  assert.deepEqual((await openStrays(directory)).ids, [2n ** 64n - 1n, 10n]);
});

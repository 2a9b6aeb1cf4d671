import assert from 'node:assert/strict';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../../test/support/at-exit.ts';
import { openStrays } from './split-peers.ts';

test('the strays that were saved last are there at the next start', async () => {
  const directory = temporaryDirectory('strays');
  const file = await openStrays(directory);
  assert.deepEqual(file.ids, []);
  await Promise.all([file.save([1n, 2n, 3n]), file.save([2n ** 64n - 1n, 10n])]);
  assert.deepEqual((await openStrays(directory)).ids, [2n ** 64n - 1n, 10n]);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../../test/support/at-exit.ts';
import { openSplitPeers } from './split-peers.ts';

test('the split peers that were saved last are there at the next start', async () => {
  const directory = temporaryDirectory('split-peers');
  const file = await openSplitPeers(directory);
  assert.deepEqual(file.ids, []);
  await Promise.all([file.save([1n, 2n, 3n]), file.save([2n ** 64n - 1n, 10n])]);
  assert.deepEqual((await openSplitPeers(directory)).ids, [2n ** 64n - 1n, 10n]);
});

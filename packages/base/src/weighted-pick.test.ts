import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pickByWeight } from './weighted-pick.ts';

test('each item gets a share of the draws in proportion to its weight', () => {
  const items = [{ weight: 1 }, { weight: 3 }];
  const picked = [0, 0.24, 0.25, 1 - Number.EPSILON].map((draw) => pickByWeight(items, draw)?.weight);
  assert.deepEqual(picked, [1, 1, 3, 3]);
  assert.equal(pickByWeight([], 0.5), undefined);
});

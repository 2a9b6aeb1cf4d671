import assert from 'node:assert/strict';
import { test } from 'node:test';
import { growthPolicy } from './heap-growth.ts';

const MIB = 2 ** 20;

test('a small heap is kept tight only while full collections are rare', () => {
  const percentAfter = growthPolicy();
  const full = (atMs: number) => percentAfter(atMs, true, 40 * MIB);
  assert.deepEqual([0, 3000, 6000, 6500].map(full), [0, 25, 25, 25]);
  assert.equal(percentAfter(6600, false, 40 * MIB), 25);
  assert.deepEqual([7000, 30_000, 67_000].map(full), [0, 0, 25]);
  assert.equal(percentAfter(67_500, false, 120 * MIB), 0);
  assert.equal(percentAfter(68_000, false, 256 * MIB), 100);
});

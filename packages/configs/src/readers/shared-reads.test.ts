import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SharedReads } from './shared-reads.ts';

test('callers share a read that begins after they ask, and only with the same token', async () => {
  const reads = new SharedReads<number>();
  let count = 0;
  const read = (token: string) => reads.read('orders', { token }, async () => ++count);

  assert.deepEqual(await Promise.all([read('a'), read('a'), read('a'), read('b')]), [1, 3, 3, 2]);
  assert.equal(await read('a'), 4);
});

test('a read that fails does not fail the next', async () => {
  const reads = new SharedReads<string>();
  const failing = reads.read('orders', {}, () => Promise.reject(new Error('canceled')));
  const next = reads.read('orders', {}, async () => 'value');

  await assert.rejects(failing, /canceled/);
  assert.equal(await next, 'value');
});

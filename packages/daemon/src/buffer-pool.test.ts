import assert from 'node:assert/strict';
import { test } from 'node:test';
import { limitBufferPool } from './buffer-pool.ts';

test('a short buffer that is kept does not keep 64 KiB of others in memory', () => {
  limitBufferPool();
  for (let length = 1; length < 2000; length++)
    assert.ok(Buffer.allocUnsafe(length).buffer.byteLength < length + 1200, `${length} bytes`);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fitHeap, fitHeapSteeply, heapMib } from './heap.ts';

const MIB = 2 ** 20;

test('limits follow a small heap, and stay as they are from 2 GiB on', () => {
  const heaps = [1, 256, 1024, 2048, 8192];
  assert.deepEqual(
    heaps.map((mib) => fitHeap(20_000, mib)),
    [10, 2500, 10_000, 20_000, 20_000],
  );
  assert.deepEqual(
    heaps.map((mib) => fitHeapSteeply(200_000, mib)),
    [1, 3125, 50_000, 200_000, 200_000],
  );
});

test("the heap is V8's limit, or the last --max-old-space-size if that is lower", () => {
  assert.equal(heapMib(259 * MIB, ''), 259);
  assert.equal(heapMib(448 * MIB, '--max-old-space-size=256'), 256);
  assert.equal(heapMib(704 * MIB, '--max-old-space-size=256 --max_old_space_size=512'), 512);
  assert.equal(heapMib(259 * MIB, '--max-old-space-size=0'), 259);
  assert.equal(heapMib(259 * MIB, '--max-old-space-size=4096'), 259);
});

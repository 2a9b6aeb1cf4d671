import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fitHeap, fitHeapSteeply, heapMib } from './heap-limits.ts';

const MIB = 2 ** 20;

test('limits follow a small heap, and stay as they are in a large one', () => {
  const heaps = [1, 256, 1024, 2048, 8192];
  assert.deepEqual(
    heaps.map((mib) => fitHeap(20_000, mib)),
    [10, 2500, 10_000, 20_000, 20_000],
  );
  assert.deepEqual(
    heaps.map((mib) => fitHeapSteeply(200_000, mib)),
    [1, 3125, 25_000, 70_711, 200_000],
  );
});

test('all that clients may hold open fits the heap together', () => {
  for (const mib of [128, 256, 1024, 1536, 2048, 3072, 4096]) {
    // These are the largest measured sizes of a connection with a stream, and of a gRPC call with its watch.
    const bytes = fitHeap(20_000, mib) * 50_000 + fitHeapSteeply(200_000, mib) * 13_000;
    assert.ok(bytes < 0.9 * mib * MIB, `${bytes} bytes in a heap of ${mib} MiB`);
  }
});

test("the heap is V8's limit, or the last --max-old-space-size if that is lower", () => {
  assert.equal(heapMib(259 * MIB, ''), 259);
  assert.equal(heapMib(448 * MIB, '--max-old-space-size=256'), 256);
  assert.equal(heapMib(704 * MIB, '--max-old-space-size=256 --max_old_space_size=512'), 512);
  assert.equal(heapMib(259 * MIB, '--max-old-space-size=0'), 259);
  assert.equal(heapMib(259 * MIB, '--max-old-space-size=4096'), 259);
});

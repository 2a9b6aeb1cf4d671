import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { promisify } from 'node:util';

/** Keeps 32 MiB alive while it replaces all of it eight times, and prints the largest size of the heap. */
const LOAD = `
  import { getHeapStatistics } from 'node:v8';
  import { limitHeapGrowth } from '${new URL('../../../packages/daemon/src/heap-growth.ts', import.meta.url)}';
  limitHeapGrowth(16 * 2 ** 20);
  const kept = [];
  let largest = 0;
  for (let i = 0; i < 9 * 512; i++) {
    kept[i % 512] = new Array(8192).fill(0.5);
    // V8 chooses the heap's next limit in a full collection.
    if (i === 512) gc();
    if (i % 16 !== 0) continue;
    await new Promise(setImmediate);
    largest = Math.max(largest, getHeapStatistics().used_heap_size);
  }
  console.log(String(Math.round(largest / 2 ** 20)));
`;

async function largestMebibytes(...flags: string[]): Promise<number> {
  const steady = ['--expose-gc', '--max-semi-space-size=1', '--input-type=module'];
  const { stdout } = await promisify(execFile)(process.execPath, [...flags, ...steady, '-e', LOAD]);
  return Number(stdout);
}

test('garbage does not grow to several times what a large heap keeps, unless the operator says so', async () => {
  const [limited, chosen] = await Promise.all([
    largestMebibytes(),
    largestMebibytes('--heap-growing-percent=300'),
  ]);
  assert.ok(limited < 125, `${limited} MiB`);
  assert.ok(chosen > 125, `${chosen} MiB`);
});

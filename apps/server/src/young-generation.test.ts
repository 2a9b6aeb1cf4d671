import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { promisify } from 'node:util';

/** Keeps objects alive across scavenges, which makes V8 grow the young generation, and prints its largest size. */
const LOAD = `
  import { getHeapSpaceStatistics } from 'node:v8';
  import { limitYoungGeneration } from '${new URL('./young-generation.ts', import.meta.url)}';
  limitYoungGeneration();
  const kept = [];
  let largest = 0;
  for (let i = 0; i < 4_000_000; i++) {
    kept[i % 400_000] = { i };
    if (i % 10_000 !== 0) continue;
    await new Promise(setImmediate);
    largest = Math.max(largest, getHeapSpaceStatistics().find((s) => s.space_name === 'new_space').space_size);
  }
  console.log(String(Math.round(largest / 2 ** 20)));
`;

async function largestMebibytes(...flags: string[]): Promise<number> {
  const { stdout } = await promisify(execFile)(process.execPath, [
    ...flags,
    '--input-type=module',
    '-e',
    LOAD,
  ]);
  return Number(stdout);
}

test('the young generation stops growing at 32 MiB, unless the operator has chosen a size', async () => {
  const [limited, chosen] = await Promise.all([
    largestMebibytes(),
    largestMebibytes('--max-semi-space-size=64'),
  ]);
  assert.equal(limited, 32);
  assert.ok(chosen > 32, `${chosen} MiB`);
});

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { promisify } from 'node:util';

/**
 * Keeps objects alive across scavenges, which makes V8 grow the young generation, and prints its largest size. How soon
 * it grows depends on the machine, so the load goes on until it has passed 32 MiB, or has stayed there for long.
 */
const LOAD = `
  import { getHeapSpaceStatistics } from 'node:v8';
  import { limitYoungGeneration } from '${new URL('../../../apps/server/src/young-generation.ts', import.meta.url)}';
  limitYoungGeneration();
  const kept = [];
  let largest = 0;
  let sinceFull = 0;
  for (let i = 0; largest <= 32 && sinceFull < Number(process.argv[1]); i++) {
    kept[i % 400_000] = { i };
    if (i % 10_000 !== 0) continue;
    await new Promise(setImmediate);
    const young = getHeapSpaceStatistics().find((s) => s.space_name === 'new_space');
    largest = Math.max(largest, Math.round(young.space_size / 2 ** 20));
    if (largest >= 32) sinceFull += 10_000;
  }
  console.log(String(largest));
`;

async function largestMebibytes(objectsAtFullSize: number, ...flags: string[]): Promise<number> {
  const { stdout } = await promisify(execFile)(process.execPath, [
    ...flags,
    '--input-type=module',
    '-e',
    LOAD,
    String(objectsAtFullSize),
  ]);
  return Number(stdout);
}

test('the young generation stops growing at 32 MiB, unless the operator has chosen a size', async () => {
  const [limited, chosen] = await Promise.all([
    largestMebibytes(6_000_000),
    largestMebibytes(200_000_000, '--max-semi-space-size=64'),
  ]);
  assert.equal(limited, 32);
  assert.ok(chosen > 32, `${chosen} MiB`);
});

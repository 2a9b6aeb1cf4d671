import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { promisify } from 'node:util';

const IMPORTS = `
  import { getHeapSpaceStatistics, getHeapStatistics } from 'node:v8';
  import { limitMemory, PROJECT_POLICY, SERVER_POLICY }
    from '${new URL('../../../packages/process/src/memory.ts', import.meta.url)}';
`;

/** Runs a script in a process of its own, and returns the number that it prints. */
async function measure(script: string, ...flags: string[]): Promise<number> {
  const args = [...flags, '--input-type=module', '-e', IMPORTS + script];
  const { stdout, stderr } = await promisify(execFile)(process.execPath, args, { timeout: 120_000 });
  assert.doesNotMatch(stderr, /flag/, 'V8 knows every flag');
  return Number.parseInt(stdout, 10);
}

test('the young generation stops growing at 32 MiB, unless the operator has chosen a size', async () => {
  // Objects that survive scavenges make V8 grow the young generation. How soon depends on the machine, so the load goes on until
  // the size has passed 32 MiB, or has stayed there for long.
  const createScript = (objectsAtFullSize: number) => `
    limitMemory(SERVER_POLICY);
    const kept = [];
    let largest = 0;
    let sinceFull = 0;
    for (let i = 0; largest <= 32 && sinceFull < ${objectsAtFullSize}; i++) {
      kept[i % 400_000] = { i };
      if (i % 10_000 !== 0) continue;
      await new Promise(setImmediate);
      const young = getHeapSpaceStatistics().find((s) => s.space_name === 'new_space');
      largest = Math.max(largest, Math.round(young.space_size / 2 ** 20));
      if (largest >= 32) sinceFull += 10_000;
    }
    console.log(String(largest));
  `;

  const [limited, chosen] = await Promise.all([
    measure(createScript(6_000_000)),
    measure(createScript(200_000_000), '--max-semi-space-size=64'),
  ]);
  assert.equal(limited, 32);
  assert.ok(chosen > 32, `${chosen} MiB`);
});

test('garbage does not grow to several times what a large heap keeps, unless the operator says so', async () => {
  // The script keeps 32 MiB alive while it replaces all of it eight times.
  const script = `
    limitMemory({ ...SERVER_POLICY, largeHeapBytes: 16 * 2 ** 20 });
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
  const steady = ['--expose-gc', '--max-semi-space-size=1'];

  const [limited, chosen] = await Promise.all([
    measure(script, ...steady),
    measure(script, ...steady, '--heap-growing-percent=300'),
  ]);
  assert.ok(limited < 125, `${limited} MiB`);
  assert.ok(chosen > 125, `${chosen} MiB`);
});

test("a project's process optimizes its code only once it is busy", async () => {
  // The script sets the CPU time itself, so that the speed of the machine does not matter.
  const script = `
    let cpuSeconds = 0;
    process.cpuUsage = () => ({ user: cpuSeconds * 1e6, system: 0 });
    limitMemory(PROJECT_POLICY);
    const add = (a, b) => a + b;
    const work = () => { for (let i = 0; i < 100_000; i++) add(i, 1); };
    %NeverOptimizeFunction(work);
    let round = 0;
    for (; round < 100 && !%ActiveTierIsTurbofan(add); round++) {
      if (round === 10) cpuSeconds = 1000;
      gc({ type: 'minor' });
      await new Promise(setImmediate);
      work();
    }
    console.log(String(round));
  `;

  const rounds = await measure(
    script,
    '--allow-natives-syntax',
    '--expose-gc',
    '--no-concurrent-recompilation',
  );
  assert.ok(rounds > 10 && rounds < 100, `optimized after ${rounds} rounds`);
});

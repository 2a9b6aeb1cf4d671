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
  assert.doesNotMatch(stderr, /flag|FFI/, 'V8 knows every flag, and Node warns of nothing');
  return Number.parseInt(stdout, 10);
}

test('the young generation stops growing at 16 MiB, or at 32 if collections are frequent, unless the operator has chosen a size', async () => {
  // Objects that survive scavenges make V8 grow the young generation. How soon depends on the machine, so the load goes on until
  // the size has been the expected one for long. The script sets the times, and with them the rate.
  const createScript = (expected: number, msPerCollection: number) => `
    let collections = 0;
    process.cpuUsage = () => ({ user: ++collections * 1e6, system: 0 });
    performance.now = () => collections * ${msPerCollection};
    limitMemory(SERVER_POLICY);
    const kept = [];
    const sizes = [];
    let roundsAtFullSize = 0;
    for (let i = 0; roundsAtFullSize < 400 && i < 200_000_000; i++) {
      kept[i % 400_000] = { i };
      if (i % 10_000 !== 0) continue;
      await new Promise(setImmediate);
      const young = getHeapSpaceStatistics().find((s) => s.space_name === 'new_space');
      // V8 commits the pages of a size as it needs them.
      sizes.push(2 ** Math.ceil(Math.log2(Math.round(young.space_size / 2 ** 20))));
      if (sizes.at(-1) >= ${expected}) roundsAtFullSize++;
    }
    // The median leaves out the moments in which V8 marks the old generation, and lets the young one overflow.
    console.log(String(sizes.slice(-200).sort((a, b) => a - b)[100]));
  `;

  const [calm, busy, chosen] = await Promise.all([
    measure(createScript(16, 1000)),
    measure(createScript(32, 1)),
    measure(createScript(64, 1000), '--max-semi-space-size=64'),
  ]);
  assert.deepEqual([calm, busy], [16, 32]);
  assert.ok(chosen > 32, `${chosen} MiB`);
});

test('garbage does not grow to several times what the heap keeps, unless the operator says so', async () => {
  // The script keeps 32 MiB alive while it replaces all of it eight times.
  const script = `
    limitMemory(SERVER_POLICY);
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

test('the memory of buffers goes back to the system, also between buffers that stay', async () => {
  const script = `
    import { readFileSync } from 'node:fs';
    import { setTimeout as sleep } from 'node:timers/promises';
    const readMib = () => /RssAnon:\\s+(\\d+)/.exec(readFileSync('/proc/self/status', 'latin1'))[1] / 1024;
    limitMemory(SERVER_POLICY);
    globalThis.buffers = Array.from({ length: 4096 }, () => Buffer.alloc(32 * 1024, 1));
    const full = readMib();
    buffers = buffers.filter((_, i) => i % 64 === 63);
    for (let round = 0; round < 60 && full - readMib() < 100; round++) {
      gc();
      await sleep(500);
    }
    console.log(String(Math.round(full - readMib())));
  `;

  const returned = await measure(script, '--expose-gc');
  assert.ok(returned >= 100, `${returned} of 126 MiB`);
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

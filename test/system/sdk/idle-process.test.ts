/** Node 24.21 builds each tick from a literal with computed keys (`lib/internal/process/task_queues.js`). Node 26 has a class for it. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { nodeOf } from '../../support/npm.ts';

/** Collects garbage as V8 does in an idle process, and returns the states of the literal's inline caches. */
async function readInlineCaches(setUp: string): Promise<string> {
  const program = `
    import { connect } from '${new URL('../../../packages/sdk/src/node/index.ts', import.meta.url)}';
    ${setUp};
    for (let round = 0; round < 2; round++) {
      for (let i = 0; i < 100; i++) await new Promise(process.nextTick);
      await new Promise(setImmediate);
      gc({ type: 'major', execution: 'sync', flavor: 'last-resort' });
    }
    process.stdout._handle.setBlocking(true);
    %DebugPrint(process.nextTick);
  `;
  const flags = ['--expose-gc', '--allow-natives-syntax', '--input-type=module'];
  const { stdout } = await promisify(execFile)(await nodeOf('24.21.0'), [...flags, '-e', program]);
  return [...new Set(stdout.match(/(?<=DefineKeyedOwnPropertyInLiteral )[A-Z]+/g))].join();
}

test('process.nextTick stays on its fast path when a caller has been idle', async () => {
  assert.match(await readInlineCaches(''), /MEGAMORPHIC/, 'this Node does not need keepNextTickFast');
  assert.equal(await readInlineCaches("connect({ endpoints: ['http://127.0.0.1:1'] })"), 'MONOMORPHIC');
});

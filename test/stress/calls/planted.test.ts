import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { CALL_BUGS } from '../../tools/planted/calls.ts';
import { SCRIPTS } from '../../tools/sim/calls/scripts.ts';

const script = fileURLToPath(new URL('../../tools/sim/calls/main.ts', import.meta.url));

/** These bugs show late, so their search begins at the seed that found them. If the simulator changes, it only takes longer. */
const FIRST_SEEDS: Readonly<Record<string, number>> = {
  'blocked-loop-goes-unnoticed': 380,
  'call-does-not-wait-for-news': 1259,
  'connection-proves-a-server': 873,
  'small-instance-takes-all': 440,
  'timeout-is-no-failure': 174,
};

// The system tier finds the bugs that have a script.
for (const { id, invariant } of CALL_BUGS.filter(({ id }) => !SCRIPTS[id])) {
  test(`the callers' simulator finds the planted bug ${id}`, async () => {
    const args = [script, `--planted=${id}`, `--from=${FIRST_SEEDS[id] ?? 1}`, '--seeds=1000'];
    await assert.rejects(promisify(execFile)(process.execPath, args), {
      stdout: new RegExp(`^seed \\d+: ${invariant}: `, 'm'),
    });
  });
}

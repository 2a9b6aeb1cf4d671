import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { CALL_BUGS } from '../../../tools/planted/calls.ts';

const script = fileURLToPath(new URL('../../../tools/sim/calls/main.ts', import.meta.url));

for (const { id, invariant } of CALL_BUGS) {
  test(`the callers' simulator finds the planted bug ${id}`, async () => {
    await assert.rejects(
      promisify(execFile)(process.execPath, [script, '--planted', id, '--seeds', '1000']),
      {
        stdout: new RegExp(`^seed \\d+: ${invariant}: `, 'm'),
      },
    );
  });
}

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { FLEET_BUGS } from '../../tools/planted/fleet.ts';

const script = fileURLToPath(new URL('../../tools/sim/fleet/main.ts', import.meta.url));
const simulate = (...flags: string[]) =>
  promisify(execFile)(process.execPath, [script, '--seeds=60', ...flags]);

test("the fleet's simulator finds nothing where no bug is planted", async () => {
  await simulate();
});

for (const { id, invariant } of FLEET_BUGS) {
  test(`the fleet's simulator finds the planted bug ${id}`, async () => {
    await assert.rejects(simulate(`--planted=${id}`), {
      stdout: new RegExp(`^broken: .*\\b${invariant}\\b`, 'm'),
    });
  });
}

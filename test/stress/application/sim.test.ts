import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { SUPERVISOR_BUGS } from '../../tools/planted/supervisor.ts';

const MAIN = fileURLToPath(new URL('../../tools/sim/supervisor/main.ts', import.meta.url));

for (const { id, invariant } of SUPERVISOR_BUGS)
  test(`the supervisor's simulator finds the planted bug ${id}`, () => {
    const args = [MAIN, '--planted', id, '--seeds', '5000'];
    const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8', timeout: 120_000 });
    assert.match(stdout + stderr, new RegExp(`^seed \\d+: ${invariant}: `, 'm'));
  });

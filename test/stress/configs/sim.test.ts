import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { CONFIG_BUGS } from '../../tools/planted/configs.ts';

const MAIN = fileURLToPath(new URL('../../tools/sim/configs/main.ts', import.meta.url));

for (const { id, invariant } of CONFIG_BUGS)
  test(`the simulator of configurations finds the planted bug ${id}`, () => {
    const args = [MAIN, '--planted', id, '--seeds', '2000'];
    const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8', timeout: 120_000 });
    assert.match(stdout + stderr, new RegExp(`^seed \\d+: ${invariant}: `, 'm'));
  });

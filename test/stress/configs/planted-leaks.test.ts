import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SERVER_SOURCES } from '../../support/programs.ts';
import { SEED } from '../../support/stress.ts';
import { hunt } from '../../tools/leaks/hunt.ts';
import { LEAKS } from '../../tools/planted/leaks.ts';

const PLANTER = new URL('../../tools/planted/leaks.ts', import.meta.url);

for (const run of [1, 2, 3])
  test(`three members, one of which lags behind the log, leak no secret with the seed ${SEED + run}`, async () => {
    assert.deepEqual(await hunt({ seed: SEED + run, size: 3, usesCommands: false }), []);
  });

test('no command prints a secret to a role that may not read it', async () => {
  assert.deepEqual(await hunt({ seed: SEED + 4, size: 1, usesCommands: true }), []);
});

for (const { id, found } of LEAKS)
  test(`the hunt finds the planted leak ${id}, and nothing else`, async () => {
    const env = { NODE_OPTIONS: `--import=${PLANTER}`, MUSTER_PLANTED_LEAK: id };
    const leaks = await hunt({ seed: SEED, size: 1, usesCommands: false, server: SERVER_SOURCES, env });

    assert.notDeepEqual(leaks, []);
    for (const leak of leaks) assert.match(leak, found);
  });

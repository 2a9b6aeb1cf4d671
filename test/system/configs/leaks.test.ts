import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SEED } from '../../support/stress.ts';
import { hunt } from '../../tools/leaks/hunt.ts';

test("no secret's value or name is in any answer, log, event, webhook, file or backup", async () => {
  assert.deepEqual(await hunt({ seed: SEED, size: 1, usesCommands: false }), []);
});

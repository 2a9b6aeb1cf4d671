import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { runConfigModel } from '../../../packages/gateway/test/config-model.ts';
import { SEED } from '../../support/stress.ts';
import { CONFIG_READER_BUGS } from '../../tools/planted/config-readers.ts';

const script = fileURLToPath(new URL('../../tools/planted/config-readers.ts', import.meta.url));

test('without a planted bug, the model test of readers finds none', async () => {
  for (let run = 1; run <= 30; run++) await runConfigModel(SEED + run);
});

for (const { id } of CONFIG_READER_BUGS) {
  test(`the model test of readers finds the planted bug ${id}`, async () => {
    await assert.rejects(promisify(execFile)(process.execPath, [script, id]), {
      stderr: /^AssertionError.*a client has seen a wrong value/m,
    });
  });
}

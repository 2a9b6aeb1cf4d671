import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { REGISTRY_BUGS } from '../../tools/planted/registry.ts';

const script = fileURLToPath(new URL('../../tools/planted/registry.ts', import.meta.url));

for (const { id } of REGISTRY_BUGS) {
  test(`the catalog's model test finds the planted bug ${id}`, async () => {
    await assert.rejects(promisify(execFile)(process.execPath, [script, id]), {
      stderr: /^AssertionError.*(differ from a scan|needed no permission)/m,
    });
  });
}

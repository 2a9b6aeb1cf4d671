import assert from 'node:assert/strict';
import { test } from 'node:test';
import { files, read } from './repository.ts';

test("in the gateway, v1/watch builds on v1, and only v1's index imports it", () => {
  const importers = files
    .filter((path) => path.startsWith('packages/gateway/src/') && !path.endsWith('.test.ts'))
    .filter((path) => /'\.[^']*\/watch\/[^']*\.ts'/.test(read(path)));
  assert.deepEqual(importers, ['packages/gateway/src/v1/index.ts']);
});

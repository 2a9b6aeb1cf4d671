import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DEFAULT_LIMITS } from '@muster/gateway';
import { files, read } from '../../../apps/dev/src/repository.ts';

test("in the gateway, v1/watch builds on v1, and only v1's index imports it", () => {
  const importers = files
    .filter((path) => path.startsWith('packages/gateway/src/') && !path.endsWith('.test.ts'))
    .filter((path) => /'\.[^']*\/watch\/[^']*\.ts'/.test(read(path)));
  assert.deepEqual(importers, ['packages/gateway/src/v1/index.ts']);
});

test('every limit of the gateway is read, so that a flag that sets it has an effect', () => {
  const sources = files
    .filter((path) =>
      /^packages\/(gateway|daemon|registry|etcd)\/src\/.*(?<!\.test|\/(gateway-)?limits)\.ts$/.test(path),
    )
    .map((path) => read(path))
    .join('\n');
  assert.deepEqual(
    Object.keys(DEFAULT_LIMITS).filter((name) => !RegExp(`\\b${name}\\b`).test(sources)),
    [],
  );
});

/** Adding a call stays as short as CONTRIBUTING.md shows. A second list of etcd's methods, anywhere, fails this test. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { files, read } from '../../../apps/dev/src/repository.ts';

test('only four product files outside the CLI name RoleList', () => {
  const naming = files
    .filter((path) => /^(packages|apps)\/.*\.(ts|proto)$/.test(path))
    .filter((path) => !/^apps\/cli\/|\/(gen|test)\/|\.test\.ts$/.test(path))
    .filter((path) => /role\/?list/i.test(read(path)));
  assert.equal(naming.length, 4, naming.join('\n'));
});

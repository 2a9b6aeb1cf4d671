import assert from 'node:assert/strict';
import { test } from 'node:test';
import { files, read } from '../../../apps/dev/src/repository.ts';

test("the slower tiers keep their files in the features' folders, which test/README.md lists", () => {
  const [section = ''] = /^## Features$.*?^## /ms.exec(read('test/README.md')) ?? [];
  const listed = [...section.matchAll(/^\| `([^`]+)` \|/gm)].map(([, name]) => name);
  const used = files
    .filter(
      (path) => /^test\/(system|interop|stress)\//.test(path) && !path.startsWith('test/interop/setup/'),
    )
    .map((path) => path.split('/')[2]);
  assert.deepEqual(new Set(used), new Set(listed));
});

import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { Child } from './child.ts';

test('a signal ends a test with an open client, and removes a directory in which its program writes', async () => {
  const child = new Child(process.execPath, [fileURLToPath(new URL('at-exit.child.ts', import.meta.url))]);
  await child.ready(async () => assert.match(child.output, /at-exit-\w+\n/));
  const directory = child.output.trim();

  assert.equal(await child.stop('SIGTERM'), 'SIGTERM', child.output);
  assert.equal(existsSync(directory), false);
});

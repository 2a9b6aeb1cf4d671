import assert from 'node:assert/strict';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { bind } from './bind.ts';
import { StartRefused } from './start-refused.ts';

test('a path that cannot be a Unix socket is refused with the reason, not with a stack trace', async () => {
  for (const [path, reason] of [
    [join(tmpdir(), 'a'.repeat(300)), /too long/],
    [join(import.meta.filename, 'socket'), /not a directory/],
  ] as const) {
    const isExplained = (error: unknown) => error instanceof StartRefused && reason.test(error.message);
    await assert.rejects(bind(createServer(), { path }, false), isExplained);
  }
});

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';

const CHILD = fileURLToPath(new URL('../testing/no-descriptors.child.ts', import.meta.url));

test('a file or a directory is opened once a descriptor is free, and a file that is none for long is given up', () => {
  const directory = mkdtempSync(join(tmpdir(), 'muster-descriptors-'));
  try {
    const run = (mode: string): string[] =>
      execFileSync('sh', ['-c', 'ulimit -n 64; exec "$@"', 'sh', process.execPath, CHILD, directory, mode], {
        encoding: 'utf8',
        timeout: 20_000,
      }).split('\n', 2);
    assert.deepEqual(run('freed'), ['done', 'done']);
    assert.deepEqual(run('kept'), ['EMFILE', 'done']);
  } finally {
    rmSync(directory, { recursive: true });
  }
});

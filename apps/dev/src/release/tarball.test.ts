import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { chmodSync, globSync, mkdirSync, readFileSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { it } from 'node:test';
import { temporaryDirectory } from '../../../../test/support/at-exit.ts';
import { writeTarball } from './tarball.ts';

const FILES = Object.entries({ 'dist/run.js': '#!/usr/bin/env node', empty: '', block: 'é'.repeat(256) });

function pack(files: readonly (readonly [string, string])[], mode = 0o644, seconds = 1): string {
  const folder = temporaryDirectory('files');
  for (const [name, text] of files) {
    const path = join(folder, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
    chmodSync(path, mode);
    utimesSync(path, seconds, seconds);
  }
  const tarball = join(temporaryDirectory('tarball'), 'files.tgz');
  writeTarball(tarball, folder, 'top');
  return tarball;
}

it('has the same bytes whatever the folder, order, modes, times and hidden files', () => {
  const other = pack([['dist/.DS_Store', 'x'], ...FILES.toReversed()], 0o700, 2e9);
  assert.deepEqual(readFileSync(other), readFileSync(pack(FILES)));
});

it("is read by the system's tar, and only scripts are executable", () => {
  const cwd = temporaryDirectory('unpacked');
  execFileSync('tar', ['-xpzf', pack(FILES, 0o700)], { cwd, timeout: 30_000 });
  assert.deepEqual(globSync('top/*', { cwd }).sort(), ['top/block', 'top/dist', 'top/empty']);
  for (const [name, text] of FILES) {
    assert.equal(readFileSync(join(cwd, 'top', name), 'utf8'), text);
    assert.equal(statSync(join(cwd, 'top', name)).mode & 0o777, name === 'dist/run.js' ? 0o755 : 0o644);
  }
});

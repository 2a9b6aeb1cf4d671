/** What has a name counts after a power cut: the name, and what is behind it, are durable before anybody relies on them. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { type TestContext, test } from 'node:test';
import { called } from './fs/fs.ts';
import { nodeFs } from './fs/node-fs.ts';
import { openEngine } from './lmdb/engine.ts';

function temporary(t: TestContext): string {
  const path = fs.mkdtempSync(`${tmpdir()}/muster-names-`);
  t.after(() => fs.rmSync(path, { recursive: true }));
  return path;
}

/** Inodes that are synced from now on, in order; `-` when a file is renamed. */
function watchSyncs(t: TestContext): (number | '-')[] {
  const seen: (number | '-')[] = [];
  const { fsync, fsyncSync, renameSync } = fs;
  t.mock.method(fs, 'fsync', (fd: number, done: fs.NoParamCallback) => {
    seen.push(fs.fstatSync(fd).ino);
    fsync(fd, done);
  });
  t.mock.method(fs, 'fsyncSync', (fd: number) => {
    seen.push(fs.fstatSync(fd).ino);
    fsyncSync(fd);
  });
  t.mock.method(fs, 'renameSync', (from: string, to: string) => {
    assert.ok(!fs.existsSync(to) && fs.statSync(from).size > 0);
    seen.push('-');
    renameSync(from, to);
  });
  syncBuiltinESMExports();
  t.after(() => {
    t.mock.restoreAll();
    syncBuiltinESMExports();
  });
  return seen;
}

const inode = (path: string) => fs.statSync(path).ino;

test('a directory that is made is there after a power cut, and so are those above it that were made for it', async (t) => {
  const root = temporary(t);
  const synced = watchSyncs(t);
  await called((done) => nodeFs.makeDirectory(`${root}/a/b`, done));
  assert.deepEqual(synced, [inode(root), inode(`${root}/a`)]);
  // Whoever made it may have been killed before it was durable.
  await called((done) => nodeFs.makeDirectory(`${root}/a/b`, done));
  assert.equal(synced.at(-1), inode(`${root}/a`));
  fs.writeFileSync(`${root}/file`, '');
  await assert.rejects(
    called((done) => nodeFs.makeDirectory(`${root}/file`, done)),
    { code: 'EEXIST' },
  );
});

test('a directory that cannot be made is an error, and not tried for ever', async () => {
  await assert.rejects(called((done) => nodeFs.makeDirectory('/proc/none/x', done)));
});

test('the first data file gets its name when it is whole: LMDB crashes over a part of one', async (t) => {
  const root = temporary(t);
  const synced = watchSyncs(t);
  const engine = openEngine(root);
  assert.deepEqual(synced, ['-', inode(`${root}/data.mdb`), inode(root)]);
  await engine.close();
  assert.deepEqual(fs.readdirSync(root).sort(), ['data.mdb', 'data.mdb-lock']);
});

test('an engine that goes on makes its file and the name of it durable first: a killed process may not have', async (t) => {
  const root = temporary(t);
  await openEngine(root).close();
  const synced = watchSyncs(t);
  await openEngine(root).close();
  assert.deepEqual(synced, [inode(`${root}/data.mdb`), inode(root)]);
});

import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { refuseEtcdData } from './etcd-data.ts';

/** Returns the check of `dataDir` in a folder that has these files. */
function prepareStart(t: TestContext, dataDir: string, ...files: string[]): () => void {
  const folder = mkdtempSync(join(tmpdir(), 'etcd-data-'));
  t.after(() => rmSync(folder, { recursive: true }));
  for (const file of files) {
    mkdirSync(dirname(join(folder, file)), { recursive: true });
    writeFileSync(join(folder, file), '');
  }
  return () => refuseEtcdData(join(folder, dataDir));
}

test("a member does not start empty beside a restore in the other program's directory", (t) => {
  assert.throws(prepareStart(t, 'm0.muster', 'm0.etcd/member.json'), /start with --data-dir=\S+m0\.etcd\./);
  assert.throws(
    prepareStart(t, 'm0.etcd/', 'm0.muster/member.json'),
    /start with --data-dir=\S+m0\.muster\./,
  );
});

test('a member does not choose between two directories with data', (t) => {
  assert.throws(prepareStart(t, 'm0.muster', 'm0.muster/member.json', 'm0.etcd/member.json'), /both .* hold/);
});

test("a member starts beside etcd's directory only once it has data of its own", (t) => {
  const etcd = 'm0.etcd/member/snap/db';
  assert.throws(prepareStart(t, 'm0.muster', etcd), /m0\.etcd holds that of an etcd.*snapshot restore/);
  assert.doesNotThrow(prepareStart(t, 'm0.muster', etcd, 'm0.muster/member.json'));
});

test('the directories of other members do not matter', (t) => {
  assert.doesNotThrow(prepareStart(t, 'm0.muster', 'm1.etcd/member.json', 'm1.muster/member.json'));
});

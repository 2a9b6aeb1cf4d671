import assert from 'node:assert/strict';
import fs, { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { type TestContext, test } from 'node:test';
import { utf8 } from '@muster/base';
import { type OldRecord, writeOldFile } from '../testing/old-file.ts';
import { DATA_FILE, openEngine } from './engine.ts';
import { APPLIED_INDEX_KEY } from './records.ts';
import { encodeNumber, FORMAT_VERSION } from './schema.ts';

/** These take more than one transaction. */
const ROWS = Array.from(
  { length: 12_000 },
  (_, i) => [utf8(`k${100_000 + i}`), new Uint8Array(i % 1000).fill(i)] as const,
);

async function writeOld(t: TestContext, version: 1 | 2): Promise<{ root: string; directory: string }> {
  const root = mkdtempSync(`${tmpdir()}/muster-migration-`);
  t.after(() => rmSync(root, { recursive: true }));
  const records = ROWS.map((row): OldRecord => ['revisions', ...row]);
  await writeOldFile(`${root}/kv`, version, [...records, ['system', APPLIED_INDEX_KEY, encodeNumber(7)]]);
  return { root, directory: `${root}/kv` };
}

async function assertOpensWhole(directory: string): Promise<void> {
  const engine = openEngine(directory);
  assert.equal(engine.store.environment.version, FORMAT_VERSION);
  assert.equal(engine.flushedIndex, 7);
  assert.deepEqual([...engine.iterate('revisions')], ROWS);
  await engine.close();
  assert.deepEqual(readdirSync(directory).sort(), ['data.mdb', 'data.mdb-lock']);
}

/** Calls `look` before each transaction of a migration, and reports the free blocks that it returns. */
function onRoomChecked(t: TestContext, look: () => number): () => void {
  const { mock } = t.mock.method(fs, 'statfsSync', () => ({ blocks: 1e9, bavail: look(), bsize: 4096 }));
  syncBuiltinESMExports();
  const restore = () => {
    mock.restore();
    syncBuiltinESMExports();
  };
  t.after(restore);
  return restore;
}

for (const version of [1, 2] as const) {
  test(`a file of format version ${version} is migrated once, and hardly grows`, async (t) => {
    const { directory } = await writeOld(t, version);
    const old = statSync(`${directory}/${DATA_FILE}`);
    await assertOpensWhole(directory);
    const migrated = statSync(`${directory}/${DATA_FILE}`);
    assert.ok(migrated.size < 1.1 * old.size, `${old.size} bytes became ${migrated.size}`);
    await assertOpensWhole(directory);
    assert.equal(statSync(`${directory}/${DATA_FILE}`).ino, migrated.ino);
  });
}

test('what a kill leaves between any two transactions of a migration opens whole', async (t) => {
  const { root, directory } = await writeOld(t, 2);
  const copies: string[] = [];
  const restore = onRoomChecked(t, () => {
    copies.push(`${root}/copy-${copies.length}`);
    cpSync(directory, copies.at(-1) as string, {
      recursive: true,
      filter: (path) => !path.endsWith('-lock'),
    });
    return 1e9;
  });
  await assertOpensWhole(directory);
  restore();
  assert.ok(copies.length >= 3, `${copies.length} moments`);
  for (const copy of copies) await assertOpensWhole(copy);
});

test('a migration that runs out of room says so, and leaves the old file as it was', async (t) => {
  const { directory } = await writeOld(t, 2);
  const before = readFileSync(`${directory}/${DATA_FILE}`);
  let checks = 0;
  const restore = onRoomChecked(t, () => (++checks < 3 ? 1e9 : 1));
  assert.throws(() => openEngine(directory), { code: 'ENOSPC', message: /copied once to add checksums/ });
  restore();
  assert.deepEqual(readdirSync(directory).sort(), ['data.mdb', 'data.mdb-lock']);
  assert.ok(before.equals(readFileSync(`${directory}/${DATA_FILE}`)));
  await assertOpensWhole(directory);
});

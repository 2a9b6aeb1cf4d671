import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { type TestContext, test } from 'node:test';
import { utf8, utf8Text } from '@muster/base';
import { expectMarks } from '@muster/base/testing';
import type { EngineReader, EngineView, Table } from '@muster/kv';
import { TABLES } from '@muster/kv/storage';
import { called } from '../fs/fs.ts';
import { openSnapshotStore } from '../snapshot/snapshot-store.ts';
import { DATA_FILE, type LmdbEngine, openEngine } from './engine.ts';
import { type StoreDatabase, tableNumber } from './schema.ts';

type Row = readonly [table: Table, key: string, value: string];

const DAMAGED = {
  name: 'DataDamaged',
  message: /data\.mdb is damaged .*remove this member.*restore a backup/,
};
const keyOf = (n: number) => `key-${String(n).padStart(4, '0')}`;

/** Stores `rows` in a new file, replaces texts in that file, and returns a function that opens it. */
async function storeAndChange(t: TestContext, rows: readonly Row[], change: (file: string) => string) {
  const directory = mkdtempSync(`${tmpdir()}/muster-records-`);
  let engine = openEngine(directory);
  t.after(async () => {
    await engine.close();
    rmSync(directory, { recursive: true });
  });
  for (const [table, key, value] of rows) engine.put(table, utf8(key), utf8(value));
  engine.commit(1);
  await engine.close();
  const path = `${directory}/${DATA_FILE}`;
  const file = readFileSync(path, 'latin1');
  const changed = change(file);
  assert.ok(changed !== file && changed.length === file.length, 'the change does not fit the file');
  writeFileSync(path, changed, 'latin1');
  return (): LmdbEngine => {
    engine = openEngine(directory, { filterCapacityMin: 2 ** 16 });
    return engine;
  };
}

const replacing = (text: string, by: string) => (file: string) => file.replaceAll(text, by);

/** Every kind of read that must return the key, as a function that says whether it does. */
function listReads(reader: EngineReader, table: Table, text: string): (() => boolean)[] {
  const key = utf8(text);
  const spans = [{}, { from: key }, { to: utf8(`${text}\0`) }, { from: key, to: utf8(`${text}\0`) }];
  const scans = spans.flatMap((span) => [span, { ...span, reverse: true }]);
  return [
    () => reader.get(table, key) !== undefined,
    ...scans.map((bounds) => () => [...reader.iterate(table, bounds)].some(([k]) => utf8Text(k) === text)),
  ];
}

test('a changed value is reported by every read of every table, also through a view', async (t) => {
  expectMarks(t, 'disk: data-damaged');
  const rows = TABLES.map((table): Row => [table, 'account', 'balance=1000']);
  const engine = (await storeAndChange(t, rows, replacing('balance=1000', 'balance=9000')))();
  let reports = 0;
  engine.onDamage(() => reports++);
  const view = await called<EngineView>((done) => engine.view(done));
  const reads = TABLES.flatMap((table) =>
    [engine, view].flatMap((reader) => listReads(reader, table, 'account')),
  );
  for (const read of reads) assert.throws(read, DAMAGED);
  assert.equal(reports, reads.length);
});

test('a change is found in a value of any size, and under a long key', async (t) => {
  const rows = [0, 100, 1000, 100_000].map((size): Row => ['keys', `k${size}`, `${'v'.repeat(size)}=1000`]);
  rows.push(['keys', 'long'.repeat(2000), '=1000']);
  const engine = (await storeAndChange(t, rows, replacing('=1000', '=9000')))();
  for (const [table, key] of rows) assert.throws(() => engine.get(table, utf8(key)), DAMAGED);
});

test('values of all sizes around the limits of the codec come back as they were', async (t) => {
  const sizes = [0, 1, 3, 4, 59, 60, 63, 64, 127, 128, 4091, 4092, 4093, 4096, 4097, 70_000];
  const rows = sizes.map((size): Row => ['keys', `é${size}`, 'v'.repeat(size)]);
  const open = await storeAndChange(t, [...rows, ['auth', 'other', '=1000']], replacing('=1000', '=9000'));
  const engine = open();
  for (const [table, key, value] of rows) assert.deepEqual(engine.get(table, utf8(key)), utf8(value));
});

test('two values that have changed places are found', async (t) => {
  const rows: Row[] = [
    ['keys', 'alice', '=1000'],
    ['keys', 'berta', '=2000'],
  ];
  const swap = (file: string) =>
    file.replace(/alice(?==)|berta(?==)/g, (key) => (key === 'alice' ? 'berta' : 'alice'));
  const engine = (await storeAndChange(t, rows, swap))();
  for (const [table, key] of rows) assert.throws(() => engine.get(table, utf8(key)), DAMAGED);
});

for (const changed of ['aey-0500', 'key-04zz', 'key-050/', 'key-0501', 'zey-0500']) {
  test(`a key that has become ${changed} does not pass for absent, and hides no other`, async (t) => {
    const rows = Array.from({ length: 1000 }, (_, i): Row => ['keys', keyOf(i), '=1']);
    const engine = (await storeAndChange(t, rows, replacing('key-0500=', `${changed}=`)))();
    for (const read of listReads(engine, 'keys', 'key-0500')) assert.throws(read, DAMAGED);
    for (const [, key] of rows) assertFoundOrReported(() => engine.get('keys', utf8(key)) !== undefined);
    assert.equal(engine.get('keys', utf8('key-0000 and more')), undefined);
  });
}

for (const first of ['a', 'z']) {
  test(`a search that a branch page with a key in ${first} misleads is reported`, async (t) => {
    const rows = Array.from({ length: 1000 }, (_, i): Row => ['keys', keyOf(i), '=1']);
    // Only on a branch page is a key not followed by its value.
    const engine = (
      await storeAndChange(t, rows, (file) => file.replace(/k(?=ey-0[4-6]\d\d[^=])/g, first))
    )();
    let reports = 0;
    engine.onDamage(() => reports++);
    for (const [, key] of rows) {
      const reads = listReads(engine, 'keys', key);
      for (const read of [...reads.slice(0, 1), ...reads.slice(-2)]) assertFoundOrReported(read);
    }
    assert.ok(reports > 0);
  });
}

for (const key of ['key-0000', 'key-0500', 'key-0999']) {
  test(`no read ends quietly at ${key} when that key's length has become 0`, async (t) => {
    const rows = Array.from({ length: 1000 }, (_, i): Row => ['keys', keyOf(i), '=1']);
    const engine = (await storeAndChange(t, rows, replacing(`\x08\0${key}=`, `\0\0${key}=`)))();
    for (const read of listReads(engine, 'keys', key)) assert.throws(read, DAMAGED);
  });
}

test('a record whose flags LMDB cannot follow counts as damage', async (t) => {
  const open = await storeAndChange(
    t,
    [['keys', 'key-0000', '=1']],
    replacing('\0\0\x08\0key-', '\x04\0\x08\0key-'),
  );
  assert.throws(() => [...open().iterate('keys')], DAMAGED);
});

test('neither empty bounds nor a file that is closed under a cursor count as damage', async (t) => {
  const rows: Row[] = [
    ['keys', 'a', '1'],
    ['keys', 'b', '2'],
    ['auth', 'other', '=1000'],
  ];
  const engine = (await storeAndChange(t, rows, replacing('=1000', '=9000')))();
  engine.onDamage(assert.ifError);
  for (const reverse of [false, true]) {
    assert.equal([...engine.iterate('keys', { from: utf8(''), reverse })].length, 2);
    assert.equal([...engine.iterate('keys', { to: utf8(''), reverse })].length, 0);
  }
  const cursor = engine.iterate('keys')[Symbol.iterator]();
  cursor.next();
  await engine.close();
  assert.throws(() => cursor.next(), /MDB_BAD_TXN/);
});

function assertFoundOrReported(read: () => boolean): void {
  try {
    assert.ok(read(), 'a key has vanished');
  } catch (error) {
    if ((error as Error).name !== DAMAGED.name) throw error;
  }
}

test('damage gets into no snapshot, and a defragmentation does not hide it', async (t) => {
  const engine = (await storeAndChange(t, [['auth', 'user', 'role=1000']], replacing('=1000', '=9000')))();
  let reports = 0;
  engine.onDamage(() => reports++);
  const snapshots = await openSnapshotStore(`${engine.directory}/snap`, engine);
  await assert.rejects(
    called((done) => snapshots.create(done)),
    DAMAGED,
  );
  assert.deepEqual(readdirSync(`${engine.directory}/snap`), []);
  await snapshots.defragment();
  assert.throws(() => engine.get('auth', utf8('user')), DAMAGED);
  assert.equal(reports, 2);
});

const [ONE, TWO, THREE] = ['?\xf0', '@\0', '@\x08'];
for (const [what, text, by] of [
  ['applied index', `flushedTag${ONE}`, `flushedTag${TWO}`],
  ['key of the applied index', 'flushedTag', 'flushedTaf'],
  ['name of a table', 'leaseKeys', 'leaseKeyr'],
  ['key of the format version', 'format', 'formau'],
  ['format version, which would start a migration,', `format${THREE}`, `format${TWO}`],
] as const) {
  test(`a file with a changed ${what} is refused`, async (t) => {
    assert.throws(await storeAndChange(t, [['leaseKeys', 'a', '1']], replacing(text, by)), DAMAGED);
  });
}

/** Returns an engine with 1,000 keys, in which absent keys have been searched often enough for the filter to know all. */
async function openWithFilter(t: TestContext): Promise<LmdbEngine> {
  const rows = Array.from({ length: 1000 }, (_, i): Row => ['keys', keyOf(i), '=1']);
  const open = await storeAndChange(t, [...rows, ['auth', 'other', '=2000']], replacing('=2000', '=9000'));
  const engine = open();
  engine.commit(2);
  await new Promise((resolve) => engine.flush(resolve));
  for (let i = 0; i < 70; i++) assert.equal(engine.get('keys', utf8(`${keyOf(i)}x`)), undefined);
  return engine;
}

/** Replaces a text in the file of an open engine, which sees that through its map. */
function changeInPlace(engine: LmdbEngine, text: string, by: string): void {
  const path = `${engine.directory}/${DATA_FILE}`;
  const file = readFileSync(path, 'latin1');
  assert.ok(file.includes(text));
  writeFileSync(path, file.replaceAll(text, by), { encoding: 'latin1', flag: 'r+' });
}

test('once all keys are known, hardly any absent key needs a look at its neighbours', async (t) => {
  const engine = await openWithFilter(t);
  const table = engine.store.environment.tables[tableNumber('keys')] as StoreDatabase;
  const cursors = t.mock.method(table, 'getRange');
  for (let i = 0; i < 1000; i++) assert.equal(engine.get('keys', utf8(`${keyOf(i)}y`)), undefined);
  assert.ok(cursors.mock.callCount() <= 4, `${cursors.mock.callCount()} cursors were opened`);
});

for (const added of [1, 20_000]) {
  test(`a key that changes in an open file is reported, also among ${added} that were committed since`, async (t) => {
    const engine = await openWithFilter(t);
    for (let i = 0; i < added; i++) engine.put('keys', utf8(`new-${i}`), utf8('=1'));
    engine.commit(3);
    await new Promise((resolve) => engine.flush(resolve));

    for (const key of ['key-0500', 'new-0']) {
      changeInPlace(engine, `${key}=`, `${key.slice(0, -1)}/=`);
      assert.throws(() => engine.get('keys', utf8(key)), DAMAGED);
    }
  });
}

test('every key is found while filters fill up, are replaced, and learn the file', async (t) => {
  const engine = await openWithFilter(t);
  const keys = Array.from({ length: 80_000 }, (_, i) => utf8(`${(i * 7919) % 80_000}`));
  for (const [i, key] of keys.entries()) {
    assert.equal(engine.get('keys', key), undefined);
    engine.put('keys', key, key);
    assert.ok(engine.get('keys', keys[i >> 1] as Uint8Array), `key ${i >> 1} has vanished`);
    if (i % 1000 !== 999) continue;
    engine.commit(2 + i);
    await new Promise((resolve) => engine.flush(resolve));
  }
  for (const key of keys) assert.deepEqual(engine.get('keys', key), key);
});

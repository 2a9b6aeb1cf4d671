import assert from 'node:assert/strict';
import fs, { mkdtempSync, rmSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { utf8, utf8Text } from '@muster/base';
import { expectMarks } from '@muster/base/testing';
import type { EngineView } from '@muster/kv';
import { until } from '../../../../test/support/until.ts';
import { engineSuite } from '../../../kv/src/testing/engine-suite.ts';
import { called } from '../fs/fs.ts';
import { openSnapshotStore } from '../snapshot/snapshot-store.ts';
import { openEngine } from './engine.ts';

engineSuite('LmdbEngine', () => {
  const directory = mkdtempSync(`${tmpdir()}/muster-engine-`);
  const engine = openEngine(directory, { flushDelayMs: 1 });
  return {
    engine,
    close: async () => {
      await engine.close();
      rmSync(directory, { recursive: true });
    },
  };
});

test('however many views are asked for, LMDB has slots for readers left, and each shows its own commit', async (t) => {
  expectMarks(t, 'disk: closed-while-it-was-read');
  const directory = mkdtempSync(`${tmpdir()}/muster-engine-`);
  const engine = openEngine(directory, { flushDelayMs: 1 });
  const key = utf8('k');
  const asked: Promise<void>[] = [];
  for (let appliedIndex = 1; appliedIndex <= 300; appliedIndex++) {
    engine.put('keys', key, utf8(String(appliedIndex)));
    engine.commit(appliedIndex);
    const opened = called<EngineView>((done) => engine.view(done));
    const isOver = async (view: EngineView): Promise<void> => {
      assert.ok(view.appliedIndex >= appliedIndex);
      for (let i = 0; i < 5; i++) {
        await new Promise((resolve) => setImmediate(resolve));
        assert.equal(utf8Text(view.get('keys', key) as Uint8Array), String(view.appliedIndex));
      }
      view.close();
    };
    asked.push(opened.then(isOver));
    await called((done) => engine.flush(done));
  }
  await Promise.all(asked);
  const held = await Promise.all(
    Array.from({ length: 16 }, () => called<EngineView>((done) => engine.view(done))),
  );
  const late = called<EngineView>((done) => engine.view(done));
  const refused = assert.rejects(late, /closed/);
  await engine.close();
  await refused;
  assert.throws(() => held[0]?.get('keys', key), /closed/);
  await assert.rejects(
    called<EngineView>((done) => engine.view(done)),
    /closed/,
  );
  rmSync(directory, { recursive: true });
});

test('a view goes on over a file that was replaced', async (t) => {
  expectMarks(t, 'disk: replaced-file-is-still-read');
  const root = mkdtempSync(`${tmpdir()}/muster-engine-`);
  const engine = openEngine(`${root}/kv`, { flushDelayMs: 1 });
  const key = utf8('k');
  engine.put('keys', key, utf8('old'));
  engine.commit(1);
  const view = await called<EngineView>((done) => engine.view(done));
  const store = await openSnapshotStore(`${root}/snap`, engine);
  const replaced = engine.store.environment;
  const defragmented = store.defragment();
  await until(() => engine.store.environment !== replaced);
  engine.put('keys', key, utf8('new'));
  engine.commit(2);
  await called((done) => engine.flush(done));
  assert.equal(utf8Text(view.get('keys', key) as Uint8Array), 'old');
  view.close();
  await defragmented;
  await engine.close();
  rmSync(root, { recursive: true });
});

test('closed while its file is being replaced, it is closed once that is over', async (t) => {
  expectMarks(t, 'disk: hold-waits-for-a-commit', 'disk: closing-waits-for-a-snapshot');
  const root = mkdtempSync(`${tmpdir()}/muster-engine-`);
  const engine = openEngine(`${root}/kv`);
  engine.put('keys', utf8('k'), utf8('v'));
  engine.commit(1);
  let flushed = false;
  engine.flush(() => {
    flushed = true;
  });
  await called((done) => engine.store.hold(done));
  assert.equal(flushed, true, 'no commit is under way any more');
  let closed = false;
  const closing = engine.close().then(() => {
    closed = true;
  });
  await new Promise((resolve) => setImmediate(resolve));
  assert.equal(closed, false);
  engine.store.resume();
  await closing;
  rmSync(root, { recursive: true });
});

test('closed at any moment of a defragmentation, it is closed once that is over', async () => {
  for (let iterations = 0; iterations < 12; iterations++) {
    const root = mkdtempSync(`${tmpdir()}/muster-engine-`);
    const engine = openEngine(`${root}/kv`);
    const store = await openSnapshotStore(`${root}/snap`, engine);
    for (let i = 0; i < 300; i++) engine.put('keys', utf8(`k${i}`), new Uint8Array(3000));
    engine.commit(1);
    await called((done) => engine.flush(done));
    const outcome = store.defragment().then(
      () => 'done',
      (error: Error) => error.message,
    );
    for (let i = 0; i < iterations; i++) await new Promise((resolve) => setImmediate(resolve));
    engine.put('keys', utf8('late'), utf8('x'));
    engine.commit(2);
    await engine.close();
    assert.match(await outcome, /^done$|closed/);
    const again = openEngine(`${root}/kv`);
    assert.equal(again.flushedIndex, 2);
    assert.equal([...again.iterate('keys')].length, 301);
    await again.close();
    rmSync(root, { recursive: true });
  }
});

test('no new file is opened on a full disk, but one that was in use is, even after a defragmentation', async (t) => {
  const root = mkdtempSync(`${tmpdir()}/muster-engine-`);
  t.after(() => rmSync(root, { recursive: true }));
  const engine = openEngine(`${root}/used`);
  await (await openSnapshotStore(`${root}/snap`, engine)).defragment();
  await engine.close();
  const full = t.mock.method(fs, 'statfsSync', () => ({ blocks: 100, bavail: 1, bsize: 4096 }));
  syncBuiltinESMExports();
  t.after(() => {
    full.mock.restore();
    syncBuiltinESMExports();
  });
  assert.throws(() => openEngine(`${root}/new`), { code: 'ENOSPC' });
  await openEngine(`${root}/used`).close();
});

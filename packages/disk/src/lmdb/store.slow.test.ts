import assert from 'node:assert/strict';
import { mkdtempSync, promises, rmSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { Prng, utf8 } from '@muster/base';
import { expectMarks } from '@muster/base/testing';
import { asBinary } from 'lmdb';
import { until } from '../../../../test/support/until.ts';
import { canLimitFiles, limitFiles } from '../testing/limit-files.ts';
import { type LmdbEngine, type OpenEngineOptions, openEngine } from './engine.ts';
import { encodeNumber, openEnvironment, SYSTEM } from './schema.ts';
import { StoreError, WRITE_SET_BYTES_MAX } from './store.ts';

const flush = (engine: LmdbEngine): Promise<Error | undefined> =>
  new Promise((resolve) => engine.flush(resolve));
const number = (n: number): Uint8Array => utf8(String(n).padStart(8, '0'));
const nextIteration = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

async function withEngine(
  options: OpenEngineOptions,
  body: (engine: LmdbEngine, directory: string) => Promise<void>,
): Promise<void> {
  const directory = mkdtempSync(`${tmpdir()}/muster-store-`);
  const engine = openEngine(directory, options);
  try {
    await body(engine, directory);
  } finally {
    await engine.close().catch(() => {});
    rmSync(directory, { recursive: true });
  }
}

test('reads agree with a plain map at every moment of commits in the background', () =>
  withEngine({ flushDelayMs: 0 }, async (engine) => {
    const prng = new Prng(11);
    const model = new Map<string, string>();
    const seen = new Set<number>();
    for (let step = 1; step <= 600; step++) {
      for (let i = 0; i < 12; i++) {
        const key = prng.int(0, 3000);
        if (prng.chance(0.25)) {
          engine.delete('keys', number(key));
          model.delete(String(key));
        } else {
          engine.put('keys', number(key), utf8(`${step}/${i}`));
          model.set(String(key), `${step}/${i}`);
        }
      }
      if (prng.chance(0.8)) engine.commit(step);
      const [a, b] = [prng.int(0, 3000), prng.int(0, 3000)];
      const reverse = prng.chance(0.5);
      const got = [
        ...engine.iterate('keys', { from: number(Math.min(a, b)), to: number(Math.max(a, b)), reverse }),
      ];
      const keys = [...model.keys()].map(Number).filter((k) => k >= Math.min(a, b) && k < Math.max(a, b));
      keys.sort((x, y) => (reverse ? y - x : x - y));
      assert.deepEqual(
        got.map(([k, v]) => `${Buffer.from(k)}=${Buffer.from(v)}`),
        keys.map((k) => `${Buffer.from(number(k))}=${model.get(String(k))}`),
      );
      const probe = prng.int(0, 3000);
      const value = engine.get('keys', number(probe));
      assert.equal(value && Buffer.from(value).toString(), model.get(String(probe)));
      seen.add(engine.flushedIndex);
      if (prng.chance(0.7)) await nextIteration();
    }
    assert.ok(seen.size > 20, `only ${seen.size} commits in the background were seen`);
  }));

test('an open unit does not become durable, and a flush does not wait for it', () =>
  withEngine({}, async (engine, directory) => {
    engine.put('keys', utf8('a'), utf8('sealed'));
    engine.commit(1);
    engine.put('keys', utf8('a'), utf8('open'));
    engine.put('keys', utf8('b'), utf8('open'));
    assert.equal(await flush(engine), undefined);
    assert.equal(Buffer.from(engine.get('keys', utf8('a')) as Uint8Array).toString(), 'open');
    await engine.close();
    const again = openEngine(directory);
    assert.equal(again.flushedIndex, 1);
    assert.deepEqual(
      [...again.iterate('keys')].map(([k, v]) => `${Buffer.from(k)}=${Buffer.from(v)}`),
      ['a=sealed'],
    );
    await again.close();
  }));

test('pendingBytes grows with what is sealed and falls to nothing', () =>
  withEngine({}, async (engine) => {
    for (let appliedIndex = 1; appliedIndex <= 30; appliedIndex++) {
      engine.put('revisions', number(appliedIndex), new Uint8Array(WRITE_SET_BYTES_MAX / 10));
      engine.commit(appliedIndex);
    }
    assert.ok(engine.pendingBytes >= 3 * WRITE_SET_BYTES_MAX, String(engine.pendingBytes));
    await flush(engine);
    assert.equal(engine.pendingBytes, 0);
    assert.equal(engine.flushedIndex, 30);
  }));

test('with no room the flush says so, reads go on, and all is durable once there is', {
  skip: !canLimitFiles,
}, (t) => {
  expectMarks(t, 'disk: commit-tried-again');
  const errors: StoreError[] = [];
  const options = { retryDelayMs: 5, onError: (e: StoreError) => errors.push(e) };
  return withEngine(options, async (engine, directory) => {
    engine.put('keys', utf8('small'), utf8('1'));
    engine.commit(1);
    assert.equal(await flush(engine), undefined);
    limitFiles(500_000);
    try {
      for (let i = 0; i < 40; i++) engine.put('revisions', number(i), new Uint8Array(50_000).fill(i));
      engine.commit(2);
      const error = await flush(engine);
      assert.ok(error instanceof StoreError && error.retryable, String(error));
      assert.match(error.message, /cannot write .*data\.mdb at the moment/);
      engine.delete('revisions', number(7));
      engine.commit(3);
      await until(() => errors.length >= 4);
      assert.equal(engine.flushedIndex, 1);
      assert.equal(engine.get('revisions', number(39))?.[0], 39);
      assert.equal([...engine.iterate('revisions')].length, 39);
    } finally {
      limitFiles('unlimited');
    }
    await until(() => engine.flushedIndex >= 3);
    assert.equal(await flush(engine), undefined);
    await engine.close();
    const again = openEngine(directory);
    assert.equal(again.flushedIndex, 3);
    assert.equal([...again.iterate('revisions')].length, 39);
    await again.close();
  });
});

test('a file of another format version is refused', () =>
  withEngine({}, async (engine, directory) => {
    await engine.store.environment.tables[SYSTEM]?.put('format', asBinary(encodeNumber(4)) as never);
    await engine.close();
    assert.throws(() => openEngine(directory), /format version 4, this program reads 3/);
  }));

test('LMDB is not let into a full disk: what waits is in the way of nothing, and durable once there is room', async (t) => {
  const errors: StoreError[] = [];
  await withEngine({ retryDelayMs: 5, onError: (e: StoreError) => errors.push(e) }, async (engine) => {
    const full = t.mock.method(promises, 'statfs', async () => ({ blocks: 100, bavail: 1, bsize: 4096 }));
    syncBuiltinESMExports();
    const batch = t.mock.method(engine.store.environment.root, 'batch');
    engine.put('keys', utf8('a'), utf8('1'));
    engine.commit(1);
    const error = await flush(engine);
    assert.match(String(error), /the disk is full: 4096 bytes are free/);
    await until(() => errors.length >= 3);
    assert.equal(batch.mock.callCount(), 0);
    assert.equal(engine.failure, errors.at(-1));
    assert.equal(Buffer.from(engine.get('keys', utf8('a')) as Uint8Array).toString(), '1');
    full.mock.restore();
    syncBuiltinESMExports();
    await until(() => engine.flushedIndex >= 1);
    assert.equal(engine.failure, undefined);
  });
});

test('an I/O error, which LMDB also reports for a full disk, is not blamed on a lack of room alone', (t) =>
  withEngine({}, async (engine) => {
    const failure = Object.assign(new Error('Input/output error'), { code: 5 });
    t.mock.method(engine.store.environment.root, 'batch', () => Promise.reject(failure), { times: 1 });
    engine.put('keys', number(1), utf8('1'));
    engine.commit(1);
    assert.match(String(await flush(engine)), /check the disk for faults/);
  }));

test('after a failure that will not pass, flushes fail instead of waiting and reads go on', (t) => {
  expectMarks(t, 'disk: store-fails-for-good');
  return withEngine({}, async (engine) => {
    t.mock.method(engine.store.environment.root, 'batch', () => Promise.reject(new Error('broken')), {
      times: 1,
    });
    for (const appliedIndex of [1, 2]) {
      engine.put('keys', number(appliedIndex), utf8('1'));
      engine.commit(appliedIndex);
      assert.match(String(await flush(engine)), /stop this member/);
    }
    assert.equal([...engine.iterate('keys')].length, 2);
    assert.equal(engine.flushedIndex, 0);
  });
});

// lmdb commits a waiting transaction early when this thread starts one in another file, as snapshots and copies do.
for (const count of [5000, 12_000]) {
  test(`a write set of ${count} changes is one commit although another file is written meanwhile`, () =>
    withEngine({}, async (engine, directory) => {
      const { root, tables } = engine.store.environment;
      const other = openEnvironment(`${directory}/other.mdb`).root;
      const commits = () => (root.getStats() as { readonly lastTxnId: number }).lastTxnId;
      let puts = 0;
      for (const table of tables) {
        const put = table.put.bind(table);
        table.put = (key, value) => {
          if (++puts % 500 === 0) other.putSync('a', { bytes: number(puts), checksum: 0 });
          return put(key, value);
        };
      }
      const before = commits();
      for (let i = 0; i < count; i++) engine.put('keys', number(i), utf8('1'));
      engine.commit(1);
      assert.equal(await flush(engine), undefined);
      await other.close();
      assert.equal(puts, count + 1);
      assert.equal(commits(), before + 1);
    }));
}

test('a very large unit is written while the event loop runs, and reads meanwhile see it whole', (t) => {
  expectMarks(t, 'disk: write-set-written-in-slices');
  return withEngine({}, async (engine) => {
    const count = 30_000;
    for (const [appliedIndex, text] of ['old', 'new'].entries()) {
      for (let i = 0; i < count; i++) {
        if (text === 'new' && i % 3 === 0) engine.delete('keys', number(i));
        else engine.put('keys', number(i), utf8(text));
      }
      engine.commit(appliedIndex + 1);
      let done = false;
      const flushed = flush(engine).finally(() => {
        done = true;
      });
      let iterations = 0;
      for (; !done; iterations++) {
        const from = (iterations * 997) % (count - 9);
        const seen = [...engine.iterate('keys', { from: number(from), to: number(from + 9) })];
        assert.equal(seen.length, text === 'new' ? 6 : 9);
        for (const [, value] of seen) assert.equal(Buffer.from(value).toString(), text);
        await nextIteration();
      }
      assert.equal(await flushed, undefined);
      assert.ok(iterations > 20, `${iterations} iterations`);
    }
    assert.equal([...engine.iterate('keys')].length, (count * 2) / 3);
  });
});

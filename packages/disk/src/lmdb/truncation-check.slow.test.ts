import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { type TestContext, test } from 'node:test';
import { Prng, utf8 } from '@muster/base';
import { DATA_FILE, type LmdbEngine, openEngine } from './engine.ts';

const PAGE_BYTES = 4096;

const contentsOf = (engine: LmdbEngine) => [...engine.iterate('keys')].map((entry) => Buffer.concat(entry));

/** Writes small and large values and deletes some, so that the file has branch, overflow and free pages. */
async function written(t: TestContext, seed: number) {
  const directory = mkdtempSync(`${tmpdir()}/muster-cut-`);
  t.after(() => rmSync(directory, { recursive: true }));
  const prng = new Prng(seed);
  const engine = openEngine(directory);
  for (let appliedIndex = 1; appliedIndex <= 6; appliedIndex++) {
    for (let i = 0; i < 150; i++) {
      const key = utf8(`key ${prng.int(0, 400)}`);
      if (prng.chance(0.2)) engine.delete('keys', key);
      else engine.put('keys', key, new Uint8Array(prng.chance(0.03) ? 20_000 : 100).fill(appliedIndex));
    }
    engine.commit(appliedIndex);
    await new Promise((resolve) => engine.flush(resolve));
  }
  const contents = contentsOf(engine);
  await engine.close();
  return { directory, path: `${directory}/${DATA_FILE}`, contents };
}

test('a data file that was cut short is refused, unless it lost only free pages', async (t) => {
  for (let seed = 1; seed <= 4; seed++) {
    const { directory, path, contents } = await written(t, seed);
    const whole = readFileSync(path);
    let refused = 0;
    for (let bytes = whole.length - 1; bytes > 200; bytes -= PAGE_BYTES) {
      writeFileSync(path, whole.subarray(0, bytes));
      let engine: LmdbEngine;
      try {
        engine = openEngine(directory);
      } catch (error) {
        assert.match(String(error), /data\.mdb was cut short.*remove this member/);
        refused++;
        continue;
      }
      // The lost pages then read as zeros, instead of ending this process.
      truncateSync(path, whole.length);
      assert.deepEqual(contentsOf(engine), contents);
      await engine.close();
    }
    assert.ok(refused > 20);
  }
});

test('a sound data file that ends before its last page is opened', async (t) => {
  for (let seed = 1; seed <= 4; seed++) {
    const { directory, path, contents } = await written(t, seed);
    const bytes = readFileSync(path);
    const lastPageAt = 144;
    for (const meta of [0, PAGE_BYTES])
      bytes.writeBigInt64LE(BigInt(statSync(path).size / PAGE_BYTES + 2), meta + lastPageAt);
    writeFileSync(path, bytes);
    const engine = openEngine(directory);
    assert.deepEqual(contentsOf(engine), contents);
    await engine.close();
  }
});

test('the refusal of a data file with other contents names it and the remedy', async (t) => {
  const { directory, path } = await written(t, 1);
  writeFileSync(path, new Uint8Array(8 * PAGE_BYTES).fill(7));
  assert.throws(() => openEngine(directory), /data\.mdb is damaged.*remove this member/);
});

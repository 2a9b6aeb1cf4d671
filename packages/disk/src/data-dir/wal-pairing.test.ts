import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { expectMarks } from '@muster/base/testing';
import { nodeFs } from '../fs/node-fs.ts';
import { openWal } from '../wal/open.ts';
import { checkPair, renewPair } from './wal-pairing.ts';

test("a member's data is accepted with its own log, and refused with another's", async (t) => {
  expectMarks(t, 'disk: foreign-log-refused');
  const root = mkdtempSync(`${tmpdir()}/muster-pairing-`);
  t.after(() => rmSync(root, { recursive: true }));
  const paired = async (name: string) => {
    const pair = { walPath: `${root}/${name}-wal`, kvPath: `${root}/${name}-kv`, unusedWalPath: undefined };
    mkdirSync(pair.kvPath);
    const { wal } = await openWal(pair.walPath);
    await new Promise<void>((done) => wal.close(done));
    await renewPair(nodeFs, pair);
    return pair;
  };
  const [a, b] = [await paired('a'), await paired('b')];
  await checkPair(nodeFs, a, true);
  await assert.rejects(checkPair(nodeFs, { ...a, walPath: b.walPath }, true), /does not belong to the data/);
});

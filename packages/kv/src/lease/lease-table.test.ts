import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runSteps, utf8, utf8Text } from '@muster/base';
import { MemoryEngine } from '../testing/memory-engine.ts';
import { LeaseTable } from './lease-table.ts';

const emptyTable = () => new LeaseTable(new MemoryEngine());

test('a listing in steps shows no lease twice, even if it is granted again meanwhile', () => {
  const table = emptyTable();
  const ids = Array.from({ length: 3000 }, (_, i) => BigInt(i + 1));
  for (const id of ids) table.grant(id, 60);
  const first = table.idsInSteps();
  assert.equal(first.next().done, false);
  table.remove(1n);
  table.remove(3000n);
  table.grant(1n, 60);
  assert.deepEqual(runSteps(table.idsInSteps()), [...ids.slice(1, -1), 1n]);
  assert.deepEqual(runSteps(first), ids.slice(0, -1));
});

test('the batches of attached keys miss no key, whether or not it is cut', () => {
  const table = emptyTable();
  const keys = Array.from({ length: 900 }, (_, i) => `k${i}`);
  for (const key of keys) table.attach(1n, utf8(key));
  table.attach(-1n, utf8('z'));
  for (const keyBytes of [1, 2, 3, 4, 5]) {
    const batches = [...table.attachedKeys(keyBytes)];
    assert.ok(batches.every((batch) => batch.length <= 256));
    const expected = new Set([...keys, 'z'].map((key) => key.slice(0, keyBytes)));
    assert.deepEqual(new Set(batches.flat().map((key) => utf8Text(key))), expected);
  }
});

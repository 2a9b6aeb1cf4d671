import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '@muster/base';
import BTreeModule from 'sorted-btree';
import { type OverlayValue, WriteSet } from './overlay.ts';

const keyAt = (index: number): string => String(index).padStart(6, '0');

test('the first read after a long deletion does not sort all its keys', (t) => {
  const writeSet = new WriteSet();
  for (let i = 0; i < 20_000; i++) writeSet.set(0, keyAt(i), null);
  const insertions = t.mock.method(BTreeModule.default.prototype, 'set');
  assert.equal(writeSet.table(0)?.keys('', undefined, false).next().value, keyAt(0));
  assert.ok(insertions.mock.callCount() <= 1024, `${insertions.mock.callCount()} keys were sorted`);
});

function assertHolds(writeSet: WriteSet, expected: ReadonlyMap<string, OverlayValue>, prng: Prng): void {
  const table = writeSet.table(0);
  assert.ok(table);
  assert.deepEqual(new Map(table.entries()), expected);
  for (let i = 0; i < 12_000; i++) assert.deepEqual(table.get(keyAt(i)), expected.get(keyAt(i)));
  const sorted = [...expected.keys()].sort();
  for (let i = 0; i < 20; i++) {
    const from = keyAt(prng.uint32() % 8000);
    const to = i % 4 === 0 ? undefined : keyAt(prng.uint32() % 12_000);
    const within = sorted.filter((key) => key >= from && (to === undefined || key < to));
    assert.deepEqual([...table.keys(from, to, false)], within);
    assert.deepEqual([...table.keys(from, to, true)], within.reverse());
  }
}

test('a large write set of mostly ascending keys reads like a sorted map, also after its open unit is split off', () => {
  const prng = new Prng('overlay');
  const writeSet = new WriteSet();
  const write = (from: number, to: number): Map<string, OverlayValue> => {
    const written = new Map<string, OverlayValue>();
    for (let i = from; i < to; i++) {
      const key = keyAt(i % 5 === 0 ? prng.uint32() % (2 * i + 1) : 2 * i);
      const change = i % 3 === 0 ? null : Uint8Array.from({ length: i % 70 }, (_, at) => i + at);
      writeSet.set(0, key, change);
      written.set(key, change);
    }
    return written;
  };
  const sealed = write(0, 3000);
  writeSet.seal(1, 1);
  const open = write(3000, 5000);
  assertHolds(writeSet, new Map([...sealed, ...open]), prng);
  assertHolds(writeSet.splitOpen(), open, prng);
  assertHolds(writeSet, sealed, prng);
  const again = write(2500, 5500);
  assertHolds(writeSet, new Map([...sealed, ...again]), prng);
});

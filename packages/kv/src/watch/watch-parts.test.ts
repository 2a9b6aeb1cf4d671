import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng, utf8 } from '@muster/base';
import { expectMarks } from '@muster/base/testing';
import { fc } from '../../../../test/support/fast-check.ts';
import { scaleRuns } from '../../../../test/support/stress.ts';
import { holds, WatchHistory } from '../../test/watch-history.ts';
import { AFTER_ALL_KEYS } from '../intervals/interval-set.ts';
import { IntervalTree } from '../intervals/interval-tree.ts';
import { HistoryRing } from './history-ring.ts';
import { rangeHolds, watchRange } from './watch-filter.ts';

test('an interval index answers as a list of intervals does, under inserts and deletes', () => {
  const prng = new Prng('intervals');
  const index = new IntervalTree<string>();
  const list = new Map<string, { start: string; end: string }>();
  const word = () =>
    Array.from({ length: prng.int(1, 3) }, () => prng.pick(['a', 'b', 'c', '\xff'])).join('');
  for (let i = 0; i < scaleRuns(5000); i++) {
    const [start, end] = [word(), prng.chance(0.2) ? AFTER_ALL_KEYS : word()];
    const id = `${start}|${end}`;
    const there = list.has(id);
    assert.equal(index.get(start, end), there ? id : undefined);
    if (start < end && !there) {
      index.insert(start, end, id);
      list.set(id, { start, end });
    } else if (there) {
      index.delete(start, end);
      list.delete(id);
    }
    assert.equal(index.size, list.size);
    const point = word();
    const found: string[] = [];
    index.stab(point, found);
    const expected = [...list].filter(([, r]) => r.start <= point && point < r.end).map(([key]) => key);
    assert.deepEqual(found.sort(), expected.sort());
  }
  assert.ok(list.size > 100);
});

test('an interval index with ten thousand prefixes inserted in order stays flat', () => {
  const index = new IntervalTree<number>();
  const name = (i: number) => `k${String(i).padStart(5, '0')}`;
  for (let i = 0; i < 10_000; i++) index.insert(`${name(i)}/`, `${name(i)}0`, i);
  for (let i = 0; i < 10_000; i += 97) {
    const found: number[] = [];
    index.stab(`${name(i)}/x`, found);
    assert.deepEqual(found, [i]);
  }
  for (let i = 0; i < 10_000; i++) index.delete(`${name(i)}/`, `${name(i)}0`);
  assert.equal(index.size, 0);
});

test('no order of inserts and deletes makes an interval index deep', () => {
  const prng = new Prng('orders');
  const orders: ((i: number) => number)[] = [
    (i) => i,
    (i) => 5000 - i,
    (i) => (i % 2 === 0 ? i : 10_000 - i),
    () => prng.int(0, 2000),
  ];
  for (const order of orders) {
    const index = new IntervalTree<true>();
    // The second pass deletes what the first has inserted.
    for (let i = 0; i < 10_000; i++) {
      const start = String(order(i % 5000)).padStart(5, '0');
      if (index.get(start, AFTER_ALL_KEYS)) index.delete(start, AFTER_ALL_KEYS);
      else index.insert(start, AFTER_ALL_KEYS, true);
      assert.ok(index.height < 1.45 * Math.log2(index.size + 2), `${index.height} levels for ${index.size}`);
    }
  }
});

test('the ring keeps the newest revisions within its count', () => {
  const store = new WatchHistory();
  const ring = new HistoryRing(4, 1_000_000);
  ring.clear(2);
  assert.deepEqual([ring.firstRevision, ring.length], [2, 0]);
  for (let i = 0; i < 10; i++) {
    const { revision, events } = store.write([{ key: 'a', value: String(i) }]);
    ring.push(revision, events);
    assert.equal(ring.length, Math.min(4, i + 1));
    assert.equal(ring.firstRevision + ring.length, revision + 1);
    assert.equal(ring.at(revision), events);
  }
  assert.equal(ring.at(8)[0]?.kv.modRevision, 8);
  assert.throws(() => ring.at(7), /revision 7 is not in the ring/);
  assert.throws(() => ring.at(12), /not in the ring/);
});

test('the ring keeps within its bytes, if need be by holding nothing, and a gap empties it', (t) => {
  expectMarks(t, 'kv: gap-empties-the-ring');
  const store = new WatchHistory();
  const ring = new HistoryRing(64, 2000);
  ring.clear(2);
  for (let i = 0; i < 20; i++) {
    const { revision, events } = store.write([{ key: 'a', value: 'x'.repeat(300) }]);
    ring.push(revision, events);
    assert.ok(ring.bytes <= 2000, `${ring.bytes} bytes`);
  }
  assert.ok(ring.length >= 2 && ring.length < 7, String(ring.length));
  const big = store.write([{ key: 'b', value: 'x'.repeat(5000) }]);
  ring.push(big.revision, big.events);
  assert.deepEqual([ring.length, ring.bytes, ring.firstRevision], [0, 0, big.revision + 1]);
  ring.push(100, []);
  ring.push(102, []);
  assert.deepEqual([ring.firstRevision, ring.length], [102, 1]);
});

test('a watch range holds what the plain rules say, as bytes and as strings', async () => {
  const bytes = () => fc.uint8Array({ maxLength: 3, max: 3 });
  await fc.assert(
    fc.property(bytes(), bytes(), bytes(), (key, rangeEnd, probe) => {
      const range = watchRange(key, rangeEnd);
      const expected = holds({ key, rangeEnd }, probe);
      assert.equal(rangeHolds(range, probe), expected);
      const text = String.fromCharCode(...probe);
      assert.equal(range.start <= text && text < range.end, expected);
      if (range.kind === 'empty') assert.ok(!expected);
    }),
  );
  assert.equal(watchRange(utf8('b'), utf8('b')).kind, 'empty');
  assert.equal(watchRange(utf8('b'), utf8('a')).kind, 'empty');
  assert.equal(watchRange(utf8('b'), new Uint8Array([0])).kind, 'range');
  assert.equal(watchRange(utf8('b')).kind, 'exact');
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fc } from '../../../../test/support/fast-check.ts';
import { scaleRuns } from '../../../../test/support/stress.ts';
import { IntervalSet } from './interval-set.ts';

const word = fc.string({ unit: fc.constantFrom('a', 'b', 'c', '\0'), maxLength: 3 });
const interval = fc.tuple(word, word);

test('an interval set covers what any of its intervals does, and keeps them apart and in order', async () => {
  await fc.assert(
    fc.property(fc.array(interval), fc.array(interval), fc.array(word), (first, second, words) => {
      const [set, other] = [new IntervalSet(), new IntervalSet()];
      for (const [start, end] of first) set.add(start, end);
      for (const [start, end] of second) other.add(start, end);
      for (const [start, end] of other.intervals) set.add(start, end);
      const all = [...first, ...second];
      for (const each of [...words, ...all.flat()]) {
        const covered = all.some(([start, end]) => start <= each && each < end);
        assert.equal(set.has(each), covered, JSON.stringify([all, each]));
      }
      const flat = set.intervals.flat();
      assert.deepEqual(flat, [...new Set(flat)].sort());
    }),
    { numRuns: scaleRuns(500) },
  );
});

test('a key that is taken out is covered no more, and gaps are what is not covered', async () => {
  await fc.assert(
    fc.property(
      fc.array(interval),
      fc.array(word),
      interval,
      fc.array(word),
      (added, removed, asked, words) => {
        const set = new IntervalSet();
        for (const [start, end] of added) set.add(start, end);
        for (const key of removed) set.remove(key);
        const [start, end] = asked;
        const gaps = set.gaps(start, end);
        for (const each of [...words, ...removed, ...added.flat(), start]) {
          const covered = !removed.includes(each) && added.some(([from, to]) => from <= each && each < to);
          assert.equal(set.has(each), covered, JSON.stringify([added, removed, each]));
          const isGap = gaps.some(([from, to]) => from <= each && each < to);
          assert.equal(
            isGap,
            !covered && start <= each && each < end,
            JSON.stringify([added, removed, asked, each]),
          );
        }
        assert.deepEqual(gaps.flat(), [...new Set(gaps.flat())].sort());
      },
    ),
    { numRuns: scaleRuns(500) },
  );
});

const numbered = (n: number) => String(n).padStart(6, '0');

test('a set of thousands of intervals agrees with a list of flags', async () => {
  const SIZE = 6000;
  const position = fc.nat(SIZE - 1);
  const change = fc.tuple(position, fc.oneof(fc.constant(0), fc.nat(5), fc.nat(SIZE / 2)));
  await fc.assert(
    fc.property(fc.array(change), (changes) => {
      const set = new IntervalSet();
      const flags = Array.from({ length: SIZE }, (_, i) => i % 2 === 0);
      for (let i = 0; i < SIZE; i++) {
        const scattered = (i * 7919) % SIZE;
        if (flags[scattered]) set.add(numbered(scattered), `${numbered(scattered)}\0`);
      }
      for (const [at, length] of changes) {
        // A length of 0 stands for the removal of more intervals than a chunk has.
        if (length === 0) for (let i = at; i < at + 1200; i++) set.remove(numbered(i));
        else set.add(numbered(at), numbered(at + length));
        flags.fill(length > 0, at, at + (length || 1200));
      }
      assert.deepEqual(
        flags.map((_, i) => set.has(numbered(i))),
        flags,
      );
      const flat = set.intervals.flat();
      assert.deepEqual(flat, [...new Set(flat)].sort());
    }),
    { numRuns: scaleRuns(40) },
  );
});

test('intervals that are added in descending order do not each move all the others', () => {
  const { splice } = Array.prototype;
  let longest = 0;
  // A mock of `node:test` would record each of these calls.
  Array.prototype.splice = function (this: unknown[], ...given: Parameters<typeof splice>) {
    longest = Math.max(longest, this.length);
    return splice.apply(this, given);
  };
  try {
    const set = new IntervalSet();
    for (let i = 20_000; i > 0; i--) set.add(numbered(i), `${numbered(i)}\0`);
  } finally {
    Array.prototype.splice = splice;
  }
  assert.ok(longest < 1000, `${longest} were moved at once`);
});

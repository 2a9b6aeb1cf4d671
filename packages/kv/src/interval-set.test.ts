import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { IntervalSet } from './interval-set.ts';

const word = fc.string({ unit: fc.constantFrom('a', 'b', 'c', '\0'), maxLength: 3 });
const interval = fc.tuple(word, word);

test('an interval set covers what any of its intervals does, and keeps them apart and in order', () => {
  fc.assert(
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
    { numRuns: 500 },
  );
});

test('a key that is taken out is covered no more, and gaps are what is not covered', () => {
  fc.assert(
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
    { numRuns: 500 },
  );
});

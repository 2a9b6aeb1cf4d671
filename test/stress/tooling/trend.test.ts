import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { Prng } from '@muster/base';
import { inParts, median, RISE_MAX, trendOf, VALUES } from '../../support/trend.ts';

/** Series of each kind: enough for a part in a hundred to show. */
const SERIES = 300;
const SAMPLES = 72;

/** Noise of standard deviation 1 in which each sample keeps `memory` of the one before, as a process's memory does. */
function noise(prng: Prng, memory: number): number[] {
  const normal = (): number => Array.from({ length: 12 }, () => prng.float()).reduce((a, b) => a + b) - 6;
  let last = normal();
  return Array.from({ length: SAMPLES }, () => {
    last = memory * last + Math.sqrt(1 - memory ** 2) * normal();
    return last;
  });
}

/** What is allowed and what leaks, in deviations of the noise. */
const ALLOWED = 5;
const LEAK = 15;

/** The part of noisy series with this course that is found to grow by more than is allowed. */
function foundPart(memory: number, course: (part: number) => number): number {
  let found = 0;
  for (let seed = 0; seed < SERIES; seed++) {
    const values = noise(new Prng(`${memory}/${seed}`), memory).map(
      (value, i) => value + course(i / SAMPLES),
    );
    const { growth, rise } = trendOf(inParts(values, VALUES).map(median));
    if (rise > RISE_MAX && growth > ALLOWED) found++;
  }
  return found / SERIES;
}

describe('the trend of a noisy series', () => {
  // Samples that have nothing to do with each other, and some that keep three quarters and nine tenths of the last.
  for (const memory of [0, 0.75, 0.9]) {
    it(`finds a leak in noise, and none in noise alone, where a sample keeps ${memory} of the last`, () => {
      assert.ok(foundPart(memory, () => 0) <= 0.01, 'noise alone');
      assert.ok(foundPart(memory, (part) => LEAK * part) >= 0.95, 'a leak');
    });
  }

  it('seldom takes a single step or a cache that fills for a leak, as a fitted line always would', () => {
    for (const at of [0.1, 0.33, 0.5, 0.8]) {
      const found = foundPart(0.75, (part) => (part < at ? 0 : LEAK));
      assert.ok(found <= 0.2, `a step at ${at}: ${found}`);
    }
    assert.ok(foundPart(0.75, (part) => LEAK * (1 - Math.exp(-12 * part))) <= 0.05);
  });

  it('says by how much a steady one grew', () => {
    const line = Array.from({ length: VALUES }, (_, i) => 100 + 2 * i);
    const { median: middle, growth, rise } = trendOf(line);
    assert.equal(middle, 114);
    assert.equal(growth, 30);
    assert.ok(rise > 5);
    assert.equal(trendOf(line.map(() => 7)).rise, 0);
  });
});

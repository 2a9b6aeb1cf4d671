/**
 * What could fail by chance is left to `npm run test:stress`. Besides its own folder, that tier runs every test that
 * uses this module, directly or not, with a new seed and with its time limits enforced.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';

/** Tests that repeat a fault do so more often in the stress tier. */
export const IS_STRESS: boolean = process.env.TEST_TIER === 'stress';

/** Declares a slow test that only the stress tier runs. The other tiers do not list it, not even as skipped. */
export const stressTest = (IS_STRESS ? test : () => {}) as typeof test;

/** Returns how many cases a costly randomized test tries: all `count` in the stress tier, and otherwise a third. */
export const scaleRuns = (count: number): number => (IS_STRESS ? count : Math.ceil(count / 3));

/** Returns the costly cases that a test tries: all of them in the stress tier, and otherwise the first `count`. */
export const sampleCases = <T>(cases: readonly T[], count = 1): readonly T[] =>
  IS_STRESS ? cases : cases.slice(0, count);

/** The seed of a randomized test. `SEED=7 npm test -- FILE` replays another one. */
export const SEED: number = Number(process.env.SEED ?? 1);
assert.ok(Number.isSafeInteger(SEED), `SEED: expected a whole number, got ${process.env.SEED}`);

/** Fails if `tookMs` reaches `limitMs`, but only in the stress tier, which has an idle machine. */
export function stressTimeLimit(tookMs: number, limitMs: number): void {
  if (!IS_STRESS) return;
  assert.ok(tookMs < limitMs, `it took ${Math.round(tookMs)} ms, and the limit is ${Math.round(limitMs)} ms`);
}

/** What rollouts must decide in random worlds. The system tier runs a few, and the stress tier 2,000 of each kind. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { simulateRollout } from './canary.ts';
import { drawChange, drawFailedRepair, drawRepair, drawTradedDefect, drawWorld } from './canary-worlds.ts';
import { drawVisitedWorld } from './visitors.ts';

/** A defect in an operation with fewer calls, to all versions together, may pass. */
const CALLS_MIN = 200;

const findMedian = (values: number[]) => values.sort((a, b) => a - b)[values.length >> 1];

export function testRollouts(count: number): void {
  test('no version is promoted that fails a tenth of an operation', (t) => {
    const [runs, rare] = [[], []] as [ReturnType<typeof simulateRollout>[], number[]];
    for (let seed = 1; runs.length < count; seed++) {
      const run = simulateRollout(drawWorld(seed, true), seed);
      if (run.state === 'promoted' && run.calls < CALLS_MIN) rare.push(seed);
      else runs.push(run);
    }
    t.diagnostic(
      `the median rollback came after ${findMedian(runs.map(({ failed }) => failed))} failed calls`,
    );
    t.diagnostic(
      `${rare.length} further versions were promoted before their operation had ${CALLS_MIN} calls`,
    );
    assert.deepEqual(
      runs.filter(({ state }) => state === 'promoted'),
      [],
    );
  });

  test('a version is rolled back if its defect strikes a little less than a tenth of an operation that fails anyway', () => {
    const operation = {
      method: 'GET',
      name: 'a',
      medianMs: 3,
      background: { fault: 500, part: 0.05 },
    } as const;
    const callers = [{ perSecond: 20, operations: [operation], timeoutMs: 3000, hangsUp: false }];
    const world = {
      ...drawWorld(763, true),
      callers,
      outage: undefined,
      defect: { fault: 500, part: 0.09 },
    } as const;
    for (const seed of [1, 2, 3]) assert.equal(simulateRollout(world, seed).state, 'rolled-back');
  });

  test('a version that has slow bodies or answers differently is rolled back', (t) => {
    const runs = Array.from({ length: count }, (_, i) => simulateRollout(drawChange(i + 1), i + 1));
    const missed = runs.filter(({ state, calls }) => state === 'promoted' && calls >= CALLS_MIN);
    t.diagnostic(`${missed.length} of ${count} were promoted`);

    // Calls that hang on the old version can hide the smallest defect, which slows a tenth of an operation's bodies.
    // That happens in about one world of a thousand. The limit leaves room for chance, because a change of the balancer changes the random numbers.
    const areSmallest = missed.every(({ seed }) => drawChange(seed).defect?.part === 0.1);
    assert.ok(areSmallest && missed.length <= count / 400, JSON.stringify(missed, null, 2));
  });

  test('no repair of a broken version is rolled back', (t) => {
    const runs = Array.from({ length: count }, (_, i) => simulateRollout(drawRepair(i + 1), i + 1));
    t.diagnostic(`the median repair took ${findMedian(runs.map(({ seconds }) => seconds))} s`);
    assert.deepEqual(
      runs.filter(({ state }) => state === 'rolled-back'),
      [],
    );
  });

  test('no version is promoted that fails more than a broken one', () => {
    const runs = Array.from({ length: count }, (_, i) => simulateRollout(drawFailedRepair(i + 1), i + 1));
    assert.deepEqual(
      runs.filter(({ state }) => state === 'promoted'),
      [],
    );
  });

  test('an operation that a version adds or repairs excuses no larger defect', () => {
    const seeds = Array.from({ length: Math.min(count, 200) }, (_, i) => i + 1);
    const runs = seeds.map((seed) => simulateRollout(drawTradedDefect(seed), seed));
    assert.deepEqual(
      runs.filter(({ state }) => state === 'promoted'),
      [],
    );
  });

  test('at most 1 % of equal versions are rolled back', (t) => {
    const runs = Array.from({ length: count }, (_, i) => simulateRollout(drawWorld(i + 1, false), i + 1));
    const wrong = runs.filter(({ state }) => state === 'rolled-back');
    t.diagnostic(
      `${wrong.length} of ${count} were rolled back, and the median rollout took ${findMedian(runs.map(({ seconds }) => seconds))} s`,
    );
    assert.ok(wrong.length <= count / 100, JSON.stringify(wrong, null, 2));
  });
}

/** Rollouts with visitors last longer and cost more, so they have seeds of their own. */
export function testVisitors(seeds: readonly number[]): void {
  const simulate = (isBroken: boolean) =>
    seeds.map((seed) => simulateRollout(drawVisitedWorld(seed, isBroken), seed));

  test('unlucky and heavy visitors roll back at most 1 % of equal versions', (t) => {
    const runs = simulate(false);
    const wrong = runs.filter(({ state }) => state === 'rolled-back');
    t.diagnostic(
      `${wrong.length} of ${runs.length} were rolled back, and the median rollout took ${findMedian(runs.map(({ seconds }) => seconds))} s`,
    );
    assert.ok(wrong.length <= runs.length / 100, JSON.stringify(wrong, null, 2));
  });

  test('visitors hide no version that fails a tenth of an operation', (t) => {
    const runs = simulate(true);
    t.diagnostic(
      `the median rollback came after ${findMedian(runs.map(({ failed }) => failed))} failed calls`,
    );
    assert.deepEqual(
      runs.filter(({ state, calls }) => state === 'promoted' && calls >= CALLS_MIN),
      [],
    );
  });
}

/** These worlds have many calls, and take a minute. */
export function testFlawedRepairs(): void {
  test('a flawed repair is promoted over a crash loop, and over failures that begin with a slow second', () => {
    for (const seed of [1171, 1858]) assert.equal(simulateRollout(drawRepair(seed), seed).state, 'promoted');
  });
}

/** What trials of configurations must decide in random worlds. The system tier runs a few, and the stress tier thousands. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { simulateTrial, TrialSimulation } from './trial.ts';
import {
  addCanary,
  BAD_CHANGES,
  CHANGE_AT_MS,
  createBusyWorld,
  type Defect,
  drawCalmWorld,
  drawNoisyWorld,
  type TrialWorld,
} from './trial-worlds.ts';

const FAILS: Defect = { fault: 500, part: 1 };

const findMedian = (values: number[]) => values.sort((a, b) => a - b)[values.length >> 1];

/** Runs the worlds of the first `count` seeds, and returns those that were rolled back and those that were not. */
function simulate(count: number, draw: (seed: number) => TrialWorld) {
  const runs = Array.from({ length: count }, (_, at) => simulateTrial(draw(at + 1), at + 1));
  return {
    harmed: runs.filter(({ verdict }) => verdict !== 'fine'),
    passed: runs.filter(({ verdict }) => verdict === 'fine'),
  };
}

const assertFew = (runs: readonly unknown[], most: number) =>
  assert.ok(runs.length <= most, JSON.stringify(runs, null, 2));

/** Each kind of noise that looks like harm, with seeds whose worlds have it. */
const DECEPTIVE_NOISE = {
  'a queue from before the change times out': [701338, 15555],
  'a queue outlasts a surge of calls': [700283, 704198],
  'an instance that was always slow pauses': [701106],
  'all instances time out for some seconds': [3328],
  'an outage began in the last seconds before the change': [700623],
};

export function testHarmlessChanges(count: number): void {
  for (const [name, seeds] of Object.entries(DECEPTIVE_NOISE))
    test(`a harmless change is promoted although ${name}`, () => {
      const runs = seeds.map((seed) => simulateTrial(drawNoisyWorld(seed), seed));
      assertFew(
        runs.filter(({ verdict }) => verdict !== 'fine'),
        0,
      );
    });

  test('at most 1 of 1,000 harmless changes is rolled back under noisy traffic', (t) => {
    const { harmed, passed } = simulate(count, drawNoisyWorld);
    const prolonged = passed.filter(({ seconds }) => seconds > 10);
    t.diagnostic(
      `${harmed.length} of ${count} were rolled back, and ${prolonged.length} took longer than 10 s`,
    );
    assertFew(harmed, count / 1000);
  });
}

export function testBadChanges(count: number): void {
  test('a value that fails every call is rolled back within 3 s, before 1 % of a minute has failed', (t) => {
    for (const callers of [1, 4, 20]) {
      const { harmed } = simulate(count, () => ({ ...createBusyWorld(callers), after: FAILS }));
      const seconds = Math.max(...harmed.map((run) => run.seconds));
      const struck = Math.max(...harmed.map((run) => run.struck));
      t.diagnostic(`${callers} callers: after at most ${seconds} s and ${struck} failed calls`);
      assert.ok(harmed.length === count && seconds <= 3 && struck <= 120);
    }
  });

  for (const [name, drawDefect] of Object.entries(BAD_CHANGES))
    test(`a change is rolled back with which ${name}`, (t) => {
      const spoil = (world: TrialWorld) => ({ ...world, after: drawDefect(world) });
      const { harmed, passed } = simulate(count, (seed) => spoil(drawCalmWorld(seed)));
      const noisy = simulate(count, (seed) => spoil(drawNoisyWorld(seed))).harmed;
      const median = findMedian(harmed.map(({ seconds }) => seconds));
      t.diagnostic(
        `${harmed.length} of ${count} were caught, after ${median} s in the median, and ${noisy.length} under noise`,
      );
      // An instance may get only a handful of calls in the trial's time, and a fast call that takes five times as long may still be fast.
      assertFew(passed, Math.ceil(count / 8));
    });
}

export function testSpecialCases(count: number): void {
  const busy = createBusyWorld(2);
  const alone = { ...busy, instances: busy.instances.slice(0, 1) };
  const outage = (fromMs: number, forMs = 60_000) => [{ ...FAILS, fromMs: CHANGE_AT_MS + fromMs, forMs }];
  const weak = [{ version: 'old', times: 5, defect: { ...FAILS, part: 0.2 } }, ...busy.instances];
  const cases: Record<string, readonly [TrialWorld, 'harm' | 'fine']> = {
    'the only instance fails with the change': [{ ...alone, after: FAILS }, 'harm'],
    'the only instance becomes slow': [{ ...alone, after: { times: 20, part: 1 } }, 'harm'],
    'the only instance fails, 3 s after an outage': [
      { ...alone, spells: outage(-20_000, 17_000), after: FAILS },
      'harm',
    ],
    'the only instance is in an outage that began 2 s before': [{ ...alone, spells: outage(-2000) }, 'fine'],
    'the only instance is repaired': [{ ...alone, before: FAILS }, 'fine'],
    'all instances fail, and the change repairs them': [{ ...busy, before: FAILS }, 'fine'],
    'a repair is slower than the failures were': [
      { ...busy, before: FAILS, after: { times: 20, part: 1 } },
      'fine',
    ],
    'a 404 becomes a 200': [{ ...busy, before: { fault: 404, part: 1 } }, 'fine'],
    'a redirect becomes a 200': [{ ...busy, before: { fault: 302, part: 1 } }, 'fine'],
    'an outage goes on with another status': [
      { ...busy, before: FAILS, after: { fault: 'reset', part: 1 } },
      'fine',
    ],
    'an outage begins during the trial': [{ ...busy, spells: outage(3000) }, 'fine'],
    'a change makes a partial outage total': [
      { ...busy, before: { ...FAILS, part: 0.3 }, after: FAILS },
      'harm',
    ],
    'the instance was weak before': [{ ...busy, instances: weak, forced: 'i0' }, 'fine'],
    'a weak instance fails with the change': [
      { ...busy, instances: weak, forced: 'i0', after: FAILS },
      'harm',
    ],
    'a canary of code fails': [addCanary(busy, { ...FAILS, part: 0.3 }), 'fine'],
    'a failing canary is the only reader': [
      { ...addCanary(busy, { ...FAILS, part: 0.1 }), forced: 'i8' },
      'fine',
    ],
    'the change fails beside a failing canary': [
      { ...addCanary(busy, { ...FAILS, part: 0.3 }), after: FAILS },
      'harm',
    ],
    'the change fails, and the callers are told of no trial': [
      { ...busy, hasUntoldCallers: true, after: FAILS },
      'harm',
    ],
    'it refuses those callers': [
      { ...busy, hasUntoldCallers: true, after: { fault: 'refuse', part: 1 } },
      'harm',
    ],
  };
  for (const [name, [world, expected]] of Object.entries(cases))
    test(`${expected}: ${name}`, () => {
      const { harmed, passed } = simulate(count, () => world);
      assertFew(expected === 'harm' ? passed : harmed, 0);
    });

  test('the start or the end of an outage is seen although a caller has reported just before the change', () => {
    const seed = 5;
    const afterOutage = { ...alone, spells: outage(-20_000, 17_000), after: FAILS };
    assert.equal(simulateTrial(afterOutage, seed).verdict, 'harm');
    assert.equal(simulateTrial({ ...alone, spells: outage(-2000) }, seed).verdict, 'fine');
  });

  test('a bad value is not excused by the errors of its earlier trials', () => {
    for (const world of [alone, { ...busy, instances: busy.instances.slice(0, 2) }])
      for (const pauseMs of [0, 500, 5000, 15_000]) {
        const simulation = new TrialSimulation({ ...world, after: FAILS }, pauseMs);
        for (let attempt = 1; attempt <= 3; attempt++) {
          const { verdict, reason } = simulation.runTrial();
          assert.equal(
            verdict,
            'harm',
            `${world.instances.length} instances, attempt ${attempt} after ${pauseMs} ms: ${reason}`,
          );
          simulation.traffic.clock.advance(pauseMs);
        }
      }
  });
}

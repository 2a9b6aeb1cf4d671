/** What rollouts must decide. The system tier runs a few seeds, and the stress tier a thousand. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { type Scene, simulateRollouts } from './run.ts';

const INNOCENT: Record<string, Scene> = {
  'fails 30 % of its calls, as the old one does': { canary: { errors: 0.3 }, baseline: { errors: 0.3 } },
  'shares an outage in which all calls fail': { outage: { errors: 1 } },
  'shares an outage in which most calls fail': { outage: { errors: 0.7 } },
  'shares an outage in which connections are refused': { outage: { refuses: true } },
  'shares an outage in which calls take 50 times as long': { outage: { medianMs: 1000 } },
};

/** `rollouts` is the number of seeds for the error rates of the test itself. The other scenes get `others`. */
export function testRollouts({ rollouts, others }: { rollouts: number; others: number }): void {
  const check = (name: string, scene: Scene, count: number, state: 'rolled-back' | 'promoted' | 'spared') =>
    test(`a version that ${name} is ${state}`, async (t) => {
      // Otherwise no result is printed until the last scene has ended.
      await setImmediate();
      const runs = simulateRollouts({ every: '8s', ...scene }, count);
      const rolledBack = runs.filter((run) => run.state === 'rolled-back');
      const findMost = (figure: 'seconds' | 'failed') => Math.max(0, ...rolledBack.map((run) => run[figure]));
      t.diagnostic(
        `${rolledBack.length} of ${count} rolled back, within ${findMost('seconds')} s and ${findMost('failed')} failed calls`,
      );
      const wrong = state === 'spared' ? rolledBack : runs.filter((run) => run.state !== state);
      assert.ok(wrong.length <= count / 100, `${wrong.length} were not: ${JSON.stringify(wrong[0])}`);
    });

  check('is equal', { every: '20s' }, rollouts, 'promoted');
  check('has five times the errors', { canary: { errors: 0.05 }, every: '20s' }, rollouts, 'rolled-back');
  check('has three times the latency', { canary: { medianMs: 60 }, every: '20s' }, rollouts, 'rolled-back');
  for (const [name, scene] of Object.entries(INNOCENT)) check(name, scene, others, 'spared');
  check('one caller slanders', { liar: 'canary' }, others, 'promoted');
  check(
    'fails, and one caller praises',
    { liar: 'baseline', canary: { errors: 0.3 } },
    others,
    'rolled-back',
  );
  check('fails for its only caller', { callers: 1, canary: { errors: 0.3 } }, others, 'rolled-back');

  test('a version that fails 30 % of its calls is rolled back within 15 s and 100 failed calls', () => {
    for (const run of simulateRollouts({ canary: { errors: 0.3 }, baseline: { errors: 0 } }, others))
      assert.ok(run.state === 'rolled-back' && run.seconds < 15 && run.failed < 100, JSON.stringify(run));
  });
}

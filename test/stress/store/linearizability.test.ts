/** Random histories. A failure tells its seed; CHECK_SEED replays it, CHECK_RUNS asks for more. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '@muster/base';
import { checkHistory } from '../../suites/linearizability/checker.ts';
import { isLinearizable } from '../../suites/linearizability/exhaustive.ts';
import { describe } from '../../suites/linearizability/explain.ts';
import { changed, randomHistory, type Shape } from '../../suites/linearizability/random-histories.ts';
import { stressTimeLimit } from '../../support/stress.ts';

const RUNS = Number(process.env.CHECK_RUNS ?? 400);
const only = process.env.CHECK_SEED;
const seeds = only ? [Number(only)] : Array.from({ length: RUNS }, (_, i) => i + 1);
const WAYS = ['checked', 'ignored'] as const;
/** Whether parts are looked at first makes no difference. */
const SOON = [0, 100];

function shapeOf(prng: Prng, operations: number): Shape {
  return {
    operations,
    clients: prng.int(1, 6),
    keys: prng.int(1, 3),
    unanswered: prng.pick([0, 0.05, 0.3]),
    serializable: prng.pick([0, 0.2]),
    values: prng.pick([2, 3, 1000]),
  };
}

test('what the model of etcd answered is accepted', async () => {
  for (const seed of seeds) {
    const prng = new Prng(`good ${seed}`);
    const history = await randomHistory(prng, shapeOf(prng, prng.int(5, 60)));
    for (const revisions of WAYS) {
      for (const attemptsSoon of SOON) {
        const result = checkHistory(history, { revisions, attemptsSoon });
        const story = `seed ${seed}, revisions ${revisions}: ${JSON.stringify(result)}`;
        assert.equal(result.verdict, 'ok', story);
      }
    }
  }
});

test('changed answers are checked as by trying every order', async () => {
  const verdicts = { ok: 0, violation: 0 };
  for (const seed of seeds) {
    const prng = new Prng(`changed ${seed}`);
    const history = changed(await randomHistory(prng, shapeOf(prng, prng.int(2, 6))), prng);
    for (const revisions of WAYS) {
      const expected = isLinearizable(history, revisions === 'checked') ? 'ok' : 'violation';
      const story = () => `seed ${seed}, revisions ${revisions}:\n${history.map(describe).join('\n')}`;
      for (const attemptsSoon of SOON) {
        assert.equal(checkHistory(history, { revisions, attemptsSoon }).verdict, expected, story());
      }
      verdicts[expected]++;
    }
  }
  assert.ok(only || (verdicts.ok > RUNS / 10 && verdicts.violation > RUNS / 10), JSON.stringify(verdicts));
});

test('ten thousand concurrent operations are checked in less than ten seconds', async (t) => {
  const prng = new Prng('ten thousand');
  const shape = {
    operations: 10_000,
    clients: 50,
    keys: 5,
    unanswered: 0.01,
    serializable: 0.05,
    values: 1e9,
  };
  const history = await randomHistory(prng, shape);
  const startedMs = performance.now();
  const { verdict, attempts } = checkHistory(history);
  const ms = performance.now() - startedMs;
  t.diagnostic(`${ms.toFixed(0)} ms, ${attempts} attempts`);
  assert.equal(verdict, 'ok');
  stressTimeLimit(ms, 10_000);
});

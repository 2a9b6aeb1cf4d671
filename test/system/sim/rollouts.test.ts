import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Scene, simulateRollouts } from '../../tools/sim/rollouts/run.ts';
import { testRollouts } from '../../tools/sim/rollouts/suite.ts';

testRollouts({ rollouts: 2, others: 2 });

for (const [name, scene, reason] of [
  [
    'too few calls',
    { callsPerSecond: 2 },
    /too few calls to compare .*: at 5 %, 2.0.0 had \d+ errors in \d+ calls/,
  ],
  ['two callers that disagree', { callers: 1, liar: 'canary' }, /^one caller finds 2.0.0 worse/],
  ['callers that each stay on one side', { callers: 20, isSticky: true }, /too few calls/],
] satisfies [string, Scene, RegExp][])
  test(`with ${name}, a rollout waits and says so`, () => {
    for (const run of simulateRollouts({ every: '4s', ...scene }, 3)) {
      assert.equal(run.state, 'running');
      assert.match(run.reason, reason);
    }
  });

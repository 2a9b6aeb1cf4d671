import assert from 'node:assert/strict';
import { test } from 'node:test';
import { IS_STRESS, scaleRuns } from '../../support/stress.ts';
import { drawFleet, runFleet } from '../../tools/sim/fleet/run.ts';

test('fleets return whatever the speeds of their members and clients', async () => {
  for (let seed = 1; seed <= scaleRuns(6); seed++) {
    const { violations } = await runFleet(drawFleet(seed));
    assert.deepEqual(violations, [], `replay with: npm run sim:fleet -- --from ${seed} --seeds 1 --verbose`);
  }
});

for (const hasUsers of IS_STRESS ? [false, true] : [true])
  test(`a fleet ${hasUsers ? 'with' : 'without'} users that needs longer than a ttl to return loses nothing`, async () => {
    const fleet = {
      clients: 100,
      follows: 1,
      scale: 400,
      processes: 0,
      speeds: { members: 1, clients: 1 },
      deadEvery: 101,
      freezes: false,
      outageMs: 20_000,
      hasUsers,
      seed: 1,
    };
    const { figures, violations } = await runFleet(fleet);
    assert.deepEqual(violations, [], JSON.stringify(figures));
    assert.ok((figures.recoveredMs ?? 0) > 18_000, 'the members are overloaded for longer than a ttl');
  });

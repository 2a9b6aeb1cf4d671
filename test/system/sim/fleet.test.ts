import assert from 'node:assert/strict';
import { test } from 'node:test';
import { IS_STRESS } from '../../support/stress.ts';
import { runFleet } from '../../tools/sim/fleet/run.ts';

for (const hasUsers of IS_STRESS ? [false, true] : [true])
  test(`a fleet ${hasUsers ? 'with' : 'without'} users that needs longer than a ttl to return loses nothing`, async () => {
    const fleet = { clients: 100, follows: 1, handshakeMs: 600, outageMs: 20_000, hasUsers, seed: 1 };
    const { figures, violations } = await runFleet(fleet);
    assert.deepEqual(violations, [], JSON.stringify(figures));
    assert.ok((figures.recoveredMs ?? 0) > 18_000, 'the members are overloaded for longer than a ttl');
  });

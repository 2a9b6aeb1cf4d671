import assert from 'node:assert/strict';
import { test } from 'node:test';
import { IS_STRESS, SEED, sampleCases } from '../../support/stress.ts';
import { runScene } from '../../tools/sim/calls/queues.ts';
import { runCallsSeed } from '../../tools/sim/calls/run.ts';
import { BUSY_SCENES, USUAL_SETTING } from '../../tools/sim/calls/scenes.ts';

const SEEDS = IS_STRESS ? 10_000 : 75;

test(`calls by name keep their invariants in ${SEEDS} simulated outages`, async () => {
  for (let seed = SEED; seed < SEED + SEEDS; seed++) {
    const { violation } = await runCallsSeed(seed);
    assert.equal(violation, undefined, `replay with: npm run sim:calls -- --from ${seed} --seeds 1`);
  }
});

for (const [seed, what] of [
  [3533, 'three failing instances do not excuse each other while a fourth has only failed long ago'],
  [4379, 'an idle instance is not ejected for separate spells of requests that fail everywhere'],
  [2313, 'a revoked server gets no calls by the expired registration of the instance that had its port'],
  [1663317, 'a revoked server gets no calls after a wipe by the registration that had its port'],
  [800021571, 'an instance that has a new key and has outlived a wipe is retained when it expires'],
  [5763, 'a caller whose login had expired leaves a member that has frozen meanwhile'],
  [700054678, 'load probes do not move calls to an idle instance that fails all of them'],
  [300040448, 'an instance that still hangs after its ejection is ejected again, and loses its keys'],
  [
    900051265,
    'a call that connects to a vanished host goes on looking while only draining instances are left',
  ],
  [900086438, 'a call that connects to a vanished host goes on looking when the retry budget is spent'],
] as const)
  test(what, async () => assert.equal((await runCallsSeed(seed)).violation, undefined));

for (const scene of sampleCases(BUSY_SCENES))
  test(`60 callers are nearly as quick as a chooser that knows every queue: ${scene}`, () => {
    const [own, best] = (['muster', 'all-knowing'] as const).map((way) =>
      runScene({ ...USUAL_SETTING, scene }, 1, way),
    );
    assert.ok(
      own && best && own.medianMs <= 1.8 * best.medianMs && own.p99Ms <= 1.5 * best.p99Ms,
      JSON.stringify([own, best]),
    );
  });

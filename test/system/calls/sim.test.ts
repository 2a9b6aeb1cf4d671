import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { IS_STRESS, SEED, sampleCases, stressTest } from '../../support/stress.ts';
import { CALL_BUGS } from '../../tools/planted/calls.ts';
import { runScene } from '../../tools/sim/calls/queues.ts';
import { runCallsSeed } from '../../tools/sim/calls/run.ts';
import { BUSY_SCENES, USUAL_SETTING } from '../../tools/sim/calls/scenes.ts';
import { runScript, SCRIPTS } from '../../tools/sim/calls/scripts.ts';
import { Tally } from '../../tools/sim/calls/tally.ts';

const SEEDS = IS_STRESS ? 10_000 : 25;
/** A script is played with so many seeds. */
const VARIANTS = 20;
const MAIN = fileURLToPath(new URL('../../tools/sim/calls/main.ts', import.meta.url));

/** A bug is planted while the sources load, so this needs a process of its own. */
async function assertFinds(bug: string, ...args: string[]): Promise<void> {
  const { invariant } = CALL_BUGS.find(({ id }) => id === bug) ?? assert.fail(`no bug is named ${bug}`);
  const running = promisify(execFile)(process.execPath, [MAIN, `--planted=${bug}`, ...args], {
    timeout: 60_000,
  });
  await assert.rejects(
    running,
    { stdout: new RegExp(`^seed \\d+: ${invariant}: `, 'm') },
    `${bug} was not found`,
  );
}

test(`calls by name keep their invariants in ${SEEDS} simulated outages`, async (t) => {
  const tally = new Tally();
  for (let seed = SEED; seed < SEED + SEEDS; seed++) {
    const { violation } = await runCallsSeed(seed, tally);
    assert.equal(violation, undefined, `replay with: npm run sim:calls -- --from ${seed} --seeds 1`);
  }
  assert.ok(tally.healedCalls > 50 * SEEDS, 'each run has a healed phase');
  t.diagnostic(tally.describe());
});

for (const [name, { what }] of Object.entries(SCRIPTS))
  test(what, async () => {
    for (let seed = 1; seed <= VARIANTS; seed++) {
      const { violation } = await runScript(name, seed, new Tally());
      assert.equal(violation, undefined, `replay with: npm run sim:calls -- --script ${name} --from ${seed}`);
    }
    await assertFinds(name, `--script=${name}`, `--seeds=${VARIANTS}`);
  });

test('a call that connects to a vanished host goes on looking while only draining instances are left', async () => {
  const seed = 900051265;
  assert.equal((await runCallsSeed(seed, new Tally())).violation, undefined);
  await assertFinds('slow-call-looks-only-once', `--from=${seed}`, '--seeds=1');
});

test("the heir of a port keeps its calls if its registration goes before the dead instance's", async () => {
  assert.equal((await runCallsSeed(276163353, new Tally())).violation, undefined);
});

for (const bug of [
  'running-rollout-starves-the-other-versions',
  'promotion-forgets-a-rollback',
  'call-stays-with-a-dead-version',
])
  stressTest(`the histories of rollouts find the planted bug ${bug}`, () => assertFinds(bug, '--seeds=200'));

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

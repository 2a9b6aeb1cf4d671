/** One seed of the callers' simulator: the SDK's view, balancer and retries, on virtual time, against a fleet that fails and is healed. */
import { Prng } from '@muster/base';
import { runCanarySeed } from './canaries.ts';
import { drawFleetSetting } from './fleet.ts';
import type { Violation } from './invariants.ts';
import { runSceneSeed } from './scenes.ts';
import type { Tally } from './tally.ts';
import { World } from './world.ts';

export type Result = { readonly violation: Violation | undefined; readonly timeline: readonly string[] };

/** A scene with queues takes as long as fifty outages, so only one seed in so many also has one. */
export const SCENE_EVERY = 20;
/** One seed in so many also has a history of rules and rollouts. */
const CANARY_EVERY = 4;
/** One seed in so many also has revoked and refused logins. */
const LOGINS_EVERY = 3;
/** In one seed in so many, strangers take the ports of instances. */
const STRANGERS_EVERY = 7;
/** Faults begin within these times. Strangers may come long after theirs. */
const FAULTS_MS = { any: 84_000, strangers: 48_000 } as const;
/** Calls go on for this long. */
const RUN_MS = 120_000;
/** By this time, every fault has taken its course, and the leases of dead instances have ended. */
const FAULTS_END_MS = 135_000;

async function runOutages(seed: number, tally: Tally): Promise<Result> {
  const prng = new Prng(seed);
  const setting = {
    zones: prng.pick([[undefined], ['a', 'b'], ['a', 'b', 'c']]),
    hasAffinity: prng.chance(0.3),
    perSecond: prng.pick([0.2, 2, 5, 20]),
    ...drawFleetSetting(prng),
  };
  const world = new World(prng, setting, tally);
  const { clock, fleet } = world;
  const plan = (count: number, withinMs: number, act: () => void) => {
    for (let i = 0; i < count; i++) clock.schedule(prng.int(100, withinMs), act);
  };

  for (let i = prng.int(1, 6); i > 0; i--) fleet.start();
  plan(prng.int(1, 8), FAULTS_MS.any, () => fleet.disturb());
  if (seed % LOGINS_EVERY === 0) plan(prng.int(1, 3), FAULTS_MS.any, () => fleet.disturbLogins());
  if (seed % STRANGERS_EVERY === 0) plan(1, FAULTS_MS.strangers, () => fleet.admitStrangers());

  await world.callFor(RUN_MS);
  await world.wait(FAULTS_END_MS - clock.nowMs());
  await world.heal();
  return world;
}

export async function runCallsSeed(seed: number, tally: Tally): Promise<Result> {
  const outages = await runOutages(seed, tally);
  if (outages.violation) return outages;
  if (seed % SCENE_EVERY === 0) return runSceneSeed(seed, tally);
  return seed % CANARY_EVERY === 1 ? runCanarySeed(seed, tally) : outages;
}

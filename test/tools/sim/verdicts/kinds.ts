/** The kinds of canaries and trials on which the judge is measured. */
import { simulateRollout } from './canary.ts';
import {
  drawChange,
  drawFailedRepair,
  drawRepair,
  drawTradedDefect,
  drawWorld,
  type World,
} from './canary-worlds.ts';
import { simulateTrial } from './trial.ts';
import { BAD_CHANGES, drawCalmWorld, drawNoisyWorld, type TrialWorld } from './trial-worlds.ts';
import { drawVisitedWorld } from './visitors.ts';

export type Kind = {
  /** Whether the candidate should be rolled back. */
  readonly isBad: boolean;
  run(seed: number): { readonly isRolledBack: boolean; readonly seconds: number; readonly story: string };
};

const createTrial = (isBad: boolean, draw: (seed: number) => TrialWorld): Kind => ({
  isBad,
  run(seed) {
    const { verdict, seconds, reason } = simulateTrial(draw(seed), seed);
    return { isRolledBack: verdict !== 'fine', seconds, story: `${seconds} s: ${reason}` };
  },
});

const createCanary = (isBad: boolean, draw: (seed: number) => World): Kind => ({
  isBad,
  run(seed) {
    const { state, seconds, timeline } = simulateRollout(draw(seed), seed);
    return { isRolledBack: state === 'rolled-back', seconds, story: timeline.at(-1) as string };
  },
});

const TRAFFIC = {
  calm: drawCalmWorld,
  noisy: drawNoisyWorld,
  outsiders: (seed: number): TrialWorld => ({ ...drawNoisyWorld(seed), hasOutsiders: true }),
};

const badChanges = Object.entries(BAD_CHANGES).flatMap(([name, drawDefect]) =>
  Object.entries(TRAFFIC).map(([traffic, draw]) => {
    const spoil = (world: TrialWorld) => ({ ...world, after: drawDefect(world) });
    return [`trial, ${traffic}: ${name}`, createTrial(true, (seed) => spoil(draw(seed)))] as const;
  }),
);

export const KINDS: Readonly<Record<string, Kind>> = {
  'trial, noisy: harmless': createTrial(false, TRAFFIC.noisy),
  'trial, outsiders: harmless': createTrial(false, TRAFFIC.outsiders),
  ...Object.fromEntries(badChanges),
  'canary: equal': createCanary(false, (seed) => drawWorld(seed, false)),
  'canary: repair': createCanary(false, drawRepair),
  'canary: defect': createCanary(true, (seed) => drawWorld(seed, true)),
  'canary: slow bodies or other answers': createCanary(true, drawChange),
  'canary: worse than a broken version': createCanary(true, drawFailedRepair),
  'canary: traded defect': createCanary(true, drawTradedDefect),
  'visitors: equal': createCanary(false, (seed) => drawVisitedWorld(seed, false)),
  'visitors: defect': createCanary(true, (seed) => drawVisitedWorld(seed, true)),
};

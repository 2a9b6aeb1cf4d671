/** Begins and ends the progress of a change, for the transactions of the store. */
import { parseSeconds } from '@muster/contract';
import { FieldError } from '@muster/services';
import type { ChangeProgress, RolloutPlan, RolloutState } from './progress.ts';

/** The limit on the changes that are not done. */
export const OPEN_CHANGES_MAX = 1000;

const DEFAULTS = { steps: [10], every: 10 };
const STEPS_MAX = 20;
const EVERY_SECONDS_MAX = 86_400;

export type PlanOptions = {
  /** Skips the trial, and goes before other changes. */
  readonly now?: boolean | undefined;
  /** Overrules refusals. */
  readonly force?: boolean | undefined;
  /** The rising percentages of each service's readers that try the value. */
  readonly steps?: readonly number[] | undefined;
  /** The duration of a step, in seconds or as in `2m`. */
  readonly every?: number | string | undefined;
  /** The calls that the trial must see. */
  readonly minCalls?: number | undefined;
  /** Makes `now` the default, as for a rollback. `steps`, `every` and `minCalls` still ask for a trial. */
  readonly skipsTrial?: boolean | undefined;
};

/** Returns the progress of a change that is about to be offered. Throws a `FieldError`. */
export function startProgress(options: PlanOptions, wallMs: number): ChangeProgress {
  return { state: 'offered', plan: parsePlan(options), changedAtMs: wallMs, step: 0, trial: [] };
}

/** Returns the progress of an open change that ends now. The elected server marks it as done when its readers have followed. */
export function endProgress(
  progress: ChangeProgress,
  state: Exclude<RolloutState, 'offered' | 'trial'>,
  reason: string | undefined,
  wallMs: number,
): ChangeProgress {
  return { ...progress, state, changedAtMs: wallMs, ...(reason !== undefined && { reason }) };
}

function parsePlan({ now, force, steps, every, minCalls, skipsTrial }: PlanOptions): RolloutPlan {
  const asksForTrial = (steps ?? every ?? minCalls) !== undefined;
  if (now && asksForTrial)
    throw new FieldError('now', 'either now, which skips the trial, or steps, every and minCalls', 'query');

  const overrules = force ? { force } : {};
  if (now) return { steps: [], every: 0, now, isKillSwitch: true, ...overrules };
  if (skipsTrial && !asksForTrial) return { steps: [], every: 0, now: true, ...overrules };

  return {
    steps: parseSteps(steps ?? DEFAULTS.steps),
    every: parseEvery(every ?? DEFAULTS.every),
    ...(minCalls !== undefined && { minCalls }),
    ...overrules,
  };
}

function parseSteps(given: readonly number[]): readonly number[] {
  // With all readers on the new value there is nothing to compare, so a last step of 100 is the promotion.
  const steps = given.at(-1) === 100 ? given.slice(0, -1) : given;
  const isRising = steps.every((step, at) => step > (steps[at - 1] ?? 0) && step < 100);
  if (isRising && steps.length > 0 && steps.length <= STEPS_MAX) return steps;

  const expected = `at most ${STEPS_MAX} rising shares between 0 and 100, such as 5,25,50, got ${given}`;
  throw new FieldError('steps', expected, 'query');
}

function parseEvery(given: number | string): number {
  const seconds = parseSeconds(given) ?? 0;
  if (seconds >= 1 && seconds <= EVERY_SECONDS_MAX) return seconds;

  throw new FieldError('every', `a duration from 1s to 24h, got ${given}`, 'query');
}

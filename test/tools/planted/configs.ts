/** Faults of configurations that their simulator must find: `npm run sim:configs -- --planted ID`. */
import type { Invariant } from '../sim/configs/world.ts';

const bug = (id: string, invariant: Invariant, file: string, find: string, replace: string) => ({
  id,
  invariant,
  edits: [{ file: `packages/configs/src/${file}`, find, replace }],
});

const DECIDE = 'rollouts/decide.ts';
const WAITS = 'rollouts/waits.ts';

/** The first bug of each invariant is looked for in every run of the system tier. */
export const CONFIG_BUGS = [
  bug(
    'an-offer-does-not-wait-for-checks',
    'refusal',
    DECIDE,
    "if (waits.readers.some(({ kind }) => kind === 'slow') && !isOutOfTime(progress, timing)) return true;",
    '',
  ),
  bug(
    'a-refusal-needs-a-second-one',
    'refusal',
    DECIDE,
    'return refusers.length > 0 ? reasons',
    'return refusers.length > 1 ? reasons',
  ),
  bug('the-share-is-rounded-up', 'share', 'rollouts/trial.ts', 'Math.floor((size', 'Math.ceil((size'),
  bug(
    'a-crash-passes-for-leaving',
    'harm',
    'readers/standing.ts',
    "presence === 'left';",
    "presence !== 'connected';",
  ),
  bug(
    'a-silent-member-has-no-readers',
    'confirmed',
    'rollouts/driver.ts',
    'await this.#assess(change, census);',
    'await this.#assess(change, { ...census, unknown: [] });',
  ),
  bug(
    'returning-readers-are-overlooked',
    'confirmed',
    'rollouts/returning.ts',
    'return this.#clock.nowMs() < this.#untilMs;',
    'return false;',
  ),
  bug(
    'an-instance-at-a-dead-member-is-overlooked',
    'confirmed',
    'readers/readers.ts',
    'if (others?.length === 0) return [];',
    'return [];',
  ),
  bug(
    'a-new-leader-leaves-changes-alone',
    'settled',
    'rollouts/rollouts.ts',
    'if (!change || change.progress.done || signal.aborted) break;',
    'if (!change || change.progress.done || !isElected()) break;',
  ),
  bug(
    'a-steps-time-never-starts',
    'settled',
    WAITS,
    'watchedBefore ?? (haveAllTaken ? nowMs : undefined)',
    'haveAllTaken && progress.step > 1 ? nowMs : (watchedBefore ?? (haveAllTaken ? nowMs : undefined))',
  ),
  bug(
    'a-trial-value-passes-for-a-newer-one',
    'agreement',
    'readers/tag.ts',
    'const { stamps } = promoted;',
    'const { stamps } = trial ?? promoted;',
  ),
  bug(
    'a-restore-reuses-numbers',
    'numbers',
    'store/writer.ts',
    'if (marker && marker.epoch !== epoch) {',
    'if (false) {',
  ),
];

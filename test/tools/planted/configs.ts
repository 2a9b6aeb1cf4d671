/** Faults of configurations that their simulator must find: `npm run sim:configs -- --planted ID`. */
import type { Invariant } from '../sim/configs/world.ts';

const edit = (file: string, find: string, replace: string) => ({
  file: `packages/configs/src/${file}`,
  find,
  replace,
});

const bug = (id: string, invariant: Invariant, file: string, find: string, replace: string) => ({
  id,
  invariant,
  edits: [edit(file, find, replace)],
});

const DECIDE = 'rollouts/decide.ts';
const WAITS = 'rollouts/waits.ts';

export const CONFIG_BUGS = [
  bug(
    'an-offer-does-not-wait-for-checks',
    'refusal',
    DECIDE,
    "if (waits.readers.some(({ kind }) => kind === 'slow') && !isOutOfTime(timing)) return true;",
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
    'readers/status.ts',
    "presence === 'left';",
    "presence !== 'connected';",
  ),
  bug(
    'a-moment-of-silence-is-a-hang',
    'blameless',
    'rollouts/losses.ts',
    'if (silenceMs >= PATIENCE_MS.silent)',
    "if (kind === 'silent')",
  ),
  {
    id: 'a-dropped-reader-has-crashed',
    invariant: 'blameless' as Invariant,
    edits: [
      edit('rollouts/losses.ts', "if (progress.state !== 'trial') return readerList;", 'return readerList;'),
      edit('rollouts/losses.ts', 'silenceMs >= lostMs', 'true'),
    ],
  },
  bug('a-lease-lasts-a-minute', 'lease', 'readers/trial-leases.ts', 'ttl: CALLER_RETURN_MS,', 'ttl: 60_000,'),
  {
    id: 'servers-ignore-fuses',
    invariant: 'stopped' as Invariant,
    edits: [
      edit('store/fuses.ts', 'if (stored.done) return stored;', 'return stored;'),
      edit('store/writer.ts', 'return isPromotion && change.hasFuses ?', 'return false ?'),
    ],
  },
  bug(
    'a-silent-member-has-no-readers',
    'confirmed',
    'rollouts/driver.ts',
    'omitCutOff(change.progress, readerList)',
    'omitCutOff(change.progress, { ...readerList, unknown: [] })',
  ),
  bug(
    'returning-readers-are-overlooked',
    'confirmed',
    'readers/returning.ts',
    'return this.#readers.areExpected;',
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
    'a-write-past-the-servers-stays',
    'copy',
    'store/settle.ts',
    "(hasCopy && version.state === 'refused')",
    'false',
  ),
  bug(
    'a-restore-reuses-numbers',
    'numbers',
    'store/writer.ts',
    'if (marker && marker.epoch !== epoch) {',
    'if (false) {',
  ),
];

/** Turns the end of a change into the command's exit status and message. */

import { type ConfigReader, type ConfigRollout, toRolloutExitStatus } from '@muster/contract';
import { describeCounts, describeReader, describeScope } from '../../print/config-words.ts';
import { Exit, Failure } from '../../process/failure.ts';

const ENDINGS: Readonly<Partial<Record<ConfigRollout['state'], string>>> = {
  refused: 'was refused, so nothing has changed',
  'rolled-back': 'was rolled back',
  replaced: 'was replaced by a later change',
};

const HELD = 'was held back, so nothing has changed';

const TROUBLES: Readonly<Partial<Record<ConfigReader['state'], string>>> = {
  refused: 'refuses it',
  silent: 'does not answer',
  behind: 'has not confirmed it',
  ahead: "keeps a value that is newer than the store's",
};

/** Throws a `Failure` unless the change has reached `goal`, and all readers with it. */
export function requireSuccess(rollout: ConfigRollout, goal?: 'rolled-back'): void {
  const status = toRolloutExitStatus(rollout, goal);
  if (status === Exit.SUCCESS) return;

  const { state, reason, held, evidence, attention, readers, unknown = [] } = rollout;
  const isExplained = state === 'refused' && !held && attention.some((reader) => reader.reason);
  const ending =
    status === Exit.ROLLED_BACK
      ? `${held && state === 'refused' ? HELD : ENDINGS[state]}${reason && !isExplained ? `: ${reason}` : ''}`
      : `${goal ? 'was rolled back' : 'stands'}, but not all readers have confirmed that (${describeCounts(readers)})`;

  const lines = [
    `${nameChange(rollout)} ${ending}`,
    ...(evidence ? [`it was ${evidence}`] : []),
    ...attention.map(describeTrouble),
    ...unknown.map((readers) => `nothing is known of ${readers}`),
  ];
  // The indentation keeps a reader's own lines from passing for those of the command.
  throw new Failure(lines.map((line) => line.trimEnd().replace(/\r?\n/g, '\n    ')).join('\n  '), status);
}

function nameChange({ layers }: ConfigRollout): string {
  const [layer] = layers;
  if (!layer || layers.length > 1) return 'the change';

  const change = layer.deleted ? 'the deletion' : `version ${layer.version}`;
  return `${change} of ${layer.name} in ${describeScope(layer)}`;
}

function describeTrouble(reader: ConfigReader): string {
  const { state, reason } = reader;
  return `${describeReader(reader)} ${TROUBLES[state] ?? `is ${state}`}${reason ? `: ${reason}` : ''}`;
}

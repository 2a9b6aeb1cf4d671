/** Turns the end of a change into the command's exit status and message. */

import {
  type ConfigReader,
  type ConfigRollout,
  describeHiding,
  isHiddenKillSwitch,
  toRolloutExitStatus,
} from '@muster/contract';
import { describeCounts, describeReader, describeScope } from '../../print/config-words.ts';
import { Exit, Failure } from '../../process/failure.ts';

const ENDINGS: Readonly<Partial<Record<ConfigRollout['state'], string>>> = {
  refused: 'was refused, so nothing has changed',
  'rolled-back': 'was rolled back',
  replaced: 'was replaced by a later change',
};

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

  const { evidence, attention, hidden = [], unknown = [] } = rollout;
  const lines = [
    `${nameChange(rollout)} ${status === Exit.ROLLED_BACK ? describeEnding(rollout) : describeShortfall(rollout, goal)}`,
    ...(status === Exit.ROLLED_BACK || goal ? [] : hidden.map((hiding) => `it ${describeHiding(hiding)}`)),
    ...attention.map(describeTrouble),
    ...unknown.map((readers) => `nothing is known of ${readers}`),
    ...(evidence ? [`the change was ${evidence}`] : []),
  ];
  // The indentation keeps a reader's own lines from passing for those of the command.
  throw new Failure(lines.map((line) => line.trimEnd().replace(/\r?\n/g, '\n    ')).join('\n  '), status);
}

/** Warns of the readers that a change which stands does not reach. */
export function listUnreached({ state, hidden = [] }: ConfigRollout): string[] {
  if (state !== 'promoted' && state !== 'trial') return [];
  return hidden.map((hiding) => `Warning: the change ${describeHiding(hiding)}`);
}

function describeEnding({ state, reason, held, attention }: ConfigRollout): string {
  if (held && state === 'refused') return `was held back, so nothing has changed: ${reason}`;

  const isExplained = state === 'refused' && attention.some((reader) => reader.reason);
  return `${ENDINGS[state]}${reason && !isExplained ? `: ${reason}` : ''}`;
}

function describeShortfall(rollout: ConfigRollout, goal: 'rolled-back' | undefined): string {
  if (isHiddenKillSwitch(rollout))
    return 'stands, but a higher layer hides it: make the change in that layer too';

  const counts = describeCounts(rollout.readers);
  return `${goal ? 'was rolled back' : 'stands'}, but not all readers have confirmed that (${counts})`;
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

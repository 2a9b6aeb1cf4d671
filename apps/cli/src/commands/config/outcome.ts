/** Turns the end of a change into the command's exit status and message. */

import { printable } from '@muster/base';
import {
  type ConfigDrift,
  type ConfigReader,
  type ConfigRollout,
  describeDrift,
  describeHiding,
  isHiddenKillSwitch,
  toRolloutExitStatus,
} from '@muster/contract';
import { count, describeCounts, describeReader, describeScope } from '../../print/config-words.ts';
import { CommandFailure, Exit } from '../../process/failure.ts';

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

const REMEDIES: Readonly<Record<ConfigDrift['cause'], string>> = {
  edited:
    'See an edit with config history and config diff. Put it into the file, or add --overwrite to undo it',
  foreign:
    'Keep a file in only one folder. If this folder has moved, or is to take the layer over, add --overwrite once',
  unfiled: 'Give a layer that is to stay a file, and remove any other with config delete',
  unclaimed:
    "If you have removed a layer's file, run config delete. If another folder has the file, apply that with an --owner of its own",
};

/** Throws a `CommandFailure` unless the change has reached `goal`, and all readers with it. */
export function requireSuccess(rollout: ConfigRollout, goal?: 'rolled-back'): void {
  const status = toRolloutExitStatus(rollout, goal);
  if (status === Exit.SUCCESS) return;

  const { drift = [], ...change } = rollout;
  const isChangeSound = toRolloutExitStatus(change, goal) === Exit.SUCCESS;
  const paragraphs = [
    ...(isChangeSound ? [] : [describeFailure(change, status, goal)]),
    ...(drift.length > 0 ? [describeDifferences(drift)] : []),
  ];
  throw new CommandFailure(paragraphs.join('\n'), status);
}

function describeDifferences(drift: readonly ConfigDrift[]): string {
  const remedies = new Set(drift.map(({ cause }) => REMEDIES[cause]));
  return [
    `the registry differs from the folder in ${count(drift.length, 'layer')}, which apply has left alone:`,
    ...drift.map((layer) => `  ${printable(describeDrift(layer))}`),
    ...remedies,
  ].join('\n');
}

function describeFailure(rollout: ConfigRollout, status: number, goal: 'rolled-back' | undefined): string {
  const { evidence, attention, hidden = [], unknown = [] } = rollout;
  const lines = [
    `${nameChange(rollout)} ${status === Exit.ROLLED_BACK ? describeEnding(rollout) : describeShortfall(rollout, goal)}`,
    ...(status === Exit.ROLLED_BACK || goal ? [] : hidden.map((hiding) => `it ${describeHiding(hiding)}`)),
    ...attention.map(describeTrouble),
    ...unknown.map((readers) => `nothing is known of ${readers}`),
    ...(evidence ? [`the change was ${evidence}`] : []),
  ];
  // The indentation keeps a reader's own lines from passing for those of the command.
  return lines.map((line) => line.trimEnd().replace(/\r?\n/g, '\n    ')).join('\n  ');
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
  if (rollout.dryRun) return `was not checked by all readers: ${rollout.reason ?? counts}`;
  return `${goal ? 'was rolled back' : 'stands'}, but not all readers have confirmed that (${counts})`;
}

function nameChange({ layers, dryRun }: ConfigRollout): string {
  const [layer] = layers;
  if (!layer || layers.length > 1) return 'the change';

  const text = dryRun ? 'the new text' : `version ${layer.version}`;
  const change = layer.deleted ? 'the deletion' : text;
  return `${change} of ${layer.name} in ${describeScope(layer)}`;
}

function describeTrouble(reader: ConfigReader): string {
  const { state, reason } = reader;
  return `${describeReader(reader)} ${TROUBLES[state] ?? `is ${state}`}${reason ? `: ${reason}` : ''}`;
}

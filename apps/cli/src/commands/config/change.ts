/** What all commands that write do once the server has taken their change. */

import { printable } from '@muster/base';
import {
  type ConfigChangedLayer,
  type ConfigEffect,
  type ConfigRollout,
  toRolloutExitStatus,
} from '@muster/contract';
import { findGoal } from '@muster/sdk/config-change';
import type { RegistryClient } from '../../client/registry.ts';
import type { Call } from '../../parser/command.ts';
import { compareLayers, count, describeScope } from '../../print/config-words.ts';
import type { View } from '../../print/printer.ts';
import { Exit } from '../../process/failure.ts';
import { listUnreached, requireSuccess } from './outcome.ts';
import { followChange } from './progress.ts';

const LAYERS_SHOWN = 20;

/** Follows the change, prints `toView` of its end, and throws a `Failure` unless all readers have it. */
export async function finishChange(
  call: Call,
  registry: RegistryClient,
  first: ConfigRollout,
  toView: (rollout: ConfigRollout) => View,
): Promise<void> {
  const tell = (lines: readonly string[]) =>
    call.io.err(lines.map((line) => `${printable(line)}\n`).join(''));
  if (first.state === 'planned') {
    await printPlan(call, first, toView(first));
    return tell([...listRemovals(first), 'This was a dry run, so nothing was written.']);
  }

  const goal = findGoal(first);
  if (first.state !== 'unchanged' && !goal) tell([...listWrites(first), ...listRemovals(first)]);
  if (first.replaces?.length && !goal)
    tell([`This replaces ${count(first.replaces.length, 'change')} that had not ended yet`]);

  const last = await followChange(call, registry, first);
  const status = toRolloutExitStatus(last, goal);
  if (last.ignored?.length)
    tell([`Warning: no reader has kept these new fields: ${last.ignored.join(', ')}`]);
  if (status === Exit.SUCCESS) tell([...listUnreached(last), ...describeSuccess(last)]);

  if (status !== Exit.ROLLED_BACK || call.printer.format === 'json') await call.printer.print(toView(last));
  requireSuccess(last, goal);
}

function listWrites({ layers }: ConfigRollout): string[] {
  if (layers.length > LAYERS_SHOWN) return [`Writing ${layers.length} layers`];

  return layers.toSorted(compareLayers).map((layer) => {
    const action = layer.deleted ? 'Deleting' : `Writing version ${layer.version} of`;
    return `${action} ${layer.secret ? 'the secret ' : ''}${layer.name} in ${describeScope(layer)}`;
  });
}

/** A misspelt field shows as one that has gone. */
function listRemovals({ layers }: ConfigRollout): string[] {
  const describe = (layer: ConfigChangedLayer) =>
    `Warning: these fields are gone from ${layer.name} in ${describeScope(layer)}: ${layer.fields.removed.join(', ')}`;
  return layers.filter(({ deleted, fields }) => !deleted && fields.removed.some(Boolean)).map(describe);
}

function describeSuccess({ state, readers, evidence, hidden }: ConfigRollout): string[] {
  if (state !== 'promoted') return [];
  return [
    ...(evidence ? [`The change was ${evidence}`] : []),
    readers.total === 0
      ? `Promoted. No reader ${hidden ? 'has got another value' : 'was waiting for it'}`
      : `Promoted, and confirmed by ${count(readers.total, 'reader')}`,
  ];
}

async function printPlan({ printer }: Call, { effects = [] }: ConfigRollout, view: View): Promise<void> {
  if (printer.format !== 'simple') return printer.print(view);

  const { formatDifferences } = await import('./differences.ts');
  const format = (effect: ConfigEffect) => [
    `${printable(effect.name)} in ${describeScope(effect)}:\n`,
    ...formatDifferences(effect.differences),
  ];
  const changing = effects.filter(({ differences }) => differences.length > 0).sort(compareLayers);
  await printer.print({
    simple: () => (changing.length > 0 ? changing.flatMap(format) : ['No reader would get another value\n']),
  });
}

/** What all commands that write have in common: they start a change, follow it, and tell its end. */

import { printable } from '@muster/base';
import {
  type ConfigChangedLayer,
  type ConfigEffect,
  type ConfigMistake,
  type ConfigRollout,
  toRolloutExitStatus,
} from '@muster/contract';
import { findGoal } from '@muster/sdk/config-change';
import { findProblem, type RegistryClient } from '../../client/registry.ts';
import { nameUser } from '../../flags/globals.ts';
import type { VerbCall } from '../../parser/command.ts';
import { compareLayers, count, describeScope } from '../../print/config-words.ts';
import type { PrintView } from '../../print/printer.ts';
import { badArgs, Exit, refuseFile } from '../../process/failure.ts';
import type { CHANGE_FLAGS, TRIAL_FLAGS } from './flags.ts';
import { listUnreached, requireSuccess } from './outcome.ts';
import { followChange } from './progress.ts';

const LAYERS_SHOWN = 20;

/** The answer is to come at once, so that the command can show each step. */
export async function readChangeOptions(call: VerbCall<typeof CHANGE_FLAGS>) {
  const { by, note, now, force, 'dry-run': dryRun } = call.flags;
  const { credentials, cert } = await call.spec();
  const hasNamelessLogin = credentials ? 'token' in credentials : cert !== '';

  return {
    by: by || (hasNamelessLogin ? undefined : nameUser(call.globals)),
    note: note || undefined,
    now: now || undefined,
    force: force || undefined,
    dryRun: dryRun || undefined,
    wait: 0 as const,
  };
}

export async function readTrialOptions(call: VerbCall<typeof TRIAL_FLAGS>) {
  const { now, every, 'min-calls': minCalls } = call.flags;
  const steps = call.flags.steps.map(Number);
  if (steps.some(Number.isNaN))
    throw badArgs(`--steps ${call.flags.steps}: expected numbers such as 5,25,50`);
  if (now && (steps.length > 0 || every !== ''))
    throw badArgs('--now skips the trial, so it takes neither --steps nor --every');
  if (now && minCalls !== undefined)
    throw badArgs('--now skips the trial, so it cannot demand calls with --min-calls');
  if (minCalls !== undefined && minCalls < 0) throw badArgs(`--min-calls ${minCalls}: expected 0 or more`);

  return { ...(await readChangeOptions(call)), steps, every: every || undefined, minCalls };
}

/** Resolves with the change that a request has begun, also a dry run that was refused. `origin` is what messages call its texts. */
export async function startChange(
  response: Promise<{ readonly body: ConfigRollout }>,
  origin: string,
): Promise<ConfigRollout> {
  try {
    return (await response).body;
  } catch (error) {
    const problem = findProblem(error) as { mistakes?: ConfigMistake[]; rollout?: ConfigRollout } | undefined;
    if (problem?.mistakes) throw refuseFile(origin, problem.mistakes.map(describeMistake));
    if (problem?.rollout?.dryRun) return problem.rollout;
    throw error;
  }
}

function describeMistake({ file, line, cause }: ConfigMistake): string {
  return [file, line && `line ${line}`, cause].filter(Boolean).join(': ');
}

/** Follows the change, prints `toView` of its end, and throws a `CommandFailure` unless all readers have it. */
export async function finishChange(
  call: VerbCall,
  registry: RegistryClient,
  first: ConfigRollout,
  toView: (rollout: ConfigRollout) => PrintView,
): Promise<void> {
  const tell = (lines: readonly string[]) =>
    call.io.err(lines.map((line) => `${printable(line)}\n`).join(''));
  if (first.dryRun || first.state === 'planned') {
    await printPlan(call, first, toView(first));
    tell([...listRemovals(first), ...listIgnored(first), describeDryRun(first)]);
    return requireSuccess(first);
  }

  const goal = findGoal(first);
  if (first.state !== 'unchanged' && !goal) tell([...listWrites(first), ...listRemovals(first)]);
  if (first.replaces?.length && !goal)
    tell([`This replaces ${count(first.replaces.length, 'change')} that had not ended yet`]);

  const last = await followChange(call, registry, first);
  const status = toRolloutExitStatus(last, goal);
  tell(listIgnored(last));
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

function listIgnored({ ignored = [] }: ConfigRollout): string[] {
  return ignored.length > 0 ? [`Warning: no reader has kept these new fields: ${ignored.join(', ')}`] : [];
}

function describeDryRun({ readers }: ConfigRollout): string {
  const answers =
    readers.total > 0
      ? `Accepted by ${readers.accepted} of ${count(readers.total, 'reader')}`
      : 'No reader was asked';
  return `${answers}. This was a dry run, so nothing has changed.`;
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

async function printPlan(
  { printer }: VerbCall,
  { effects = [], moreEffects, layers }: ConfigRollout,
  view: PrintView,
): Promise<void> {
  if (printer.format !== 'simple') return printer.print(view);

  const { formatDifferences } = await import('./differences.ts');
  const format = (effect: ConfigEffect) => [
    `${printable(effect.name)} in ${describeScope(effect)}:\n`,
    ...formatDifferences(effect),
  ];
  const changing = effects.toSorted(compareLayers);
  const values =
    changing.length > 0 || moreEffects ? changing.flatMap(format) : ['No reader would get another value\n'];
  const deletions = layers
    .filter(({ deleted }) => deleted)
    .map((layer) => `${printable(layer.name)} in ${describeScope(layer)} would be deleted\n`);
  const rest = moreEffects ? [`${count(moreEffects, 'further value')} may change too\n`] : [];
  await printer.print({ simple: () => [...deletions, ...values, ...rest] });
}

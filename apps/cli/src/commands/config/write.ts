/** `config set`, `apply`, `rollback` and `delete`. Each starts a change, follows it, and prints its result. */

import { printable } from '@muster/base';
import type { ConfigChangedLayer, ConfigMistake, ConfigRollout } from '@muster/contract';
import { configs } from '@muster/sdk/admin';
import { findProblem } from '../../client/registry.ts';
import { nameUser } from '../../flags/globals.ts';
import type { Call, Run } from '../../parser/command.ts';
import {
  compareLayers,
  describeScope,
  formatScope,
  type Layer,
  nameLayer,
  summarizeFields,
} from '../../print/config-words.ts';
import { listView, type View } from '../../print/printer.ts';
import { badArgs, Exit, Failure, onlyArg, refuseFile } from '../../process/failure.ts';
import { openRegistry } from '../service/service.ts';
import { finishChange } from './change.ts';
import type { APPLY_FLAGS, CHANGE_FLAGS, SET_FLAGS, TRIAL_FLAGS } from './flags.ts';
import { readConfigFolder } from './folder.ts';
import { readConfigInput } from './input.ts';
import { parseVersion, readLayer, readScope, sendAbout } from './layer.ts';
import { refuseUnpruned } from './unpruned.ts';

export const setConfig: Run<typeof SET_FLAGS> = async (call) => {
  const layer = readLayer(call, 'set', 2);
  const options = await readTrialOptions(call);
  const { text, format, origin } = await readConfigInput(call);

  const registry = await openRegistry(call);
  const request = configs.set(layer, { text, format, secret: call.flags.secret }, options);
  const { body } = await registry.send(request).catch((error) => explainMistakes(error, origin));

  if (body.state === 'unchanged') call.io.err(`Nothing to change in ${describeScope(layer)}\n`);
  await finishChange(call, registry, body, (rollout) => toLayerView(layer, rollout));
};

export const deleteConfig: Run<typeof TRIAL_FLAGS> = async (call) => {
  const layer = readLayer(call, 'delete');
  const options = await readTrialOptions(call);

  const registry = await openRegistry(call);
  const { body } = await sendAbout(registry, layer, configs.delete(layer, options));
  await finishChange(call, registry, body, (rollout) => toLayerView(layer, rollout));
};

export const rollBackConfig: Run<typeof CHANGE_FLAGS> = async (call) => {
  const layer = readLayer(call, 'rollback', 2);
  const options = { ...(await readChangeOptions(call)), version: parseVersion(call.args[1]) };

  const registry = await openRegistry(call);
  const { body } = await sendAbout(registry, layer, configs.rollback(layer, options));
  await finishChange(call, registry, body, (rollout) => toLayerView(layer, rollout));
};

export const applyFolder: Run<typeof APPLY_FLAGS> = async (call) => {
  const folder = onlyArg(call.args, 'config apply needs a folder as its argument');
  const { ns, lane } = readScope(call);
  const options = await readTrialOptions(call);

  const { files, skipped } = await readConfigFolder(folder, ns);
  for (const file of skipped)
    call.io.err(`Warning: ${printable(file)} is left out, because it has no extension\n`);
  if (files.length === 0)
    throw new Failure(
      `${folder} has no file such as orders.yaml, so nothing was written or deleted`,
      Exit.INVALID_INPUT,
    );

  const { prune, overwrite, secret } = call.flags;
  const layers = files.map((file) => ({
    ...file,
    ...(lane && { lane }),
    ...(secret !== undefined && { secret }),
  }));
  const registry = await openRegistry(call);
  if (prune) await refuseUnpruned(call, registry, layers);
  const request = configs.apply({ files: layers, prune, overwrite }, options);
  const { body } = await registry.send(request).catch((error) => explainMistakes(error, folder));

  await finishChange(call, registry, body, (rollout) => toFolderView(layers, rollout));
};

/** The answer is to come at once, so that the command can show each step. */
async function readChangeOptions(call: Call<typeof CHANGE_FLAGS>) {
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

async function readTrialOptions(call: Call<typeof TRIAL_FLAGS>) {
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

/** Throws `error`, in the command line's terms if it is about the texts. */
function explainMistakes(error: unknown, origin: string): never {
  const { mistakes, layers } = (findProblem(error) ?? {}) as { mistakes?: ConfigMistake[]; layers?: Layer[] };
  if (mistakes) throw refuseFile(origin, mistakes.map(describeMistake));
  if (!layers) throw error;

  const lines = [
    'nothing was written, because these layers were edited by hand since the last apply:',
    ...layers.map((layer) => `  ${layer.name} in ${describeScope(layer)}`),
    'See the edits with config history and config diff. Put them into the files, or add --overwrite',
  ];
  throw new Failure(lines.join('\n'));
}

function describeMistake({ file, line, cause }: ConfigMistake): string {
  return [file, line && `line ${line}`, cause].filter(Boolean).join(': ');
}

const isSameLayer = (a: Layer, b: Layer): boolean => a.name === b.name && a.ns === b.ns && a.lane === b.lane;

function toLayerView(layer: Layer, rollout: ConfigRollout): View {
  const own = rollout.layers.find((changed) => isSameLayer(changed, layer));
  const made = rollout.state === 'promoted' ? own : undefined;

  return {
    simple: () => [`${printable(nameLayer(layer))} ${describeResult(rollout, own)}\n`],
    json: () => ({
      ...layer,
      changed: made !== undefined,
      version: made?.version,
      restores: made?.restores,
      rollout,
    }),
  };
}

function describeResult({ state }: ConfigRollout, layer: ConfigChangedLayer | undefined): string {
  if (!layer || state === 'unchanged') return 'is unchanged';
  if (state === 'rolled-back') return `is as it was before version ${layer.version}, which was under way`;
  if (layer.deleted) return 'is deleted';

  const { version, restores } = layer;
  return `is at version ${version}${restores === undefined ? '' : `, which is version ${restores} again`}`;
}

function toFolderView(files: readonly Layer[], rollout: ConfigRollout): View {
  const identify = (layer: Layer) => `${layer.name} ${formatScope(layer)}`;
  const changed = rollout.state === 'unchanged' ? [] : rollout.layers.toSorted(compareLayers);
  const written = new Set(changed.map(identify));

  const rows = [
    ...changed.map((layer) => [
      layer.name,
      formatScope(layer),
      nameResult(layer),
      String(layer.version),
      summarizeFields(layer.fields),
    ]),
    ...files
      .filter((file) => !written.has(identify(file)))
      .map((file) => [file.name, formatScope(file), 'unchanged', '', '']),
  ];
  const json = () => ({ changed: rollout.state === 'promoted', rollout });
  return listView(['NAME', 'NAMESPACE', 'RESULT', 'VERSION', 'CHANGED'], rows, json);
}

function nameResult({ deleted, before }: ConfigChangedLayer): string {
  if (deleted) return 'deleted';
  return before ? 'changed' : 'created';
}

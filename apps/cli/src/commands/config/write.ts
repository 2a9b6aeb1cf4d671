/** `config set`, `patch`, `rollback` and `delete`. Each starts a change of one layer, follows it, and prints its result. */

import { printable } from '@muster/base';
import type { ConfigChangedLayer, ConfigFieldEdit, ConfigRollout, LayerId } from '@muster/contract';
import { configs } from '@muster/sdk/admin';
import type { RunVerb, VerbCall } from '../../parser/command.ts';
import { describeScope, nameLayer } from '../../print/config-words.ts';
import type { PrintView } from '../../print/printer.ts';
import { badArgs } from '../../process/failure.ts';
import { openRegistry } from '../service/scope.ts';
import { finishChange, readChangeOptions, readTrialOptions, startChange } from './change.ts';
import type { DELETE_FLAGS, PATCH_FLAGS, ROLLBACK_FLAGS, SET_FLAGS } from './flags.ts';
import { readConfigInput } from './input.ts';
import { parseVersion, readLayer, sendAbout } from './layer.ts';

/** A quoted name within a path may have an equals sign. */
const ASSIGNMENT = /^((?:[^="]|"(?:[^"\\]|\\.)*")+)=(.*)$/s;

export const setConfig: RunVerb<typeof SET_FLAGS> = async (call) => {
  const layer = readLayer(call, 'set', 2);
  const options = { ...(await readTrialOptions(call)), ...readCondition(call) };
  const { text, format, origin } = await readConfigInput(call);

  const registry = await openRegistry(call);
  const request = configs.set(layer, { text, format, secret: call.flags.secret }, options);
  const first = await startChange(registry.send(request), origin);

  if (first.state === 'unchanged') call.io.err(`Nothing to change in ${describeScope(layer)}\n`);
  await finishChange(call, registry, first, (rollout) => toLayerView(layer, rollout));
};

export const patchConfig: RunVerb<typeof PATCH_FLAGS> = async (call) => {
  const layer = readLayer(call, 'patch', Number.POSITIVE_INFINITY);
  const options = { ...(await readTrialOptions(call)), ...readCondition(call) };
  const edits = [...call.args.slice(1).map(parseAssignment), ...call.flags.remove.map((path) => ({ path }))];
  if (edits.length === 0) throw badArgs('config patch needs a field such as limits.rate=30, or --remove');

  const registry = await openRegistry(call);
  const first = await startChange(
    sendAbout(registry, layer, configs.patch(layer, edits, options)),
    nameLayer(layer),
  );
  await finishChange(call, registry, first, (rollout) => toLayerView(layer, rollout));
};

/** The messages quote no value, which may be a secret's. */
function parseAssignment(text: string, at: number): ConfigFieldEdit {
  const [, path, value] = ASSIGNMENT.exec(text) ?? [];
  if (path === undefined || value === undefined)
    throw badArgs(`field ${at + 1}: expected PATH=VALUE, such as limits.rate=30`);

  // A variable that is not set leaves nothing behind the sign.
  if (value.trim() === '')
    throw badArgs(`${path} has no value: write '${path}=""' for an empty text, or --remove ${path}`);
  return { path, value };
}

export const deleteConfig: RunVerb<typeof DELETE_FLAGS> = async (call) => {
  const layer = readLayer(call, 'delete');
  const purge = call.flags.purge || undefined;
  const options = { ...(await readTrialOptions(call)), ...readCondition(call), purge };

  const registry = await openRegistry(call);
  const first = await startChange(sendAbout(registry, layer, configs.delete(layer, options)), layer.name);
  await finishChange(call, registry, first, (rollout) => toLayerView(layer, rollout));
};

export const rollBackConfig: RunVerb<typeof ROLLBACK_FLAGS> = async (call) => {
  const layer = readLayer(call, 'rollback', 2);
  const version = parseVersion(call.args[1]);
  const options = { ...(await readChangeOptions(call)), ...readCondition(call), version };

  const registry = await openRegistry(call);
  const first = await startChange(sendAbout(registry, layer, configs.rollback(layer, options)), layer.name);
  await finishChange(call, registry, first, (rollout) => toLayerView(layer, rollout));
};

function readCondition({ flags }: VerbCall<typeof ROLLBACK_FLAGS>): {
  readonly ifVersion: number | undefined;
} {
  const ifVersion = flags['if-version'];
  if (ifVersion !== undefined && ifVersion < 0)
    throw badArgs(`--if-version ${ifVersion}: expected a version, or 0 for a layer that does not exist`);
  return { ifVersion };
}

const isSameLayer = (a: LayerId, b: LayerId): boolean =>
  a.name === b.name && a.ns === b.ns && a.lane === b.lane;

function toLayerView(layer: LayerId, rollout: ConfigRollout): PrintView {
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
  if (layer.deleted) return layer.purged ? 'is deleted, with its history' : 'is deleted';

  const { version, restores } = layer;
  return `is at version ${version}${restores === undefined ? '' : `, which is version ${restores} again`}`;
}

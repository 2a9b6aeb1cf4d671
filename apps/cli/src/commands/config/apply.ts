/** `config apply`, which makes the registry agree with a folder. */

import { basename, dirname, extname, join } from 'node:path';
import { printable } from '@muster/base';
import {
  type ConfigChangedLayer,
  type ConfigRollout,
  DEFAULT_NAMESPACE,
  type LayerId,
} from '@muster/contract';
import { configs } from '@muster/sdk/admin';
import type { RunVerb } from '../../parser/command.ts';
import { compareLayers, count, formatScope, summarizeFields } from '../../print/config-words.ts';
import { listView, type PrintView } from '../../print/printer.ts';
import { CommandFailure, Exit, onlyArg } from '../../process/failure.ts';
import { openRegistry } from '../service/scope.ts';
import { finishChange, readTrialOptions, startChange } from './change.ts';
import type { APPLY_FLAGS } from './flags.ts';
import { readConfigFolder } from './folder.ts';
import { readScope } from './layer.ts';
import { nameOwner } from './owner.ts';

const USUAL_NAMESPACES =
  /^(dev|development|local|test|testing|qa|uat|stage|staging|preprod|prod|production)$/i;
const HINTS_MAX = 10;

type File = LayerId & { readonly file: string };

export const applyFolder: RunVerb<typeof APPLY_FLAGS> = async (call) => {
  const folder = onlyArg(call.args, 'config apply needs a folder as its argument');
  const { ns, lane } = readScope(call);
  const options = await readTrialOptions(call);

  const { files, skipped } = await readConfigFolder(folder, ns);
  for (const file of skipped)
    call.io.err(`Warning: ${printable(file)} is left out, because it is hidden: name it as in orders.env\n`);
  if (files.length === 0)
    throw new CommandFailure(
      `${folder} has no file such as orders.yaml, so nothing was written or deleted`,
      Exit.INVALID_INPUT,
    );
  for (const hint of listHints(files).slice(0, HINTS_MAX)) call.io.err(`Hint: ${printable(hint)}\n`);

  const { overwrite, secret } = call.flags;
  const owner = call.flags.owner || nameOwner(folder, ns);
  const layers = files.map((file) => ({
    ...file,
    ...(lane && { lane }),
    ...(secret !== undefined && { secret }),
  }));
  const registry = await openRegistry(call);
  const request = configs.apply({ files: layers, owner, overwrite }, { ...options, ns, lane });
  const first = await startChange(registry.send(request), folder);

  await finishChange(call, registry, first, (rollout) => toFolderView(layers, rollout));
};

/** Spring and .NET name a layer `shop-prod.yml` or `shop.Production.json`, which here is a configuration of its own. */
function listHints(files: readonly File[]): string[] {
  const atTop = files.filter(({ ns, name }) => ns === DEFAULT_NAMESPACE && !name.includes('/'));
  const names = new Set(atTop.map(({ name }) => name));
  const namespaces = new Set(files.map(({ ns }) => ns));

  return atTop.flatMap(({ name, file }) => {
    const [, base = '', suffix = ''] = /^(.+)[-_.]([^-_.]+)$/.exec(name) ?? [];
    const isLayer = names.has(base) && (namespaces.has(suffix) || USUAL_NAMESPACES.test(suffix));
    if (!isLayer || basename(file) === name) return [];

    const layerFile = join(dirname(file), suffix, base + extname(file));
    return `${file} is a configuration of its own. To lay it over ${base} in the namespace ${suffix}, move it to ${layerFile}`;
  });
}

function toFolderView(files: readonly LayerId[], rollout: ConfigRollout): PrintView {
  const changed = rollout.state === 'unchanged' ? [] : rollout.layers.toSorted(compareLayers);
  const rows = changed.map((layer) => [
    layer.name,
    formatScope(layer),
    nameResult(layer),
    String(layer.version),
    summarizeFields(layer.fields),
  ]);

  const identify = (layer: LayerId): string => `${layer.name} ${formatScope(layer)}`;
  const differing = new Set([...changed, ...(rollout.drift ?? [])].map(identify));
  const unchanged = files.filter((file) => !differing.has(identify(file))).length;
  const rest = unchanged > 0 ? [`${count(unchanged, 'file')} unchanged\n`] : [];

  const json = () => ({ changed: rollout.state === 'promoted', unchanged, rollout });
  const view = listView(['NAME', 'NAMESPACE', 'RESULT', 'VERSION', 'CHANGED'], rows, json);
  return { ...view, simple: (style) => [...view.simple(style), ...rest] };
}

function nameResult({ deleted, before }: ConfigChangedLayer): string {
  if (deleted) return 'deleted';
  return before ? 'changed' : 'created';
}

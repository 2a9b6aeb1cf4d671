/** Names the layers that `config apply --prune` does not look at. */

import { groupBy, printable } from '@muster/base';
import { DEFAULT_NAMESPACE } from '@muster/contract';
import type { RegistryClient } from '../../client/registry.ts';
import type { Call } from '../../parser/command.ts';
import { describeScope, type Layer } from '../../print/config-words.ts';
import { listConfigs, readScope } from './layer.ts';

const NAMES_SHOWN = 10;

/**
 * Warns of each namespace that has layers but no file. Its folder may have been removed, or another pipeline may apply it, and the
 * store cannot tell which. A folder that is applied to one named namespace says nothing about the others.
 */
export async function warnOfUnpruned(
  call: Call,
  registry: RegistryClient,
  files: readonly Layer[],
): Promise<void> {
  const { ns: topNs, lane } = readScope(call);
  if (topNs !== DEFAULT_NAMESPACE) return;

  const applied = new Set(files.map(({ ns }) => ns));
  const stored = (await listConfigs(registry, { all: true })).flatMap(({ layers }) => layers);
  const kept = stored.filter((layer) => layer.lane === lane && !applied.has(layer.ns));

  for (const [ns, layers] of groupBy(kept, (layer) => layer.ns)) {
    const what = `${listNames(layers)} in ${describeScope({ ns, lane })}`;
    const remedy = `config delete NAME --namespace ${ns}${lane ? ` --lane ${lane}` : ''}`;
    const warning = `--prune keeps ${what}, for which the folder has no file. If you have removed those files, run ${remedy}`;
    call.io.err(`Warning: ${printable(warning)}\n`);
  }
}

function listNames(layers: readonly Layer[]): string {
  const names = layers.slice(0, NAMES_SHOWN).map(({ name }) => name);
  const more = layers.length - names.length;
  return more > 0 ? `${names.join(', ')} and ${more} more` : names.join(', ');
}

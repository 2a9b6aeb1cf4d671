/** Keeps `config apply --prune` from reporting success while the layers of a removed folder stay in use. */

import { groupBy, printable } from '@muster/base';
import { DEFAULT_NAMESPACE } from '@muster/contract';
import type { RegistryClient } from '../../client/registry.ts';
import type { Call } from '../../parser/command.ts';
import { describeScope, type Layer, type Scope } from '../../print/config-words.ts';
import { Failure } from '../../process/failure.ts';
import { readNamespaceFlag } from '../service/service.ts';
import { listConfigs, readScope } from './layer.ts';

const NAMES_SHOWN = 10;

/**
 * Throws a `Failure` if a namespace without a file has layers that an `apply` wrote. Its folder may have been removed, or another
 * pipeline may apply it. The store cannot tell which, so these layers are neither deleted nor passed over.
 */
export async function refuseUnpruned(
  call: Call,
  registry: RegistryClient,
  files: readonly Layer[],
): Promise<void> {
  if (isForOneNamespace(call, files)) return;

  const { lane } = readScope(call);
  const covered = new Set(files.map(({ ns }) => ns));
  const stored = (await listConfigs(registry, { all: true })).flatMap(({ layers }) => layers);
  const leftOver = stored.filter((layer) => layer.applied && layer.lane === lane && !covered.has(layer.ns));
  if (leftOver.length === 0) return;

  const byNamespace = groupBy(leftOver, (layer) => layer.ns);
  const findings = [...byNamespace].map(([ns, layers]) => describeLeftOver({ ns, lane }, layers));
  const lines = [
    'nothing was written, because --prune would leave these layers, whose namespaces have no file in the folder:',
    ...findings,
    'If another pipeline applies them, apply each of your own namespaces by itself, with --namespace',
  ];
  throw new Failure(lines.map(printable).join('\n'));
}

/** A folder that is applied to one named namespace says nothing about the others. */
function isForOneNamespace(call: Call, files: readonly Layer[]): boolean {
  const { ns } = readScope(call);
  const isNamed = ns !== DEFAULT_NAMESPACE || readNamespaceFlag(call) === ns;
  return isNamed && files.every((file) => file.ns === ns);
}

function describeLeftOver(scope: Scope, layers: readonly Layer[]): string {
  const remedy = `config delete NAME --namespace ${scope.ns}${scope.lane ? ` --lane ${scope.lane}` : ''}`;
  return `  ${listNames(layers)} in ${describeScope(scope)}: if you have removed their files, run ${remedy}`;
}

function listNames(layers: readonly Layer[]): string {
  const names = layers.slice(0, NAMES_SHOWN).map(({ name }) => name);
  const more = layers.length - names.length;
  return more > 0 ? `${names.join(', ')} and ${more} more` : names.join(', ');
}

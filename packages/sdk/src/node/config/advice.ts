import { type ConfigSelection, DEFAULT_NAMESPACE } from '@muster/contract';
import type { ConfigValue } from '../../config/config-feed.ts';

/**
 * Says how to mend a value that keeps a program from starting. A configuration that lacks a layer is the likely cause. Otherwise
 * the reader cannot know which one should have the field, and `patch` keeps the other fields of whichever the operator chooses.
 */
export function adviseRepair({ names, ns, lane }: ConfigSelection, { layers }: ConfigValue): string {
  const namespace = ns === undefined || ns === DEFAULT_NAMESPACE ? '' : ` --namespace ${ns}`;
  const place = lane === undefined ? namespace : `${namespace} --lane ${lane}`;
  const format = (words: string): string => `npx --no-install musterd ctl config ${words}${place}`;

  const missing = names.find((name) => !layers.some((layer) => layer.name === name));
  if (missing) return `write a valid value, for example with: ${format(`set ${missing} '{…}'`)}`;

  const [first, ...others] = names;
  const choice = others.length > 0 ? ` in ${first}, or in ${others.join(' or ')} if it belongs there` : '';
  return `correct the field${choice}, for example with: ${format(`patch ${first} FIELD=VALUE`)}`;
}

/** How the commands name layers, authors and readers. The results are not yet printable. */

import type { LaneScope, LayerId } from '@muster/contract';
import { type ConfigFields, type ConfigReader, DEFAULT_NAMESPACE, type ReaderCounts } from '@muster/contract';

const FIELDS_SHOWN = 3;
const TROUBLES = ['refused', 'silent', 'behind', 'ahead'] as const;

export const count = (n: number, noun: string): string => `${n} ${noun}${n === 1 ? '' : 's'}`;

export const describeScope = ({ ns, lane }: LaneScope): string =>
  `${lane ? `lane ${lane} of ` : ''}namespace ${ns}`;

/** A default layer has only its name. */
export function nameLayer(layer: LayerId): string {
  const isDefault = layer.ns === DEFAULT_NAMESPACE && layer.lane === undefined;
  return isDefault ? layer.name : `${layer.name} in ${describeScope(layer)}`;
}

/** Orders layers by name, and those of one name with the default first. */
export function compareLayers(a: LayerId, b: LayerId): number {
  const toKey = ({ name, ns, lane = '' }: LayerId) => `${name} ${ns === DEFAULT_NAMESPACE ? '' : ns} ${lane}`;
  return toKey(a) < toKey(b) ? -1 : 1;
}

/** Returns a scope as the access file writes it, for a column. */
export const formatScope = ({ ns, lane }: LaneScope): string => (lane ? `${ns}/${lane}` : ns);

/** Returns the flags that select a scope, each after a space. */
export const toScopeFlags = ({ ns, lane }: LaneScope): string =>
  ` --namespace ${ns}${lane ? ` --lane ${lane}` : ''}`;

/** While users are off there is no login, and only `for` is known. */
export function describeAuthor(author: { readonly by?: string; readonly for?: string }): string {
  const names = [...new Set([author.by, author.for])].filter(Boolean);
  return names.join(' for ') || 'unknown';
}

export function summarizeFields({ added, changed, removed, more = 0 }: ConfigFields): string {
  const paths = [...new Set([...changed, ...added, ...removed])].map((path) => path || 'all');
  const omitted = Math.max(0, paths.length - FIELDS_SHOWN) + more;
  return `${paths.slice(0, FIELDS_SHOWN).join(' ')}${omitted > 0 ? ` and ${omitted} more` : ''}`;
}

export function describeReader({ id, service, instance, address }: ConfigReader): string {
  if (instance !== undefined) return `instance ${instance} of ${service}`;
  return `reader ${id}${address ? ` at ${address}` : ''}`;
}

export function describeCounts(counts: ReaderCounts): string {
  if (counts.total === 0) return 'none';

  const states = (['taken', 'accepted', ...TROUBLES] as const).filter((state) => counts[state] > 0);
  const answers = states.map((state) => `${counts[state]} ${state}`).join(' and ') || 'no answer yet';
  return `${answers} out of ${counts.total}`;
}

/** Joins the state of a version or a change to its reason, unless the reason begins with that state. */
export function describeOutcome(state: string, reason: string | undefined): string {
  if (!reason) return state;
  return reason.startsWith(`${state.replace('-', ' ')} by `) ? reason : `${state}: ${reason}`;
}

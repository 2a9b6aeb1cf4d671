/** DNS and Consul ignore the case of names, and Muster does not. */
import type { KnownService, ServiceCache, ServiceQuery, Snapshot } from '@muster/registry';

/** A service whose name is new and not in lowercase is found after this time at most. */
export const NAMES_MAX_AGE_MS = 200;

type Fold = (name: string) => string;

const toLowerCase: Fold = (name) => name.toLowerCase();
const spellings = new WeakMap<Snapshot, Map<Fold, Map<string, string[]>>>();

/**
 * Returns the names that `query.service` may stand for, beginning with its lowercase form. A user who may not list the
 * namespace gets only that and the name as given. It never rejects.
 */
export function findSpellings(services: ServiceCache, query: ServiceQuery): string[] | Promise<string[]> {
  const lower = query.service.toLowerCase();
  const among = ({ snapshot }: KnownService) => [lower, ...(groupSpellings(snapshot).get(lower) ?? [])];
  const all = services.read({ ...query, service: '*', mayLag: false }, NAMES_MAX_AGE_MS);
  return all instanceof Promise ? all.then(among, () => [...new Set([lower, query.service])]) : among(all);
}

/** Returns the names in a snapshot of a namespace that `fold` changes, by what it makes of them. */
export function groupSpellings(snapshot: Snapshot, fold = toLowerCase): Map<string, string[]> {
  let others = spellings.get(snapshot)?.get(fold);
  if (others === undefined) {
    const names = snapshot.services.entries.map(({ value }) => value.name);
    const changed = names.filter((name) => name !== fold(name));
    others = Map.groupBy(changed, fold);
    spellings.set(snapshot, (spellings.get(snapshot) ?? new Map()).set(fold, others));
  }
  return others;
}

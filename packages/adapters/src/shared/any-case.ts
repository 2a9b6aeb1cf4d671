/** DNS and Consul ignore the case of names, and Muster does not. */
import { groupBy } from '@muster/base';
import type { KnownService, ServiceCache, ServiceQuery, Snapshot } from '@muster/registry';

/** A service whose name is new and not in lowercase is found after this time at most. */
export const NAMES_MAX_AGE_MS = 200;

const spellings = new WeakMap<Snapshot, Map<string, string[]>>();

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

/** Returns the names in a snapshot of a namespace that are not in lowercase, by their lowercase form. */
export function groupSpellings(snapshot: Snapshot): Map<string, string[]> {
  let others = spellings.get(snapshot);
  if (others === undefined) {
    const names = snapshot.services.entries.map(({ value }) => value.name);
    const mixed = names.filter((name) => name !== name.toLowerCase());
    spellings.set(snapshot, (others = groupBy(mixed, (name) => name.toLowerCase())));
  }
  return others;
}

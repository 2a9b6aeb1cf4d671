/** Notes which services a change concerns, so that their events name it. */

import type { Progress } from '../progress/progress.ts';
import type { ReaderFacts } from '../readers/facts.ts';
import { isConcerned } from '../readers/standing.ts';

/** A change names at most this many pairs of a configuration and a service. */
const PAIRS_MAX = 1000;

/** Adds the services of the readers whose value the change alters. A copy of a service in a lane does not count. */
export function noteAffected(
  progress: Progress,
  names: readonly string[],
  readers: readonly ReaderFacts[],
): Progress {
  const changed = new Set(names);
  const pairs = new Map(progress.affected?.map((pair) => [JSON.stringify(pair), pair]));
  for (const reader of readers) {
    if (!isConcerned(reader) || reader.lane !== undefined) continue;

    for (const name of reader.names.filter((own) => changed.has(own)))
      for (const { service } of reader.instances) {
        const pair = { name, ns: reader.ns, service };
        if (pairs.size < PAIRS_MAX) pairs.set(JSON.stringify(pair), pair);
      }
  }
  return pairs.size > 0 ? { ...progress, affected: [...pairs.values()] } : progress;
}

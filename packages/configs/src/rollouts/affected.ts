/** Notes whom a change concerns: the services whose events name it, and the readers that it leaves alone. */
import { crc32c, utf8 } from '@muster/base';
import type { ChangeProgress } from '../progress/progress.ts';
import type { ReaderFacts, ReaderList } from '../readers/facts.ts';
import { isConcerned } from '../readers/status.ts';

/** A change names at most this many pairs of a configuration and a service. */
const PAIRS_MAX = 1000;
const SELECTIONS_MAX = 4000;

/** Adds the services of the readers whose value the change alters. A copy of a service in a lane does not count. */
export function noteAffected(
  progress: ChangeProgress,
  names: readonly string[],
  readers: readonly ReaderFacts[],
): ChangeProgress {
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

const hashSelection = ({ names, ns, lane }: ReaderFacts): string =>
  crc32c(utf8(JSON.stringify([names, ns, lane]))).toString(36);

/** Notes the selections whose value stays the same, because the readers no longer tell that once the change has ended. */
export function noteUnaltered(progress: ChangeProgress, readers: readonly ReaderFacts[]): ChangeProgress {
  const unaltered = new Set(readers.filter(({ proposed }) => proposed === 'same').map(hashSelection));
  if (unaltered.size === 0 && !progress.unaltered) return progress;

  for (const reader of readers.filter(isConcerned)) unaltered.delete(hashSelection(reader));
  return { ...progress, unaltered: [...unaltered].slice(0, SELECTIONS_MAX) };
}

/** Leaves out the readers that have confirmed a value which the change did not alter. Those that need attention stay. */
export function omitUnaltered({ unaltered }: ChangeProgress, readerList: ReaderList): ReaderList {
  if (!unaltered) return readerList;

  const hashes = new Set(unaltered);
  const isBystander = (reader: ReaderFacts): boolean =>
    !isConcerned(reader) && reader.current === 'taken' && hashes.has(hashSelection(reader));
  return { ...readerList, readers: readerList.readers.filter((reader) => !isBystander(reader)) };
}

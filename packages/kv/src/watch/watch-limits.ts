import { LIMITS } from '@muster/admission';
import { rangeHolds } from './watch-filter.ts';
import type { Watcher } from './watcher.ts';

/** The limits of a watch hub. */
export const DEFAULT_WATCH_LIMITS = {
  /** This many watchers may exist. Further ones are refused with "too many requests". */
  watchers: LIMITS.watches.capacity,
  /** This many different ranges may contain one key. Beyond it, watches of the address with the most are canceled. */
  overlaps: 2000,
  /**
   * A revision's events are matched against overlapping ranges about this often. The watchers of those ranges then read it
   * from history, so that they do not hold up writes. A long key counts several times.
   */
  overlapMatches: 50_000,
  /** The ring of recent history holds this many revisions, which must be a power of two. */
  ringRevisions: 8192,
  /** While every watcher is synced, the ring holds only this many revisions, for watches that begin in the recent past. */
  ringSpareRevisions: 1024,
  /** The ring holds about this many bytes. */
  ringBytes: 16 * 1024 * 1024,
  /** A batch from history holds at most this many revisions (etcd: 1000). */
  batchRevisions: 1000,
  /** A batch from history holds about this many bytes, but a revision is never split. */
  batchBytes: 256 * 1024,
  /** One step reads this many records of history, where a large one counts several times. */
  stepWeight: 1024,
  /** About this many bytes of previous values are kept during a long command. Further ones are read from history. */
  previewBytes: 32 * 1024 * 1024,
  /** The hub yields to the event loop after this many sink calls and revisions read, or after this time. */
  sliceWork: 4096,
  sliceMs: 5,
  /** `publish` looks at its time slice once in this many sinks, because reading the CPU time costs as much as a sink. */
  sinksPerCheck: 32,
  /** The interval of periodic progress. etcd's default is ten minutes and its minimum 100 ms. */
  progressIntervalMs: 600_000,
  /** Up to this share of the interval is added, so that watchers do not all fire at once. */
  progressJitter: 0.1,
};

export type WatchLimits = Readonly<typeof DEFAULT_WATCH_LIMITS>;

/** `overlapVictims` visits every watcher. If it finds none, writes do not ask it again for this long. */
export const THINNING_REST_MS = 1000;

/**
 * Picks the watchers to cancel when so many ranges contain `key` that writing it gets slow. Only the address with the
 * most such ranges loses any, and it keeps its oldest ranges up to half of `overlapsMax`.
 */
export function overlapVictims(watchers: Iterable<Watcher>, key: Uint8Array, overlapsMax: number): Watcher[] {
  const members = [...watchers].filter(
    ({ group }) => group && group.range.kind !== 'exact' && rangeHolds(group.range, key),
  );
  const ranges = new Map<string | undefined, Set<unknown>>();
  for (const { source, group } of members) ranges.set(source, (ranges.get(source) ?? new Set()).add(group));
  const [[most] = []] = [...ranges].sort(([, a], [, b]) => b.size - a.size);
  const victims: Watcher[] = [];
  const kept = new Set<unknown>();
  for (const watcher of members) {
    if (watcher.source !== most) continue;
    if (kept.size < overlapsMax / 2) kept.add(watcher.group);
    if (kept.has(watcher.group)) continue;
    victims.push(watcher);
  }
  return victims;
}

import { LIMITS } from '@muster/admission';
import { rangeHolds } from './watch-filter.ts';
import type { Watcher } from './watcher.ts';

/** The limits of a watch hub. */
export type WatchLimits = {
  /** This many watchers may exist. Further ones are refused with "too many requests". */
  readonly watchers: number;
  /** This many different ranges may contain one key. Beyond it, watches of the address with the most are canceled. */
  readonly overlaps: number;
  /**
   * A revision's events are matched against overlapping ranges about this often. The watchers of those ranges then read it
   * from history, so that they do not hold up writes. A long key counts several times.
   */
  readonly overlapMatches: number;
  /** The ring of recent history holds this many revisions, which must be a power of two. */
  readonly ringRevisions: number;
  /** The ring holds about this many bytes. */
  readonly ringBytes: number;
  /** A batch from history holds at most this many revisions (etcd: 1000). */
  readonly batchRevisions: number;
  /** A batch from history holds about this many bytes, but a revision is never split. */
  readonly batchBytes: number;
  /** One step reads this many records of history, where a large one counts several times. */
  readonly stepWeight: number;
  /** About this many bytes of previous values are kept during a long command. Further ones are read from history. */
  readonly previewBytes: number;
  /** The hub yields to the event loop after this many sink calls and revisions read, or after this time. */
  readonly sliceWork: number;
  readonly sliceMs: number;
  /** `publish` looks at its time slice once in this many sinks, because reading the CPU time costs as much as a sink. */
  readonly sinksPerCheck: number;
  /** The interval of periodic progress. etcd's default is ten minutes and its minimum 100 ms. */
  readonly progressIntervalMs: number;
  /** Up to this share of the interval is added, so that watchers do not all fire at once. */
  readonly progressJitter: number;
};

export const DEFAULT_WATCH_LIMITS: WatchLimits = {
  watchers: LIMITS.watches.capacity,
  overlaps: 2000,
  overlapMatches: 50_000,
  ringRevisions: 8192,
  ringBytes: 16 * 1024 * 1024,
  batchRevisions: 1000,
  batchBytes: 256 * 1024,
  stepWeight: 1024,
  previewBytes: 32 * 1024 * 1024,
  sliceWork: 4096,
  sliceMs: 5,
  sinksPerCheck: 32,
  progressIntervalMs: 600_000,
  progressJitter: 0.1,
};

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

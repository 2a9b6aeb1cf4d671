/** Whether watchers were told everything, once, in order and whole. */
import type { Segment, WatchRecord } from '../workloads/watch-record.ts';
import type { KnownRevisions } from './known-revisions.ts';

/** What is wrong, in words. */
export function checkWatches(records: readonly WatchRecord[], known: KnownRevisions): string[] {
  const each = records.flatMap(({ watcher, segments }) =>
    segments.flatMap((segment) => checkSegment(watcher, segment, known)),
  );
  return [...known.contradictions, ...each];
}

function checkSegment(watcher: string, { start, deliveries }: Segment, known: KnownRevisions): string[] {
  const wrong: string[] = [];
  const seen = new Set<number>();
  let position = start - 1;
  for (const { type, revision } of deliveries) {
    if (type === 'events') {
      // Also after a bookmark: that one said that nothing more comes from there on down.
      if (revision <= position) wrong.push(`${watcher} got revision ${revision} after ${position}`);
      seen.add(revision);
    }
    position = Math.max(position, revision);
  }
  for (const revision of known.revisions) {
    if (revision < start || revision > position || seen.has(revision)) continue;
    wrong.push(`${watcher}, from ${start} to ${position}, skipped ${revision}: ${known.describe(revision)}`);
  }
  return wrong;
}

/** Reads the versions of a key from the revisions that the store retains. */
import { getErrorCode, getErrorMessage } from '../../api/errors.ts';
import { findRetainedCursor, readFrames } from '../../api/history.ts';
import { type KeyEntry, rawParam } from '../../api/raw-names.ts';
import { readKey } from '../../store/reads.ts';

export const PAGE_VERSIONS = 10;

/** A write of the key, or without `entry` its deletion. */
export type HistoryEntry = { readonly revision: number; readonly entry?: KeyEntry };

export type KeyHistory = {
  /** Newest first. There is one more than fits on a page, unless the history ends. */
  readonly writes: readonly HistoryEntry[];
  /** Why it ends: at a compaction, at the key's creation, with the last that is retained, or with a failure. */
  readonly end?: 'compacted' | 'created' | 'complete' | { readonly failure: string };
};

type HistoryQuery = {
  readonly key: string;
  /** The newest revision to look at. */
  readonly from: number | undefined;
  /** Whether to go on before the key's creation. A key that does not exist always does. */
  readonly passesDeletions: boolean;
};

/** Each version leads to the one before it, by a read at the revision before its own. */
export async function readHistory(
  { key, from, passesDeletions }: HistoryQuery,
  signal: AbortSignal,
): Promise<KeyHistory> {
  const writes: HistoryEntry[] = [];
  let deletions: readonly number[] | undefined;
  for (let at = from; writes.length <= PAGE_VERSIONS; at = (writes.at(-1) as HistoryEntry).revision - 1) {
    const isCreation = writes.at(-1)?.entry?.version === 1;
    let isReplaying = false;
    try {
      const entry = isCreation ? undefined : await readKey(key, signal, at);
      if (!entry && isCreation && !passesDeletions && !deletions) return { writes, end: 'created' };
      isReplaying = !entry;
      if (!entry) deletions ??= await findDeletions(key, at ?? Infinity, signal);
      const revision =
        entry?.modRevision ?? deletions?.findLast((deletedAt) => deletedAt <= (at ?? Infinity));
      if (revision === undefined) return { writes, end: 'complete' };
      writes.push({ revision, ...(entry && { entry }) });
    } catch (error) {
      if (getErrorCode(error) === 'COMPACTED') return { writes, end: 'compacted' };
      // The page repeats a read that fails, but a replay costs the server too much for that.
      if (isReplaying) return { writes, end: { failure: getErrorMessage(error) } };
      throw error;
    }
  }
  return { writes };
}

/** No read shows when a key was deleted, so this has the server replay its history. Returns the last page up to `until`. */
async function findDeletions(key: string, until: number, signal: AbortSignal): Promise<readonly number[]> {
  const query = { ...rawParam('key', key), since: await findRetainedCursor(key, signal), only: 'delete' };
  let revisions: number[] = [];
  let last = until;
  for await (const frame of readFrames(query, AbortSignal.any([signal, AbortSignal.timeout(30_000)]))) {
    if (frame.t === 'subd') last = Math.min(until, frame.newest ?? frame.rev);
    if (frame.t === 'ev' && frame.rev <= until) revisions = [...revisions.slice(-PAGE_VERSIONS), frame.rev];
    if ('rev' in frame && frame.rev >= last) break;
  }
  return revisions;
}

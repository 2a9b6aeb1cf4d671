/** Finds the keys of locks. The store has no index of them, so this reads keys, within limits, and then watches. */
import { type KeyPage, parseLockKey } from '@muster/contract';
import {
  type ByteRange,
  commonPrefix,
  getFolder,
  keyOfBound,
  keyRange,
  prefixRange,
  rangeParams,
} from '../../api/key-ranges.ts';
import { type KeyEntry, toKeyEntry } from '../../api/raw-names.ts';

const PAGES_MAX = 40;
const PAGE_KEYS = 1000;
/** A prefix is skipped after this many pages in it without a lock, or this many skipped prefixes. */
const PATIENCE = 3;
export const ENTRIES_MAX = 5000;

export type Search = {
  /** What the user has named. Without one, keys that only have a lease are not kept. */
  readonly prefix: string;
  readonly ranges: readonly ByteRange[];
};

export type SearchResult = {
  /** Without their values. */
  readonly entries: readonly KeyEntry[];
  /** Prefixes with many other keys, of which only a part was read. */
  readonly skipped: readonly string[];
  /** The key at which the search stopped, if it did not reach the end. */
  readonly next: string | undefined;
};

export const isLockCandidate = (entry: KeyEntry, prefix: string): boolean =>
  parseLockKey(entry) !== undefined || (prefix !== '' && entry.leaseId !== undefined);

/** Reads the ranges page by page, and skips the rest of a prefix that has thousands of other keys. */
export async function search(
  { prefix, ranges }: Search,
  list: (query: Record<string, string | number | boolean>) => Promise<KeyPage>,
): Promise<SearchResult> {
  const entries: KeyEntry[] = [];
  const skipped: string[] = [];
  /** The first keys of the latest pages without a lock. */
  let fruitless: string[] = [];
  /** Returns the folder, or else the prefix, that reaches from a few `earlier` keys to `last`, unless it is the whole search. */
  const around = (earlier: readonly string[], last: string) => {
    const common = commonPrefix(earlier.at(-PATIENCE) ?? '', last);
    return [getFolder(common), common].find((candidate) => candidate.length > prefix.length);
  };
  const skipFrom = (last: string): ByteRange => {
    const inner = around(fruitless, last);
    if (inner === undefined) return keyRange(last);
    const outer = around([...skipped, inner], inner) ?? inner;
    while (skipped.at(-1)?.startsWith(outer)) skipped.pop();
    skipped.push(outer);
    fruitless = [];
    return prefixRange(outer);
  };
  let from = '';
  let pages = 0;
  for (const { start, end } of ranges) {
    if (from < start) from = start;
    while (from < end) {
      const page = await list({ ...rangeParams({ start: from, end }), keysOnly: true, limit: PAGE_KEYS });
      const keys = page.items.map(toKeyEntry);
      const wanted = keys.filter((entry) => isLockCandidate(entry, prefix));
      entries.push(...wanted);
      const first = keys[0];
      const last = keys.at(-1);
      if (!page.more || !first || !last) break;
      fruitless = wanted.length > 0 ? [] : [...fruitless, first.key];
      from = skipFrom(last.key).end;
      if (from < end && (++pages >= PAGES_MAX || entries.length >= ENTRIES_MAX))
        return { entries, skipped, next: keyOfBound(from) };
    }
  }
  return { entries, skipped, next: undefined };
}

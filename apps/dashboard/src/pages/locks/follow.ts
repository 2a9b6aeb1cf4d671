import { rawText } from '@muster/base';
import type { KeyPage } from '@muster/contract';
import { type Change, rawCodec, type WatchSelector } from '@muster/sdk/browser';
import { clientFor } from '../../api/connection.ts';
import { type ByteRange, INFINITY, keyOfBound, prefixRange, toBound } from '../../api/key-ranges.ts';
import { type KeyEntry, rawMember } from '../../api/raw-names.ts';
import { pause, type Resource } from '../../api/resource.ts';
import { json } from '../../api/session.ts';
import { readAtOnce } from '../../store/reads.ts';
import { namespace } from '../../ui/location.ts';
import { ENTRIES_MAX, isLockCandidate, type Search, type SearchResult, search } from './search.ts';

const PACE_MS = 250;
/** A search that cannot be watched is repeated this often. */
const POLL_MS = 5_000;
const WATCHES_MAX = 20;
/** A transaction allows 128 operations. */
const READS_AT_ONCE = 100;

/** Returns `undefined` for a range that the SDK cannot name, because a bound is not UTF-8. */
function toSelector({ start, end }: ByteRange): WatchSelector | undefined {
  const first = keyOfBound(start);
  const last = keyOfBound(end);
  if (!first.isWellFormed()) return undefined;
  if (end === prefixRange(first).end) return { prefix: first };
  if (end === INFINITY) return { start: first };
  return last.isWellFormed() ? { start: first, end: last } : undefined;
}

async function withValues(entries: readonly KeyEntry[], signal: AbortSignal): Promise<Map<string, KeyEntry>> {
  const present = new Map<string, KeyEntry>();
  for (let at = 0; at < entries.length; at += READS_AT_ONCE) {
    const gets = entries.slice(at, at + READS_AT_ONCE).map(({ key }) => rawMember('key', key));
    for (const entry of (await readAtOnce(gets, signal)).flat()) present.set(entry.key, entry);
  }
  return present;
}

const toText = (raw: string | Uint8Array): string => (typeof raw === 'string' ? raw : rawText(raw));

/** Reports the keys of locks until the signal fires. Rejects if a read or a watch fails. */
export async function followLocks(
  wanted: Search,
  report: (next: Resource<SearchResult>) => void,
  signal: AbortSignal,
) {
  while (!signal.aborted) {
    const round = new AbortController();
    try {
      await searchAndWatch(wanted, report, AbortSignal.any([signal, round.signal]));
    } finally {
      round.abort();
    }
    await pause(POLL_MS, signal);
  }
}

/** Resolves when the search must be repeated: after a gap in a watch, with too many keys, or if it cannot be watched. */
async function searchAndWatch(
  wanted: Search,
  report: (next: Resource<SearchResult>) => void,
  signal: AbortSignal,
) {
  let from: string | undefined;
  const found = await search(wanted, async (query) => {
    const page = await json<KeyPage>({ path: '/v1/kv', query }, signal);
    from ??= page.cursor;
    return page;
  });
  const present = await withValues(found.entries, signal);
  const show = () => report({ data: { ...found, entries: [...present.values()] } });
  show();
  const selectors = wanted.ranges.map(toSelector);
  if (from === undefined || selectors.length > WATCHES_MAX || selectors.includes(undefined)) return;
  const apply = (change: Change<string | Uint8Array>): boolean => {
    if (change.type === 'synced' || change.type === 'invalid') return false;
    if (change.type === 'delete') return present.delete(toText(change.keyBytes ?? change.key));
    const { key, keyBytes = key, value } = change.entry;
    const entry = { ...change.entry, key: toText(keyBytes), value: toText(value) };
    if (found.next !== undefined && toBound(entry.key) >= toBound(found.next)) return false;
    return isLockCandidate(entry, wanted.prefix)
      ? !!present.set(entry.key, entry)
      : present.delete(entry.key);
  };
  let isDue = false;
  const client = await clientFor(namespace.peek());
  const options = { from, repair: false, codec: rawCodec, signal };
  const follow = async (selector: WatchSelector | undefined) => {
    let syncs = 0;
    for await (const change of client.watch(selector as WatchSelector, options)) {
      if ((change.type === 'synced' && ++syncs > 1) || present.size > 2 * ENTRIES_MAX) return;
      if (!apply(change) || isDue) continue;
      isDue = true;
      void pause(PACE_MS, signal).then(() => {
        isDue = false;
        show();
      });
    }
  };
  await Promise.race(selectors.map(follow));
}

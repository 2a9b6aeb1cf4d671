/** Listings of the current state that outlast a compaction between their pages. Browser bundles have no room for this. */

import { MusterError, toMusterError } from '../core/errors.ts';
import type { Entry } from '../kv/entry.ts';
import type { Kv } from '../kv/kv.ts';

/** A listing gives up after this many attempts in a row that brought no new entry. */
const ATTEMPTS_MAX = 5;

export function withListRetry(kv: Kv): Kv {
  return {
    ...kv,
    list(selection, options) {
      const listing = kv.list(selection, options);
      if (options?.at) return listing;
      return {
        then: listing.then,
        [Symbol.asyncIterator]: () => listWithRetry(() => kv.list(selection, options)),
      };
    },
  };
}

/**
 * Lists again after a compaction, and skips the entries that were delivered. If those are unchanged, the whole is the
 * selection at the new revision. They are if as many come first again, none is newer, and the last one is the same.
 */
async function* listWithRetry<T>(list: () => AsyncIterable<Entry<T>>): AsyncGenerator<Entry<T>> {
  let delivered = 0;
  let newest = 0;
  let last: Entry<T> | undefined;
  let cause: unknown;
  attempts: for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    let toSkip = delivered;
    try {
      for await (const entry of list()) {
        if (toSkip > 0) {
          if (entry.modRevision > newest || (toSkip === 1 && identifyEntry(entry) !== identifyEntry(last)))
            break attempts;
          toSkip--;
          continue;
        }
        attempt = 0;
        delivered++;
        newest = Math.max(newest, entry.modRevision);
        last = { ...entry };
        yield entry;
      }
      if (toSkip === 0) return;
      break;
    } catch (thrown) {
      if (toMusterError(thrown).code !== 'COMPACTED') throw thrown;
      cause = thrown;
    }
  }
  const message =
    `kv.list: a compaction overtook the listing after ${delivered} entries, and it cannot be completed at one revision: ` +
    'list again, consume the entries faster, or keep more history (--auto-compaction-retention)';
  throw new MusterError('READ_OVERTAKEN', message, { retryable: true, cause });
}

const identifyEntry = (entry: Entry<unknown> | undefined): string =>
  JSON.stringify([entry?.epoch, entry?.key, entry?.keyBytes]);

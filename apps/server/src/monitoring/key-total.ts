import { type Clock, waitAtMost } from '@muster/base';
import type { EtcdApi } from '@muster/kv';

/** The longest time that a scrape waits for the count. */
const PATIENCE_MS = 200;
const EVERYTHING = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0), countOnly: true, serializable: true };

/**
 * Returns a function that counts the keys for the metrics. The first count of a large store takes seconds, and scrapes
 * report NaN until it is done.
 */
export function createKeyCounter(api: Pick<EtcdApi, 'range'>, clock: Clock): () => Promise<number> {
  // The count is scheduled as a client of its own, so it shares time fairly with other reads.
  const options = { internal: true, caller: { connection: {}, aborted: false } };
  let known = Number.NaN;
  let counting: Promise<void> | undefined;
  const count = async (): Promise<void> => {
    try {
      known = (await api.range(EVERYTHING, options)).count;
    } catch {
      // The member is stopping or overloaded, so keep the previous count.
    } finally {
      counting = undefined;
    }
  };
  return async () => {
    counting ??= count();
    await waitAtMost(clock, PATIENCE_MS, counting);
    return known;
  };
}

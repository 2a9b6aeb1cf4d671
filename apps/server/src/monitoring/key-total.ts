import { type Clock, waitAtMost } from '@muster/base';
import type { EtcdApi } from '@muster/kv';

/** The longest time that a scrape waits for the count. */
const PATIENCE_MS = 200;
const EVERYTHING = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0), countOnly: true, serializable: true };

/**
 * Counts the keys for the metrics. The first count of a large store takes seconds, and scrapes report NaN until it is
 * done.
 */
export class KeyTotal {
  readonly #api: Pick<EtcdApi, 'range'>;
  readonly #clock: Clock;
  /** The count is scheduled as a client of its own, so it shares time fairly with other reads. */
  readonly #options = { internal: true, caller: { connection: {}, aborted: false } };
  #known = Number.NaN;
  #counting: Promise<void> | undefined;

  constructor(api: Pick<EtcdApi, 'range'>, clock: Clock) {
    this.#api = api;
    this.#clock = clock;
  }

  async read(): Promise<number> {
    this.#counting ??= this.#count();
    await waitAtMost(this.#clock, PATIENCE_MS, this.#counting);
    return this.#known;
  }

  async #count(): Promise<void> {
    try {
      this.#known = (await this.#api.range(EVERYTHING, this.#options)).count;
    } catch {
      // The member is stopping or overloaded, so keep the previous count.
    } finally {
      this.#counting = undefined;
    }
  }
}

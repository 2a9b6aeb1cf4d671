import type { Clock } from '@muster/base';
import type { EtcdApi } from '@muster/kv';

/** What a scrape waits for a count; later ones are quick. */
const PATIENCE_MS = 200;
const EVERYTHING = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0), countOnly: true, serializable: true };

/**
 * How many keys there are, for the metrics. The first count of very many takes seconds, for which no scrape waits: until
 * then nothing is known.
 */
export class KeyTotal {
  readonly #api: Pick<EtcdApi, 'range'>;
  readonly #clock: Clock;
  /** The count has a turn of its own beside what is read for clients. */
  readonly #options = { internal: true, caller: { connection: {}, over: false } };
  #known = Number.NaN;
  #counting: Promise<void> | undefined;

  constructor(api: Pick<EtcdApi, 'range'>, clock: Clock) {
    this.#api = api;
    this.#clock = clock;
  }

  async read(): Promise<number> {
    this.#counting ??= this.#count();
    await new Promise<void>((resolve) => {
      const timer = this.#clock.schedule(PATIENCE_MS, resolve);
      this.#counting?.then(() => {
        this.#clock.cancel(timer);
        resolve();
      });
    });
    return this.#known;
  }

  async #count(): Promise<void> {
    try {
      this.#known = (await this.#api.range(EVERYTHING, this.#options)).count;
    } catch {
      // A member that stops, or has too much to do: the last count stands.
    } finally {
      this.#counting = undefined;
    }
  }
}

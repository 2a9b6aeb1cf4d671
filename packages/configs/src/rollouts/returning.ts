/** Tells whether readers that no server knows may be about to connect, so that a change does not overlook them. */
import type { Clock } from '@muster/base';
import { CALLER_RETURN_MS } from '@muster/contract';
import type { ConfigTable } from '../store/table.ts';

/** Readers are expected when a server starts, and when it follows the store again after an outage. A fresh store has none. */
export class ReturningReaders {
  readonly #clock: Clock;
  readonly #table: ConfigTable;
  #untilMs: number;
  #hasSeenConfigs = false;

  constructor(clock: Clock, table: ConfigTable) {
    this.#clock = clock;
    this.#table = table;
    // Until its table is loaded, a server cannot tell that the store is fresh.
    this.#untilMs = clock.nowMs() + CALLER_RETURN_MS;

    let isFollowing = false;
    table.onInterrupt(() => {
      isFollowing = false;
      this.#lookForConfigs();
    });
    table.onChange(() => {
      if (isFollowing) return;

      isFollowing = true;
      this.#untilMs = Number.NEGATIVE_INFINITY;
      this.expect();
    });
  }

  get areExpected(): boolean {
    return this.#clock.nowMs() < this.#untilMs;
  }

  expect(): void {
    this.#lookForConfigs();
    if (this.#hasSeenConfigs) this.#untilMs = this.#clock.nowMs() + CALLER_RETURN_MS;
  }

  /** The result outlasts a wipe, as the readers do. */
  #lookForConfigs(): void {
    const table = this.#table;
    this.#hasSeenConfigs ||= table.listNames().some((name) => table.listVersions(name).length > 0);
  }
}

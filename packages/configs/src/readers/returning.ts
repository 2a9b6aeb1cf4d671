/** Tells whether readers that no server knows may be about to connect, so that a change does not overlook them. */
import type { Clock } from '@muster/base';
import { ExpectedClients } from '@muster/registry';
import type { ConfigTable } from '../store/table.ts';

/** Readers are expected when a server starts, and when it follows the store again after an outage. A fresh store has none. */
export class ReturningReaders {
  readonly #readers: ExpectedClients;
  readonly #table: ConfigTable;
  #hasSeenConfigs = false;

  constructor(clock: Clock, table: ConfigTable) {
    this.#readers = new ExpectedClients(clock);
    this.#table = table;
    // Until its table is loaded, a server cannot tell that the store is fresh.
    this.#readers.expect();

    let isFollowing = false;
    table.onInterrupt(() => {
      isFollowing = false;
      this.#lookForConfigs();
    });
    table.onChange(() => {
      if (isFollowing) return;

      isFollowing = true;
      this.#readers.cancel();
      this.expect();
    });
  }

  get areExpected(): boolean {
    return this.#readers.areExpected;
  }

  expect(): void {
    this.#lookForConfigs();
    if (this.#hasSeenConfigs) this.#readers.expect();
  }

  /** The result outlasts a wipe, as the readers do. */
  #lookForConfigs(): void {
    const table = this.#table;
    this.#hasSeenConfigs ||= table.listNames().some((name) => table.listVersions(name).length > 0);
  }
}

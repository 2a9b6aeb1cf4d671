import type { Clock } from '@muster/base';

/**
 * Lets the requests of one iteration of the event loop go on together, as a read-index round does. Under load, answering
 * each as soon as it is read takes half as much CPU again.
 */
export class Gatherer {
  readonly #clock: Clock;
  #batch: Promise<void> | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Resolves once the pending input has been read. */
  join(): Promise<void> {
    this.#batch ??= new Promise((resolve) => {
      this.#clock.defer(() => {
        this.#batch = undefined;
        resolve();
      });
    });
    return this.#batch;
  }
}

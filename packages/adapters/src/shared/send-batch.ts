import type { Clock } from '@muster/base';

/**
 * Sends short responses one after the other, once the requests at hand are answered. A client on the same machine is then
 * woken once instead of for each, which costs more than an answer. What one iteration of the event loop reads bounds the batch.
 */
export class SendBatch {
  readonly #clock: Clock;
  #sends: (() => void)[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** `send` must not throw. */
  add(send: () => void): void {
    if (this.#sends.push(send) === 1) this.#clock.defer(this.flush);
  }

  readonly flush = (): void => {
    const sends = this.#sends;
    this.#sends = [];
    for (const send of sends) send();
  };
}

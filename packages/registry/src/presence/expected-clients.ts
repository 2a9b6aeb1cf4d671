import type { Clock } from '@muster/base';
import { CALLER_RETURN_MS } from '@muster/contract';

/** Tells whether clients that this server does not know may be about to connect, as after its start or another server's end. */
export class ExpectedClients {
  readonly #clock: Pick<Clock, 'nowMs'>;
  #untilMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Pick<Clock, 'nowMs'>) {
    this.#clock = clock;
  }

  get areExpected(): boolean {
    return this.#clock.nowMs() < this.#untilMs;
  }

  /** Expects them for as long as a client needs to find a server. */
  expect(): void {
    this.#untilMs = this.#clock.nowMs() + CALLER_RETURN_MS;
  }

  cancel(): void {
    this.#untilMs = Number.NEGATIVE_INFINITY;
  }
}

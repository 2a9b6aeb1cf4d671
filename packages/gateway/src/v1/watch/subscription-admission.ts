import { type ClientId, LIMITS, Limiter } from '@muster/admission';
import type { Clock } from '@muster/base';
import { CALLER_RETURN_MS, KvError } from '@muster/contract';

/** A refused client waits between this time and twice as long. */
const RETRY_AFTER_MS = { min: 250, max: CALLER_RETURN_MS };

/**
 * Begins subscriptions at the pace at which the server finishes beginning others, so that a fleet which returns at once leaves
 * time for its renewals. The others wait in a fair queue, which a client that has given up leaves without any work.
 */
export class SubscriptionAdmission {
  readonly #clock: Clock;
  readonly #limiter: Limiter;
  /** How long the subscription that began last has waited. */
  #waitedMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#limiter = new Limiter(LIMITS.subscriptions, clock);
  }

  /** Rejects with TOO_MANY_REQUESTS if the queue is full. Its `retryAfterMs` is the time that the queue takes. */
  run(client: ClientId, begin: () => Promise<void>): Promise<void> {
    if (!this.#limiter.admits(client.address)) {
      const retryAfterMs = Math.ceil(
        Math.min(Math.max(this.#waitedMs, RETRY_AFTER_MS.min), RETRY_AFTER_MS.max),
      );
      const detail = `too many subscriptions wait to begin: subscribe again in ${retryAfterMs} ms`;
      return Promise.reject(new KvError('TOO_MANY_REQUESTS', { detail, extra: { retryAfterMs } }));
    }
    const sinceMs = this.#clock.nowMs();
    const job = () => {
      this.#waitedMs = this.#clock.nowMs() - sinceMs;
      return begin();
    };
    return this.#limiter.run(client, job, {});
  }
}

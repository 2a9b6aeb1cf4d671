import { type Clock, sleep } from '@muster/base';
import { MusterError } from '../core/errors.ts';
import { LOCK_WAITERS_MAX } from '../core/limits.ts';

/**
 * Queues the calls of one client that want the same lock. Only the first joins the registry's queue, so many waiters
 * cost the registry no more than one, and processes alternate fairly.
 */
export class LocalQueue {
  readonly #clock: Clock;
  /** For each lock, its calls in order. A call's controller fires when it becomes the first. */
  readonly #queues = new Map<string, Set<AbortController>>();
  #waiting = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Waits to be first in the queue. Resolves with a function that admits the next waiter, or with `undefined` on timeout or
   * abort.
   */
  async waitUntilFirst(name: string, waitMs: number, signal: AbortSignal): Promise<(() => void) | undefined> {
    if (this.#waiting >= LOCK_WAITERS_MAX) {
      const text = `${LOCK_WAITERS_MAX} calls of this client wait for locks: expected fewer at a time`;
      throw new MusterError('RATE_LIMITED', text, { retryable: true });
    }
    const queue = this.#queues.get(name) ?? new Set();
    const isNext = new AbortController();
    this.#queues.set(name, queue.add(isNext));
    const leave = () => {
      queue.delete(isNext);
      const [first] = queue;
      if (first) first.abort(0);
      else this.#queues.delete(name);
    };
    if (queue.size === 1) return leave;
    this.#waiting++;
    await sleep(this.#clock, waitMs, AbortSignal.any([isNext.signal, signal]));
    this.#waiting--;
    if (isNext.signal.aborted && !signal.aborted) return leave;
    leave();
    return undefined;
  }
}

import { type Clock, deferred } from '@muster/base';
import { MusterError } from '../core/errors.ts';
import { LOCK_WAITERS_MAX } from '../core/limits.ts';
import { pause } from '../core/pause.ts';

/**
 * Queues the calls of one client that want the same lock. Only the first joins the registry's queue, so many waiters
 * cost the registry no more than one, and processes alternate fairly.
 */
export class LocalLine {
  readonly #clock: Clock;
  /** For each lock, a promise that resolves when its last waiter is done. */
  readonly #last = new Map<string, Promise<void>>();
  #waiting = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Waits to be first in line. Resolves with a function that admits the next waiter, or with `undefined` on timeout or
   * abort.
   */
  async turn(name: string, waitMs: number, signal: AbortSignal): Promise<(() => void) | undefined> {
    if (this.#waiting >= LOCK_WAITERS_MAX) {
      const text = `${LOCK_WAITERS_MAX} calls of this client wait for locks: expected fewer at a time`;
      throw new MusterError('RATE_LIMITED', text, { retryable: true });
    }
    const before = this.#last.get(name);
    const done = deferred<void>();
    this.#last.set(name, done.promise);
    void done.promise.then(() => this.#last.get(name) === done.promise && this.#last.delete(name));
    if (!before) return done.resolve;
    const isNext = new AbortController();
    void before.then(() => isNext.abort(0));
    this.#waiting++;
    await pause(this.#clock, waitMs, AbortSignal.any([isNext.signal, signal]));
    this.#waiting--;
    if (isNext.signal.aborted && !signal.aborted) return done.resolve;
    void before.then(done.resolve);
    return undefined;
  }
}

import type { Clock } from '@muster/base';
import { MusterError } from '../core/errors.ts';
import { LOCK_WAITERS_MAX } from '../core/limits.ts';
import { pause } from '../core/sleep.ts';

/**
 * Queues the calls of one client that want the same lock. Only the first joins the registry's queue, so many waiters
 * cost the registry no more than one, and processes alternate fairly.
 */
export class LocalLine {
  readonly #clock: Clock;
  /** For each lock, its calls in order. A call's controller fires when it becomes the first. */
  readonly #lines = new Map<string, Set<AbortController>>();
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
    const line = this.#lines.get(name) ?? new Set();
    const isNext = new AbortController();
    this.#lines.set(name, line.add(isNext));
    const leave = () => {
      line.delete(isNext);
      const [first] = line;
      if (first) first.abort(0);
      else this.#lines.delete(name);
    };
    if (line.size === 1) return leave;
    this.#waiting++;
    await pause(this.#clock, waitMs, AbortSignal.any([isNext.signal, signal]));
    this.#waiting--;
    if (isNext.signal.aborted && !signal.aborted) return leave;
    leave();
    return undefined;
  }
}

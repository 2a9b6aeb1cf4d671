import type { Clock } from '@muster/base';

/** The most waiters woken in one iteration of the event loop. The first few usually take all the room anyway. */
const WOKEN_MAX = 64;

/** A first-in, first-out queue of waiters for room in a shared resource. */
export class WaitQueue<T> {
  readonly #clock: Clock;
  readonly #hasRoom: () => boolean;
  readonly #wake: (waiter: T) => void;
  readonly #waiting = new Set<T>();
  #scheduled = false;

  /** `wake` lets one waiter try again. If it fails, it may be added again. */
  constructor(clock: Clock, hasRoom: () => boolean, wake: (waiter: T) => void) {
    this.#clock = clock;
    this.#hasRoom = hasRoom;
    this.#wake = wake;
  }

  add(waiter: T): void {
    this.#waiting.add(waiter);
  }

  delete(waiter: T): void {
    this.#waiting.delete(waiter);
  }

  clear(): void {
    this.#waiting.clear();
  }

  /** Wakes waiters. Call it whenever room may have become free. */
  advance(): void {
    if (this.#scheduled) return;
    let left = WOKEN_MAX;
    for (const waiter of this.#waiting) {
      if (left-- === 0 || !this.#hasRoom()) break;
      this.#waiting.delete(waiter);
      this.#wake(waiter);
    }
    if (this.#waiting.size === 0 || !this.#hasRoom()) return;
    this.#scheduled = true;
    this.#clock.defer(() => {
      this.#scheduled = false;
      this.advance();
    });
  }
}

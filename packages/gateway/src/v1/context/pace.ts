import { type ClientId, FairQueue } from '@muster/admission';
import type { Clock, Steps } from '@muster/base';

/** All feeds together may work this long in one iteration of the event loop. */
const SLICE_MS = 3;

type Task = {
  readonly owner: ClientId;
  readonly steps: Steps<void>;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
};

/**
 * Spreads the work of feeds over iterations of the event loop, fairly among clients. Each feed has at most one task.
 * Feeds do not wait in `Scheduler`, because a member refuses reads when thousands of tasks wait there, and because the
 * time that applying a write takes would count against them.
 */
export class Pace {
  readonly #clock: Clock;
  readonly #waiting = new FairQueue<Task>();
  #usedMs = 0;
  #scheduled = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Runs `steps` at once if this iteration has time. Returns a promise only if some of them have to wait. They are
   * dropped once the owner is over, because nobody is charged any more for what they hold.
   */
  run(owner: ClientId, steps: Steps<void>): Promise<void> | undefined {
    this.#schedule();
    if (this.#waiting.size === 0 && this.#advance(steps)) return undefined;
    return new Promise((resolve, reject) => this.#waiting.push(owner, { owner, steps, resolve, reject }));
  }

  /** Returns true if the last step ran before the slice was used up. */
  #advance(steps: Steps<void>): boolean {
    const sinceMs = this.#clock.nowMs() - this.#usedMs;
    while (this.#usedMs < SLICE_MS) {
      const { done } = steps.next();
      this.#usedMs = this.#clock.nowMs() - sinceMs;
      if (done) return true;
    }
    return false;
  }

  #schedule(): void {
    if (this.#scheduled) return;
    this.#scheduled = true;
    this.#clock.defer(() => this.#nextSlice());
  }

  #nextSlice(): void {
    this.#scheduled = false;
    this.#usedMs = 0;
    for (const task of this.#waiting.sweep(({ owner }) => owner.aborted === true)) task.resolve();
    if (this.#waiting.size > 0) this.#schedule();
    while (this.#usedMs < SLICE_MS) {
      const task = this.#waiting.shift();
      if (task === undefined) return;
      try {
        if (this.#advance(task.steps)) task.resolve();
        else this.#waiting.push(task.owner, task);
      } catch (error) {
        task.reject(error);
      }
    }
  }
}

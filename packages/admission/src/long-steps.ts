import type { Clock } from '@muster/base';
import type { ClientId } from './client-id.ts';
import { FairQueue } from './fair-queue.ts';

/** A step shorter than this needs no pause: timers are too coarse for it. */
const PAUSE_MIN_MS = 3;
/** A step can seem very long because the process was suspended. */
const PAUSE_MAX_MS = 50;

/**
 * Paces work that cannot be cut into slices, such as parsing megabytes of JSON. Steps run one at a time, fairly among
 * clients, and each is followed by a pause as long as itself. A write needs several iterations of the event loop, and
 * without the pause it would wait for one long step in each of them. The caller bounds what it queues.
 */
class LongSteps {
  readonly #clock: Clock;
  readonly #waiting = new FairQueue<() => void>();
  #busy = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Runs `step` at once unless another step or its pause is under way. */
  run(owner: ClientId, step: () => void): void {
    this.#waiting.push(owner, step);
    if (!this.#busy) this.#next();
  }

  #next(): void {
    const step = this.#waiting.shift();
    this.#busy = step !== undefined;
    if (step === undefined) return;
    const startMs = this.#clock.nowMs();
    // The time is taken in a deferred call, so that it includes the promises that the step resolves.
    this.#clock.defer(() => {
      const tookMs = this.#clock.nowMs() - startMs;
      if (tookMs < PAUSE_MIN_MS) this.#next();
      else this.#clock.schedule(Math.min(tookMs, PAUSE_MAX_MS), () => this.#next());
    });
    step();
  }
}

const byClock = new WeakMap<Clock, LongSteps>();

/** Returns the queue shared by all users of a clock, since they share one thread. */
export function longStepsOf(clock: Clock): LongSteps {
  const steps = byClock.get(clock) ?? new LongSteps(clock);
  byClock.set(clock, steps);
  return steps;
}

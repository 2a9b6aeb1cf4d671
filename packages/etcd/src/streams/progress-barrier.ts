import type { Clock, Timer } from '@muster/base';

/** Events are held back for at most this long. */
const HOLD_MS = 250;
/** After a hold has run out, events flow for this long before the next one. */
const REST_MS = 1000;

/**
 * The progress of a stream is one revision: all watches must have sent everything up to it, and none anything beyond.
 * Watches that lag by different amounts never meet like that under steady writes. A hold therefore fixes the revision,
 * and later events wait until every watch has reached it.
 */
export class ProgressBarrier<W> {
  /** The revision that will be reported, while there is a hold. */
  revision: number | undefined;
  /** The watches that may still have events up to `revision`. */
  readonly behind = new Set<W>();
  /** The watches whose later events were declined. */
  readonly paused = new Set<W>();
  readonly #clock: Clock;
  #timer: Timer | undefined;
  #restsUntilMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Begins a hold, unless one has just run out. `onTimeout` must `end` it. */
  begin(revision: number, watches: Iterable<W>, onTimeout: () => void): void {
    if (this.#clock.nowMs() < this.#restsUntilMs) return;
    this.revision = revision;
    for (const watch of watches) this.behind.add(watch);
    this.#timer = this.#clock.schedule(HOLD_MS, () => {
      this.#restsUntilMs = this.#clock.nowMs() + REST_MS;
      onTimeout();
    });
  }

  /** Returns the watches that must be resumed. */
  end(): W[] {
    if (this.#timer) this.#clock.cancel(this.#timer);
    const paused = [...this.paused];
    this.#timer = undefined;
    this.revision = undefined;
    this.behind.clear();
    this.paused.clear();
    return paused;
  }
}

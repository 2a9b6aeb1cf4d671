import type { Clock, Timer } from '@muster/base';

const TICK_MS = 25;
/** A timer of an idle process may be this late. */
const TOLERANCE_MS = 2;

/** Measures for how long this process could not run, by how late a timer fires. The timer runs only while it measures. */
export class Stalls {
  readonly #clock: Clock;
  #totalMs = 0;
  #dueAtMs = 0;
  #measuring = 0;
  #timer: Timer | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns a function that ends the measurement, and returns the milliseconds that were lost meanwhile. */
  measure(): () => number {
    if (this.#timer === undefined) this.#arm();
    this.#measuring++;
    const beforeMs = this.#lostMs();
    return () => {
      this.#measuring--;
      return this.#lostMs() - beforeMs;
    };
  }

  /** This includes a stall that has just ended, whose timer may still wait behind others. */
  #lostMs(): number {
    return this.#totalMs + Math.max(0, this.#clock.nowMs() - this.#dueAtMs - TOLERANCE_MS);
  }

  #arm(): void {
    this.#dueAtMs = this.#clock.nowMs() + TICK_MS;
    this.#timer = this.#clock.schedule(TICK_MS, () => {
      this.#totalMs = this.#lostMs();
      this.#timer = undefined;
      if (this.#measuring > 0) this.#arm();
    });
  }
}

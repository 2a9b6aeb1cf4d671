import type { Clock, Timer } from '../clock.ts';
import { binarySearch } from '../collections/binary-search.ts';

type ManualTimer = { cancelled: boolean; readonly at: number; readonly run: () => void };

/** A clock that moves only when told: for tests and simulation. Timers run in order of time, then of scheduling. */
export class ManualClock implements Clock {
  #now: number;
  /** In the order in which they will run. */
  readonly #timers: ManualTimer[] = [];
  #deferred: (() => void)[] = [];
  readonly #epochMs: number;

  constructor(startMs = 0, epochMs = 1_700_000_000_000) {
    this.#now = startMs;
    this.#epochMs = epochMs;
  }

  nowMs(): number {
    return this.#now;
  }

  wallMs(): number {
    return this.#epochMs + this.#now;
  }

  schedule(delayMs: number, run: () => void): Timer {
    const timer: ManualTimer = { cancelled: false, at: this.#now + Math.max(0, delayMs), run };
    const index = binarySearch(this.#timers.length, (i) => (this.#timers[i] as ManualTimer).at <= timer.at);
    this.#timers.splice(index, 0, timer);
    return timer;
  }

  cancel(timer: Timer): void {
    (timer as ManualTimer).cancelled = true;
    const index = this.#timers.indexOf(timer as ManualTimer);
    if (index >= 0) this.#timers.splice(index, 1);
  }

  defer(run: () => void): void {
    this.#deferred.push(run);
  }

  /** Runs deferred callbacks, including those that they defer, until none is left. Returns how many ran. */
  runDeferred(): number {
    let ran = 0;
    for (let next = this.#deferred.shift(); next; next = this.#deferred.shift()) {
      next();
      ran++;
    }
    return ran;
  }

  /** Milliseconds until the next timer, or `undefined` when there is none. */
  untilNext(): number | undefined {
    const next = this.#timers[0];
    return next && Math.max(0, next.at - this.#now);
  }

  /** Moves time forward, running every timer that falls due at its own time, and all deferred work. */
  advance(byMs: number): void {
    const end = this.#now + byMs;
    this.runDeferred();
    for (let due = this.#timers[0]; due && due.at <= end; due = this.#timers[0]) {
      this.#timers.shift();
      this.#now = Math.max(this.#now, due.at);
      due.run();
      this.runDeferred();
    }
    this.#now = end;
  }
}

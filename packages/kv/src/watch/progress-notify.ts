import type { Clock, Prng, Timer } from '@muster/base';
import type { WatchLimits } from './watch-limits.ts';
import type { Watcher } from './watcher.ts';

const TICKS_PER_INTERVAL = 64;

/** Requests progress at intervals for idle watchers that asked for `progressNotify`. They all share one timer. */
export class PeriodicProgress {
  readonly #clock: Clock;
  readonly #prng: Prng;
  readonly #limits: WatchLimits;
  readonly #watchers = new Set<Watcher>();
  #timer: Timer | undefined;

  constructor(clock: Clock, prng: Prng, limits: WatchLimits) {
    this.#clock = clock;
    this.#prng = prng;
    this.#limits = limits;
  }

  add(watcher: Watcher): void {
    watcher.progressMark = watcher.next;
    watcher.progressDueMs = this.#nextDueMs();
    this.#watchers.add(watcher);
    this.#timer ??= this.#clock.schedule(watcher.progressDueMs - this.#clock.nowMs(), () => this.#tick());
  }

  #nextDueMs(): number {
    const { progressIntervalMs, progressJitter } = this.#limits;
    return this.#clock.nowMs() + progressIntervalMs * (1 + this.#prng.float() * progressJitter);
  }

  /** Asks for progress on behalf of each watcher that is due and got no events since it was due last. */
  #tick(): void {
    const now = this.#clock.nowMs();
    let dueMs = Number.POSITIVE_INFINITY;
    for (const watcher of this.#watchers) {
      if (watcher.progressDueMs <= now) {
        if (watcher.next === watcher.progressMark && watcher.state === 'synced') {
          watcher.requestProgress();
        }
        watcher.progressMark = watcher.next;
        watcher.progressDueMs = this.#nextDueMs();
      }
      dueMs = Math.min(dueMs, watcher.progressDueMs);
    }
    // This bounds the scans per interval, however the due times are spread.
    const delayMs = Math.max(dueMs - now, this.#limits.progressIntervalMs / TICKS_PER_INTERVAL);
    this.#timer = this.#clock.schedule(delayMs, () => this.#tick());
  }

  delete(watcher: Watcher): void {
    this.#watchers.delete(watcher);
    if (this.#watchers.size > 0) return;
    if (this.#timer) this.#clock.cancel(this.#timer);
    this.#timer = undefined;
  }
}

/** Shares the watch hub's time between revisions that are being published, and between watchers that lag. */

import { FairQueue } from '@muster/admission';
import type { Clock } from '@muster/base';
import type { WatchLimits } from './watch-limits.ts';
import type { Watcher } from './watcher.ts';

/** Reading the CPU time costs as much as a sink, so it is read only once in this many calls. */
const CALLS_PER_LOOK = 16;
/** A work queue is swept when its deleted watchers outnumber the others by this many. */
const WITHDRAWN_MAX = 1024;

/** Limits the sinks that `publish` calls in one turn of the event loop, which would be watchers times revisions. */
export class LiveBudget {
  readonly #clock: Clock;
  readonly #limits: Pick<WatchLimits, 'liveCalls' | 'liveMs'>;
  #calls = 0;
  #endMs = 0;
  #isSpent = false;

  constructor(clock: Clock, limits: Pick<WatchLimits, 'liveCalls' | 'liveMs'>) {
    this.#clock = clock;
    this.#limits = limits;
  }

  /** Counts a call. Returns false if it must wait for a later turn. */
  take(): boolean {
    if (this.#isSpent) return false;
    const beyond = this.#calls++ - this.#limits.liveCalls;
    if (beyond < 0 || beyond % CALLS_PER_LOOK !== 0) return true;
    const nowMs = this.#clock.busyMs?.() ?? this.#clock.nowMs();
    if (beyond === 0) {
      this.#endMs = nowMs + this.#limits.liveMs;
      this.#clock.defer(() => {
        this.#calls = 0;
        this.#isSpent = false;
      });
    }
    this.#isSpent = nowMs >= this.#endMs;
    return !this.#isSpent;
  }
}

/** The watchers that have work to do. Addresses take turns, and so do the connections of each. */
export class WorkQueue {
  /** It may still list watchers that have been deleted, each at most once. */
  readonly #order = new FairQueue<Watcher>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  add(watcher: Watcher): void {
    if (watcher.work === 'due') return;
    if (watcher.work === 'none') this.#order.push(watcher.client, watcher);
    watcher.work = 'due';
    this.#size++;
  }

  delete(watcher: Watcher): void {
    if (watcher.work !== 'due') return;
    watcher.work = 'withdrawn';
    this.#size--;
    if (this.#order.size > 2 * this.#size + WITHDRAWN_MAX) this.#sweep();
  }

  /** `shift` drops only one deleted watcher in each turn of its client, who may end watches much faster. */
  #sweep(): void {
    const due: Watcher[] = [];
    for (let watcher = this.shift(); watcher !== undefined; watcher = this.shift()) due.push(watcher);
    for (const watcher of due) this.add(watcher);
  }

  shift(): Watcher | undefined {
    for (let watcher = this.#order.shift(); watcher !== undefined; watcher = this.#order.shift()) {
      const isDue = watcher.work === 'due';
      watcher.work = 'none';
      if (!isDue) continue;
      this.#size--;
      return watcher;
    }
    return undefined;
  }
}

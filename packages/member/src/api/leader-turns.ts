import { type ClientId, FairQueue } from '@muster/admission';
import type { Clock, Timer } from '@muster/base';
import { KvError } from '@muster/contract';

const AT_ONCE = 512;
/** While calls wait, a turn lasts at most two such periods. */
const PERIOD_MS = 125;

/** Counts the turns that began in one period and have not ended. */
export type Period = { open: number };

type Waiter = {
  readonly owner: ClientId | undefined;
  readonly deadlineMs: number;
  readonly resolve: (period: Period) => void;
  readonly reject: (error: KvError) => void;
};

/**
 * Limits the calls that a member has under way at the leader. The leader does not know their addresses, so they take
 * turns here. A turn also ends by itself, so that calls that wait for a slow write keep no renewal from the leader.
 * Unlike `Limiter` it needs no timer for each call, which would cost about as much as a renewal. The caller must
 * bound how many calls wait.
 */
export class LeaderTurns {
  readonly #clock: Clock;
  readonly #waiting = new FairQueue<Waiter>();
  #earlier: Period = { open: 0 };
  #current: Period = { open: 0 };
  #timer: Timer | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Pass the result to `end` when the call is answered. */
  begin(owner: ClientId | undefined, deadlineMs: number): Period | Promise<Period> {
    if (this.#hasRoom) return this.#take();
    this.#timer ??= this.#clock.schedule(PERIOD_MS, () => this.#nextPeriod());
    return new Promise((resolve, reject) =>
      this.#waiting.push(owner, { owner, deadlineMs, resolve, reject }),
    );
  }

  end(period: Period): void {
    period.open--;
    this.#admit();
  }

  get #hasRoom(): boolean {
    return this.#earlier.open + this.#current.open < AT_ONCE;
  }

  #take(): Period {
    this.#current.open++;
    return this.#current;
  }

  #admit(): void {
    while (this.#hasRoom) {
      const next = this.#waiting.shift();
      if (next === undefined) break;
      if (!this.#gaveUp(next)) next.resolve(this.#take());
    }
    if (this.#waiting.size > 0 || this.#timer === undefined) return;
    this.#clock.cancel(this.#timer);
    this.#timer = undefined;
  }

  #nextPeriod(): void {
    this.#timer = this.#clock.schedule(PERIOD_MS, () => this.#nextPeriod());
    this.#earlier = this.#current;
    this.#current = { open: 0 };
    this.#waiting.sweep((waiter) => this.#gaveUp(waiter));
    this.#admit();
  }

  /** Fails a call whose client has left or whose deadline has passed. */
  #gaveUp({ owner, deadlineMs, reject }: Waiter): boolean {
    if (!owner?.aborted && this.#clock.nowMs() < deadlineMs) return false;
    reject(new KvError(owner?.aborted ? 'CANCELED' : 'TIMEOUT'));
    return true;
  }
}

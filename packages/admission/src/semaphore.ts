import { assert, type Clock, type Timer } from '@muster/base';
import type { ClientId } from './client-id.ts';
import { FairQueue } from './fair-queue.ts';

/** A client's departure is a flag and not an event, so the queue is searched for such clients this often. */
const POLL_MS = 500;
/** A search visits every waiter, so the next one comes a millisecond later for each this many. */
const WAITERS_PER_MS = 200;

/** Gives a permit back. Call it once. */
export type Release = () => void;

/** Exactly one of `grant` and `giveUp` is called. Without `giveUp`, the waiter stays even if its client is aborted. */
export type PermitWaiter = {
  readonly client: ClientId | undefined;
  /** When the waiter gives up, in `Clock.nowMs`. */
  readonly deadlineMs: number;
  grant(release: Release): void;
  readonly giveUp: (() => void) | undefined;
};

/** Counts the permits that were granted in one period and are still held. */
type Period = { held: number };

/** The permits and the fair queue of a `Limiter`. All waiters share one timer, since one each would cost as much as a call. */
export class Semaphore {
  readonly #permits: number;
  readonly #clock: Clock | undefined;
  readonly #periodMs: number;
  /** Most semaphores never have a waiter, and some exist once for each socket. */
  #waiting: FairQueue<PermitWaiter> | undefined;
  #earlier: Period | undefined;
  #current: Period = { held: 0 };
  #periodEndMs = 0;
  #timer: Timer | undefined;
  #timerMs = Number.POSITIVE_INFINITY;
  #isGranting = false;

  /** While others wait, a permit stops counting after at most `holdMs`. */
  constructor(permits: number, clock: Clock | undefined, holdMs = Number.POSITIVE_INFINITY) {
    this.#permits = permits;
    this.#clock = clock;
    this.#periodMs = holdMs / 2;
  }

  get isIdle(): boolean {
    return this.#held === 0 && !this.#waiting?.size;
  }

  get #held(): number {
    return this.#current.held + (this.#earlier?.held ?? 0);
  }

  /** Returns a permit if one is free and nobody waits. */
  tryAcquire(): Release | undefined {
    return this.#held < this.#permits && !this.#waiting?.size ? this.#take() : undefined;
  }

  acquire(waiter: PermitWaiter): void {
    const free = this.tryAcquire();
    if (free !== undefined) return waiter.grant(free);
    this.#waiting ??= new FairQueue();
    this.#waiting.push(waiter.client, waiter);
    if (this.#clock === undefined || waiter.giveUp === undefined) return;
    if (this.#timer === undefined) this.#periodEndMs = this.#clock.nowMs() + this.#periodMs;
    this.#searchBy(this.#clock, waiter.deadlineMs);
  }

  #take(): Release {
    assert(this.#held < this.#permits, 'a permit beyond the limit was granted');
    const period = this.#current;
    period.held++;
    return () => {
      period.held--;
      this.#grant();
    };
  }

  /** A waiter may release its permit or wait again from inside `grant`, so this must not recurse. */
  #grant(): void {
    if (this.#isGranting || this.#waiting === undefined) return;
    this.#isGranting = true;
    try {
      while (this.#held < this.#permits && this.#waiting.size > 0) {
        const waiter = this.#waiting.shift() as PermitWaiter;
        if (this.#hasGivenUp(waiter)) waiter.giveUp?.();
        else waiter.grant(this.#take());
      }
    } finally {
      this.#isGranting = false;
    }
    if (this.#waiting.size === 0) this.#stopTimer();
  }

  #hasGivenUp({ client, deadlineMs, giveUp }: PermitWaiter, nowMs = this.#clock?.nowMs() ?? 0): boolean {
    return giveUp !== undefined && (client?.aborted === true || nowMs >= deadlineMs);
  }

  #searchBy(clock: Clock, deadlineMs: number): void {
    const nowMs = clock.nowMs();
    const soonestMs = nowMs + Math.floor((this.#waiting?.size ?? 0) / WAITERS_PER_MS);
    const dueMs = Math.max(soonestMs, Math.min(deadlineMs, nowMs + POLL_MS, this.#periodEndMs));
    if (dueMs >= this.#timerMs) return;
    this.#stopTimer();
    this.#timerMs = dueMs;
    this.#timer = clock.schedule(dueMs - nowMs, () => this.#search(clock));
  }

  #search(clock: Clock): void {
    this.#stopTimer();
    const nowMs = clock.nowMs();
    if (nowMs >= this.#periodEndMs) {
      this.#periodEndMs = nowMs + this.#periodMs;
      this.#earlier = this.#current;
      this.#current = { held: 0 };
    }
    let deadlineMs = Number.POSITIVE_INFINITY;
    const gone = this.#waiting?.extract((waiter) => {
      if (this.#hasGivenUp(waiter, nowMs)) return true;
      deadlineMs = Math.min(deadlineMs, waiter.deadlineMs);
      return false;
    });
    for (const waiter of gone ?? []) waiter.giveUp?.();
    this.#grant();
    if (this.#waiting?.size) this.#searchBy(clock, deadlineMs);
  }

  #stopTimer(): void {
    if (this.#timer !== undefined) this.#clock?.cancel(this.#timer);
    this.#timer = undefined;
    this.#timerMs = Number.POSITIVE_INFINITY;
  }
}

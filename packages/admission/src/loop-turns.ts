import type { Clock } from '@muster/base';
import type { ClientId } from './client-id.ts';
import { FairQueue } from './fair-queue.ts';

/** For how many milliseconds of each event-loop turn new tasks may start. */
const TURN_MS = 3;
/**
 * When other work makes event-loop turns long, new tasks get this fraction of a turn, up to `LONG_TURN_MS`. Otherwise
 * all requests would wait unread behind the work that one client has caused.
 */
const SHARE = 1 / 4;
const LONG_TURN_MS = 20;
/** The most queued tasks that start in one event-loop turn. */
const BATCH = 64;

type Begun = { readonly owner: ClientId; readonly work: () => void; isWaiting: boolean };

/** Takes a task out of the queue, and with it all that the task refers to. It does nothing once the task has started. */
type Withdraw = () => void;

/**
 * Spreads a burst of requests over several turns of the event loop. Tasks start at once while the current turn has
 * time; the rest are queued, so that timers and I/O run in between. The queue is round-robin by address, then by
 * connection, and weighted by CPU time: addresses share the thread equally, however costly their requests are.
 */
export class LoopTurns {
  readonly #clock: Clock;
  readonly #waiting = new FairQueue<Begun>();
  /** The task that started last, and the thread's CPU time at that moment. */
  #begun: Begun | undefined;
  #begunMs = 0;
  /** The elapsed and CPU time at which this turn's first task started; `undefined` until one has. */
  #since: { readonly nowMs: number; readonly busyMs: number } | undefined;
  /** For how long tasks may start in this turn. */
  #shareMs = TURN_MS;
  /** The CPU time at the end of the previous turn, if tasks were left waiting. */
  #endedMs: number | undefined;
  #scheduled = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns `undefined` if the task has run at once. */
  begin(owner: ClientId, work: () => void): Withdraw | undefined {
    return this.isFree() ? void work() : this.later(owner, work);
  }

  /** Whether a task may start at once: the queue is empty and this turn has time left. */
  isFree(): boolean {
    return this.#waiting.size === 0 && this.#hasTime();
  }

  /** Queues a task even if this turn has time left. */
  later(owner: ClientId, work: () => void): Withdraw {
    const task = { owner, work, isWaiting: true };
    this.#waiting.push(owner, task);
    this.#schedule();
    return () => {
      if (task.isWaiting) this.#waiting.remove(owner, task);
    };
  }

  #hasTime(busyMs?: number): boolean {
    this.#schedule();
    const nowMs = this.#clock.nowMs();
    this.#since ??= { nowMs, busyMs: busyMs ?? this.#busyMs() };
    if (nowMs - this.#since.nowMs < this.#shareMs) return true;
    // On a busy machine other processes may have used most of that time, so CPU time decides.
    return (busyMs ?? this.#busyMs()) - this.#since.busyMs < this.#shareMs;
  }

  #busyMs(): number {
    return this.#clock.busyMs?.() ?? this.#clock.nowMs();
  }

  /** Gives each task its own deferred call, so that its microtasks finish before the next task starts. */
  #schedule(): void {
    if (this.#scheduled) return;
    this.#scheduled = true;
    this.#clock.defer(() => {
      this.#since = undefined;
    });
    for (let i = 0; i < Math.min(BATCH, this.#waiting.size); i++) {
      this.#clock.defer(() => this.#beginNext());
    }
    this.#clock.defer(() => {
      const busyMs = this.#busyMs();
      this.#charge(busyMs);
      this.#scheduled = false;
      this.#since = undefined;
      this.#measure(busyMs);
      if (this.#waiting.size > 0) this.#schedule();
    });
  }

  #measure(busyMs: number): void {
    const turnMs = busyMs - (this.#endedMs ?? busyMs);
    this.#shareMs = Math.min(LONG_TURN_MS, Math.max(TURN_MS, turnMs * SHARE));
    this.#endedMs = this.#waiting.size > 0 ? busyMs : undefined;
  }

  #beginNext(): void {
    // Reading the CPU time is a system call, so one reading ends the last task and begins this one.
    const busyMs = this.#busyMs();
    this.#charge(busyMs);
    if (!this.#hasTime(busyMs)) return;
    const next = this.#waiting.shift();
    if (next === undefined) return;
    next.isWaiting = false;
    this.#begun = next;
    this.#begunMs = busyMs;
    next.work();
  }

  /** Charges the last task with all CPU time used since it started. */
  #charge(busyMs: number): void {
    if (this.#begun === undefined) return;
    this.#waiting.charge(this.#begun.owner, busyMs - this.#begunMs);
    this.#begun = undefined;
  }
}

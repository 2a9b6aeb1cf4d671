import type { Clock, Steps } from '@muster/base';
import type { ClientId } from './client-id.ts';
import { FairQueue } from './fair-queue.ts';

/** How one kind of work shares the thread. */
export type PriorityClass = {
  /** For how long its tasks may start in one iteration of the event loop. The first one always starts. */
  readonly sliceMs: number;
  /**
   * Each client is charged the CPU time of its tasks, so that addresses share the slice equally however costly their
   * tasks are. That takes a system call for each queued task.
   */
  readonly chargesCpu?: boolean;
  /** A long task is followed by a pause as long as itself. A write needs several iterations, and would wait in each. */
  readonly pauses?: boolean;
};

/**
 * When other work makes iterations long, a class that charges CPU time gets this part of each, up to the maximum.
 * Otherwise all requests would wait unread behind the work that one client has caused.
 */
const STRETCHED_PART = 1 / 4;
const STRETCHED_MS_MAX = 20;
/** The most queued tasks of such a class that start in one iteration. */
const BATCH = 64;
/** Timers are too coarse for a shorter pause, and a task can seem longer than the maximum if the process was suspended. */
const PAUSE_MS = { min: 3, max: 50 };

type Task = { readonly client: ClientId | undefined; readonly work: () => void; isWaiting: boolean };

/** Takes a task out of its queue, and with it all that the task refers to. It does nothing once the task has started. */
type Withdraw = () => void;

/**
 * The tasks of one priority class. They start at once while its slice of this iteration lasts. The rest wait in a fair
 * queue, so that timers, I/O and other classes run in between.
 */
export class RunQueue {
  readonly #clock: Clock;
  readonly #class: PriorityClass;
  readonly #aborted: RunQueue | undefined;
  readonly #waiting = new FairQueue<Task>();
  #sliceMs: number;
  /** The elapsed and CPU time at which this slice began; `undefined` until a task has started in it. */
  #since: { readonly nowMs: number; readonly busyMs: number } | undefined;
  #isSpent = false;
  #isScheduled = false;
  /** The queued task that started last, and the thread's CPU time at that moment. */
  #running: Task | undefined;
  #runningMs = 0;
  /** The CPU time at the end of the previous batch, if tasks were left waiting. */
  #endedMs: number | undefined;

  /** The tasks of aborted clients move to the queue `aborted`, because what they hold is freed only when they run. */
  constructor(clock: Clock, priority: PriorityClass, aborted?: RunQueue) {
    this.#clock = clock;
    this.#class = priority;
    this.#aborted = aborted;
    this.#sliceMs = priority.sliceMs;
  }

  get size(): number {
    return this.#waiting.size;
  }

  /** Returns whether a task may start at once: none is waiting, and the slice has time left. */
  hasTime(): boolean {
    return this.#waiting.size === 0 && this.#sliceLasts();
  }

  /** Runs `work` at once and returns `undefined` if there is time, or else queues it. */
  submit(client: ClientId, work: () => void): Withdraw | undefined {
    return this.hasTime() ? void work() : this.enqueue(client, work);
  }

  /** Queues `work` even if there is time. */
  enqueue(client: ClientId | undefined, work: () => void): Withdraw {
    const task = { client, work, isWaiting: true };
    this.#waiting.push(client, task);
    this.#schedule();
    return () => {
      if (task.isWaiting) this.#waiting.remove(client, task);
    };
  }

  /** Runs `steps` in this class's slices, and drops them if the client is aborted. Returns a promise only if some wait. */
  advance(client: ClientId, steps: Steps<void>): Promise<void> | undefined {
    if (this.hasTime() && this.#finishes(steps)) return undefined;
    return new Promise((resolve, reject) => {
      const resume = (): void => {
        try {
          if (client.aborted || this.#finishes(steps)) resolve();
          else this.enqueue(client, resume);
        } catch (error) {
          reject(error);
        }
      };
      this.enqueue(client, resume);
    });
  }

  #finishes(steps: Steps<void>): boolean {
    while (!steps.next().done) if (!this.#sliceLasts()) return false;
    return true;
  }

  #sliceLasts(busyMs?: number): boolean {
    if (this.#isSpent) return false;
    const nowMs = this.#clock.nowMs();
    if (this.#since === undefined) {
      this.#since = { nowMs, busyMs: busyMs ?? this.#busyMs(nowMs) };
      this.#schedule();
      return true;
    }
    if (nowMs - this.#since.nowMs < this.#sliceMs) return true;
    // On a busy machine other processes may have used most of that time, so CPU time decides where it is read.
    this.#isSpent = (busyMs ?? this.#busyMs(nowMs)) - this.#since.busyMs >= this.#sliceMs;
    return !this.#isSpent;
  }

  #busyMs(nowMs?: number): number {
    return (this.#class.chargesCpu ? this.#clock.busyMs?.() : undefined) ?? nowMs ?? this.#clock.nowMs();
  }

  #endSlice(): void {
    this.#since = undefined;
    this.#isSpent = false;
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    if (this.#class.chargesCpu) return this.#scheduleBatch();
    this.#clock.defer(() => {
      const tookMs = this.#class.pauses && this.#since ? this.#clock.nowMs() - this.#since.nowMs : 0;
      if (tookMs < PAUSE_MS.min) this.#nextSlice();
      else this.#clock.schedule(Math.min(tookMs, PAUSE_MS.max), () => this.#nextSlice());
    });
  }

  #nextSlice(): void {
    this.#endSlice();
    const aborted = this.#aborted;
    for (const task of aborted ? this.#waiting.sweep(({ client }) => client?.aborted === true) : [])
      aborted?.enqueue(undefined, () => this.#start(task));
    this.#startWhileSliceLasts();
  }

  readonly #startWhileSliceLasts = (): void => {
    if (this.#waiting.size > 0 && this.#sliceLasts()) {
      // A task that resolves a promise does its work in the microtask before this one.
      try {
        this.#start(this.#waiting.shift() as Task);
      } finally {
        void Promise.resolve().then(this.#startWhileSliceLasts);
      }
    } else {
      this.#isScheduled = false;
      if (this.#since !== undefined) this.#schedule();
    }
  };

  #start(task: Task): void {
    task.isWaiting = false;
    task.work();
  }

  /** Gives each task its own deferred call, so that all its microtasks have run when it is charged. */
  #scheduleBatch(): void {
    this.#clock.defer(() => this.#endSlice());
    for (let i = Math.min(BATCH, this.#waiting.size); i > 0; i--)
      this.#clock.defer(() => this.#startCharged());
    this.#clock.defer(() => {
      const busyMs = this.#busyMs();
      this.#charge(busyMs);
      this.#isScheduled = false;
      this.#endSlice();
      const stretchedMs = Math.min(STRETCHED_MS_MAX, (busyMs - (this.#endedMs ?? busyMs)) * STRETCHED_PART);
      this.#sliceMs = Math.max(this.#class.sliceMs, stretchedMs);
      this.#endedMs = this.#waiting.size > 0 ? busyMs : undefined;
      if (this.#waiting.size > 0) this.#schedule();
    });
  }

  #startCharged(): void {
    // One reading of the CPU time ends the last task and begins this one.
    const busyMs = this.#busyMs();
    this.#charge(busyMs);
    this.#running = this.#sliceLasts(busyMs) ? this.#waiting.shift() : undefined;
    this.#runningMs = busyMs;
    if (this.#running !== undefined) this.#start(this.#running);
  }

  #charge(busyMs: number): void {
    if (this.#running !== undefined) this.#waiting.charge(this.#running.client, busyMs - this.#runningMs);
    this.#running = undefined;
  }
}

/** Virtual time, and threads on which work takes some of it. */
import { setImmediate } from 'node:timers/promises';
import type { Clock, Timer } from '@muster/base';

type Task = { cancelled: boolean; run: (() => void) | undefined };

/** Resolves when no microtask is left. */
const settle = () => new Promise<void>((resolve) => process.nextTick(resolve));

/** The clock of the network, whose work takes no time. It moves in whole milliseconds. */
export class VirtualTime implements Clock {
  readonly threads = new Set<Thread>();
  /** A large fleet has too many timers for a heap to be fast, so they are grouped by their millisecond. */
  readonly #due = new Map<number, Task[]>();
  #nowMs = 0;

  nowMs(): number {
    return this.#nowMs;
  }

  wallMs(): number {
    return 1_700_000_000_000 + this.#nowMs;
  }

  schedule(delayMs: number, run: () => void): Timer {
    const task = { cancelled: false, run };
    const atMs = this.#nowMs + Math.max(1, Math.ceil(delayMs));
    if (!this.#due.get(atMs)?.push(task)) this.#due.set(atMs, [task]);
    return task;
  }

  cancel(timer: Timer): void {
    const task = timer as Task;
    task.cancelled = true;
    task.run = undefined;
  }

  defer(run: () => void): void {
    this.schedule(0, run);
  }

  async advance(ms: number): Promise<void> {
    for (const endMs = this.#nowMs + ms; this.#nowMs < endMs;) {
      const tasks = this.#due.get(++this.#nowMs);
      if (tasks) {
        this.#due.delete(this.#nowMs);
        for (const task of tasks) task.run?.();
        await settle();
      }
      for (const thread of this.threads) while (thread.runNext()) await settle();
      // Node frees the signals of `AbortSignal.any` only between the iterations of its event loop.
      if (this.#nowMs % 100 === 0) await setImmediate();
    }
  }
}

/** The event loop of one process. Its timers, input and deferred work wait in one queue while it is busy. */
export class Thread implements Clock {
  /** Work takes its usual time divided by this. */
  speed = Number.POSITIVE_INFINITY;
  readonly #time: VirtualTime;
  #running: (() => void)[] = [];
  #waiting: (() => void)[] = [];
  #freeAtMs = 0;
  #busyMs = 0;

  constructor(time: VirtualTime) {
    this.#time = time;
    time.threads.add(this);
  }

  /** Makes the running code take this much longer. */
  spend(ms: number): void {
    this.#freeAtMs = this.nowMs() + ms / this.speed;
    this.#busyMs += ms / this.speed;
  }

  /** Runs one task, unless there is none or the thread is busy for the rest of this millisecond. */
  runNext(): boolean {
    if (this.#freeAtMs >= this.#time.nowMs() + 1) return false;
    if (this.#running.length === 0 && this.#waiting.length > 0)
      [this.#running, this.#waiting] = [this.#waiting.reverse(), this.#running];
    const task = this.#running.pop();
    task?.();
    return task !== undefined;
  }

  kill(): void {
    this.#time.threads.delete(this);
    this.#running = [];
    this.#waiting = [];
  }

  nowMs(): number {
    return Math.max(this.#time.nowMs(), this.#freeAtMs);
  }

  wallMs(): number {
    return this.#time.wallMs();
  }

  busyMs(): number {
    return this.#busyMs;
  }

  schedule(delayMs: number, run: () => void): Timer {
    const leadMs = this.nowMs() - this.#time.nowMs();
    const timer = this.#time.schedule(leadMs + delayMs, () => this.defer(() => timer.cancelled || run()));
    return timer;
  }

  cancel(timer: Timer): void {
    this.#time.cancel(timer);
  }

  defer(run: () => void): void {
    if (this.#time.threads.has(this)) this.#waiting.push(run);
  }
}

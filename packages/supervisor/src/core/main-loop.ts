import type { Clock, Timer } from '@muster/base';

/** The outcome of a promise, as a state machine can read it. */
export type Task<T = unknown> = {
  /** Whether the promise has resolved or rejected. */
  isDone: boolean;
  value?: T;
  error?: Error;
};

/** Takes at most one step, and returns whether it has taken one. */
type Machine = { advance(): boolean };

/**
 * Runs all state machines of a supervisor. Whenever a task ends, a deadline passes or a command arrives, each machine looks at the
 * facts as they are now, until none has a step left to take. So no machine awaits anything, and none can miss an event.
 */
export class MainLoop {
  readonly #clock: Clock;
  readonly #machines = new Set<Machine>();
  #isAwake = false;
  #timer: Timer | undefined;
  #nextDeadlineMs = Number.POSITIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get nowMs(): number {
    return this.#clock.nowMs();
  }

  add(machine: Machine): void {
    this.#machines.add(machine);
    this.wake();
  }

  remove(machine: Machine): void {
    this.#machines.delete(machine);
  }

  /** Makes the loop run soon. Call it after changing a fact that a machine reads. */
  wake(): void {
    if (this.#isAwake) return;
    this.#isAwake = true;
    this.#clock.defer(() => this.#runOnce());
  }

  /** Tells whether a time has come. If it has not, the loop runs again at that time. */
  hasReached(deadlineMs: number): boolean {
    if (this.nowMs >= deadlineMs) return true;
    this.#nextDeadlineMs = Math.min(this.#nextDeadlineMs, deadlineMs);
    return false;
  }

  /** Returns a task that has the promise's outcome once that is known. The loop runs again then. */
  track<T>(promise: Promise<T>): Task<T> {
    const task: Task<T> = { isDone: false };
    const finish = (outcome: Partial<Task<T>>) => {
      Object.assign(task, outcome, { isDone: true });
      this.wake();
    };
    promise.then(
      (value) => finish({ value }),
      (error) => finish({ error }),
    );
    return task;
  }

  /** Resolves when a condition on the machines holds. This is how the commands wait for them. */
  waitUntil(holds: () => boolean): Promise<void> {
    return new Promise((resolve) => {
      const advance = () => {
        if (!holds()) return false;
        this.remove(waiter);
        resolve();
        return false;
      };
      const waiter = { advance };
      this.add(waiter);
    });
  }

  #runOnce(): void {
    this.#isAwake = false;
    if (this.#timer) this.#clock.cancel(this.#timer);

    let hasAdvanced = true;
    while (hasAdvanced) hasAdvanced = this.#advanceAll();

    const delayMs = this.#nextDeadlineMs - this.nowMs;
    this.#timer = Number.isFinite(delayMs) ? this.#clock.schedule(delayMs, () => this.wake()) : undefined;
  }

  #advanceAll(): boolean {
    this.#nextDeadlineMs = Number.POSITIVE_INFINITY;
    let hasAdvanced = false;
    for (const machine of this.#machines) if (machine.advance()) hasAdvanced = true;
    return hasAdvanced;
  }
}

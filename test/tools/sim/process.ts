import type { Clock, Timer } from '@muster/base';
import type { Scheduler } from './scheduler.ts';

/** The most callbacks queued for a paused process. Beyond that its connections stall. */
const BACKLOG_MAX = 20_000;
const EPOCH_MS = 1_700_000_000_000;

type ProcessTimer = { cancelled: boolean; inner: Timer | undefined };

type ProcessOptions = {
  readonly scheduler: Scheduler;
  /** How fast its monotonic clock runs, 1 is right. */
  readonly rate: number;
  /** The monotonic clock's initial value, which differs at each restart. */
  readonly startMs: number;
  /** Milliseconds that its wall clock is off; it may jump. */
  readonly wallOffsetMs: () => number;
  /** Called on an uncaught exception, which would end a real process. */
  readonly onThrow: (error: unknown) => void;
  /** Called at the point set by `crashAfter`. */
  readonly onCrashPoint: () => void;
  /** Called after each event-loop turn that may have changed its state. */
  readonly onStep: () => void;
  /** How many milliseconds pass before a callback that is deferred now. */
  readonly deferMs: () => number;
};

/**
 * One run of a member's process. It is the member's clock and runs all its callbacks. It can be paused (like SIGSTOP:
 * nothing runs, but time passes), killed, or told to crash after a number of callbacks.
 */
export class SimProcess implements Clock {
  readonly #options: ProcessOptions;
  readonly #bornMs: number;
  #paused = false;
  #dead = false;
  #backlog: (() => void)[] = [];
  #stepsToCrash = Number.POSITIVE_INFINITY;
  #pending = 0;
  #onKill: (() => void)[] = [];

  constructor(options: ProcessOptions) {
    this.#options = options;
    this.#bornMs = options.scheduler.now;
  }

  get dead(): boolean {
    return this.#dead;
  }

  get paused(): boolean {
    return this.#paused;
  }

  /** Its backlog is full: nobody can hand it anything any more. */
  get stuck(): boolean {
    return this.#backlog.length >= BACKLOG_MAX;
  }

  pause(): void {
    this.#paused = true;
  }

  resume(): void {
    if (this.#dead || !this.#paused) return;
    this.#paused = false;
    const backlog = this.#backlog;
    this.#backlog = [];
    for (const run of backlog) this.#options.scheduler.defer(() => this.run(run));
  }

  /** After this no callback runs, and the promises of its calls never settle. */
  kill(): void {
    this.#dead = true;
    this.#backlog = [];
    this.#options.scheduler.countAsync(-this.#pending);
    this.#pending = 0;
    const told = this.#onKill;
    this.#onKill = [];
    for (const run of told) {
      this.#options.scheduler.defer(() => {
        this.#options.scheduler.stir();
        run();
      });
    }
  }

  /** Runs another process's callback when this one ends, to simulate a connection reset. */
  whenKilled(run: () => void): void {
    this.#onKill.push(run);
  }

  /** Tracks a pending promise, so that the scheduler lets microtasks run before time advances. */
  track<T>(promise: Promise<T>): Promise<T> {
    if (this.#dead) return promise;
    this.#pending++;
    this.#options.scheduler.countAsync(1);
    const over = () => {
      if (this.#dead) return;
      this.#pending--;
      this.#options.scheduler.countAsync(-1);
    };
    promise.then(over, over);
    return promise;
  }

  /** Makes the process crash after `steps` more callbacks. */
  crashAfter(steps: number): void {
    this.#stepsToCrash = steps;
  }

  /** Runs a callback now, or on resume if the process is paused, or never if it is dead. */
  run(run: () => void): void {
    if (this.#dead) return;
    if (this.#paused) {
      if (this.#backlog.length < BACKLOG_MAX) this.#backlog.push(run);
      return;
    }
    if (this.#stepsToCrash-- <= 0) {
      this.#stepsToCrash = Number.POSITIVE_INFINITY;
      this.#options.onCrashPoint();
      return;
    }
    this.#options.scheduler.stir();
    try {
      run();
    } catch (error) {
      this.#options.onThrow(error);
    }
  }

  nowMs(): number {
    const { scheduler, rate, startMs } = this.#options;
    return startMs + (scheduler.now - this.#bornMs) * rate;
  }

  wallMs(): number {
    return EPOCH_MS + this.#options.scheduler.now + this.#options.wallOffsetMs();
  }

  schedule(delayMs: number, run: () => void): Timer {
    const timer: ProcessTimer = { cancelled: false, inner: undefined };
    timer.inner = this.#options.scheduler.at(delayMs / this.#options.rate, () =>
      this.run(() => {
        if (!timer.cancelled) run();
      }),
    );
    return timer;
  }

  cancel(timer: Timer): void {
    const own = timer as ProcessTimer;
    own.cancelled = true;
    if (own.inner) this.#options.scheduler.cancel(own.inner);
  }

  defer(run: () => void): void {
    const { scheduler, onStep, deferMs } = this.#options;
    const turn = () =>
      this.run(() => {
        run();
        onStep();
      });
    const delayMs = deferMs();
    if (delayMs > 0) scheduler.at(delayMs, turn);
    else scheduler.defer(turn);
  }
}

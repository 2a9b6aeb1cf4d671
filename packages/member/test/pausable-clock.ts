import type { Clock, Timer } from '@muster/base';

type Pausable = { cancelled: boolean; inner: Timer | undefined };

/** A process's view of a clock. Paused, as by SIGSTOP, nothing of it runs; time goes on and shows afterwards. */
export class PausableClock implements Clock {
  readonly #inner: Clock;
  #paused = false;
  #dead = false;
  /** The time that the process has spent since the clock last advanced. */
  #spentMs = 0;
  #backlog: (() => void)[] = [];

  constructor(inner: Clock) {
    this.#inner = inner;
  }

  pause(): void {
    this.#paused = true;
  }

  /** The process is dead: nothing of it ever runs again. */
  kill(): void {
    this.#paused = true;
    this.#dead = true;
    this.#backlog = [];
  }

  resume(): void {
    if (this.#dead) return;
    this.#paused = false;
    const backlog = this.#backlog;
    this.#backlog = [];
    for (const run of backlog) this.#inner.defer(() => this.run(run));
  }

  /** Makes the running code take `ms` longer. Nothing else in the process runs meanwhile. */
  spend(ms: number): void {
    this.#spentMs += ms;
  }

  #rest(): void {
    const ms = Math.floor(this.#spentMs);
    if (ms === 0 || this.#paused) return;
    this.#spentMs -= ms;
    this.pause();
    this.#inner.schedule(ms, () => this.resume());
  }

  /** Runs the function now, or when a paused process continues. */
  run(run: () => void): void {
    if (!this.#paused) {
      run();
      this.#rest();
    } else if (!this.#dead) this.#backlog.push(run);
  }

  nowMs(): number {
    return this.#inner.nowMs() + Math.floor(this.#spentMs);
  }

  wallMs(): number {
    return this.#inner.wallMs();
  }

  schedule(delayMs: number, run: () => void): Timer {
    const timer: Pausable = { cancelled: false, inner: undefined };
    timer.inner = this.#inner.schedule(delayMs, () =>
      this.run(() => {
        if (!timer.cancelled) run();
      }),
    );
    return timer;
  }

  cancel(timer: Timer): void {
    const own = timer as Pausable;
    own.cancelled = true;
    if (own.inner) this.#inner.cancel(own.inner);
  }

  defer(run: () => void): void {
    this.#inner.defer(() => this.run(run));
  }
}

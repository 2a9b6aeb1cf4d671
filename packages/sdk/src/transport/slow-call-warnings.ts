import type { Clock, Timer } from '@muster/base';
import type { MusterError } from '../core/errors.ts';
import type { Logger } from '../core/events.ts';
import { WAIT_REPEAT_MS, WAIT_WARN_MS } from '../core/limits.ts';
import type { Diagnosis } from './diagnosis.ts';

type Wait = {
  readonly what: string;
  readonly sinceMs: number;
  readonly error: (() => MusterError | undefined) | undefined;
  warned: boolean;
};

type SlowCallOptions = {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Called once per warning, with the last error of the waiting call. It must not reject. */
  readonly diagnose: (error: MusterError | undefined) => Promise<Diagnosis & { readonly endpoint: string }>;
};

/** The fallback logger for warnings that should be seen even if the application gave no logger. */
export const CONSOLE: Logger = {
  info: (message) => console.warn(message),
  warn: (message) => console.warn(message),
};

/**
 * Tracks calls that have no deadline, such as `discover`. After a few seconds it logs which call is waiting and why. It
 * repeats that once a minute, and logs when the wait ends.
 */
export class SlowCallWarnings {
  readonly #options: SlowCallOptions;
  /** The waiting calls, oldest first. */
  readonly #waiting = new Set<Wait>();
  #timer: Timer | undefined;
  #isDiagnosing = false;
  #warnedAtMs = Number.NEGATIVE_INFINITY;
  #closed = false;

  constructor(options: SlowCallOptions) {
    this.#options = options;
  }

  /** Tracks `promise` and returns it. */
  track<T>(what: string, promise: Promise<T>, error?: () => MusterError | undefined): Promise<T> {
    const wait: Wait = { what, sinceMs: this.#options.clock.nowMs(), error, warned: false };
    this.#waiting.add(wait);
    this.#scheduleWarning();
    promise.then(
      () => this.#end(wait, true),
      () => this.#end(wait, false),
    );
    return promise;
  }

  /** Stops all further warnings. */
  close(): void {
    this.#closed = true;
    this.#waiting.clear();
    this.#stopTimer();
  }

  #end(wait: Wait, answered: boolean): void {
    if (!this.#waiting.delete(wait)) return;
    if (this.#waiting.size === 0) this.#stopTimer();
    // A failure needs no log line, because the call itself rejects.
    if (!wait.warned || !answered || [...this.#waiting].some(({ warned }) => warned)) return;
    this.#options.logger.info(`Muster: ${wait.what} was answered after ${this.#secondsSince(wait)} s`);
  }

  #scheduleWarning(): void {
    const [oldest] = this.#waiting;
    if (this.#timer || this.#isDiagnosing || this.#closed || !oldest) return;
    const { clock } = this.#options;
    const dueAtMs = Math.max(oldest.sinceMs + WAIT_WARN_MS, this.#warnedAtMs + WAIT_REPEAT_MS);
    this.#timer = clock.schedule(Math.max(0, dueAtMs - clock.nowMs()), () => {
      this.#timer = undefined;
      void this.#warn();
    });
  }

  async #warn(): Promise<void> {
    const first = this.#due()[0];
    if (first) {
      this.#isDiagnosing = true;
      const { endpoint, cause, remedy } = await this.#options.diagnose(first.error?.());
      this.#isDiagnosing = false;
      const due = this.#due();
      const [oldest] = due;
      if (oldest) {
        for (const wait of due) wait.warned = true;
        this.#warnedAtMs = this.#options.clock.nowMs();
        const others = due.length === 1 ? '' : ` (and ${due.length - 1} more)`;
        const waiting = `${oldest.what}${others} has been waiting for ${this.#secondsSince(oldest)} s`;
        this.#options.logger.warn(`Muster: ${waiting}: ${endpoint} ${cause}. ${remedy}`, { endpoint });
      }
    }
    this.#scheduleWarning();
  }

  #due(): Wait[] {
    const now = this.#options.clock.nowMs();
    return [...this.#waiting].filter(({ sinceMs }) => now - sinceMs >= WAIT_WARN_MS);
  }

  #secondsSince({ sinceMs }: Wait): number {
    return Math.round((this.#options.clock.nowMs() - sinceMs) / 1000);
  }

  #stopTimer(): void {
    if (this.#timer) this.#options.clock.cancel(this.#timer);
    this.#timer = undefined;
  }
}

import type { Clock } from '@muster/base';

/** After a refresh, the source counts as up to date for this long, unless the source changes or another instance is ejected. */
const FRESH_MS = 1_000;

/** Lets the calls that have run out of good instances share one refresh of their source. */
export class SourceRefresh {
  readonly #clock: Pick<Clock, 'nowMs'>;
  readonly #begin: (done: () => void) => boolean;
  /** The calls that wait for a refresh. The list is `undefined` while no refresh is running. */
  #waiting: (() => void)[] | undefined;
  #freshUntilMs = 0;

  /** `begin` works like the option `refresh` of `ServicePool`. */
  constructor(clock: Pick<Clock, 'nowMs'>, begin: (done: () => void) => boolean) {
    this.#clock = clock;
    this.#begin = begin;
  }

  /** See `ServicePool.refresh`. */
  start(resume?: () => void): boolean {
    if (!this.#waiting) {
      if (this.#clock.nowMs() < this.#freshUntilMs || !this.#begin(this.#onDone)) return false;
      this.#waiting = [];
    }
    if (resume) this.#waiting.push(resume);
    return true;
  }

  /** Lets the next `start` refresh the source, however recent the last refresh is. */
  doubt(): void {
    this.#freshUntilMs = 0;
  }

  /** Resumes the waiting calls, because the source has changed. */
  noteChange(): void {
    this.doubt();
    for (const resume of this.#waiting?.splice(0) ?? []) resume();
  }

  readonly #onDone = (): void => {
    const waiting = this.#waiting ?? [];
    this.#waiting = undefined;
    this.#freshUntilMs = this.#clock.nowMs() + FRESH_MS;
    for (const resume of waiting) resume();
  };
}

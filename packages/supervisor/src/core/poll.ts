import type { MainLoop, Task } from './main-loop.ts';

/** Repeats a question for as long as a state machine keeps reading the answers. At most one question is in flight. */
export class Poller<T> {
  readonly #loop: MainLoop;
  readonly #ask: () => Promise<T>;
  #question: Task<T> | undefined;
  #latest: T | undefined;
  #answeredAtMs = Number.NEGATIVE_INFINITY;

  constructor(loop: MainLoop, ask: () => Promise<T>) {
    this.#loop = loop;
    this.#ask = ask;
  }

  /** Returns each answer once, and otherwise `undefined`. The next question is due `intervalMs` after an answer. */
  takeNew(intervalMs: number): T | undefined {
    const answer = this.#question?.value;
    if (this.#question?.isDone) {
      this.#question = undefined;
      this.#answeredAtMs = this.#loop.nowMs;
    }

    if (!this.#question && this.#loop.hasReached(this.#answeredAtMs + intervalMs))
      this.#question = this.#loop.track(this.#ask());
    return answer;
  }

  /** Returns the latest answer, or `undefined` before the first. */
  readLatest(intervalMs: number): T | undefined {
    this.#latest = this.takeNew(intervalMs) ?? this.#latest;
    return this.#latest;
  }
}

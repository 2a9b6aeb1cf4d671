import type { Clock } from '@muster/base';
import { KvError } from '@muster/contract';

type Run = { next: Promise<unknown> | undefined; readonly over: Promise<void> };

/**
 * Merges identical concurrent reads. A caller that arrives during a read shares the next one, so its result is never
 * older than its request.
 */
export class SharedReads {
  readonly #clock: Clock;
  readonly #runs = new Map<string, Run>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * `name` must cover everything that the result depends on, including credentials. Rejects with DEADLINE after
   * `timeoutMs`, while the read continues for the other callers.
   */
  get<T>(name: string, timeoutMs: number, read: () => Promise<T>): Promise<T> {
    const run = this.#runs.get(name);
    if (run === undefined) return this.#inTime(this.#start(name, read), timeoutMs);
    run.next ??= run.over.then(() => this.#start(name, read));
    return this.#inTime(run.next as Promise<T>, timeoutMs);
  }

  #start<T>(name: string, read: () => Promise<T>): Promise<T> {
    const result = read();
    const ended = (): void => {
      if (run.next === undefined) this.#runs.delete(name);
    };
    const run: Run = { next: undefined, over: result.then(ended, ended) };
    this.#runs.set(name, run);
    return result;
  }

  #inTime<T>(result: Promise<T>, timeoutMs: number): Promise<T> {
    return new Promise((resolve, reject) => {
      const timer = this.#clock.schedule(timeoutMs, () => reject(new KvError('DEADLINE')));
      result.then(resolve, reject).finally(() => this.#clock.cancel(timer));
    });
  }
}

import { type Owner, OwnerQueue } from './fair-queue.ts';

/**
 * Limits how many jobs run at a time. The owners of waiting jobs take turns, so one with many jobs delays only itself.
 * Callers must bound how many jobs wait.
 */
export class FairTurns {
  readonly #waiting = new OwnerQueue<() => void>();
  #free: number;

  constructor(atOnce: number) {
    this.#free = atOnce;
  }

  async run<T>(owner: Owner | undefined, job: () => Promise<T>): Promise<T> {
    if (this.#free > 0) this.#free--;
    else await new Promise<void>((begin) => this.#waiting.push(owner, begin));
    try {
      return await job();
    } finally {
      const next = this.#waiting.shift();
      if (next) next();
      else this.#free++;
    }
  }
}

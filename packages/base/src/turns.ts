import { deferred } from './deferred.ts';

/** A mutex for slow or memory-hungry tasks: they run one at a time, in order of arrival. */
export class Turns {
  #last: Promise<void> = Promise.resolve();

  async take<T>(work: () => Promise<T>): Promise<T> {
    const before = this.#last;
    const done = deferred<void>();
    this.#last = done.promise;
    await before;
    try {
      return await work();
    } finally {
      done.resolve();
    }
  }
}

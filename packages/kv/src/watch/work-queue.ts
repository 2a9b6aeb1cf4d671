import { FairQueue } from '@muster/admission';
import type { Watcher } from './watcher.ts';

/** A work queue is swept when its deleted watchers outnumber the others by this many. */
const WITHDRAWN_MAX = 1024;

/** The watchers that have work to do. They are served round-robin by address and connection. */
export class WorkQueue {
  /** It may still list watchers that have been deleted, each at most once. */
  readonly #order = new FairQueue<Watcher>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  add(watcher: Watcher): void {
    if (watcher.work === 'due') return;
    if (watcher.work === 'none') this.#order.push(watcher.client, watcher);
    watcher.work = 'due';
    this.#size++;
  }

  delete(watcher: Watcher): void {
    if (watcher.work !== 'due') return;
    watcher.work = 'withdrawn';
    this.#size--;
    if (this.#order.size > 2 * this.#size + WITHDRAWN_MAX) this.#sweep();
  }

  /** `shift` drops only one deleted watcher in each round of its client, which may end watches much faster. */
  #sweep(): void {
    for (const watcher of this.#order.extract(({ work }) => work !== 'due')) watcher.work = 'none';
  }

  shift(): Watcher | undefined {
    for (let watcher = this.#order.shift(); watcher !== undefined; watcher = this.#order.shift()) {
      const isDue = watcher.work === 'due';
      watcher.work = 'none';
      if (!isDue) continue;
      this.#size--;
      return watcher;
    }
    return undefined;
  }
}

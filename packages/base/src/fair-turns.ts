import type { Clock, Timer } from './clock.ts';
import { type Owner, OwnerQueue } from './fair-queue.ts';

/** A client's departure is a flag and not an event, so a waiter looks at it this often. */
const LOOK_MS = 500;

type Client = Owner & { readonly over?: boolean };

/** A waiter leaves the queue at `deadlineMs`, or when its client is `over`. `giveUp` then runs instead of its job. */
type Patience<T> = { readonly clock: Clock; readonly deadlineMs: number; giveUp(): T | Promise<T> };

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

  async run<T>(owner: Client | undefined, job: () => Promise<T>, patience?: Patience<T>): Promise<T> {
    if (this.#free > 0) this.#free--;
    else if (patience === undefined) await new Promise<void>((begin) => this.#waiting.push(owner, begin));
    else if (!(await this.#turnWithin(owner, patience))) return patience.giveUp();
    try {
      return await job();
    } finally {
      const next = this.#waiting.shift();
      if (next) next();
      else this.#free++;
    }
  }

  /** Resolves with whether the waiter got its turn. */
  #turnWithin(owner: Client | undefined, { clock, deadlineMs }: Patience<unknown>): Promise<boolean> {
    return new Promise((resolve) => {
      let timer: Timer | undefined;
      const begin = (): void => {
        if (timer) clock.cancel(timer);
        resolve(true);
      };
      const look = (): void => {
        const leftMs = deadlineMs - clock.nowMs();
        if (leftMs > 0 && !owner?.over) timer = clock.schedule(Math.min(Math.ceil(leftMs), LOOK_MS), look);
        else {
          this.#waiting.remove(owner, begin);
          resolve(false);
        }
      };
      this.#waiting.push(owner, begin);
      look();
    });
  }
}

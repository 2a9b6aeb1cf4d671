import type { Clock, Timer } from '@muster/base';
import type { ClientId } from './client-id.ts';
import { FairQueue } from './fair-queue.ts';

/** A client's departure is a flag and not an event, so a waiter looks at it this often. */
const LOOK_MS = 500;

/** If `timeoutMs` passes or the client is `aborted` before a job can begin, `giveUp` runs instead. */
type Patience<T> = {
  readonly clock: Clock;
  readonly timeoutMs?: number | undefined;
  giveUp(): T | Promise<T>;
};

/**
 * Limits how many jobs run at a time. The owners of waiting jobs take turns, so one with many jobs delays only itself.
 * Callers must bound how many jobs wait.
 */
export class Limiter {
  readonly #waiting = new FairQueue<() => void>();
  #free: number;

  constructor(atOnce: number) {
    this.#free = atOnce;
  }

  /** `job` gets what is left of the timeout, in whole milliseconds, or `Infinity` if there is none. */
  async run<T>(
    owner: ClientId | undefined,
    job: (leftMs: number) => Promise<T>,
    patience?: Patience<T>,
  ): Promise<T> {
    const nowMs = () => patience?.clock.nowMs() ?? 0;
    const startMs = nowMs();
    const timeoutMs = patience?.timeoutMs ?? Number.POSITIVE_INFINITY;
    const left = () => (patience && owner?.aborted ? 0 : Math.ceil(timeoutMs - (nowMs() - startMs)));
    if (this.#free > 0) this.#free--;
    else if (patience === undefined) await new Promise<void>((begin) => this.#waiting.push(owner, begin));
    else if (!(await this.#turnWithin(owner, patience.clock, left))) return patience.giveUp();
    try {
      const leftMs = left();
      return await (patience && leftMs <= 0 ? patience.giveUp() : job(leftMs));
    } finally {
      const next = this.#waiting.shift();
      if (next) next();
      else this.#free++;
    }
  }

  /** Resolves with whether the waiter got its turn. */
  #turnWithin(owner: ClientId | undefined, clock: Clock, left: () => number): Promise<boolean> {
    return new Promise((resolve) => {
      let timer: Timer | undefined;
      const begin = (): void => {
        if (timer) clock.cancel(timer);
        resolve(true);
      };
      const look = (): void => {
        const leftMs = left();
        if (leftMs > 0) timer = clock.schedule(Math.min(leftMs, LOOK_MS), look);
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

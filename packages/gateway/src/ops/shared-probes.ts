import { getScheduler, type RunQueue } from '@muster/admission';
import type { Clock } from '@muster/base';
import type { Context } from 'hono';
import { clientIdIn } from '../http/request-body.ts';

/**
 * Health checks and scrapes need no login and have no rate limit, so a flood of them must cost little. Requests share the
 * probe that is under way, and are then answered from the scheduler's fair queue.
 */
export class SharedProbes {
  readonly #queue: RunQueue;
  readonly #running = new Map<string, Promise<unknown>>();

  constructor(clock: Clock) {
    this.#queue = getScheduler(clock).queues.request;
  }

  /** `name` must cover all that the result depends on, and have few possible values. */
  run<T>(name: string, probe: () => Promise<T>): Promise<T> {
    const running = this.#running.get(name) ?? probe().finally(() => this.#running.delete(name));
    this.#running.set(name, running);
    return running as Promise<T>;
  }

  /** Resolves with the result when the scheduler lets this request be answered. */
  async queued<T>(c: Context, result: Promise<T>): Promise<T> {
    const value = await result;
    await new Promise<void>((resolve) => this.#queue.enqueue(clientIdIn(c), resolve));
    return value;
  }
}

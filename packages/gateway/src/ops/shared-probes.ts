import { LoopTurns } from '@muster/admission';
import type { Clock } from '@muster/base';
import type { Context } from 'hono';
import { clientIdIn } from '../http/request-body.ts';

/**
 * Health checks and scrapes need no login and have no rate limit, so a flood of them must cost little. Requests share the
 * probe that is under way, and are then answered in turn by client.
 */
export class SharedProbes {
  readonly #turns: LoopTurns;
  readonly #running = new Map<string, Promise<unknown>>();

  constructor(clock: Clock) {
    this.#turns = new LoopTurns(clock);
  }

  /** `name` must cover all that the result depends on, and have few possible values. */
  run<T>(name: string, probe: () => Promise<T>): Promise<T> {
    const running = this.#running.get(name) ?? probe().finally(() => this.#running.delete(name));
    this.#running.set(name, running);
    return running as Promise<T>;
  }

  /** Resolves with the result when it is this request's turn to be answered. */
  async inTurn<T>(c: Context, result: Promise<T>): Promise<T> {
    const value = await result;
    await new Promise<void>((resolve) => this.#turns.later(clientIdIn(c), resolve));
    return value;
  }
}

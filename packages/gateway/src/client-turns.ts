import { OwnerQueue } from '@muster/base';
import { KvError } from '@muster/contract';
import type { Caller } from '@muster/kv';

/** Limits how many jobs run at a time. Waiting clients take turns; the limits on open requests bound their number. */
export class ClientTurns {
  readonly #waiting = new OwnerQueue<() => void>();
  #free: number;

  constructor(atOnce: number) {
    this.#free = atOnce;
  }

  /** Rejects with CANCELED, without running `job`, if the client has left by its turn. */
  async run<T>(caller: Caller | undefined, job: () => Promise<T>): Promise<T> {
    if (this.#free > 0) this.#free--;
    else await new Promise<void>((begin) => this.#waiting.push(caller, begin));
    try {
      if (caller?.over) throw new KvError('CANCELED');
      return await job();
    } finally {
      const next = this.#waiting.shift();
      if (next) next();
      else this.#free++;
    }
  }
}

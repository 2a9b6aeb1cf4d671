import { randomFillSync } from 'node:crypto';
import { Prng } from '@muster/base';

const POOL_NUMBERS = 1024;

/**
 * Draws from the system's random source. A server shows its numbers as ids of requests and leases. With a seeded
 * generator, a client could work out the next lease ids from those and take them first.
 */
export class SecurePrng extends Prng {
  readonly #pool = new Uint32Array(POOL_NUMBERS);
  #used = POOL_NUMBERS;

  constructor() {
    super(0);
  }

  override uint32(): number {
    if (this.#used === POOL_NUMBERS) {
      randomFillSync(this.#pool);
      this.#used = 0;
    }
    return this.#pool[this.#used++] as number;
  }
}

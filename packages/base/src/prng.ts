/** The minimal source of randomness that load balancing and jitter need. */
export type Chance = { /** In [0, 1). */ float(): number };

/**
 * Seeded pseudo-random numbers (sfc32): the only randomness below the adapters. Equal seeds give equal sequences.
 * A few outputs reveal all later ones, so servers use a subclass that draws from the system.
 */
export class Prng {
  #a: number;
  #b: number;
  #c: number;
  #counter = 1;

  /** @param seed any integer or text */
  constructor(seed: number | string) {
    let h = 0x811c9dc5;
    for (const char of String(seed)) h = Math.imul(h ^ (char.codePointAt(0) as number), 0x01000193) >>> 0;
    this.#a = h;
    this.#b = Math.imul(h, 0x9e3779b1) >>> 0;
    this.#c = 0x2545f491 ^ h;
    for (let i = 0; i < 12; i++) this.#next();
  }

  /** All other methods draw from this one, so a subclass can replace the source. */
  uint32(): number {
    return this.#next();
  }

  #next(): number {
    const sum = (((this.#a + this.#b) >>> 0) + this.#counter) >>> 0;
    this.#counter = (this.#counter + 1) >>> 0;
    this.#a = this.#b ^ (this.#b >>> 9);
    this.#b = (this.#c + (this.#c << 3)) >>> 0;
    this.#c = (((this.#c << 21) | (this.#c >>> 11)) + sum) >>> 0;
    return sum;
  }

  /** In [0, 1). */
  float(): number {
    return this.uint32() / 0x1_0000_0000;
  }

  /** A whole number in [low, high], both ends included. */
  int(low: number, high: number): number {
    return low + Math.floor(this.float() * (high - low + 1));
  }

  chance(probability: number): boolean {
    return this.float() < probability;
  }

  pick<T>(items: readonly T[]): T {
    return items[this.int(0, items.length - 1)] as T;
  }

  shuffle<T>(items: T[]): T[] {
    for (let i = items.length - 1; i > 0; i--) {
      const j = this.int(0, i);
      [items[i], items[j]] = [items[j] as T, items[i] as T];
    }
    return items;
  }

  /** Exponentially distributed with the given mean. */
  exponential(mean: number): number {
    return -Math.log(1 - this.float()) * mean;
  }

  /** A random unsigned 64-bit number. */
  uint64(): bigint {
    return (BigInt(this.uint32()) << 32n) | BigInt(this.uint32());
  }
}

import { networkOf } from './network.ts';

/** The last tenth of the slots is denied to an address that already holds more than half of all. */
const KEPT_SHARE = 0.1;
const LARGE_SHARE = 0.5;

/**
 * Counts the slots that clients hold, by address. A greedy client must leave the last tenth to others, while a proxy,
 * whose clients all share one address, can still use nine tenths.
 */
export class Shares {
  readonly max: number;
  readonly #byNetwork = new Map<string, number>();
  #taken = 0;

  constructor(max: number) {
    this.max = max;
  }

  /** Whether this address may take another slot. All Unix socket clients share the empty address. */
  hasRoom(address = ''): boolean {
    const own = this.#byNetwork.get(networkOf(address)) ?? 0;
    const kept = own > this.max * LARGE_SHARE ? Math.floor(this.max * KEPT_SHARE) : 0;
    return this.#taken + kept < this.max;
  }

  take(address = ''): void {
    const network = networkOf(address);
    this.#taken++;
    this.#byNetwork.set(network, (this.#byNetwork.get(network) ?? 0) + 1);
  }

  leave(address = ''): void {
    const network = networkOf(address);
    const left = (this.#byNetwork.get(network) ?? 0) - 1;
    this.#taken--;
    if (left > 0) this.#byNetwork.set(network, left);
    else this.#byNetwork.delete(network);
  }
}

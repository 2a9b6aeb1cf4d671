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
  readonly #byGroup = new Map<string, number>();
  readonly #groupOf: (address: string) => string;
  #taken = 0;

  /** To count by something other than addresses, such as names, pass a `groupOf` that keeps them apart. */
  constructor(max: number, groupOf: (address: string) => string = networkOf) {
    this.#groupOf = groupOf;
    this.max = max;
  }

  /** Whether this address may take another slot. All Unix socket clients share the empty address. */
  hasRoom(address = ''): boolean {
    const own = this.#byGroup.get(this.#groupOf(address)) ?? 0;
    const kept = own > this.max * LARGE_SHARE ? Math.floor(this.max * KEPT_SHARE) : 0;
    return this.#taken + kept < this.max;
  }

  take(address = ''): void {
    const group = this.#groupOf(address);
    this.#taken++;
    this.#byGroup.set(group, (this.#byGroup.get(group) ?? 0) + 1);
  }

  leave(address = ''): void {
    const group = this.#groupOf(address);
    const left = (this.#byGroup.get(group) ?? 0) - 1;
    this.#taken--;
    if (left > 0) this.#byGroup.set(group, left);
    else this.#byGroup.delete(group);
  }
}

import { clientAddress } from './client-id.ts';

/** This share of the slots is a reserve for clients that hold few. */
const KEPT_SHARE = 0.1;
const LARGE_SHARE = 0.5;
/** A client must leave this many times as many slots of the reserve as it holds, so it gets a quarter of what is left. */
const LEFT_FOR_EACH = 3;
/** A reserve up to this size is not divided, because one client's concurrent requests may need all of it. */
export const UNDIVIDED_RESERVE = 32;

/** Returns how many free slots a client that holds `own` of `max` must leave to others. At most it is the `reserve`. */
export function withheldFrom(own: number, max: number, reserve: number): number {
  if (own > max * LARGE_SHARE) return reserve;
  return reserve > UNDIVIDED_RESERVE ? Math.min(reserve, LEFT_FOR_EACH * own) : 0;
}

/**
 * Counts the slots that clients hold, by address. Greedy clients must leave most of the last tenth to others, while a
 * proxy, whose clients all share one address, can still use nine tenths.
 */
export class Shares {
  readonly max: number;
  readonly #byGroup = new Map<string, number>();
  readonly #groupOf: (address: string) => string;
  #taken = 0;

  /** To count by something other than addresses, such as names, pass a `groupOf` that keeps them apart. */
  constructor(max: number, groupOf: (address: string) => string = clientAddress) {
    this.#groupOf = groupOf;
    this.max = max;
  }

  /** Whether this address may take another slot. All Unix socket clients share the empty address. */
  hasRoom(address = ''): boolean {
    const own = this.#byGroup.get(this.#groupOf(address)) ?? 0;
    return this.#taken + withheldFrom(own, this.max, Math.floor(this.max * KEPT_SHARE)) < this.max;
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

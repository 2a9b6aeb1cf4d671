import type { ClientId } from './client-id.ts';
import type { Refusals } from './refusals.ts';

/** A fallback: the servers pass a limit that suits the machine's memory. */
const DEFAULT_BYTES = 512 * 1024 * 1024;
/** Streams buffer less once this fraction of the budget is used. */
const CROWDED = 0.5;
/** Eviction frees this fraction of the budget, so that the next byte does not trigger another one. */
const FREED = 1 / 16;
/** Reservations cannot be evicted, so they get only this fraction of the budget. */
const RESERVABLE = 0.5;
/** One address gets this fraction of the reservable bytes that the others leave. */
const ADDRESS_SHARE = 0.9;

/** Sums up bytes: an address over its connections, or a connection over its shares. */
class Group<K, T extends { readonly bytes: number }> {
  readonly parts = new Map<K, T>();
  bytes = 0;

  largest(): T | undefined {
    let found: T | undefined;
    for (const part of this.parts.values()) if (found === undefined || part.bytes > found.bytes) found = part;
    return found;
  }
}

type ConnectionGroup = Group<BudgetShare, BudgetShare>;
type AddressGroup = Group<unknown, ConnectionGroup>;

/**
 * Limits the bytes that a server buffers for all its clients together: their requests and unread responses. When the
 * budget is exceeded, it picks the address that holds most, then that address's largest connection, and aborts the
 * largest requests on it. A client that floods the server therefore hurts only itself.
 */
export class MemoryBudget {
  readonly #max: number;
  readonly #refusals: Refusals | undefined;
  readonly #addresses = new Group<string, AddressGroup>();
  readonly #reservations = new Map<string, number>();
  #reserved = 0;

  constructor(maxBytes = DEFAULT_BYTES, refusals?: Refusals) {
    this.#max = maxBytes;
    this.#refusals = refusals;
  }

  get used(): number {
    return this.#addresses.bytes + this.#reserved;
  }

  /** True when more than half is used. A stream with a slow client should then buffer as little as it can. */
  get crowded(): boolean {
    return this.used > this.#max * CROWDED;
  }

  /** Whether so much would crowd the budget all by itself. */
  isCrowdedBy(bytes: number): boolean {
    return bytes > this.#max * CROWDED;
  }

  /**
   * Opens the account of one request or stream. If it is evicted, its share is set to zero and `cut` is called,
   * possibly from inside `hold`. `cut` must release the buffers and tell the client.
   */
  share(clientId: ClientId, cut: () => void): BudgetShare {
    return new BudgetShare(this, clientId, cut);
  }

  /**
   * Charges memory that eviction could not free. Returns the function that releases it, or `undefined` if there is no
   * room. A lone reservation may exceed the reservable part, so that a small budget still admits a large request.
   */
  reserve(clientId: ClientId | undefined, bytes: number): (() => void) | undefined {
    const address = clientId?.address ?? '';
    const own = this.#reservations.get(address) ?? 0;
    const left = this.#max * RESERVABLE - (this.#reserved - own);
    if (own + bytes > (this.#reserved === 0 ? this.#max : left * ADDRESS_SHARE)) {
      this.#refusals?.add(
        'memory',
        'refused a large request because too many are in progress (see --max-client-bytes)',
        { from: address, bytes, limit: this.#max },
      );
      return undefined;
    }
    this.#addReserved(address, bytes);
    if (this.used > this.#max) this.#makeRoom();
    return () => this.#addReserved(address, -bytes);
  }

  #addReserved(address: string, bytes: number): void {
    const own = (this.#reservations.get(address) ?? 0) + bytes;
    if (own > 0) this.#reservations.set(address, own);
    else this.#reservations.delete(address);
    this.#reserved += bytes;
  }

  /** @internal */
  move(share: BudgetShare, bytes: number): void {
    const { address = '', connection } = share.clientId;
    const ofAddress = findGroup<AddressGroup>(this.#addresses, address);
    const ofConnection = findGroup<ConnectionGroup>(ofAddress, connection);
    const more = bytes - share.bytes;
    share.bytes = bytes;
    if (bytes > 0) ofConnection.parts.set(share, share);
    else ofConnection.parts.delete(share);
    for (const group of [ofConnection, ofAddress, this.#addresses]) group.bytes += more;
    if (ofConnection.parts.size === 0) ofAddress.parts.delete(connection);
    if (ofAddress.parts.size === 0) this.#addresses.parts.delete(address);
    if (more > 0 && this.used > this.#max) this.#makeRoom();
  }

  #makeRoom(): void {
    const enough = this.#max * (1 - FREED);
    while (this.used > enough && this.#addresses.bytes > 0) {
      const connection = this.#addresses.largest()?.largest() as ConnectionGroup;
      // Free half of this connection's bytes, then look again: another connection may be the largest by then.
      const half = connection.bytes / 2;
      const shares = [...connection.parts.values()].sort((a, b) => b.bytes - a.bytes);
      for (const share of shares) {
        if (this.used <= enough || connection.bytes < half) break;
        if (share.bytes > 0) this.#cut(share);
      }
    }
  }

  #cut(share: BudgetShare): void {
    const { bytes, clientId } = share;
    share.hold(0);
    this.#refusals?.add(
      'memory',
      'aborted a request of the client that holds most memory in partial requests and unread responses (see --max-client-bytes)',
      { from: clientId.address, bytes, limit: this.#max },
    );
    share.cut();
  }
}

function findGroup<T extends { readonly bytes: number }>(of: Group<unknown, T>, key: unknown): T {
  let group = of.parts.get(key);
  if (group === undefined) {
    group = new Group() as unknown as T;
    of.parts.set(key, group);
  }
  return group;
}

/** The part of a budget that one request or stream holds. */
export class BudgetShare {
  readonly clientId: ClientId;
  /** @internal */
  readonly cut: () => void;
  /** @internal */
  bytes = 0;
  readonly #budget: MemoryBudget;
  #isClosed = false;

  /** @internal */
  constructor(budget: MemoryBudget, clientId: ClientId, cut: () => void) {
    this.#budget = budget;
    this.clientId = clientId;
    this.cut = cut;
  }

  get crowded(): boolean {
    return this.#budget.crowded;
  }

  /** Sets the total that this share holds. Returns false if the share was evicted for it, or is closed. */
  hold(bytes: number): boolean {
    if (bytes !== this.bytes && !this.#isClosed) this.#budget.move(this, bytes);
    return this.bytes === bytes;
  }

  /** Releases the share for good. Eviction can end an owner in the middle of its work, which may then charge again. */
  close(): void {
    this.hold(0);
    this.#isClosed = true;
  }
}

import { type Instance, socketAddress } from '@muster/contract';
import type { CatalogEntry } from './listing.ts';

/** The memory of one instance in the index. */
export const INDEX_BYTES = 96;

type Entries = CatalogEntry<Instance> | Set<CatalogEntry<Instance>>;

/** Finds the instances of a namespace by the host and port of their URLs. */
export class AddressIndex {
  /** Nearly every address has one instance, which then needs no set. */
  readonly #entries = new Map<string, Entries>();

  add(entry: CatalogEntry<Instance>): void {
    const address = socketAddress(entry.value.url ?? '');
    if (address === undefined) return;
    const known = this.#entries.get(address);
    if (known instanceof Set) known.add(entry);
    else this.#entries.set(address, known ? new Set([known, entry]) : entry);
  }

  delete(entry: CatalogEntry<Instance>): void {
    const address = socketAddress(entry.value.url ?? '') ?? '';
    const known = this.#entries.get(address);
    if (known instanceof Set) known.delete(entry);
    if (!(known instanceof Set) || known.size === 0) this.#entries.delete(address);
  }

  /** Returns at most `limit` instances at an address that `socketAddress` has returned. */
  at(address: string, limit: number): CatalogEntry<Instance>[] {
    const known = this.#entries.get(address) ?? new Set();
    const found = [];
    for (const entry of known instanceof Set ? known : [known]) if (found.push(entry) === limit) break;
    return found;
  }
}

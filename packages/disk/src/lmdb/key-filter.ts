/**
 * A Bloom filter of one table's keys. Verifying that a key is absent costs seven times as much as the search for it, and
 * every new key is searched first. The filter has seen each key while it was sound, so no damage can hide one from it.
 */
import { keyAfter } from '@muster/base';
import { hashKey, type RecordReader } from './records.ts';
import type { LmdbEnvironment, StoreDatabase, StoreKey } from './schema.ts';

/** With a byte for each key, a full filter passes 3 % of the absent keys on to be verified. */
const PROBES = 3;
/** A new filter has to read all keys again. This one takes 1 MiB, and a registry of 100,000 instances does not outgrow it. */
const CAPACITY_MIN = 2 ** 20;
/** A larger table gets no filter, because all of it would have to be read from the disk. */
const CAPACITY_MAX = 2 ** 23;
/** Each absent key pays for reading this many records, until the filter has them all. So a start reads none. */
const SCANNED_AT_ONCE = 16;

export class KeyFilter {
  readonly table: number;
  /** It has room for as many keys as it has bytes. It is empty if the table is too large. */
  readonly #bits: Uint8Array;
  /** The number of keys that have set a bit. Deleted keys stay, so every filter is full at some time. */
  #count = 0;
  /** The key at which the scan of the table goes on, or `undefined` once it is complete. */
  #next: Uint8Array | undefined = new Uint8Array(0);

  /** From now on, `add` must get every key that is committed to the table. */
  constructor({ tables }: LmdbEnvironment, table: number, capacityMin = CAPACITY_MIN) {
    const { entryCount } = (tables[table] as StoreDatabase).getStats() as { readonly entryCount: number };
    const capacity = Math.max(capacityMin, 2 ** Math.ceil(Math.log2(2 * entryCount)));
    this.table = table;
    this.#bits = new Uint8Array(capacity > CAPACITY_MAX ? 0 : capacity);
  }

  /** A full filter is still right, but should be replaced. */
  get isFull(): boolean {
    return this.#count > this.#bits.length;
  }

  add(key: StoreKey): void {
    if (this.#bits.length === 0) return;
    const hash = hashKey(this.table, key);
    if (this.#has(hash)) return;

    this.#count++;
    for (let probe = 0; probe < PROBES; probe++) {
      const bit = this.#findBit(hash, probe);
      (this.#bits[bit >>> 3] as number) |= 1 << (bit & 7);
    }
  }

  /** Returns true only if the table certainly lacks the key. */
  rulesOut(key: Uint8Array): boolean {
    return this.#next === undefined && !this.#has(hashKey(this.table, key));
  }

  /** Adds a few more of the keys that the table had before this filter. `stored` reads the newest commit, and throws for damage. */
  scanSome(stored: RecordReader): void {
    if (this.#next === undefined || this.#bits.length === 0) return;
    let left = SCANNED_AT_ONCE;
    for (const [key] of stored.iterate(this.table, { from: this.#next })) {
      this.add(key);
      this.#next = keyAfter(key);
      if (--left === 0) return;
    }
    this.#next = undefined;
  }

  #has(hash: number): boolean {
    for (let probe = 0; probe < PROBES; probe++) {
      const bit = this.#findBit(hash, probe);
      if (((this.#bits[bit >>> 3] as number) & (1 << (bit & 7))) === 0) return false;
    }
    return true;
  }

  /** Double hashing, with the halves of the hash exchanged as the stride. */
  #findBit(hash: number, probe: number): number {
    const stride = (hash << 16) | (hash >>> 16) | 1;
    return (hash + probe * stride) & (8 * this.#bits.length - 1);
  }
}

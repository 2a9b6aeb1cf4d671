import { compareBytes } from '@muster/base';
import BTreeModule from 'sorted-btree';
import type { Bounds, TableRow } from '../storage/engine.ts';

// The package is CommonJS with a default export.
const BTree = BTreeModule.default;

/** An ordered map of bytes to bytes. Keys are copied, for they are often views into something large; values are not. */
export class SortedTable {
  #tree = new BTree<Uint8Array, Uint8Array>(undefined, compareBytes);
  #bytes = 0;

  /** The total size of all keys and values. */
  get bytes(): number {
    return this.#bytes;
  }

  get(key: Uint8Array): Uint8Array | undefined {
    return this.#tree.get(key);
  }

  /** Returns what the key held before. */
  set(key: Uint8Array, value: Uint8Array): Uint8Array | undefined {
    const old = this.#tree.get(key);
    this.#tree.set(key.slice(), value);
    this.#bytes += value.length + (old === undefined ? key.length : -old.length);
    return old;
  }

  /** Returns what the key held. */
  delete(key: Uint8Array): Uint8Array | undefined {
    const old = this.#tree.get(key);
    if (old === undefined) return undefined;
    this.#tree.delete(key);
    this.#bytes -= key.length + old.length;
    return old;
  }

  *iterate({ from, to, reverse }: Bounds): Generator<TableRow> {
    const entries = reverse ? this.#tree.entriesReversed(to, undefined, true) : this.#tree.entries(from);
    for (const entry of entries) {
      if (reverse && from !== undefined && compareBytes(entry[0], from) < 0) return;
      if (!reverse && to !== undefined && compareBytes(entry[0], to) >= 0) return;
      yield entry;
    }
  }

  copy(): SortedTable {
    const out = new SortedTable();
    out.#tree = this.#tree.clone();
    out.#bytes = this.#bytes;
    return out;
  }
}

/** Writes that LMDB does not have yet, in write sets: the newest takes writes, the others wait to be committed. */
import { binaryString, fromBinaryString, mark } from '@muster/base';
import type { TableRow } from '@muster/kv';
import BTreeModule from 'sorted-btree';
import { TABLE_COUNT } from './schema.ts';

// The package is CommonJS with a default export.
const BTree = BTreeModule.default;

function order(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

/** null stands for a deletion. */
export type OverlayValue = Uint8Array | null;
type Tree = InstanceType<typeof BTree<string, undefined>>;

/**
 * Keys go to a table's `Run` as long as all come in ascending order, as revisions do. Once a table has this many other changes,
 * further keys that come in ascending order go there too. A run of this length packs its short values.
 */
const RUN_FROM = 1024;
const SLAB_BYTES = 32 * 1024;
const PACKED_BYTES_MAX = 64;

/**
 * Keeps short values in a few buffers, each behind its length. As an array of its own, a value would give the garbage
 * collector 200 bytes to move, which was a fifth of the time of a long deletion.
 */
class Packed {
  readonly #slabs: Uint8Array[] = [];
  #at = SLAB_BYTES;

  /** Returns the number by which `get` finds the value. */
  add(value: Uint8Array): number {
    if (this.#at + 1 + value.length > SLAB_BYTES) {
      this.#slabs.push(new Uint8Array(SLAB_BYTES));
      this.#at = 0;
    }
    const last = this.#slabs.length - 1;
    const slab = this.#slabs[last] as Uint8Array;
    const at = this.#at;
    slab[at] = value.length;
    slab.set(value, at + 1);
    this.#at += 1 + value.length;
    return last * SLAB_BYTES + at;
  }

  get(position: number): Uint8Array {
    const slab = this.#slabs[Math.floor(position / SLAB_BYTES)] as Uint8Array;
    const at = position % SLAB_BYTES;
    return slab.subarray(at + 1, at + 1 + (slab[at] as number));
  }
}

/**
 * Changes whose keys came in ascending order, as those of a long deletion do. Unlike a map and a tree, it needs no
 * hashing, and no sorting that would be one long step for the first reader.
 */
class Run {
  readonly keys: string[] = [];
  /** `undefined` stands for a change that was undone, and a number for a value in `#packed`. */
  readonly #changes: (OverlayValue | number | undefined)[] = [];
  readonly #packed = new Packed();

  changeAt(at: number): OverlayValue | undefined {
    const change = this.#changes[at];
    return typeof change === 'number' ? this.#packed.get(change) : change;
  }

  setAt(at: number, change: OverlayValue | undefined): void {
    const isPacked = change && change.length <= PACKED_BYTES_MAX && this.keys.length >= RUN_FROM;
    this.#changes[at] = isPacked ? this.#packed.add(change) : change;
  }

  /** Returns the index of the key, or -1. */
  indexOf(key: string): number {
    const at = this.firstFrom(key);
    return at < this.keys.length && this.keys[at] === key ? at : -1;
  }

  /** Returns the index of the first key that is not below `key`, or the length if there is none. */
  firstFrom(key: string): number {
    const { keys } = this;
    let low = 0;
    let high = keys.length;
    if (high === 0 || key > (keys[high - 1] as string)) return high;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((keys[middle] as string) < key) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  *between(from: string, to: string | undefined, reverse: boolean): Generator<string, undefined> {
    const first = this.firstFrom(from);
    const end = to === undefined ? this.keys.length : this.firstFrom(to);
    for (let i = first; i < end; i++) {
      const at = reverse ? first + end - 1 - i : i;
      if (this.#changes[at] !== undefined) yield this.keys[at] as string;
    }
  }
}

/** The changes to one table, by binary key. Sorted only as far as someone iterates. */
class TableWrites {
  /** A key is either here or in `#run`. */
  readonly #changes = new Map<string, OverlayValue>();
  readonly #run = new Run();
  #unsorted: string[] = [];
  /** The highest key that `#changes` has had. */
  #highest = '';
  #sorted: Tree | undefined;

  /** Returns `undefined` if the key has no change. */
  get(key: string): OverlayValue | undefined {
    const at = this.#run.indexOf(key);
    if (at >= 0) return this.#run.changeAt(at);
    return key > this.#highest ? undefined : this.#changes.get(key);
  }

  set(key: string, change: OverlayValue): void {
    const run = this.#run;
    const at = run.firstFrom(key);
    const before = this.#changes.size;
    if (at === run.keys.length) {
      if ((before === 0 || before >= RUN_FROM) && key > this.#highest) {
        run.keys.push(key);
        run.setAt(at, change);
        return;
      }
    } else if (run.keys[at] === key) {
      run.setAt(at, change);
      return;
    }
    this.#changes.set(key, change);
    if (this.#changes.size === before) return;
    this.#unsorted.push(key);
    if (key > this.#highest) this.#highest = key;
  }

  /** Undoes a `set`. `undefined` means that the key had no change before. */
  restore(key: string, before: OverlayValue | undefined): void {
    const at = this.#run.indexOf(key);
    if (at >= 0) this.#run.setAt(at, before);
    else if (before === undefined) this.#changes.delete(key);
    else this.#changes.set(key, before);
  }

  /** Yields every change, in no particular order. */
  *entries(): Generator<readonly [string, OverlayValue]> {
    yield* this.#changes;
    const { keys } = this.#run;
    for (let at = 0; at < keys.length; at++) {
      const change = this.#run.changeAt(at);
      if (change !== undefined) yield [keys[at] as string, change];
    }
  }

  /** Yields the keys in [from, to), ascending or descending. It is lazy, so the caller must not write meanwhile. */
  keys(from: string, to: string | undefined, reverse: boolean): Generator<string, undefined> {
    const hashed = this.#hashedKeys(from, to, reverse);
    if (this.#run.keys.length === 0) return hashed;
    const ascended = this.#run.between(from, to, reverse);
    return this.#changes.size === 0 ? ascended : interleaved(hashed, ascended, reverse);
  }

  *#hashedKeys(from: string, to: string | undefined, reverse: boolean): Generator<string, undefined> {
    // A long deletion continues reading after the keys that it has written, which needs no sorting.
    if (from > this.#highest) return;
    if (reverse) {
      for (const [key] of this.#tree().entriesReversed(to, undefined, true)) {
        if (key < from) return;
        if (this.#changes.has(key)) yield key;
      }
      return;
    }
    for (const key of this.#tree().keys(from)) {
      if (to !== undefined && key >= to) return;
      if (this.#changes.has(key)) yield key;
    }
  }

  #tree(): Tree {
    this.#sorted ??= new BTree<string, undefined>(undefined, order);
    for (const key of this.#unsorted) this.#sorted.set(key, undefined);
    this.#unsorted = [];
    return this.#sorted;
  }
}

/** Merges two ordered sequences that have no key in common. */
function* interleaved(
  some: Iterable<string>,
  others: Generator<string, undefined>,
  reverse: boolean,
): Generator<string, undefined> {
  let other = others.next().value;
  for (const key of some) {
    for (; other !== undefined && (reverse ? other > key : other < key); other = others.next().value)
      yield other;
    yield key;
  }
  for (; other !== undefined; other = others.next().value) yield other;
}

type OpenChange = {
  readonly number: number;
  readonly key: string;
  readonly before: OverlayValue | undefined;
  readonly bytes: number;
};

/** The changes for one LMDB transaction: sealed units, plus the open unit until it is sealed or split off. */
export class WriteSet {
  readonly #tables: (TableWrites | undefined)[] = new Array(TABLE_COUNT).fill(undefined);
  /** An undo log of the open unit, for `splitOpen`. It is kept only if the write set also holds sealed units. */
  #open: OpenChange[] = [];
  #hasOpen = false;
  /** The size of all keys and values written, including overwritten ones. */
  bytes = 0;
  changes = 0;
  /** The applied index of the newest sealed unit in this write set, if there is one. */
  appliedIndex: number | undefined;
  /** The sequence number of that unit. */
  lastUnit = 0;

  table(number: number): TableWrites | undefined {
    return this.#tables[number];
  }

  get hasOpen(): boolean {
    return this.#hasOpen;
  }

  set(number: number, key: string, change: OverlayValue): void {
    let table = this.#tables[number];
    if (!table) {
      table = new TableWrites();
      this.#tables[number] = table;
    }
    const bytes = key.length + (change === null ? 0 : change.length);
    this.#hasOpen = true;
    if (this.appliedIndex !== undefined) this.#open.push({ number, key, before: table.get(key), bytes });
    table.set(key, change);
    this.bytes += bytes;
    this.changes++;
  }

  /** Ends the open unit. */
  seal(appliedIndex: number, unit: number): void {
    this.appliedIndex = appliedIndex;
    this.lastUnit = unit;
    this.#open = [];
    this.#hasOpen = false;
  }

  /** Takes the open unit out of a write set that holds others, as a write set of its own. */
  splitOpen(): WriteSet {
    if (this.#open.length > 0) mark('disk: open-unit-split-off-a-write-set');
    const open = new WriteSet();
    for (const { number, key } of this.#open) {
      open.set(number, key, this.#tables[number]?.get(key) as OverlayValue);
    }
    for (const { number, key, before, bytes } of this.#open.reverse()) {
      this.#tables[number]?.restore(key, before);
      this.bytes -= bytes;
      this.changes--;
    }
    this.#open = [];
    this.#hasOpen = false;
    return open;
  }
}

/** Yields the entries of `below` with a write set's changes applied. */
export function* mergeChanges(
  below: Iterable<TableRow>,
  table: TableWrites,
  keys: Generator<string, undefined>,
  reverse: boolean,
): Generator<TableRow> {
  const direction = reverse ? -1 : 1;
  let next = keys.next().value;
  for (const entry of below) {
    let position = 1;
    for (; next !== undefined; next = keys.next().value) {
      position = direction * compareText(next, entry[0]);
      if (position >= 0) break;
      const change = table.get(next);
      if (change) yield [fromBinaryString(next), change];
    }
    if (next === undefined || position > 0) {
      yield entry;
      continue;
    }
    const change = table.get(next);
    next = keys.next().value;
    if (change) yield [entry[0], change];
  }
  for (; next !== undefined; next = keys.next().value) {
    const change = table.get(next);
    if (change) yield [fromBinaryString(next), change];
  }
}

/** Compares a binary key with the bytes of another. Making text of each stored key would slow down a scan. */
function compareText(text: string, bytes: Uint8Array): number {
  const length = Math.min(text.length, bytes.length);
  for (let i = 0; i < length; i++) {
    const difference = text.charCodeAt(i) - (bytes[i] as number);
    if (difference !== 0) return difference;
  }
  return text.length - bytes.length;
}

const latin1Slice = Buffer.prototype.latin1Slice;

export function keyText(key: Uint8Array): string {
  // V8 keeps arrays of up to 64 bytes on its heap. A native call would first move them to memory of their own.
  return key.length <= 64 ? binaryString(key) : latin1Slice.call(key, 0, key.length);
}

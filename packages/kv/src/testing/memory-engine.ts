import { assert } from '@muster/base';
import type { Bounds, Engine, EngineView, Table, TableRow } from '../storage/engine.ts';
import { TABLES } from '../storage/engine.ts';
import { SortedTable } from './sorted-table.ts';

type MemoryEngineOptions = {
  /**
   * When a sealed unit becomes durable: `onCommit` (the default) at once, `onFlush` when `flush` asks for it, so that
   * `crashCopy` can lose sealed units as a real disk may.
   */
  readonly durable?: 'onCommit' | 'onFlush';
  /** Schedules the callback of `flush`. The default is a microtask; simulations pass their clock's `defer`. */
  readonly defer?: (run: () => void) => void;
};

type Undo = { readonly table: Table; readonly key: Uint8Array; readonly before: Uint8Array | undefined };
type Unit = { readonly appliedIndex: number; readonly undo: readonly Undo[]; readonly bytes: number };

/** The in-memory reference `Engine` for tests and simulation. It keeps an undo log of what is not durable. */
export class MemoryEngine implements Engine {
  readonly #options: MemoryEngineOptions;
  #tables = new Map<Table, SortedTable>(TABLES.map((table) => [table, new SortedTable()]));
  #open: Undo[] = [];
  #openBytes = 0;
  /** The open unit's writes while `suspendUnit` hides them. */
  #suspended:
    | { readonly table: Table; readonly key: Uint8Array; readonly after: Uint8Array | undefined }[]
    | undefined;
  #sealed: Unit[] = [];
  #sealedBytes = 0;
  #flushedIndex = 0;

  constructor(options: MemoryEngineOptions = {}) {
    this.#options = options;
  }

  get flushedIndex(): number {
    return this.#flushedIndex;
  }

  get pendingBytes(): number {
    return this.#sealedBytes;
  }

  get(table: Table, key: Uint8Array): Uint8Array | undefined {
    return this.#table(table).get(key);
  }

  iterate(table: Table, bounds: Bounds = {}): Iterable<TableRow> {
    return this.#table(table).iterate(bounds);
  }

  put(table: Table, key: Uint8Array, value: Uint8Array): void {
    assert(this.#suspended === undefined, 'a write while the open unit is suspended');
    this.#set(table, key, value);
  }

  #set(table: Table, key: Uint8Array, value: Uint8Array): void {
    this.#open.push({ table, key, before: this.#table(table).set(key, value) });
    this.#openBytes += key.length + value.length;
  }

  delete(table: Table, key: Uint8Array): void {
    assert(this.#suspended === undefined, 'a deletion while the open unit is suspended');
    const before = this.#table(table).delete(key);
    if (before === undefined) return;
    this.#open.push({ table, key, before });
    this.#openBytes += key.length;
  }

  suspendUnit(): void {
    assert(this.#suspended === undefined, 'the open unit is suspended twice');
    const suspended = this.#open.map(({ table, key }) => ({ table, key, after: this.get(table, key) }));
    this.#revert(this.#open);
    this.#open = [];
    this.#openBytes = 0;
    this.#suspended = suspended;
  }

  resumeUnit(): void {
    const suspended = this.#suspended;
    assert(suspended !== undefined, 'no unit is suspended');
    this.#suspended = undefined;
    for (const { table, key, after } of suspended) {
      if (after === undefined) this.delete(table, key);
      else this.#set(table, key, after);
    }
  }

  commit(appliedIndex: number): void {
    assert(this.#suspended === undefined, 'a commit while the open unit is suspended');
    assert(
      appliedIndex >= this.lastAppliedIndex,
      () => `commit of index ${appliedIndex} after ${this.lastAppliedIndex}`,
    );
    this.#sealed.push({ appliedIndex, undo: this.#open, bytes: this.#openBytes });
    this.#sealedBytes += this.#openBytes;
    this.#open = [];
    this.#openBytes = 0;
    if (this.#options.durable !== 'onFlush') this.#makeDurable();
  }

  flush(done: (error?: Error) => void): void {
    this.#makeDurable();
    (this.#options.defer ?? queueMicrotask)(() => done());
  }

  /** The view is a full copy. */
  view(done: (error: Error | undefined, view: EngineView | undefined) => void): void {
    this.flush(() => {
      const copy = this.crashCopy();
      done(undefined, {
        appliedIndex: copy.flushedIndex,
        get: (table, key) => copy.get(table, key),
        iterate: (table, bounds) => copy.iterate(table, bounds),
        close: () => {},
      });
    });
  }

  size(): { readonly total: number; readonly inUse: number } {
    let bytes = 0;
    for (const table of this.#tables.values()) bytes += table.bytes;
    return { total: bytes, inUse: bytes };
  }

  /** The applied index of the newest sealed unit, durable or not; 0 when none. */
  get lastAppliedIndex(): number {
    return this.#sealed.at(-1)?.appliedIndex ?? this.#flushedIndex;
  }

  /** Returns the state after a crash: without the open unit and the newest `loseSealed` non-durable units. */
  crashCopy(loseSealed = 0): MemoryEngine {
    const copy = new MemoryEngine(this.#options);
    copy.#tables = new Map([...this.#tables].map(([name, table]) => [name, table.copy()]));
    const kept = Math.max(0, this.#sealed.length - loseSealed);
    copy.#revert(this.#open);
    for (const unit of this.#sealed.slice(kept).reverse()) copy.#revert(unit.undo);
    copy.#flushedIndex = this.#sealed[kept - 1]?.appliedIndex ?? this.#flushedIndex;
    return copy;
  }

  /** Replaces the whole state, durably, as the installation of a snapshot does. `source` is not changed. */
  replaceBy(source: MemoryEngine): void {
    const copy = source.crashCopy();
    this.#tables = copy.#tables;
    this.#flushedIndex = copy.#flushedIndex;
    this.#open = [];
    this.#suspended = undefined;
    this.#sealed = [];
    this.#openBytes = 0;
    this.#sealedBytes = 0;
  }

  #makeDurable(): void {
    this.#flushedIndex = this.lastAppliedIndex;
    this.#sealed = [];
    this.#sealedBytes = 0;
  }

  #revert(undo: readonly Undo[]): void {
    for (const { table, key, before } of [...undo].reverse()) {
      if (before === undefined) this.#table(table).delete(key);
      else this.#table(table).set(key, before);
    }
  }

  #table(name: Table): SortedTable {
    return this.#tables.get(name) as SortedTable;
  }
}

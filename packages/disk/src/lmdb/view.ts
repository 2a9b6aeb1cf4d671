import { mark } from '@muster/base';
import type { Bounds, EngineView, Table, TableRow } from '@muster/kv';
import { getLong, isLong, iterateWithLong, type StoreReader } from './long-keys.ts';
import { type ReadTransaction, RecordReader } from './records.ts';
import { type LmdbEnvironment, tableNumber } from './schema.ts';

/** The state as of one commit to LMDB. While the view is open, freed pages are not reused. */
export class LmdbView implements EngineView {
  readonly appliedIndex: number;
  readonly environment: LmdbEnvironment;
  readonly #transaction: ReadTransaction;
  readonly #onClose: () => void;
  readonly #records: RecordReader;
  readonly #reader: StoreReader;
  #closed = false;

  constructor(options: {
    readonly environment: LmdbEnvironment;
    readonly transaction: ReadTransaction;
    readonly appliedIndex: number;
    readonly onClose: () => void;
  }) {
    this.environment = options.environment;
    this.appliedIndex = options.appliedIndex;
    this.#transaction = options.transaction;
    this.#onClose = options.onClose;
    this.#records = new RecordReader(options.environment, options.transaction);
    this.#reader = {
      get: (table, key) => {
        this.#checkOpen();
        return this.#records.get(table, key);
      },
      iterate: (table, bounds = {}) => this.#iterate(table, bounds),
    };
  }

  get(table: Table, key: Uint8Array): Uint8Array | undefined {
    const number = tableNumber(table);
    return isLong(key) ? getLong(this.#reader, number, key) : this.#reader.get(number, key);
  }

  iterate(table: Table, bounds: Bounds = {}): Iterable<TableRow> {
    return iterateWithLong(this.#reader, tableNumber(table), bounds);
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#transaction.done();
    this.#onClose();
  }

  *#iterate(table: number, bounds: Bounds): Generator<TableRow> {
    const iterator = this.#records.iterate(table, bounds);
    try {
      for (;;) {
        // After `close` the memory may be unmapped.
        this.#checkOpen();
        const step = iterator.next();
        if (step.done) return;
        yield step.value;
      }
    } finally {
      if (!this.#closed) iterator.return(undefined);
    }
  }

  #checkOpen(): void {
    if (!this.#closed) return;
    mark('disk: closed-while-it-was-read');
    throw new Error('the storage was closed while it was being read');
  }
}

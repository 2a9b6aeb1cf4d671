/**
 * The only way into and out of LMDB's tables. Each record has a checksum of its table, key and value, which every read
 * verifies. A changed key can also hide a record from a search, so a read that finds nothing at a key verifies the records
 * on both sides of it.
 */
import { crc32 } from 'node:zlib';
import { compareBytes, crc32c, mark, utf8 } from '@muster/base';
import type { Bounds, TableRow } from '@muster/kv';
import { DataDamaged, isDamage } from './damage.ts';
import {
  decodeNumber,
  encodeNumber,
  type LmdbEnvironment,
  STORE_TABLES,
  type StoreDatabase,
  type StoreKey,
  SYSTEM,
} from './schema.ts';
import type { StoredValue } from './value-codec.ts';

/** The result of `useReadTransaction`: a fixed view of LMDB that lasts until `done`. */
export type ReadTransaction = { readonly done: () => void };

/** From this size on, zlib's CRC-32 repays the native call. Stored checksums depend on it. */
const NATIVE_FROM_BYTES = 128;
/** The key's text is part of the file's format. */
export const APPLIED_INDEX_KEY: Uint8Array = utf8('flushedTag');

/** Holds a key that is given as text while its checksum is computed. It is larger than any key of LMDB. */
const keyBuffer = Buffer.alloc(2048);

/** The part of a record's checksum that covers its table and key. It is the same for a key's text and its bytes. */
export function hashKey(table: number, key: StoreKey): number {
  return typeof key === 'string'
    ? crc32c(keyBuffer, table, 0, keyBuffer.write(key, 'latin1'))
    : crc32c(key, table);
}

function computeChecksum(table: number, key: StoreKey, value: Uint8Array): number {
  const ofKey = hashKey(table, key);
  return value.length < NATIVE_FROM_BYTES ? crc32c(value, ofKey) : crc32(value, ofKey);
}

/** Adds a record to the transaction that is being written. */
export function putRecord(
  { tables }: LmdbEnvironment,
  table: number,
  key: StoreKey,
  bytes: Uint8Array,
): void {
  (tables[table] as StoreDatabase).put(key, { bytes, checksum: computeChecksum(table, key, bytes) });
}

export function putAppliedIndex(environment: LmdbEnvironment, appliedIndex: number): void {
  putRecord(environment, SYSTEM, APPLIED_INDEX_KEY, encodeNumber(appliedIndex));
}

/** Reads the newest commit, or the one that `transaction` shows. Damage goes to `onDamage`, and is then thrown. */
export class RecordReader {
  readonly #environment: LmdbEnvironment;
  readonly #at: { readonly transaction: never } | undefined;

  constructor(environment: LmdbEnvironment, transaction?: ReadTransaction) {
    this.#environment = environment;
    this.#at = transaction && { transaction: transaction as never };
  }

  /** The applied index of the newest unit in the file. */
  readAppliedIndex(): number {
    const appliedIndex = this.#find(SYSTEM, APPLIED_INDEX_KEY);
    if (appliedIndex === undefined) throw this.#report('its applied index is missing');
    return decodeNumber(appliedIndex);
  }

  get(table: number, key: Uint8Array): Uint8Array | undefined {
    const value = this.#find(table, key);
    if (value !== undefined) return value;
    this.#checkOrder(
      table,
      !this.#findsByCursor(table, key, false) && !this.#findsByCursor(table, key, true),
    );
    return undefined;
  }

  /** In key order; see `EngineReader.iterate`. */
  *iterate(table: number, { from, to, reverse = false }: Bounds = {}): Generator<TableRow> {
    if (to?.length === 0) return;
    // To LMDB an empty key means the table's start in one direction, and its end in the other.
    const start = reverse ? to : from?.length ? from : undefined;
    const hasStart = start !== undefined && this.#findsByCursor(table, start, !reverse);
    let previous = start;
    try {
      // LMDB is not told where to end, because it would end at a changed key without showing it.
      for (const row of this.#openCursor(table, start, reverse)) {
        const key = row.key as Uint8Array;
        const value = this.#verify(table, key, row.value);
        const step = previous ? measureStep(previous, key, reverse) : 1;
        this.#checkOrder(table, previous === start && hasStart ? step === 0 : step > 0);
        previous = key;
        const isBelow = reverse && from !== undefined && compareBytes(key, from) < 0;
        const isAbove = to !== undefined && compareBytes(key, to) >= 0;
        if (reverse ? isBelow : isAbove) return;
        if (!isAbove) yield [key, value];
      }
      this.#checkEnd(table, previous, reverse);
    } catch (error) {
      throw this.#translate(error);
    }
  }

  #find(table: number, key: Uint8Array): Uint8Array | undefined {
    try {
      const stored = this.#database(table).get(key, this.#at);
      return stored && this.#verify(table, key, stored);
    } catch (error) {
      throw this.#translate(error);
    }
  }

  /** Whether a search in one direction ends at `key`. If not, it must end at a sound record on that side, or at none. */
  #findsByCursor(table: number, key: Uint8Array, reverse: boolean): boolean {
    try {
      for (const row of this.#openCursor(table, key, reverse)) {
        this.#verify(table, row.key as Uint8Array, row.value);
        const step = measureStep(key, row.key as Uint8Array, reverse);
        this.#checkOrder(table, step >= 0);
        return step === 0;
      }
      this.#checkEnd(table, key, reverse);
      return false;
    } catch (error) {
      throw this.#translate(error);
    }
  }

  /** The rows from `start`, which is included, to the end of the table. */
  #openCursor(table: number, start: Uint8Array | undefined, reverse: boolean) {
    const transaction = this.#at?.transaction;
    return this.#database(table).getRange({ start, end: undefined, reverse, transaction } as never);
  }

  /** Verifies that nothing follows `last`. lmdb also ends a cursor at a key whose length has become 0, but counts that key. */
  #checkEnd(table: number, last: Uint8Array | undefined, reverse: boolean): void {
    const transaction = this.#at?.transaction;
    const rest = { start: last, exclusiveStart: true, end: undefined, reverse, transaction };
    this.#checkOrder(table, this.#database(table).getCount(rest as never) === 0);
  }

  #database(table: number): StoreDatabase {
    return this.#environment.tables[table] as StoreDatabase;
  }

  #verify(table: number, key: Uint8Array, { bytes, checksum }: StoredValue): Uint8Array {
    if (checksum === computeChecksum(table, key, bytes)) return bytes;
    throw this.#report(`a record of the table ${STORE_TABLES[table]} does not match its checksum`);
  }

  #checkOrder(table: number, isInOrder: boolean): void {
    if (!isInOrder) throw this.#report(`the keys of the table ${STORE_TABLES[table]} are out of order`);
  }

  #translate(error: unknown): unknown {
    // A cursor that outlives its file fails with one of the same codes.
    const isOpen = (this.#environment.root as { readonly status?: string }).status === 'open';
    return isOpen && isDamage(error) ? this.#report(error.message) : error;
  }

  #report(reason: string): DataDamaged {
    mark('disk: data-damaged');
    const error = new DataDamaged(`${this.#environment.path} is damaged (${reason})`);
    this.#environment.onDamage?.(error);
    return error;
  }
}

/** Positive if a cursor that moves in this direction comes to `next` after `key`, and 0 if the two are equal. */
function measureStep(key: Uint8Array, next: Uint8Array, reverse: boolean): number {
  return reverse ? compareBytes(key, next) : compareBytes(next, key);
}

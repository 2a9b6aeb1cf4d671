/** Copies a data file of the format versions 1 and 2, whose records have no checksums, into one of the current format. */
import { statfsSync } from 'node:fs';
import { DataDamaged } from './damage.ts';
import { putRecord, TAG_KEY } from './records.ts';
import { checkRoom, type Environment, NUMBER_BYTES, SYSTEM } from './schema.ts';

/** One transaction takes this much, which bounds the memory of a migration. */
const BATCH_BYTES = 8 * 1024 * 1024;
/** Roughly what a record takes in memory besides its key and value. */
const RECORD_OVERHEAD_BYTES = 256;
/** A value that is a little larger than half a page takes a whole one. */
const ROOM_FACTOR = 2;

type Batch = { readonly records: { table: number; key: Uint8Array; value: Uint8Array }[]; bytes: number };

export function copyWithChecksums(old: Environment, target: Environment): void {
  let batch: Batch = { records: [], bytes: 0 };
  for (const record of readOldRecords(old)) {
    batch.records.push(record);
    batch.bytes += record.key.length + record.value.length + RECORD_OVERHEAD_BYTES;
    if (batch.bytes < BATCH_BYTES) continue;
    writeBatch(target, batch);
    batch = { records: [], bytes: 0 };
  }
  writeBatch(target, batch);
}

function* readOldRecords({ tables, path }: Environment): Generator<Batch['records'][number]> {
  for (const [table, database] of tables.entries()) {
    if (table === SYSTEM) {
      const tag = database.getBinary(TAG_KEY);
      // One changed bit turns version 3 into 2. The tag's checksum then gives the file away.
      if (tag && tag.length !== NUMBER_BYTES)
        throw new DataDamaged(`${path} is damaged (its format version does not fit its records)`);
      if (tag) yield { table, key: TAG_KEY, value: tag };
      continue;
    }
    for (const key of database.getKeys({ start: Uint8Array.of(0) }) as Iterable<Uint8Array>) {
      const value = database.getBinary(key);
      if (!value) throw new DataDamaged(`${path} is damaged (its keys are out of order)`);
      yield { table, key, value };
    }
  }
}

function writeBatch(target: Environment, { records, bytes }: Batch): void {
  checkRoom(statfsSync(target.path), ROOM_FACTOR * bytes);
  target.root.transactionSync(() => {
    for (const { table, key, value } of records) putRecord(target, table, key, value);
  });
}

/** Copies a data file of the format versions 1 and 2, whose records have no checksums, into one of the current format. */
import { statfsSync } from 'node:fs';
import { DataDamaged } from './damage.ts';
import { APPLIED_INDEX_KEY, putRecord } from './records.ts';
import { checkRoom, fileBytes, type LmdbEnvironment, NUMBER_BYTES, SYSTEM } from './schema.ts';

/** A transaction ends at this size, which bounds the memory of a migration. */
const BATCH_BYTES = 4 * 1024 * 1024;
/** What a record takes on its page besides its key and value. */
const RECORD_OVERHEAD_BYTES = 16;
/** A value that is a little larger than half a page takes a whole one, and a batch's last record may be large. */
const ROOM_FACTOR = 4;

type OldRecord = { readonly table: number; readonly key: Uint8Array; readonly value: Uint8Array };

export function copyWithChecksums(old: LmdbEnvironment, target: LmdbEnvironment): void {
  const roomBytes = ROOM_FACTOR * Math.min(BATCH_BYTES, fileBytes(old.path));
  const records = readOldRecords(old);
  try {
    for (let hasMore = true; hasMore;) {
      checkRoom(statfsSync(target.path), roomBytes);
      hasMore = target.root.transactionSync(() => putBatch(target, records));
    }
  } finally {
    records.return(undefined);
  }
}

/** Returns whether records may be left. */
function putBatch(target: LmdbEnvironment, records: Iterator<OldRecord>): boolean {
  for (let bytes = 0; bytes < BATCH_BYTES;) {
    const next = records.next();
    if (next.done) return false;
    const { table, key, value } = next.value;
    putRecord(target, table, key, value);
    bytes += key.length + value.length + RECORD_OVERHEAD_BYTES;
  }
  return true;
}

function* readOldRecords({ tables, path }: LmdbEnvironment): Generator<OldRecord> {
  for (const [table, database] of tables.entries()) {
    if (table === SYSTEM) {
      const appliedIndex = database.getBinary(APPLIED_INDEX_KEY);
      // One changed bit turns version 3 into 2. The applied index's checksum then gives the file away.
      if (appliedIndex && appliedIndex.length !== NUMBER_BYTES)
        throw new DataDamaged(`${path} is damaged (its format version does not fit its records)`);
      if (appliedIndex) yield { table, key: APPLIED_INDEX_KEY, value: appliedIndex };
      continue;
    }
    for (const key of database.getKeys({ start: Uint8Array.of(0) }) as Iterable<Uint8Array>) {
      const value = database.getBinary(key);
      if (!value) throw new DataDamaged(`${path} is damaged (its keys are out of order)`);
      yield { table, key, value };
    }
  }
}

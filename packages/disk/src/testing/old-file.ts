import { asBinary } from 'lmdb';
import { DATA_FILE } from '../lmdb/engine.ts';
import { encodeNumber, openEnvironment, type STORE_TABLES, SYSTEM, tableNumber } from '../lmdb/schema.ts';

export type OldRecord = readonly [table: (typeof STORE_TABLES)[number], key: Uint8Array, value: Uint8Array];

/** Writes a data file of a format version whose records have no checksums. */
export async function writeOldFile(
  directory: string,
  version: 1 | 2,
  records: Iterable<OldRecord>,
): Promise<void> {
  const { root, tables } = openEnvironment(`${directory}/${DATA_FILE}`);
  root.transactionSync(() => {
    tables[SYSTEM]?.putSync('format', asBinary(encodeNumber(version)) as never);
    for (const [table, key, value] of records)
      tables[tableNumber(table)]?.putSync(key, asBinary(value) as never);
  });
  await root.close();
}

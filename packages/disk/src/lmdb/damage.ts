/** The data file does not hold what was written to it. The message says what is wrong, and what an operator can do. */
export class DataDamaged extends Error {
  override readonly name = 'DataDamaged';

  constructor(what: string) {
    super(
      `${what}. If it is a copy, copy it again. Otherwise check the disk, then remove this member and add it again ` +
        'with an empty data directory, or restore a backup if no other member has the data',
    );
  }
}

/** LMDB's MDB_PAGE_NOTFOUND, MDB_CORRUPTED, MDB_VERSION_MISMATCH, MDB_INVALID, MDB_BAD_TXN and MDB_PROBLEM. */
const DAMAGE_CODES: readonly unknown[] = [-30797, -30796, -30794, -30793, -30782, -30779];

/** Whether LMDB says with this error that it cannot make sense of its file. */
export function isDamage(error: unknown): error is Error {
  return DAMAGE_CODES.includes((error as { readonly code?: unknown }).code);
}

/** Commits a write set of changes to LMDB, together with its applied index. */
import { mark } from '@muster/base';
import type { KeyFilter } from './key-filter.ts';
import type { WriteSet } from './overlay.ts';
import { putAppliedIndex, putRecord } from './records.ts';
import { ensureRoom, type LmdbEnvironment } from './schema.ts';

/** A write set this large contains one huge unit and is written in slices: 600,000 changes take a second. */
export const SLICED_CHANGES_MIN = 10_000;
const SLICE_CHANGES = 1000;

/** Writes a write set as one LMDB transaction, and adds its keys to `filter`. Resolves when it is on disk. */
export async function commitWriteSet(
  environment: LmdbEnvironment,
  writeSet: WriteSet,
  filter: KeyFilter,
): Promise<void> {
  // LMDB copies on write, so allow a leaf and a branch page for each change.
  await ensureRoom(environment.path, 2 * writeSet.bytes, 2 * writeSet.changes);
  const steps = putWriteSet(environment, writeSet, filter);
  if (writeSet.changes >= SLICED_CHANGES_MIN) await inLongTransaction(environment, steps);
  else await inTransaction(environment, () => [...steps]);
}

function* putWriteSet(
  environment: LmdbEnvironment,
  writeSet: WriteSet,
  filter: KeyFilter,
): Generator<undefined> {
  let puts = 0;
  for (const [number, database] of environment.tables.entries()) {
    const table = writeSet.table(number);
    if (!table) continue;
    for (const [key, change] of table.entries()) {
      if (change === null) database.remove(key);
      else putRecord(environment, number, key, change);
      if (change !== null && number === filter.table) filter.add(key);
      if (++puts % SLICE_CHANGES === 0) yield;
    }
  }
  putAppliedIndex(environment, writeSet.appliedIndex as number);
}

/**
 * Like `inTransaction`, but yields to the event loop between steps. It uses a child transaction, which lmdb aborts if a
 * step throws.
 */
async function inLongTransaction({ root }: LmdbEnvironment, steps: Iterator<undefined>): Promise<void> {
  mark('disk: write-set-written-in-slices');
  const { env } = root as unknown as { readonly env: { writeTxn: unknown } };
  await settled(
    root.childTransaction(async () => {
      const transaction = env.writeTxn;
      while (!steps.next().done) {
        // Hide the write transaction while others run: reads must not use it (see `#stored` in store.ts).
        env.writeTxn = null;
        await new Promise(setImmediate);
        env.writeTxn = transaction;
      }
    }),
  );
}

/** Resolves when what `write` puts is on disk. */
export function inTransaction({ root }: LmdbEnvironment, write: () => void): Promise<void> {
  return settled(root.batch(write));
}

async function settled(commit: PromiseLike<unknown>): Promise<void> {
  try {
    await commit;
  } catch (error) {
    // lmdb reports the cause by rejecting a second promise.
    await (error as { readonly commitError?: Promise<never> }).commitError;
    throw error;
  }
}

/** The layout of the LMDB file, and how it is opened. */
import { mkdirSync, type StatsFs, statfsSync, statSync } from 'node:fs';
import { statfs } from 'node:fs/promises';
import { assert, binaryString } from '@muster/base';
import type { Table } from '@muster/kv';
import { TABLES } from '@muster/kv/storage';
import { asBinary, type Database, open, type RootDatabase } from 'lmdb';
import { DataDamaged, isDamage } from './damage.ts';
import { isTruncated } from './truncation-check.ts';
import { copyBytes, type StoredValue, ValueCodec } from './value-codec.ts';

/** The engine's tables and two internal ones: `overflow` for long keys (see long-keys.ts), `system` for the applied index. */
export const STORE_TABLES = [...TABLES, 'overflow', 'system'] as const;
type StoreTable = (typeof STORE_TABLES)[number];
export const TABLE_COUNT: number = STORE_TABLES.length;

/** Version 2 added links to the markers of long keys, and version 3 a checksum to each record (see migration.ts). */
export const FORMAT_VERSION = 3;
/** This record alone has no checksum, so that every release can read it. */
const FORMAT_KEY = 'format';
export const NUMBER_BYTES = 8;
/** The maximum file size. It reserves address space, not memory or disk, so that the map never has to move. */
const MAP_BYTES_DEFAULT: number = 1024 ** 4;
export const LOCK_SUFFIX = '-lock';
const PAGE_BYTES = 4096;

/** Keys go to LMDB as binary strings or bytes. */
export type StoreKey = string | Uint8Array;
export type StoreDatabase = Database<StoredValue, StoreKey>;

export type FileOptions = {
  /** How large the data file may grow, in bytes; it reserves address space only. */
  readonly mapBytes?: number | undefined;
  /** Called when a read finds damage, before that read throws. */
  readonly onDamage?: ((error: DataDamaged) => void) | undefined;
};

export type LmdbEnvironment = Pick<FileOptions, 'onDamage'> & {
  readonly root: RootDatabase<StoredValue, StoreKey>;
  /** Indexed like `STORE_TABLES`. */
  readonly tables: readonly StoreDatabase[];
  readonly path: string;
  /** The format version. A file of an earlier one can only be migrated. */
  readonly version: number;
};

const numbers = new Map<string, number>(STORE_TABLES.map((name, i) => [name, i]));
export function tableNumber(name: Table | StoreTable): number {
  const number = numbers.get(name);
  assert(number !== undefined, () => `no table ${name}`);
  return number;
}

export const SYSTEM: number = tableNumber('system');

const keyEncoder = {
  writeKey(key: StoreKey, target: Buffer, position: number): number {
    if (typeof key === 'string') return position + target.write(key, position, 'latin1');
    target.set(key, position);
    return position + key.length;
  },
  readKey(source: Buffer, start: number, end: number): Uint8Array {
    return copyBytes(source, start, end);
  },
};

/**
 * Opens or creates the file. A commit is reported only when it is on disk. LMDB syncs the data before the meta page, so
 * a power cut leaves the newest commit or an older one, never a mixture.
 */
export function openEnvironment(
  path: string,
  { mapBytes = MAP_BYTES_DEFAULT, onDamage }: FileOptions = {},
): LmdbEnvironment {
  const directory = path.slice(0, path.lastIndexOf('/'));
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  // Only the first opening of a file needs room, and it leaves a lock file behind. Later ones must work on a full disk.
  if (!statSync(path + LOCK_SUFFIX, { throwIfNoEntry: false })?.blocks) checkRoom(statfsSync(directory), 0);
  if (isTruncated(path, PAGE_BYTES))
    throw new DataDamaged(
      `${path} was cut short: it ends at byte ${fileBytes(path)}, before pages that are in use`,
    );
  try {
    return { ...openTables(path, mapBytes), onDamage };
  } catch (error) {
    throw isDamage(error) ? new DataDamaged(`${path} is damaged (${error.message})`) : error;
  }
}

function openTables(path: string, mapBytes: number): LmdbEnvironment {
  const options = { keyEncoder, encoding: 'binary' as const, encoder: new ValueCodec() };
  const root = open<StoredValue, StoreKey>({
    path,
    noSubdir: true,
    maxDbs: TABLE_COUNT,
    mapSize: mapBytes,
    pageSize: PAGE_BYTES,
    overlappingSync: false,
    noMemInit: false,
    cache: false,
    // The store batches transactions itself. lmdb's own batching creates promises whose rejections nobody can handle.
    eventTurnBatching: false,
    ...options,
  } as Parameters<typeof open>[0]) as RootDatabase<StoredValue, StoreKey>;
  const tables: StoreDatabase[] = [];
  const version = root.transactionSync(() => {
    const isNew = countTables(root) === 0;
    for (const name of STORE_TABLES) {
      tables.push(root.openDB<StoredValue, StoreKey>({ name, ...options } as never) as StoreDatabase);
    }
    const system = tables[SYSTEM] as StoreDatabase;
    const version = isNew ? FORMAT_VERSION : readVersion(system, path);
    // A table whose name has changed was created anew above, and would pass for an empty one.
    if (countTables(root) !== TABLE_COUNT) throw new DataDamaged(`${path} is damaged (a table is missing)`);
    if (isNew || !listsFreePages(root)) system.putSync(FORMAT_KEY, asBinary(encodeNumber(version)) as never);
    return version;
  });
  return { root, tables, path, version };
}

function countTables(root: LmdbEnvironment['root']): number {
  return (root.getStats() as { readonly entryCount: number }).entryCount;
}

function readVersion(system: StoreDatabase, path: string): number {
  const stored = system.getBinary(FORMAT_KEY);
  const version = stored?.length === NUMBER_BYTES ? decodeNumber(stored) : 0;
  if (!Number.isInteger(version) || version < 1)
    throw new DataDamaged(`${path} is damaged (it has no format version)`);
  if (version <= FORMAT_VERSION) return version;
  throw new Error(
    `${path} has format version ${version}, this program reads ${FORMAT_VERSION}: use the program that wrote it`,
  );
}

/**
 * A defragmented file has no list of free pages, and lmdb 3.5 is not reliable without one. Any small write creates it, so
 * one is made when such a file is opened.
 */
function listsFreePages(root: LmdbEnvironment['root']): boolean {
  return (root.getStats() as { readonly free: { readonly entryCount: number } }).free.entryCount > 0;
}

/** Extra free space to require, because other processes write to the disk too. */
const SPARE_BYTES = 256 * 1024;

/**
 * Rejects with `ENOSPC` if the disk under `path` has no room for `pages` more pages plus `bytes`. LMDB must not run
 * into a full disk: it then writes what fits page by page, complains on standard error each time, and was once seen to
 * corrupt the process's memory afterwards.
 */
export async function ensureRoom(path: string, bytes: number, pages = 0): Promise<void> {
  checkRoom(await statfs(path), bytes + pages * PAGE_BYTES);
}

export function checkRoom({ blocks, bavail, bsize }: StatsFs, bytes: number): void {
  const needed = bytes + SPARE_BYTES;
  // Some file systems do not say how large they are.
  if (blocks === 0 || bavail * bsize >= needed) return;
  const reason = `the disk is full: ${bavail * bsize} bytes are free, ${needed} may be needed`;
  throw Object.assign(new Error(reason), { code: 'ENOSPC' });
}

export function fileBytes(path: string): number {
  return statSync(path).size;
}

export function encodeNumber(value: number): Uint8Array {
  const bytes = Buffer.alloc(NUMBER_BYTES);
  bytes.writeDoubleBE(value);
  return bytes;
}

export function decodeNumber(bytes: Uint8Array): number {
  assert(bytes.length === NUMBER_BYTES, () => `a number of ${bytes.length} bytes: ${binaryString(bytes)}`);
  return new DataView(bytes.buffer, bytes.byteOffset, NUMBER_BYTES).getFloat64(0);
}

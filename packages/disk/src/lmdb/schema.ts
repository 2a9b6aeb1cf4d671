/** The layout of the LMDB file, and how it is opened. */
import { mkdirSync, type StatsFs, statfsSync, statSync } from 'node:fs';
import { statfs } from 'node:fs/promises';
import { assert, binaryString } from '@muster/base';
import type { Table } from '@muster/kv';
import { TABLES } from '@muster/kv/storage';
import { type Database, open, type RootDatabase } from 'lmdb';
import { isTruncated } from './truncation-check.ts';
import { copyBytes, ValueCodec } from './value-codec.ts';

/** The engine's tables and two internal ones: `overflow` for long keys (see long-keys.ts), `system` for the tag. */
export const STORE_TABLES = [...TABLES, 'overflow', 'system'] as const;
type StoreTable = (typeof STORE_TABLES)[number];
export const TABLE_COUNT: number = STORE_TABLES.length;

/** Version 2 added links to the markers of long keys. A file of version 1 is valid as it is, and is only relabelled. */
const FORMAT_VERSION = 2;
const FORMAT_KEY = 'format';
export const TAG_KEY = 'flushedTag';
/** The maximum file size. It reserves address space, not memory or disk, so that the map never has to move. */
const MAP_BYTES_DEFAULT: number = 1024 ** 4;
export const LOCK_SUFFIX = '-lock';
const PAGE_BYTES = 4096;

/** Keys go to LMDB as binary strings or bytes, values as bytes. */
type StoreKey = string | Uint8Array;
export type StoreDatabase = Database<Uint8Array, StoreKey>;

export type Environment = {
  readonly root: RootDatabase<Uint8Array, StoreKey>;
  /** Indexed like `STORE_TABLES`. */
  readonly tables: readonly StoreDatabase[];
  readonly path: string;
};

const numbers = new Map<string, number>(STORE_TABLES.map((name, i) => [name, i]));
export function tableNumber(name: Table | StoreTable): number {
  const number = numbers.get(name);
  assert(number !== undefined, () => `no table ${name}`);
  return number;
}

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
export function openEnvironment(path: string, mapBytes: number = MAP_BYTES_DEFAULT): Environment {
  const directory = path.slice(0, path.lastIndexOf('/'));
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  // Only the first opening of a file needs room, and it leaves a lock file behind. Later ones must work on a full disk.
  if (!statSync(path + LOCK_SUFFIX, { throwIfNoEntry: false })?.blocks) checkRoom(statfsSync(directory), 0);
  if (isTruncated(path, PAGE_BYTES))
    throw damaged(`${path} was cut short: it ends at byte ${fileBytes(path)}, before pages that are in use`);
  try {
    return openTables(path, mapBytes);
  } catch (error) {
    const { code, message } = error as { readonly code?: unknown; readonly message: string };
    throw DAMAGE_CODES.includes(code) ? damaged(`${path} is damaged (${message})`) : error;
  }
}

/** LMDB's MDB_PAGE_NOTFOUND, MDB_CORRUPTED, MDB_VERSION_MISMATCH and MDB_INVALID. */
const DAMAGE_CODES: readonly unknown[] = [-30797, -30796, -30794, -30793];

function damaged(what: string): Error {
  return new Error(
    `${what}. If it is a copy, copy it again. Otherwise empty the data directory, then remove this member and add it ` +
      'again, or restore a backup',
  );
}

function openTables(path: string, mapBytes: number): Environment {
  const options = { keyEncoder, encoding: 'binary' as const, encoder: new ValueCodec() };
  const root = open<Uint8Array, StoreKey>({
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
  } as Parameters<typeof open>[0]) as RootDatabase<Uint8Array, StoreKey>;
  const tables: StoreDatabase[] = [];
  root.transactionSync(() => {
    for (const name of STORE_TABLES) {
      tables.push(root.openDB<Uint8Array, StoreKey>({ name, ...options } as never) as StoreDatabase);
    }
    const system = tables[tableNumber('system')] as StoreDatabase;
    const stored = system.get(FORMAT_KEY);
    const version = stored && decodeNumber(stored);
    if (version !== undefined && version !== 1 && version !== FORMAT_VERSION) {
      throw new Error(
        `${path} has format version ${version}, this program reads ${FORMAT_VERSION}: use the program that wrote it`,
      );
    }
    if (version !== FORMAT_VERSION || !listsFreePages(root))
      system.putSync(FORMAT_KEY, encodeNumber(FORMAT_VERSION));
  });
  return { root, tables, path };
}

/**
 * A defragmented file has no list of free pages, and lmdb 3.5 is not reliable without one. Any small write creates it, so
 * one is made when such a file is opened.
 */
function listsFreePages(root: Environment['root']): boolean {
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

function checkRoom({ blocks, bavail, bsize }: StatsFs, bytes: number): void {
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
  const bytes = Buffer.alloc(8);
  bytes.writeDoubleBE(value);
  return bytes;
}

export function decodeNumber(bytes: Uint8Array): number {
  assert(bytes.length === 8, () => `a number of ${bytes.length} bytes: ${binaryString(bytes)}`);
  return new DataView(bytes.buffer, bytes.byteOffset, 8).getFloat64(0);
}

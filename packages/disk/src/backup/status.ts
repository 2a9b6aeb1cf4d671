import { createHash } from 'node:crypto';
import { crc32c } from '@muster/base';
import { BoltDamaged } from '../bolt/format.ts';
import { BoltFile } from '../bolt/reader.ts';
import { type BoltSource, fileSource } from '../bolt/source.ts';

const HASH_BYTES = 32;
/** A database's size is a multiple of this, so a remainder reveals an appended checksum. */
const SIZE_UNIT = 512;
const READ_BYTES = 1024 * 1024;

type BackupStatus = {
  /** CRC-32C over the names of buckets and their keys and values, in order. */
  readonly hash: number;
  /** The revision of the newest change in the file; 0 when there is none. */
  readonly revision: number;
  readonly totalKeys: number;
  readonly totalSize: number;
  /** The storage version, such as `3.6.0`. Files from etcd before 3.6 have none. */
  readonly version?: string;
};

/** The backup is damaged or cannot be restored as requested. The message is etcd's where etcd has one. */
export class BackupRefused extends Error {
  override readonly name = 'BackupRefused';
}

/**
 * Computes what `etcdctl snapshot status` prints. Unlike etcd, it throws `BackupRefused` if the checksum is wrong or
 * incomplete. It accepts a file without one, such as etcd's own database file.
 */
export function backupStatus(path: string): BackupStatus {
  const source = fileSource(path);
  try {
    if (hasHash(source)) checkHash(source);
    const file = openBolt(source, path);
    if (databaseBytes(source) % SIZE_UNIT !== 0) {
      throw new BackupRefused(
        `${path} is truncated or has extra bytes: expected a SHA-256 after the last page`,
      );
    }
    let hash = 0;
    let revision = 0;
    let totalKeys = 0;
    let version: string | undefined;
    for (const { name, entries } of file.buckets()) {
      hash = crc32c(name, hash);
      const bucket = name.toString('latin1');
      for (const [key, value] of entries()) {
        hash = crc32c(value, crc32c(key, hash));
        totalKeys++;
        if (bucket === 'key' && key.length >= 8) revision = Number(key.readBigUInt64BE(0));
        if (bucket === 'meta' && key.toString('latin1') === 'storageVersion')
          version = value.toString('utf8');
      }
    }
    return { hash, revision, totalKeys, totalSize: file.bytes, ...(version !== undefined && { version }) };
  } finally {
    source.close();
  }
}

/** The size of the database in a backup, without the checksum. */
function databaseBytes(source: BoltSource): number {
  return hasHash(source) ? source.size - HASH_BYTES : source.size;
}

export function checkHash(source: BoltSource): void {
  if (!hasHash(source)) throw new BackupRefused('snapshot missing hash but --skip-hash-check=false');
  const end = source.size - HASH_BYTES;
  const expected = source.read(end, HASH_BYTES);
  const hash = createHash('sha256');
  for (let at = 0; at < end; at += READ_BYTES) hash.update(source.read(at, Math.min(READ_BYTES, end - at)));
  const got = hash.digest();
  if (!got.equals(expected)) {
    throw new BackupRefused(`expected sha256 [${[...expected].join(' ')}], got [${[...got].join(' ')}]`);
  }
}

export function openBolt(source: BoltSource, path: string): BoltFile {
  try {
    return new BoltFile(source, databaseBytes(source));
  } catch (error) {
    if (error instanceof BoltDamaged) throw new BoltDamaged(`${path}: ${error.message}`, { cause: error });
    throw error;
  }
}

function hasHash(source: BoltSource): boolean {
  return source.size % SIZE_UNIT === HASH_BYTES;
}

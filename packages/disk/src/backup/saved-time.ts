/**
 * When a backup was saved. etcd's format has no field for that, and a copy loses the file's own time. So the time is in the
 * unused part of bbolt's first page, which leaves the hash and the number of keys in `snapshot status` as they are.
 */
import type { BoltSource } from '../bolt/source.ts';

const OFFSET = 256;
const LABEL = 'saved at ';
const LENGTH = LABEL.length + '2000-01-01T00:00:00.000Z'.length;

export function writeSavedTime(firstPage: Buffer, time: Date): void {
  firstPage.write(LABEL + time.toISOString(), OFFSET, 'latin1');
}

/** Returns milliseconds since 1970, or `undefined` for a file that does not say, such as one from etcd. */
export function readSavedTime(source: BoltSource): number | undefined {
  const text = source.read(OFFSET, LENGTH).toString('latin1');
  if (!text.startsWith(LABEL)) return undefined;
  return Date.parse(text.slice(LABEL.length)) || undefined;
}

import { utf8 } from '@muster/base';

/** An instance or the summary of a service, as the catalog keeps it. */
export type CatalogEntry<T> = {
  readonly value: T;
  /** About the length of the value as JSON. */
  readonly bytes: number;
  /** A checksum of the stored keys behind the value, with their content and revisions. */
  readonly checksum: number;
  /** The revision at which the newest of the stored keys was written. */
  readonly modRevision: number;
};

/** The size of a chunk of a listing. Encoding this much takes well under a millisecond. */
const CHUNK_BYTES = 64 * 1024;

/** The answer to one query. It never changes, and is encoded once for all responses that send it. */
export class CatalogListing<T> {
  readonly entries: readonly CatalogEntry<T>[];
  /** Whether a limit has left out entries. */
  readonly more: boolean;
  /** About the length of all chunks. */
  readonly bytes: number = 0;
  /** The revision at which the newest entry was written, or 0. */
  readonly modRevision: number = 0;
  /** The digest changes whenever the content does, and is the same on every server of one store. It suits an ETag. */
  readonly digest: string;
  readonly #chunks: Uint8Array[] = [];
  /** The index of each chunk's first entry. */
  readonly #starts = [0];

  constructor(entries: readonly CatalogEntry<T>[], more = false) {
    this.entries = entries;
    this.more = more;
    let checksum = Number(more);
    let chunkBytes = 0;
    for (let i = 0; i < entries.length; i++) {
      const entry = entries[i] as CatalogEntry<T>;
      chunkBytes += entry.bytes;
      if (chunkBytes > CHUNK_BYTES && i > 0) {
        this.#starts.push(i);
        chunkBytes = entry.bytes;
      }
      this.bytes += entry.bytes;
      this.modRevision = Math.max(this.modRevision, entry.modRevision);
      checksum = (checksum + entry.checksum) >>> 0;
    }
    this.digest = [entries.length, this.modRevision, checksum].map((part) => part.toString(36)).join('.');
  }

  /** The number of chunks, which is at least 1. */
  get chunks(): number {
    return this.#starts.length;
  }

  /**
   * Returns a chunk of whole values as JSON, which is encoded at the first call. Every chunk but the first begins with a comma, so
   * that the chunks together are the inside of an array.
   */
  chunk(index: number): Uint8Array {
    return (this.#chunks[index] ??= this.#encode(index));
  }

  #encode(index: number): Uint8Array {
    const values = this.entries.slice(this.#starts[index], this.#starts[index + 1]).map(({ value }) => value);
    return utf8(`${index === 0 ? '' : ','}${JSON.stringify(values).slice(1, -1)}`);
  }
}

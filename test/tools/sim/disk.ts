/**
 * A disk that loses, tears and corrupts writes and fails as real ones do. A completed O_DSYNC write is durable. A power
 * cut leaves any subset of the pending or unsynced writes, each whole, as a prefix, or as some of its sectors (Pillai
 * et al., "All File Systems Are Not Created Equal", OSDI 2014). Of unsynced directory changes it leaves a prefix, as a
 * journal does.
 */
import type { Prng } from '@muster/base';

const SECTOR_BYTES = 512;
/** This much of every log segment is covered by its header's checksum. */
const CHECKED_HEADER_BYTES = 64;

export class SimFile {
  /** What a process reads. */
  cache: Buffer = Buffer.alloc(0);
  /** What is on the platter; the same buffer while nothing is unsynced. */
  durable: Buffer = this.cache;
  unsynced: { readonly position: number; readonly bytes: Buffer }[] = [];
  /** The offset of the newest completed durable write, not counting erasures. */
  lastWriteAt = 0;

  writeDurable(position: number, bytes: Uint8Array): void {
    const isWhole = this.cache === this.durable;
    this.durable = written(this.durable, position, bytes);
    this.cache = isWhole ? this.durable : written(this.cache, position, bytes);
  }

  writeCached(position: number, bytes: Buffer): void {
    if (this.cache === this.durable) this.cache = Buffer.from(this.durable);
    this.cache = written(this.cache, position, bytes);
    this.unsynced.push({ position, bytes });
  }

  sync(): void {
    this.durable = this.cache;
    this.unsynced = [];
  }

  truncate(): void {
    this.cache = Buffer.alloc(0);
    this.durable = this.cache;
    this.unsynced = [];
    this.lastWriteAt = 0;
  }
}

function written(into: Buffer, position: number, bytes: Uint8Array): Buffer {
  const end = position + bytes.length;
  const target = end > into.length ? Buffer.concat([into, Buffer.alloc(end - into.length)]) : into;
  target.set(bytes, position);
  return target;
}

/** A write that was handed to the disk and has not been reported yet. */
export type UnderWay = { readonly file: SimFile; readonly position: number; readonly bytes: Buffer };

type NameChange = { readonly directory: string; readonly apply: (names: Map<string, SimFile>) => void };

/** How a disk misbehaves; all of it may change at any time. */
type DiskTemper = {
  /** The longest that a write takes, in milliseconds. */
  writeMs: number;
  full: boolean;
  /** Chance that a write or sync fails with EIO. */
  failing: number;
  /** The number of upcoming durable writes that land at a wrong offset and still report success. */
  misdirected: number;
};

export class SimDisk {
  readonly prng: Prng;
  readonly temper: DiskTemper = { writeMs: 3, full: false, failing: 0, misdirected: 0 };
  /** The directories as a process sees them. */
  names = new Map<string, SimFile>();
  #durableNames = new Map<string, SimFile>();
  #changes: NameChange[] = [];
  readonly #underWay = new Set<UnderWay>();
  /** Fires once, during a durable write of at least `bytesMin` that ends past the fraction `partMin` of its file. */
  trap: { readonly bytesMin: number; readonly partMin: number; readonly spring: () => void } | undefined;
  hasBeenFull = false;
  /** Whether a bit has been flipped. */
  hasRotten = false;
  /** Whether it has reported an error other than a full disk. */
  hasFailed = false;

  constructor(prng: Prng) {
    this.prng = prng;
  }

  begin(file: SimFile, position: number, bytes: Buffer): UnderWay {
    const write = { file, position, bytes };
    this.#underWay.add(write);
    const { trap } = this;
    const part = (position + bytes.length) / Math.max(1, file.durable.length);
    if (trap && bytes.length >= trap.bytesMin && part >= trap.partMin) {
      this.trap = undefined;
      trap.spring();
    }
    return write;
  }

  /** Returns false if a crash came first and has already decided what remains of the write. */
  complete(write: UnderWay): boolean {
    if (!this.#underWay.delete(write)) return false;
    const { file, position, bytes } = write;
    const isErasure = bytes[0] === 0;
    if (!isErasure && this.temper.misdirected > 0) {
      this.temper.misdirected--;
      file.writeDurable(this.#elsewhere(file, position), bytes);
      return true;
    }
    file.writeDurable(position, bytes);
    if (!isErasure) file.lastWriteAt = position;
    return true;
  }

  /** The write failed: any part of it may be there. */
  fail(write: UnderWay): boolean {
    if (!this.#underWay.delete(write)) return false;
    this.#tear(write.file, write.position, write.bytes);
    return true;
  }

  change(directory: string, apply: (names: Map<string, SimFile>) => void): void {
    apply(this.names);
    this.#changes.push({ directory, apply });
  }

  syncDirectory(directory: string): void {
    const rest: NameChange[] = [];
    for (const change of this.#changes) {
      if (change.directory === directory) change.apply(this.#durableNames);
      else rest.push(change);
    }
    this.#changes = rest;
  }

  /** Simulates a power cut. */
  crash(): void {
    for (const { file, position, bytes } of this.#underWay) this.#tear(file, position, bytes);
    this.#underWay.clear();
    const kept = this.prng.int(0, this.#changes.length);
    for (const change of this.#changes.slice(0, kept)) change.apply(this.#durableNames);
    this.#changes = [];
    this.names = new Map(this.#durableNames);
    for (const file of this.names.values()) this.#forget(file);
  }

  /** Simulates the end of the process only: pending writes stay in the page cache, not yet durable. */
  processEnds(): void {
    for (const { file, position, bytes } of this.#underWay) file.writeCached(position, bytes);
    this.#underWay.clear();
  }

  /** Deletes everything or one directory, as when the disk is replaced or somebody cleans up. */
  wipe(directory = ''): void {
    for (const names of [this.names, this.#durableNames]) {
      for (const path of [...names.keys()]) if (path.startsWith(directory)) names.delete(path);
    }
    this.#changes = this.#changes.filter((change) => !change.directory.startsWith(directory));
    this.#underWay.clear();
  }

  /**
   * Flips one bit in a log segment or a snapshot. The log's newest write is spared, because damage there cannot be told
   * from a torn write. Returns false if there is nothing to damage.
   */
  rot(suffix: '.wal' | '.snap'): boolean {
    const files = [...this.#durableNames.keys()].filter((path) => path.endsWith(suffix)).sort();
    const path = files.length > 0 ? this.prng.pick(files) : undefined;
    const file = path === undefined ? undefined : this.#durableNames.get(path);
    if (!file || file.durable.length === 0) return false;
    const isNewest = suffix === '.wal' && path === files.at(-1);
    const end = isNewest ? Math.max(file.lastWriteAt, CHECKED_HEADER_BYTES) : file.durable.length;
    const at = this.prng.int(0, end - 1);
    const bit = 1 << this.prng.int(0, 7);
    // Flip it in the cache too, which would otherwise hide the damage until a power cut.
    for (const bytes of new Set([file.durable, file.cache])) {
      if (at < bytes.length) bytes[at] = (bytes[at] as number) ^ bit;
    }
    this.hasRotten = true;
    return true;
  }

  #elsewhere(file: SimFile, position: number): number {
    const sectors = Math.floor(file.durable.length / SECTOR_BYTES);
    return (position + this.prng.int(1, Math.max(1, sectors - 1)) * SECTOR_BYTES) % file.durable.length;
  }

  #forget(file: SimFile): void {
    if (file.unsynced.length === 0) return;
    const { unsynced } = file;
    file.cache = file.durable;
    file.unsynced = [];
    for (const { position, bytes } of unsynced) this.#tear(file, position, bytes);
  }

  /** Persists none of a write, all of it, a prefix, or some of its sectors. */
  #tear(file: SimFile, position: number, bytes: Buffer): void {
    const kind = this.prng.int(0, 3);
    if (kind === 0) return;
    if (kind === 1) return file.writeDurable(position, bytes);
    if (kind === 2) file.writeDurable(position, bytes.subarray(0, this.prng.int(0, bytes.length)));
    else this.#someSectors(file, position, bytes);
  }

  #someSectors(file: SimFile, position: number, bytes: Buffer): void {
    const end = position + bytes.length;
    for (let at = position; at < end;) {
      const next = Math.min(end, (Math.floor(at / SECTOR_BYTES) + 1) * SECTOR_BYTES);
      if (this.prng.chance(0.5)) file.writeDurable(at, bytes.subarray(at - position, next - position));
      at = next;
    }
  }
}

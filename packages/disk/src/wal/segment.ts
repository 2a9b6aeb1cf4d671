/**
 * A segment is one file of the log, named `<sequence>-<first index>.wal`. Its header records the log's state at its
 * start, so that older segments can be deleted. The rest is filled with zeros beforehand, because a write that changes
 * neither the size nor the allocated blocks syncs about 1.5 times as fast.
 */
import { crc32c, mark } from '@muster/base';
import type { HardState } from '@muster/raft';
import { type Done, type DoneWith, type Fs, type FsFile, isFull } from '../fs/fs.ts';
import {
  decodeHardState,
  decodePosition,
  encodeHardState,
  type LogPosition,
  readU64,
  SALT_BYTES,
  writeU64,
} from './record.ts';

const MAGIC = Buffer.from('MUSTRWAL', 'latin1');
const WAL_VERSION = 1;
export const SEGMENT_HEADER_BYTES = 128;
const HEADER_CRC_AT = SEGMENT_HEADER_BYTES - 4;
/** The seal is written later than the header, whose checksum therefore takes its bytes for zeros. */
const SEAL_AT = 104;
const SEAL = Buffer.from('CONTINUE', 'latin1');
/** A spare is filled in writes of this size unless it is behind, so that the log's own writes do not wait for long ones. */
const ZERO_CHUNK_BYTES = 256 * 1024;
const FLAG_START_OVER = 1;
const FLAG_HARD_STATE = 2;

export type SegmentHeader = {
  readonly sequence: number;
  /** The newest entry before this segment when it began; its first record may replace it or earlier ones. */
  readonly base: LogPosition;
  /** Entries at or below are not needed any more. */
  readonly compacted: LogPosition;
  readonly hardState: HardState | undefined;
  /** Size of the file, to which it was filled with zeros. */
  readonly capacity: number;
  /** Recognises this segment's rounds; random, so that no entry's data can pass for one. */
  readonly salt: Uint8Array;
  /** Checksum of the last frame of the segment before. */
  readonly previousCrc: number;
  /** A snapshot replaced the log, so earlier segments are obsolete. */
  readonly startOver: boolean;
};

export type SegmentName = { readonly name: string; readonly sequence: number; readonly firstIndex: number };

const NAME = /^(\d{10})-(\d{16})\.wal$/;
export const SPARE_SUFFIX = '.spare';

export function segmentName(sequence: number, firstIndex: number): string {
  return `${String(sequence).padStart(10, '0')}-${String(firstIndex).padStart(16, '0')}.wal`;
}

export function parseSegmentName(name: string): SegmentName | undefined {
  const match = NAME.exec(name);
  return match ? { name, sequence: Number(match[1]), firstIndex: Number(match[2]) } : undefined;
}

export function encodeSegmentHeader(header: SegmentHeader): Buffer {
  const b = Buffer.alloc(SEGMENT_HEADER_BYTES);
  b.set(MAGIC, 0);
  b.writeUInt32LE(WAL_VERSION, 8);
  b.writeUInt32LE((header.startOver ? FLAG_START_OVER : 0) | (header.hardState ? FLAG_HARD_STATE : 0), 12);
  writeU64(b, header.sequence, 16);
  writeU64(b, header.capacity, 24);
  writeU64(b, header.base.index, 32);
  writeU64(b, header.base.term, 40);
  writeU64(b, header.compacted.index, 48);
  writeU64(b, header.compacted.term, 56);
  b.set(header.salt, 64);
  b.writeUInt32LE(header.previousCrc, 72);
  if (header.hardState) encodeHardState(b, header.hardState, 80);
  b.writeUInt32LE(crc32c(b, 0, 0, HEADER_CRC_AT), HEADER_CRC_AT);
  return b;
}

/** The checksum that the first frame after this header continues. */
export function headerCrc(encoded: Buffer): number {
  return encoded.readUInt32LE(HEADER_CRC_AT);
}

/** The header, or a sentence that says what is wrong with it. */
export function decodeSegmentHeader(b: Buffer): SegmentHeader | string {
  if (b.length < SEGMENT_HEADER_BYTES) return `the file ends within its header (${b.length} bytes)`;
  if (b.compare(MAGIC, 0, 8, 0, 8) !== 0) return 'this is not a log segment: its magic number is wrong';
  const unsealed = Buffer.from(b.subarray(0, HEADER_CRC_AT)).fill(0, SEAL_AT, SEAL_AT + SEAL.length);
  const crc = crc32c(unsealed);
  if (crc !== headerCrc(b)) {
    return `the header's checksum is ${headerCrc(b).toString(16)}, but its bytes give ${crc.toString(16)}`;
  }
  const version = b.readUInt32LE(8);
  if (version !== WAL_VERSION) return `the format version is ${version}, this program reads ${WAL_VERSION}`;
  const flags = b.readUInt32LE(12);
  return {
    sequence: readU64(b, 16),
    capacity: readU64(b, 24),
    base: decodePosition(b, 32),
    compacted: decodePosition(b, 48),
    salt: new Uint8Array(b.subarray(64, 64 + SALT_BYTES)),
    previousCrc: b.readUInt32LE(72),
    hardState: flags & FLAG_HARD_STATE ? decodeHardState(b, 80) : undefined,
    startOver: (flags & FLAG_START_OVER) !== 0,
  };
}

/**
 * Records in a segment that it has a successor, so that the loss of the newest file is noticed, and closes it. Call it
 * once the successor's name is durable. A full disk is no failure, because the log is valid without the seal.
 */
export function sealSegment(file: FsFile, done: Done): void {
  file.write(SEAL, SEAL_AT, (error) => file.close(() => done(isFull(error) ? undefined : error)));
}

/** A part of the seal counts, since a crash can tear it. */
export function isSealed(segment: Buffer): boolean {
  return segment.subarray(SEAL_AT, SEAL_AT + SEAL.length).some((byte) => byte !== 0);
}

/** A file filled with zeros that waits to become a segment. */
export type Spare = { readonly path: string; readonly file: FsFile; readonly capacity: number };

type SpareOptions = {
  readonly path: string;
  readonly capacity: number;
  /** Tells before each write how many bytes should be filled by now. */
  readonly dueBytes?: () => number;
};

/** Makes a spare of `capacity` bytes, durable when `done` is called. On failure nothing of it stays. */
export function createSpare(fs: Fs, { path, capacity, dueBytes }: SpareOptions, done: DoneWith<Spare>): void {
  let zeros = new Uint8Array(0);
  fs.open(path, 'createDurable', (openError, file) => {
    if (!file) return done(openError, undefined);
    const step = (at: number): void => {
      if (at === capacity) return done(undefined, { path, file, capacity });
      const length = Math.min(Math.max(ZERO_CHUNK_BYTES, (dueBytes?.() ?? 0) - at), capacity - at);
      if (zeros.length < length) zeros = new Uint8Array(length);
      const chunk = zeros.subarray(0, length);
      file.write(chunk, at, (error) => {
        if (!error) return step(at + chunk.length);
        mark('disk: spare-not-made');
        file.close(() => fs.remove(path, () => done(error, undefined)));
      });
    };
    step(0);
  });
}

/** Turns a spare into a segment: header, then its name, each durable before the next step. */
export function commissionSpare(
  fs: Fs,
  spare: Spare,
  header: Buffer,
  directory: string,
  name: string,
  done: Done,
) {
  spare.file.write(header, 0, (writeError) => {
    if (writeError) return done(writeError);
    fs.rename(spare.path, `${directory}/${name}`, (renameError) => {
      if (renameError) return done(renameError);
      fs.syncDirectory(directory, done);
    });
  });
}

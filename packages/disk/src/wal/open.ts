import { randomBytes } from 'node:crypto';
import { assert, mark } from '@muster/base';
import type { Wal, WalContents } from '@muster/member';
import { called, type Fs, type FsFile } from '../fs/fs.ts';
import { nodeFs } from '../fs/node-fs.ts';
import { logIsGone, removeLeftovers, replayWal, type SegmentInfo, type WalTail } from './reader.ts';
import { SALT_BYTES } from './record.ts';
import {
  commissionSpare,
  createSpare,
  encodeSegmentHeader,
  headerCrc,
  SEGMENT_HEADER_BYTES,
  type SegmentHeader,
  SPARE_SUFFIX,
  type Spare,
  sealSegment,
  segmentName,
} from './segment.ts';
import { type OpenSegment, WalWriter } from './writer.ts';

const SEGMENT_BYTES_DEFAULT: number = 16 * 1024 * 1024;
const SEGMENT_BYTES_MIN = 4096;

type OpenWalOptions = {
  readonly fs?: Fs;
  /** Size of a segment file; a single larger batch gets a larger one. */
  readonly segmentBytes?: number;
  /** Returns eight unpredictable bytes. The default is the system's random source. */
  readonly salt?: () => Uint8Array;
  /** Receives the duration in seconds and the size of each synced write. */
  readonly onSync?: (seconds: number, bytes: number) => void;
  /** Set if the member has run before. A missing log is then an error, since its votes would be forgotten. */
  readonly mustExist?: boolean;
};

/**
 * Opens the log in `directory`, creating it when there is none: replays and checks it, cuts a torn tail, removes
 * leftovers. Fails with `WalDamaged` when the log cannot be trusted.
 */
export async function openWal(
  directory: string,
  options: OpenWalOptions = {},
): Promise<{ wal: Wal; contents: WalContents }> {
  const fs = options.fs ?? nodeFs;
  const segmentBytes = options.segmentBytes ?? SEGMENT_BYTES_DEFAULT;
  assert(
    segmentBytes >= SEGMENT_BYTES_MIN,
    () => `segments of ${segmentBytes} bytes, at least ${SEGMENT_BYTES_MIN}`,
  );
  const salt = options.salt ?? (() => new Uint8Array(randomBytes(SALT_BYTES)));
  await called((done) => fs.makeDirectory(directory, done));
  const { contents, tail, unsealed } = await replayWal(fs, directory);
  if (!tail && options.mustExist) throw logIsGone(directory);
  const start = tail
    ? await goOn(fs, directory, tail)
    : await startNew(fs, directory, { segmentBytes, salt: salt() });
  for (const name of unsealed) {
    const file = await called<FsFile>((done) => fs.open(`${directory}/${name}`, 'update', done));
    await called((done) => sealSegment(file, done));
  }
  const { hardState, compactedIndex, compactedTerm, entries } = contents;
  const compacted = { index: compactedIndex, term: compactedTerm };
  const newest = entries.at(-1);
  const last = newest ? { index: newest.index, term: newest.term } : compacted;
  const wal = new WalWriter(
    { fs, directory, segmentBytes, salt, ...(options.onSync && { onSync: options.onSync }) },
    { ...start, written: { last, compacted, hardState }, round: tail?.round ?? 0 },
  );
  return { wal, contents };
}

type Start = { readonly current: OpenSegment; readonly segments: readonly SegmentInfo[] };

async function goOn(fs: Fs, directory: string, tail: WalTail): Promise<Start> {
  const path = `${directory}/${(tail.segments.at(-1) as SegmentInfo).name}`;
  const file = await called<FsFile>((done) => fs.open(path, 'update', done));
  if (tail.tornBytes > 0) {
    mark('disk: torn-tail-cut');
    await called((done) => file.write(new Uint8Array(tail.tornBytes), tail.offset, done));
  }
  // The previous process may have been killed before it synced a write or a segment's name. What was just replayed may
  // exist only in the page cache, and from now on it counts as acknowledged.
  await called((done) => file.sync(done));
  await removeLeftovers(fs, directory, tail);
  await called((done) => fs.syncDirectory(directory, done));
  const { header, offset, crc } = tail;
  return { current: { file, header, offset, crc }, segments: tail.segments };
}

async function startNew(
  fs: Fs,
  directory: string,
  options: { readonly segmentBytes: number; readonly salt: Uint8Array },
): Promise<Start> {
  const path = `${directory}/next${SPARE_SUFFIX}`;
  const spare = await called<Spare>((done) =>
    createSpare(fs, { path, capacity: options.segmentBytes }, done),
  );
  const nowhere = { index: 0, term: 0 };
  const header: SegmentHeader = {
    sequence: 1,
    base: nowhere,
    compacted: nowhere,
    hardState: undefined,
    capacity: spare.capacity,
    salt: options.salt,
    previousCrc: 0,
    startOver: false,
  };
  const encoded = encodeSegmentHeader(header);
  const name = segmentName(1, 1);
  await called((done) => commissionSpare(fs, spare, encoded, directory, name, done));
  const current = { file: spare.file, header, offset: SEGMENT_HEADER_BYTES, crc: headerCrc(encoded) };
  return { current, segments: [{ name, sequence: 1, base: nowhere }] };
}

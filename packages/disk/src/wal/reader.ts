/**
 * Replays the log at startup.
 *
 * Every write starts with a *round* frame that holds its own offset, and is issued only after the previous write is
 * durable. So if the chain of frames breaks at X, a round anywhere after X proves that X was once durable: that is
 * damage, and the log is refused. With no round after it, X is in the last write, which was never acknowledged: that is
 * a torn tail, and it is cut off. A round at another offset than it states was misdirected by the disk, which may have
 * reported success, so that is damage too.
 */

import { mark } from '@muster/base';
import type { WalContents } from '@muster/member';
import type { HardState, LogEntry } from '@muster/raft';
import { called, type Fs, readFile, removeMatching } from '../fs/fs.ts';
import {
  decodeEntry,
  decodeHardState,
  decodePosition,
  decodeRound,
  FRAME_HEADER_BYTES,
  frameCrc,
  type LogPosition,
  RECORD,
} from './record.ts';
import {
  decodeSegmentHeader,
  headerCrc,
  isSealed,
  parseSegmentName,
  SEGMENT_HEADER_BYTES,
  type SegmentHeader,
  type SegmentName,
  SPARE_SUFFIX,
} from './segment.ts';

/** The log cannot be trusted as it is. The message names file, offset, what was found and what to do. */
export class WalDamaged extends Error {
  override readonly name = 'WalDamaged';
}

/** A segment that is kept. */
export type SegmentInfo = { readonly name: string; readonly sequence: number; readonly base: LogPosition };

/** The position at which the writer continues. */
export type WalTail = {
  readonly segments: readonly SegmentInfo[];
  readonly header: SegmentHeader;
  readonly offset: number;
  readonly crc: number;
  readonly round: number;
  /** The length of a torn write's remains at `offset`, which must be zeroed first. */
  readonly tornBytes: number;
};

type Replay = {
  readonly contents: WalContents;
  readonly tail: WalTail | undefined;
  /** The names of segments that have a successor but no seal, because a crash came first. */
  readonly unsealed: readonly string[];
};

const REPLACE =
  'On a member of a cluster of three or more: remove this member, delete its data directory and ' +
  'its --wal-dir if it has one, and add it again; it gets the data from the others. On a single member: restore a backup.';
const WHAT_TO_DO = `Do not edit the file. ${REPLACE}`;

export function logIsGone(directory: string): WalDamaged {
  mark('disk: log-is-gone');
  return new WalDamaged(
    `${directory}: the log of this member is gone, and with it what it voted and acknowledged. If the log is elsewhere, ` +
      'name that directory with --wal-dir, or move all its files here. A restore puts it into wal/ of the data ' +
      `directory unless it is given --wal-dir too. Otherwise the log is lost. ${REPLACE}`,
  );
}

function damaged(path: string, offset: number, found: string): WalDamaged {
  return new WalDamaged(`${path}: damaged at offset ${offset}: ${found}. ${WHAT_TO_DO}`);
}

/** Reads the log in `directory` and removes leftover spare files. Returns its contents and its tail. */
export async function replayWal(fs: Fs, directory: string): Promise<Replay> {
  const names = await segmentsInUse(fs, directory);
  const state = new ReplayState();
  let tail: Omit<WalTail, 'segments'> | undefined;
  const segments: SegmentInfo[] = [];
  const unsealed: string[] = [];
  for (const [i, named] of names.entries()) {
    const path = `${directory}/${named.name}`;
    const bytes = await readFile(fs, path);
    tail = readSegment(state, path, named, bytes, tail, i === names.length - 1);
    segments.push({ name: named.name, sequence: named.sequence, base: tail.header.base });
    if (i < names.length - 1 && !isSealed(bytes)) unsealed.push(named.name);
  }
  return { contents: state.contents(directory), tail: tail && { ...tail, segments }, unsealed };
}

/**
 * Returns the live segments, oldest first: the consecutive run that ends with the newest, from its last `startOver`.
 * Older ones should be leftovers of an interrupted removal; `ReplayState.contents` fails if one was needed.
 */
async function segmentsInUse(fs: Fs, directory: string): Promise<readonly SegmentName[]> {
  const names = await called<readonly string[]>((done) => fs.list(directory, done));
  for (const name of names) {
    if (!name.endsWith(SPARE_SUFFIX)) continue;
    mark('disk: leftover-spare-removed');
    await called((done) => fs.remove(`${directory}/${name}`, done));
  }
  const all = names.map(parseSegmentName).filter((n) => n !== undefined);
  all.sort((a, b) => a.sequence - b.sequence);
  let first = all.length - 1;
  while (first > 0 && (all[first - 1] as SegmentName).sequence === (all[first] as SegmentName).sequence - 1)
    first--;
  for (let i = all.length - 1; i > first; i--) {
    if (!(await startsOver(fs, `${directory}/${(all[i] as SegmentName).name}`))) continue;
    mark('disk: older-segments-do-not-count');
    first = i;
  }
  return all.slice(Math.max(0, first));
}

/** Removes the segments that `replay` found to be leftovers. Call only once the replay has succeeded. */
export async function removeLeftovers(fs: Fs, directory: string, tail: WalTail): Promise<void> {
  const kept = new Set(tail.segments.map((s) => s.name));
  const isLeftover = (name: string) => parseSegmentName(name) !== undefined && !kept.has(name);
  if (await removeMatching(fs, directory, isLeftover)) mark('disk: leftover-segment-removed');
}

async function startsOver(fs: Fs, path: string): Promise<boolean> {
  const header = decodeSegmentHeader(await readFile(fs, path, SEGMENT_HEADER_BYTES));
  return typeof header !== 'string' && header.startOver;
}

/** The log's state after the records replayed so far. */
class ReplayState {
  hardState: HardState | undefined;
  compacted: LogPosition = { index: 0, term: 0 };
  entries: LogEntry[] = [];
  /** Term and index before entries[0], as far as known. */
  #base: LogPosition | undefined;

  begin(header: SegmentHeader): void {
    this.#base = header.base;
    this.compacted = header.compacted;
    this.hardState = header.hardState;
  }

  get lastIndex(): number {
    return this.entries.at(-1)?.index ?? (this.#base as LogPosition).index;
  }

  /** False when the entry leaves a gap. */
  append(entry: LogEntry): boolean {
    if (entry.index > this.lastIndex + 1) return false;
    const first = this.entries[0];
    if (entry.index <= this.lastIndex) mark('disk: replay-replaces-entries');
    if (first && entry.index >= first.index) this.entries.length = entry.index - first.index;
    else {
      // Replaces what an older, released segment held.
      if (entry.index <= this.lastIndex) mark('disk: replay-replaces-what-is-released');
      if (entry.index <= this.lastIndex) this.#base = undefined;
      this.entries = [];
    }
    this.entries.push(entry);
    return true;
  }

  contents(directory: string): WalContents {
    const { hardState, compacted } = this;
    const firstIndex = this.entries[0]?.index ?? (this.#base?.index ?? 0) + 1;
    const start = firstIndex - 1;
    if (start > compacted.index) {
      mark('disk: segment-missing');
      throw new WalDamaged(
        `${directory}: the log begins after index ${start} but was compacted only up to ${compacted.index}: ` +
          `a segment file is missing. ${WHAT_TO_DO}`,
      );
    }
    const entries = this.entries.slice(compacted.index - start);
    return { hardState, entries, compactedIndex: compacted.index, compactedTerm: compacted.term };
  }
}

type Scan = {
  readonly offset: number;
  readonly crc: number;
  readonly round: number;
  readonly problem: string | undefined;
};

function readSegment(
  state: ReplayState,
  path: string,
  named: SegmentName,
  bytes: Buffer,
  before: Omit<WalTail, 'segments'> | undefined,
  last: boolean,
): Omit<WalTail, 'segments'> {
  const header = decodeSegmentHeader(bytes);
  if (typeof header === 'string') throw damaged(path, 0, header);
  if (header.sequence !== named.sequence) {
    throw damaged(path, 16, `its name says segment ${named.sequence}, its header ${header.sequence}`);
  }
  if (bytes.length !== header.capacity) {
    throw damaged(
      path,
      bytes.length,
      `the file has ${bytes.length} bytes, it was made with ${header.capacity}`,
    );
  }
  if (last && isSealed(bytes)) {
    mark('disk: newest-segment-missing');
    const missing = `the log went on after this file, but segment ${header.sequence + 1} is missing`;
    throw new WalDamaged(`${path}: ${missing}. Put that file back if it was moved. ${REPLACE}`);
  }
  if (!before) state.begin(header);
  else if (before.crc !== header.previousCrc) {
    mark('disk: segment-does-not-continue-the-one-before');
    throw damaged(
      path,
      72,
      'it does not continue the segment before: that one lost records or is another log’s',
    );
  }
  const scan = scanFrames(state, path, bytes, header);
  const end = endOfData(bytes, scan.offset);
  if (end > scan.offset && (!last || roundBehind(bytes, header, scan.offset))) {
    mark('disk: damage-with-whole-writes-behind-it');
    throw damaged(
      path,
      scan.offset,
      `${scan.problem ?? 'data after the end of the records'}, followed by later or misplaced writes`,
    );
  }
  return { header, offset: scan.offset, crc: scan.crc, round: scan.round, tornBytes: end - scan.offset };
}

/** Follows the chain of frames as far as it holds. */
function scanFrames(state: ReplayState, path: string, bytes: Buffer, header: SegmentHeader): Scan {
  let offset = SEGMENT_HEADER_BYTES;
  let crc = headerCrc(bytes);
  let round = 0;
  let problem: string | undefined;
  while (offset + FRAME_HEADER_BYTES <= bytes.length) {
    const length = bytes.readUInt32LE(offset);
    if (length === 0) break;
    const end = offset + 8 + length;
    if (end > bytes.length) {
      problem = `a record of ${length} bytes does not fit in the file`;
      break;
    }
    const stored = bytes.readUInt32LE(offset + 4);
    const actual = frameCrc(bytes, offset, end, crc);
    if (stored !== actual) {
      problem = `a record's checksum is ${stored.toString(16)}, but its bytes give ${actual.toString(16)}`;
      break;
    }
    const wrong = takeRecord(state, bytes, header, offset, end, (n) => {
      round = n;
    });
    if (wrong) {
      mark('disk: record-at-the-wrong-offset');
      throw damaged(path, offset, wrong);
    }
    crc = stored;
    offset = end;
  }
  return { offset, crc, round, problem };
}

/** Applies a record whose checksum is valid. Returns a description of the problem if its content is not. */
function takeRecord(
  state: ReplayState,
  bytes: Buffer,
  header: SegmentHeader,
  offset: number,
  end: number,
  onRound: (round: number) => void,
): string | undefined {
  const at = offset + FRAME_HEADER_BYTES;
  const type = bytes[offset + 8];
  switch (type) {
    case RECORD.round: {
      const round = decodeRound(bytes, header.salt, at);
      if (round?.offset !== offset) return `a write that belongs at offset ${round?.offset}`;
      onRound(round.number);
      return undefined;
    }
    case RECORD.hardState:
      state.hardState = decodeHardState(bytes, at);
      return undefined;
    case RECORD.compacted:
      state.compacted = decodePosition(bytes, at);
      return undefined;
    case RECORD.entry:
    case RECORD.configEntry: {
      const entry = decodeEntry(bytes, type === RECORD.entry ? 'normal' : 'config', at, end);
      const before = state.lastIndex;
      return state.append(entry) ? undefined : `entry ${entry.index} follows entry ${before}`;
    }
    default:
      return `a record of unknown type ${type}`;
  }
}

/** One past the last byte at or after `from` that is not zero. */
function endOfData(bytes: Buffer, from: number): number {
  let end = bytes.length;
  const zeros = Buffer.alloc(64 * 1024);
  while (end > from) {
    const start = Math.max(from, end - zeros.length);
    if (bytes.compare(zeros, 0, end - start, start, end) !== 0) break;
    end = start;
  }
  while (end > from && bytes[end - 1] === 0) end--;
  return end;
}

function roundBehind(bytes: Buffer, header: SegmentHeader, from: number): boolean {
  const salt = Buffer.from(header.salt);
  for (let at = bytes.indexOf(salt, from); at >= 0; at = bytes.indexOf(salt, at + 1)) {
    const round = decodeRound(bytes, header.salt, at);
    const start = at - FRAME_HEADER_BYTES;
    if (round && round.offset !== start) mark('disk: write-at-the-wrong-offset');
    if (round && (round.offset !== start || start > from)) return true;
  }
  return false;
}

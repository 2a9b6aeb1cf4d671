/** What a member's state has to be at each index of its log: all its entries applied one by one, in memory. */
import { StateMachine } from '@muster/kv';
import { MemoryEngine } from '@muster/kv/testing';
import type { LogEntry } from '@muster/raft';
import {
  decodeEntry,
  FRAME_HEADER_BYTES,
  frameBytes,
  RECORD,
} from '../../../packages/disk/src/wal/record.ts';
import { parseSegmentName, SEGMENT_HEADER_BYTES } from '../../../packages/disk/src/wal/segment.ts';
import { applyAll, openRaftState } from '../../../packages/member/src/replication/recovery.ts';
import type { Recording } from './recording.ts';
import { entryHash, type Founder, memberInfo } from './recovery.ts';

/** True of a file that is a segment of the log, now or later. */
export function isSegment({ names }: Pick<Recording, 'names'>, node: number): boolean {
  return names.get(node)?.some((name) => parseSegmentName(name) !== undefined) ?? false;
}

/** Every entry that was written to the log, in order; those of an index that was written again replaced. */
function writtenEntries(recording: Recording): readonly LogEntry[] {
  const entries = new Map<number, LogEntry>();
  for (const op of recording.ops) {
    if (op.kind !== 'write' || op.offset < SEGMENT_HEADER_BYTES || !isSegment(recording, op.node)) continue;
    for (const entry of entriesOf(op.data)) entries.set(entry.index, entry);
  }
  return [...entries.values()].sort((a, b) => a.index - b.index);
}

function* entriesOf(write: Buffer): Generator<LogEntry> {
  for (let at = 0; at + FRAME_HEADER_BYTES <= write.length;) {
    const length = write.readUInt32LE(at);
    // Zeros: a torn tail is cut, or a file filled.
    if (length === 0) return;
    const type = write[at + 8];
    const end = at + frameBytes(length - 1);
    if (type === RECORD.entry || type === RECORD.configEntry)
      yield decodeEntry(write, type === RECORD.entry ? 'normal' : 'config', at + FRAME_HEADER_BYTES, end);
    at = end;
  }
}

export type Reference = {
  /** Of the state, by index. */
  readonly hashes: ReadonlyMap<number, number>;
  /** Of what there may be before the first entry. */
  readonly beginnings: readonly number[];
  readonly entries: ReadonlyMap<number, { readonly term: number; readonly hash: string }>;
};

/** @param recording of the member that founded the cluster: it has written every entry */
export function makeReference(recording: Recording, founder: Founder): Reference {
  const { engine, machine, meta } = seeded([founder]);
  const beginnings = [
    new StateMachine(new MemoryEngine(), { minLeaseTtlSeconds: 1 }).storeHash(),
    seeded([]).machine.storeHash(),
    machine.storeHash(),
  ];
  const entries = writtenEntries(recording);
  const hashes = new Map<number, number>();
  let at = meta;
  for (const entry of entries) {
    at = applyAll(engine, machine, at, [entry]);
    hashes.set(at.index, machine.storeHash());
  }
  const known = entries.map((entry) => [entry.index, { term: entry.term, hash: entryHash(entry) }] as const);
  return { hashes, beginnings, entries: new Map(known) };
}

function seeded(founders: readonly Founder[]) {
  const engine = new MemoryEngine();
  const machine = new StateMachine(engine, { minLeaseTtlSeconds: 1 });
  const walContents = { hardState: undefined, entries: [], compactedIndex: 0, compactedTerm: 0 };
  const { meta } = openRaftState({ engine, walContents, initialMembers: founders.map(memberInfo) }, machine);
  return { engine, machine, meta };
}

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EMPTY_CONF_STATE, type LogEntry, MemoryLog } from '../src/index.ts';
import { GroupInvariants, type NodeView } from './invariants.ts';

const entry = (index: number, term: number): LogEntry => ({
  index,
  term,
  type: 'normal',
  data: new Uint8Array(0),
});
const confState = { ...EMPTY_CONF_STATE, voters: [1n, 2n, 3n] };

/** A node that leads `term` with the log given and has committed up to `commit`. */
function leading(id: bigint, term: number, commit: number, entries: readonly LogEntry[]): NodeView {
  const log = new MemoryLog();
  log.append(entries);
  const { lastIndex } = log;
  const marks = { commit, applying: 0, applied: 0, lastIndex, firstIndex: 1, stableIndex: lastIndex };
  return {
    id,
    status: () => ({
      ...marks,
      ...{ id, term, vote: id, role: 'leader', leader: id, lastTerm: log.term(lastIndex) ?? 0 },
      ...{ confState, transferee: 0n, peers: [] },
    }),
    termAt: (index) => log.term(index),
    entryAt: (index) => entries[index - 1],
  };
}

const disk = (id: bigint, entries: readonly LogEntry[]) => {
  const log = new MemoryLog();
  log.append(entries);
  return { id, compactedIndex: 0, lastIndex: log.lastIndex, term: (index: number) => log.term(index) };
};

test('a leader of an older term may come late and lack what a later one has committed', () => {
  const later = [entry(1, 1), entry(2, 3)];
  const invariants = new GroupInvariants();
  const disks = [disk(2n, later), disk(3n, later)];
  invariants.check([leading(2n, 3, 2, later)], disks);
  // Its own vote took so long to reach the disk that term 3 was there before it led term 2.
  invariants.check([leading(1n, 2, 0, [entry(1, 1), entry(2, 2)])], disks);
  assert.throws(
    () => invariants.check([leading(1n, 4, 0, [entry(1, 1), entry(2, 2), entry(3, 4)])], disks),
    /leader completeness/,
  );
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expectMarks } from '@muster/base/testing';
import { StateMachine } from '@muster/kv';
import { MemoryEngine } from '@muster/kv/testing';
import { EMPTY_CONF_STATE, type LogEntry } from '@muster/raft';
import type { WalContents } from '../host/ports.ts';
import { encodeRaftMeta, RAFT_META_KEY } from './raft-meta.ts';
import { openRaftState } from './recovery.ts';

const confState = { ...EMPTY_CONF_STATE, voters: [1n, 2n, 3n] };
const entry = (index: number, term: number): LogEntry => ({
  index,
  term,
  type: 'normal',
  data: new Uint8Array(0),
});

/** Recovers a member whose state stands at (index, term). */
function opened(index: number, term: number, walContents: WalContents) {
  const engine = new MemoryEngine();
  engine.put('meta', RAFT_META_KEY, encodeRaftMeta({ index, term, confState }));
  engine.commit(index);
  const machine = new StateMachine(engine, { minLeaseTtlSeconds: 1 });
  return openRaftState({ engine, walContents, initialMembers: [] }, machine);
}

const log = (hardTerm: number, terms: readonly number[]): WalContents => ({
  hardState: { term: hardTerm, vote: 2n, commit: 1 },
  entries: terms.map((term, i) => entry(i + 1, term)),
  compactedIndex: 0,
  compactedTerm: 0,
});

test('a crash between an installed snapshot and its log: the log starts over behind the snapshot', (t) => {
  expectMarks(t, 'member: state-is-ahead-of-the-log');
  for (const terms of [
    [1, 1, 1],
    [1, 1, 1, 2, 2, 2, 2, 2, 2, 2, 2],
  ]) {
    const start = opened(9, 4, log(3, terms));
    assert.equal(start.resetLog, true);
    assert.deepEqual([start.log.compactedIndex, start.log.lastIndex, start.log.term(9)], [9, 9, 4]);
    // The snapshot has a later term, in which this member has not voted.
    assert.deepEqual(start.hardState, { term: 4, vote: 0n, commit: 9 });
  }
});

test('a vote of a term later than that of the snapshot is kept', () => {
  const start = opened(9, 4, log(5, [1, 1, 1]));
  assert.deepEqual(start.hardState, { term: 5, vote: 2n, commit: 9 });
});

test('a log that has the state is kept, with what is behind it', () => {
  const start = opened(2, 1, log(3, [1, 1, 3]));
  assert.deepEqual([start.resetLog, start.log.lastIndex], [false, 3]);
  assert.deepEqual(start.hardState, { term: 3, vote: 2n, commit: 2 });
});

test('a crash between the first entries of a term and the note of it: the term is known, and no vote in it', (t) => {
  expectMarks(t, 'member: entries-of-a-term-not-noted');
  assert.deepEqual(opened(2, 1, log(1, [1, 1, 3])).hardState, { term: 3, vote: 0n, commit: 2 });
  const nothingNoted = { ...log(1, [1, 1]), hardState: undefined };
  assert.deepEqual(opened(0, 0, nothingNoted).hardState, { term: 1, vote: 0n, commit: 0 });
});

test('a log that begins behind the state is refused: what is between them is lost', (t) => {
  expectMarks(t, 'member: entries-between-log-and-state-missing');
  const contents = { ...log(3, []), compactedIndex: 12, compactedTerm: 3 };
  assert.throws(
    () => opened(9, 3, contents),
    /^DataUnusable: .*starts after entry 12.*stands at 9.*missing/s,
  );
});

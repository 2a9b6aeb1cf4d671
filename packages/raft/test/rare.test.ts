/** Branches that random runs reach seldom or never. Each test demands its mark. */
import { strict as assert } from 'node:assert';
import { test } from 'node:test';
import { expectMarks } from '@muster/base/testing';
import { bytes, entry, Lone, voters } from './lone.ts';
import { change, ledBy, without } from './sim-group.ts';

test('a read for which a leader has no room is dropped: its asker asks again', (t) => {
  expectMarks(t, 'raft: forwarded-read-finds-no-room');
  const one = new Lone({ config: { maxPendingReads: 1 } }).lead();
  one.step({ type: 'appendResponse', term: 1, index: 1 }).run();
  one.step({ type: 'readIndex', term: 1, context: 5 });
  one.step({ type: 'readIndex', term: 1, context: 6, from: 3n });
  const round = one.drain('heartbeat').find((m) => m.context > 0)?.context as number;
  one.step({ type: 'heartbeatResponse', term: 1, context: round });
  assert.deepEqual(
    one.drain('readIndexResponse').map((m) => [m.to, m.context]),
    [[2n, 5]],
  );
});

test('a pre-vote of an earlier term is refused with the later one, which its sender learns', (t) => {
  expectMarks(t, 'raft: pre-vote-of-an-old-term-refused');
  const one = new Lone({ hardState: { term: 5, vote: 0n, commit: 0 } });
  one.step({ type: 'preVote', term: 3 });
  assert.deepEqual(
    one.drain('preVoteResponse').map((m) => [m.term, m.reject]),
    [[5, true]],
  );
});

test('an append that begins below the commit index is answered with that: nothing there can differ', (t) => {
  expectMarks(t, 'raft: append-below-the-commit-index');
  const one = new Lone({ terms: [1, 1, 1], hardState: { term: 1, vote: 0n, commit: 3 } });
  one.step({ type: 'append', term: 1, prevIndex: 1, prevTerm: 1, entries: [entry(2, 1)] });
  assert.deepEqual(
    one.drain('appendResponse').map((m) => [m.index, m.reject]),
    [[3, false]],
  );
  assert.deepEqual(one.terms, [1, 1, 1]);
});

test('a power cut between entries and commit index leaves nobody standing by a configuration two changes old', (t) => {
  expectMarks(t, 'raft: second-change-proves-the-first');
  const hardState = { term: 1, vote: 0n, commit: 1 };
  const one = new Lone({ terms: [1, 1, 1, 1, 1], changes: [2, 4], hardState });
  assert.equal(one.node.status().commit, 2);
  one.node.campaign();
  assert.equal(one.node.status().role, 'follower', 'the first change is yet to be applied');
  const alone = new Lone({ terms: [1, 1, 1], changes: [2], hardState });
  assert.equal(alone.node.status().commit, 1, 'of a single change nothing is known');
});

/** Leads in term 2 over a log that is compacted up to entry 4. */
function compacted(snapshotIndex: number | undefined): Lone {
  const conf = voters(1, 2, 3);
  const snapshotMeta = () =>
    snapshotIndex === undefined ? undefined : { index: snapshotIndex, term: 1, confState: conf };
  const terms = [1, 1, 1, 1, 1];
  const one = new Lone({
    terms,
    hardState: { term: 1, vote: 0n, commit: 5 },
    config: { snapshotMeta },
  }).lead();
  one.log.compactTo(4);
  return one;
}

test('a follower whose log ends below what is compacted gets a snapshot', (t) => {
  expectMarks(t, 'raft: hint-leads-below-the-log');
  const one = compacted(5);
  one.step({ type: 'appendResponse', term: 2, index: 5, reject: true, hintIndex: 1, hintTerm: 1 });
  assert.deepEqual(
    one.drain('snapshot').map((m) => [m.to, m.snapshot.index]),
    [[2n, 5]],
  );
});

test('without a snapshot to send it is probed again once it answers a heartbeat', (t) => {
  expectMarks(t, 'raft: no-snapshot-for-this-peer-now');
  const one = compacted(undefined);
  one.step({ type: 'appendResponse', term: 2, index: 5, reject: true, hintIndex: 1, hintTerm: 1 });
  one.run();
  const { peers } = one.node.status();
  assert.equal(peers.find(({ id }) => id === 2n)?.state, 'probe');
  assert.equal(one.sent.filter((m) => m.to === 2n && m.type !== 'heartbeat').length, 0);
});

test('a transfer ends when its target loses its vote', (t) => {
  expectMarks(t, 'raft: transfer-ends-with-its-targets-vote');
  const group = ledBy(1n, [1n, 2n, 3n]);
  const leader = group.node(1n);
  leader.proposeConfChange(change('remove', 3n));
  group.take(1n);
  leader.transferLeadership(3n);
  assert.deepEqual(leader.propose([bytes('x')]), { accepted: false, reason: 'transferring' });
  group.settle(without(3n));
  assert.deepEqual(leader.confState.voters, [1n, 2n]);
  assert.deepEqual(leader.propose([bytes('x')]), { accepted: true });
});

test('a change whose acknowledgements were lost is committed after the next heartbeat', (t) => {
  expectMarks(t, 'raft: leader-looks-for-what-was-lost');
  const group = ledBy(1n, [1n, 2n, 3n]);
  const leader = group.node(1n);
  leader.proposeConfChange(change('remove', 3n));
  group.settle((m) => m.type !== 'appendResponse');
  assert.deepEqual(leader.confState.voters, [1n, 2n, 3n]);
  group.tick(1n);
  group.settle();
  assert.deepEqual(leader.confState.voters, [1n, 2n]);
});

test('a follower stops if its leader lacks a committed entry, instead of serving another history', () => {
  const follower = () => new Lone({ terms: [1, 1, 1], hardState: { term: 1, vote: 0n, commit: 3 } });
  const lost = /entry 2 is committed here with term 1, but the leader's has term 2/;
  const append = { type: 'append', term: 2, prevIndex: 1, prevTerm: 1 } as const;
  assert.throws(() => follower().step({ ...append, entries: [entry(2, 2)] }), lost);
  assert.throws(() => follower().step({ ...append, prevIndex: 2, prevTerm: 2 }), lost);
  assert.throws(() => follower().step({ ...append, prevIndex: 3, prevTerm: 2 }), /entry 3 is committed/);
  const late = follower().step({ ...append, entries: [entry(2, 1), entry(3, 1), entry(4, 2)] });
  assert.equal(late.drain('appendResponse')[0]?.index, 3);
});

test('a follower also stops if a snapshot or a read index shows that its leader lacks a committed entry', () => {
  const follower = () => new Lone({ terms: [1, 1, 1], hardState: { term: 1, vote: 0n, commit: 3 } });
  const snapshot = { index: 2, term: 2, confState: voters(1, 2, 3) };
  assert.throws(() => follower().step({ type: 'snapshot', term: 2, snapshot }), /entry 2 is committed/);
  assert.throws(
    () => follower().step({ type: 'readIndexResponse', term: 2, index: 2 }),
    /entry 2 is committed/,
  );
});

test('the first campaign advances the term by its step, unless a leader was found before', () => {
  const started = () => new Lone({ terms: [3], config: { firstTermStep: 40 } });
  const askedTerm = (one: Lone) => {
    one.node.campaign();
    return one.drain('preVote')[0]?.term;
  };
  const one = started();
  assert.equal(askedTerm(one), 43);
  one.step({ type: 'preVoteResponse', term: 43 });
  assert.equal(askedTerm(one), 44);
  assert.equal(askedTerm(started().step({ type: 'heartbeat', term: 3 })), 4);
});

const copy = (seed = 1) => new Lone({ seed, terms: [3], config: { isCopy: true } });

test('a copy campaigns far beyond the terms that it may have forgotten', () => {
  const one = copy();
  one.node.campaign();
  const term = one.drain('preVote')[0]?.term as number;
  assert.equal(Math.floor(term / 1_000_000), 1);
  one.step({ type: 'preVoteResponse', term });
  assert.equal(one.drain('vote')[0]?.term, term);
});

test('a copy that is put back twice does not use the same term again', () => {
  const termAfterLeap = (seed: number) => copy(seed).step({ type: 'preVote', term: 4 }).node.term;
  assert.notEqual(termAfterLeap(1), termAfterLeap(2));
});

test('a copy votes only beyond those terms, and tells a candidate so', () => {
  const one = copy();
  const answers = (type: 'vote' | 'preVote', term: number) =>
    one
      .step({ type, term, lastIndex: 1, lastTerm: 3 })
      .run()
      .drain(`${type}Response`)
      .map((m) => [m.term, m.reject]);
  assert.deepEqual(answers('preVote', 4), [[one.node.term, true]]);
  assert.ok(one.node.term >= 1_000_000);
  assert.deepEqual(answers('vote', 4), []);
  assert.deepEqual(answers('vote', 1_900_000), [[1_900_000, false]]);
});

test('a copy that finds a leader follows it in its term, and then votes as others do', () => {
  const one = copy().step({ type: 'heartbeat', term: 3 });
  one.step({ type: 'vote', term: 4, from: 3n, lastIndex: 1, lastTerm: 3, transfer: true }).run();
  assert.deepEqual(
    one.drain('voteResponse').map((m) => [m.term, m.reject]),
    [[4, false]],
  );
});

test('an append that only announces a commit gets no response, and one that announces nothing does', () => {
  const one = new Lone({ terms: [1, 1], hardState: { term: 1, vote: 0n, commit: 1 } });
  const append = { type: 'append', term: 1, prevIndex: 2, prevTerm: 1, commit: 2 } as const;
  assert.deepEqual(one.step(append).drain('appendResponse'), []);
  assert.equal(one.node.status().commit, 2);
  assert.deepEqual(
    one
      .step(append)
      .drain('appendResponse')
      .map((m) => m.index),
    [2],
  );
});

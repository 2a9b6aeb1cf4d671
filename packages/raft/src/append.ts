/** Replication: what a leader sends and how a follower takes it (Raft section 5.3). */
import { assert, mark } from '@muster/base';
import type { Progress } from './progress.ts';
import { entryBytes, type Message } from './protocol/messages.ts';
import type { RaftState } from './state.ts';

type Append = Message & { readonly type: 'append' };
type Heartbeat = Message & { readonly type: 'heartbeat' };
type Snapshot = Message & { readonly type: 'snapshot' };

/** Whether the leader has something to send to this peer, and may send it now. */
export function wantsAppend(s: RaftState, pr: Progress): boolean {
  if (pr.state === 'snapshot' || (pr.state === 'probe' && pr.paused)) return false;
  if (pr.nudge || pr.sentCommit < Math.min(s.log.committed, pr.next - 1)) return true;
  if (pr.next <= s.log.lastIndex) return pr.state === 'probe' || !pr.inflights.full;
  return pr.state === 'probe' && pr.match < pr.next - 1;
}

/** Sends to every peer all that its window admits. Runs once per Ready, so that many proposals share a message. */
export function flushAppends(s: RaftState): void {
  for (const pr of s.peers) while (wantsAppend(s, pr)) sendAppend(s, pr);
}

function sendAppend(s: RaftState, pr: Progress): void {
  const prevIndex = pr.next - 1;
  const prevTerm = s.log.term(prevIndex);
  if (prevTerm === undefined) {
    sendSnapshot(s, pr);
    return;
  }
  const hasRoom = pr.state === 'probe' || !pr.inflights.full;
  const entries =
    hasRoom && pr.next <= s.log.lastIndex ? s.log.entries(pr.next, s.config.maxAppendBytes) : [];
  const commit = s.log.committed;
  s.send({ type: 'append', from: s.id, to: pr.id, term: s.term, prevIndex, prevTerm, entries, commit });
  pr.nudge = false;
  pr.sentCommit = Math.max(pr.sentCommit, Math.min(commit, prevIndex + entries.length));
  if (pr.state === 'probe') {
    pr.paused = true;
  } else if (entries.length > 0) {
    let bytes = 0;
    for (const entry of entries) bytes += entryBytes(entry);
    pr.next += entries.length;
    pr.inflights.add(pr.next - 1, bytes);
  }
}

/** Handles a peer that needs compacted entries. An inactive peer gets no snapshot until it responds again. */
export function sendSnapshot(s: RaftState, pr: Progress): void {
  const snapshot = pr.recentActive ? s.config.snapshotMeta() : undefined;
  if (snapshot === undefined || snapshot.index <= pr.match) {
    mark('raft: no-snapshot-for-this-peer-now');
    if (pr.state !== 'probe') pr.becomeProbe();
    pr.nudge = false;
    pr.paused = true;
    return;
  }
  mark('raft: peer-needs-a-snapshot');
  pr.becomeSnapshot(snapshot.index);
  s.send({ type: 'snapshot', from: s.id, to: pr.id, term: s.term, snapshot });
}

/** A follower appends the entries, or rejects them with a hint where its log may match the leader's. */
export function acceptAppend(s: RaftState, m: Append): void {
  const { log } = s;
  if (s.conf.voters.length === 0 && log.pendingSnapshot === undefined) {
    // The first members were configured before entry 1, so the log alone cannot tell a new one who they are.
    mark('raft: append-to-a-node-without-members');
    rejectAppend(s, { ...m, prevIndex: 0, prevTerm: 0 });
    return;
  }
  if (m.prevIndex <= log.committed) {
    const last = m.entries[Math.min(log.committed - m.prevIndex, m.entries.length) - 1];
    checkCommitted(s, last?.index ?? m.prevIndex, last?.term ?? m.prevTerm);
  }
  if (m.prevIndex < log.committed) {
    mark('raft: append-below-the-commit-index');
    acknowledge(s, m, log.committed);
    return;
  }
  if (!log.matches(m.prevIndex, m.prevTerm)) {
    mark('raft: append-does-not-match');
    rejectAppend(s, m);
    return;
  }
  log.accept(m.entries);
  const last = m.prevIndex + m.entries.length;
  const commit = Math.min(m.commit, last);
  // Most appends without entries only announce a commit, and the leader has no use for a response. One that looks for a lost
  // response is sent again after the next heartbeat, and then announces nothing.
  const onlyAnnouncesCommit = m.entries.length === 0 && commit > log.committed;
  log.commitTo(commit);
  if (!onlyAnnouncesCommit) acknowledge(s, m, last);
}

/**
 * A leader has every committed entry (Raft section 5.4), unless a disk has lost acknowledged writes. A follower that
 * went on after that would serve another history than its peers. Logs that agree on one entry agree on all before it.
 * `theirs` is the term of the leader's entry at `index`.
 */
export function checkCommitted({ log }: RaftState, index: number, theirs: number): void {
  if (index > log.committed) return;
  // The term of a compacted entry is unknown, but no later than those that follow.
  const own = log.term(index) ?? Math.min(theirs, log.mustTerm(log.committed));
  assert(
    own === theirs,
    () =>
      `entry ${index} is committed here with term ${own}, but the leader's has term ${theirs}: the other members ` +
      'have lost acknowledged writes, or were restored without this one. Keep this data directory, and replace this member',
  );
}

/** The response only confirms the sender's leadership, so it need not wait for the disk. */
export function acceptHeartbeat(s: RaftState, m: Heartbeat): void {
  s.log.commitTo(m.commit);
  s.send({ type: 'heartbeatResponse', from: s.id, to: m.from, term: s.term, context: m.context });
}

export function acceptSnapshot(s: RaftState, m: Snapshot): void {
  const { snapshot } = m;
  const { log } = s;
  checkCommitted(s, snapshot.index, snapshot.term);
  if (snapshot.index <= log.committed) {
    mark('raft: old-snapshot-ignored');
    acknowledge(s, m, log.committed);
    return;
  }
  if (log.matches(snapshot.index, snapshot.term)) {
    mark('raft: snapshot-of-what-is-in-the-log');
    log.commitTo(snapshot.index);
    acknowledge(s, m, log.committed);
    return;
  }
  mark('raft: snapshot-replaces-the-log');
  log.restore(snapshot);
  acknowledge(s, m, snapshot.index);
}

/**
 * The leader treats acknowledged entries as durable on this node in this term. The response therefore waits for the
 * disk, unless both the entries and the term are durable already.
 */
function acknowledge(s: RaftState, m: Message, index: number): void {
  const response: Message = {
    type: 'appendResponse',
    from: s.id,
    to: m.from,
    term: s.term,
    index,
    reject: false,
    hintIndex: 0,
    hintTerm: 0,
  };
  if (index <= s.log.stableIndex && s.durable.term === s.term) s.send(response);
  else s.sendAfterPersist(response);
}

/**
 * Names the last entry here that may be in the leader's log: one no later than prevIndex and of no later term than
 * prevTerm. The leader does the same from its side, so that each round skips a whole term of either log (the paper's
 * "conflicting term" hint, end of section 5.3, taken both ways). Every log matches at index 0: rejecting there asks for
 * a snapshot. A rejection promises nothing, so it is sent at once.
 */
function rejectAppend(s: RaftState, m: Append): void {
  const hintIndex = s.log.lastIndexWithTermUpTo(m.prevIndex, m.prevTerm);
  s.send({
    type: 'appendResponse',
    from: s.id,
    to: m.from,
    term: s.term,
    index: m.prevIndex,
    reject: true,
    hintIndex,
    hintTerm: s.log.term(hintIndex) ?? 0,
  });
}

/** Where to try next after a rejection: see `rejectAppend`. */
export function nextProbe(s: RaftState, hintIndex: number, hintTerm: number): number {
  return hintTerm > 0 ? s.log.lastIndexWithTermUpTo(hintIndex, hintTerm) : hintIndex;
}

/** What a leader does: replicate, commit, keep its quorum, answer reads (Raft sections 5.3, 5.4, thesis 6.2, 6.4). */
import { mark } from '@muster/base';
import { nextProbe, sendSnapshot } from './append.ts';
import type { Progress } from './progress.ts';
import { decodeConfChange } from './protocol/conf-change-codec.ts';
import { nextConfState } from './protocol/membership.ts';
import {
  entryBytes,
  type LogEntry,
  type Message,
  NONE,
  type NodeId,
  type ProposalRefusal,
} from './protocol/messages.ts';
import { majorityValue } from './quorum.ts';
import type { ReadRequest } from './read-only.ts';
import type { RaftState } from './state.ts';
import { abortTransfer, continueTransfer, startTransfer } from './transfer.ts';

type AppendResponse = Message & { readonly type: 'appendResponse' };
type HeartbeatResponse = Message & { readonly type: 'heartbeatResponse' };
export type ProposedEntry = { readonly type: LogEntry['type']; readonly data: Uint8Array };
type LeaderRefusal = Exclude<ProposalRefusal, 'noLeader'>;

const NO_DATA = new Uint8Array(0);

/** An empty entry of the new term lets the leader commit what earlier terms left (Raft section 8). */
export function startLeading(s: RaftState): void {
  s.becomeLeader();
  // The unapplied entries may include a membership change from an earlier term, so wait for all of them.
  s.pendingConfIndex = s.log.lastIndex;
  s.log.push(s.term, 'normal', NO_DATA);
  broadcastHeartbeat(s);
}

export function stepLeader(s: RaftState, m: Message): void {
  if (m.type === 'propose') {
    const reason = propose(s, m.entries);
    if (reason) refuseProposal(s, m, reason);
    return;
  }
  const pr = s.progress.get(m.from);
  if (pr === undefined) return;
  switch (m.type) {
    case 'appendResponse':
      receiveAppendResponse(s, pr, m);
      return;
    case 'heartbeatResponse':
      receiveHeartbeatResponse(s, pr, m);
      return;
    case 'readIndex':
      if (!s.reads.add({ from: m.from, context: m.context })) mark('raft: forwarded-read-finds-no-room');
      return;
    case 'transferLeader':
      startTransfer(s, m.target);
      return;
    default:
      return;
  }
}

export function tickLeader(s: RaftState): void {
  s.electionElapsed++;
  if (s.electionElapsed >= s.config.electionTicks) {
    s.electionElapsed = 0;
    checkQuorum(s);
    if (s.role !== 'leader') return;
    if (s.transferee !== NONE) mark('raft: transfer-takes-too-long');
    abortTransfer(s);
  }
  broadcastHeartbeat(s);
}

/** A leader that has not heard from a majority for an election timeout steps down (thesis section 6.2). */
function checkQuorum(s: RaftState): void {
  const active = (pr: Progress) => (pr.id === s.id || pr.recentActive ? 1 : 0);
  const alive = majorityValue(s.voters, active) === 1;
  for (const pr of s.peers) pr.recentActive = false;
  if (!alive) mark('raft: leader-without-its-quorum-steps-down');
  if (!alive) s.becomeFollower(s.term, NONE);
}

/** The commit index sent is one that the peer has durably: a heartbeat may reach it before the entries do. */
function broadcastHeartbeat(s: RaftState): void {
  for (const pr of s.peers) {
    s.send({
      type: 'heartbeat',
      from: s.id,
      to: pr.id,
      term: s.term,
      commit: Math.min(pr.match, s.log.committed),
      context: s.reads.openRound,
    });
  }
}

/** Tells the proposer at once, so that it need not wait for its deadline. */
export function refuseProposal(
  s: RaftState,
  m: Message & { readonly type: 'propose' },
  reason: ProposalRefusal,
): void {
  if (m.context === 0) return;
  mark('raft: forwarded-proposal-refused');
  s.send({ type: 'proposeRefused', from: s.id, to: m.from, term: s.term, context: m.context, reason });
}

/** Appends all of the entries, or none of them and returns the reason. */
export function propose(s: RaftState, entries: readonly ProposedEntry[]): LeaderRefusal | undefined {
  if (s.self === undefined) return 'notMember';
  if (s.transferee !== NONE) {
    mark('raft: proposal-refused-during-a-transfer');
    return 'transferring';
  }
  let bytes = 0;
  for (const entry of entries) {
    bytes += entryBytes(entry);
    if (entry.type !== 'config') continue;
    const refusal = entries.length === 1 ? refuseConfChange(s, entry.data) : 'invalidConfChange';
    if (refusal) return refusal;
  }
  if (s.uncommittedBytes > 0 && s.uncommittedBytes + bytes > s.config.maxUncommittedBytes) {
    mark('raft: too-much-is-uncommitted');
    return 'overloaded';
  }
  s.uncommittedBytes += bytes;
  for (const entry of entries) {
    s.log.push(s.term, entry.type, entry.data);
    if (entry.type === 'config') s.pendingConfIndex = s.log.lastIndex;
  }
  return undefined;
}

/** Allows one change at a time, since each must be validated against the result of the previous one. */
function refuseConfChange(s: RaftState, data: Uint8Array): LeaderRefusal | undefined {
  if (s.pendingConfIndex > s.log.applied) mark('raft: membership-change-waits-for-another');
  if (s.pendingConfIndex > s.log.applied) return 'confChangePending';
  try {
    return typeof nextConfState(s.conf, decodeConfChange(data)) === 'string'
      ? 'invalidConfChange'
      : undefined;
  } catch {
    return 'invalidConfChange';
  }
}

function receiveAppendResponse(s: RaftState, pr: Progress, m: AppendResponse): void {
  pr.recentActive = true;
  if (m.reject && m.index === 0) {
    mark('raft: peer-asks-for-a-snapshot');
    if (pr.state === 'probe' && pr.match === 0) sendSnapshot(s, pr);
    return;
  }
  if (m.reject) {
    pr.maybeRetreat(m.index, nextProbe(s, m.hintIndex, m.hintTerm));
    return;
  }
  if (m.index > s.log.lastIndex) return;
  const advanced = pr.maybeAdvance(m.index);
  if (pr.state === 'replicate') {
    pr.inflights.freeTo(m.index);
  } else if (pr.state === 'probe' ? pr.match === m.index : pr.match + 1 >= s.log.firstIndex) {
    pr.becomeReplicate();
  }
  if (!advanced) return;
  maybeCommit(s);
  continueTransfer(s, pr);
}

/**
 * Commits what a majority has on disk, if it is from the current term (Raft section 5.4.2). The leader's own copy
 * counts only once it is durable, like any other (thesis section 10.2.1).
 */
export function maybeCommit(s: RaftState): void {
  const index = majorityValue(s.voters, matchOf);
  if (index > s.log.committed && index <= s.log.lastIndex && s.log.term(index) === s.term)
    s.log.commitTo(index);
  else if (index > s.log.committed) mark('raft: majority-of-an-older-term-does-not-commit');
}

const matchOf = (pr: Progress) => pr.match;

function receiveHeartbeatResponse(s: RaftState, pr: Progress, m: HeartbeatResponse): void {
  pr.recentActive = true;
  pr.paused = false;
  // The peer is behind, so an append or its response may have been lost. An empty append will show that.
  if (pr.match < s.log.lastIndex && pr.state === 'replicate') pr.nudge = true;
  if (pr.nudge) mark('raft: leader-looks-for-what-was-lost');
  if (m.context > pr.readAck) {
    pr.readAck = m.context;
    confirmReads(s);
  }
}

/** Reads wait until an entry of this term is committed: before, the commit index may be stale (thesis 6.4). */
export function canStartRead(s: RaftState): boolean {
  return s.reads.canStart && s.log.term(s.log.committed) === s.term;
}

export function startReadRound(s: RaftState): void {
  const round = s.reads.start(s.log.committed);
  const self = s.self;
  if (self) self.readAck = round;
  broadcastHeartbeat(s);
  confirmReads(s);
}

/** Answers the reads that a quorum has confirmed. It also runs when a membership change alters the quorum. */
export function confirmReads(s: RaftState): void {
  const round = majorityValue(s.voters, (pr) => (pr.id === s.id ? s.reads.openRound : pr.readAck));
  s.reads.confirm(round, (request, index) => answerRead(s, request, index));
}

function answerRead(s: RaftState, { from, context }: ReadRequest, index: number): void {
  if (from === s.id) s.readStates.push({ context, index });
  else s.send({ type: 'readIndexResponse', from: s.id, to: from, term: s.term, context, index });
}

/** A send failed, so the messages in flight are probably lost. */
export function peerUnreachable(s: RaftState, peer: NodeId): void {
  const pr = s.progress.get(peer);
  if (pr?.state !== 'replicate') return;
  mark('raft: what-is-under-way-to-a-peer-is-given-up');
  pr.becomeProbe();
}

/** A snapshot arrived or failed. Either way, pause until the peer acknowledges it or answers a heartbeat. */
export function snapshotSent(s: RaftState, peer: NodeId, ok: boolean): void {
  const pr = s.progress.get(peer);
  if (pr?.state !== 'snapshot') return;
  if (!ok) {
    mark('raft: snapshot-did-not-arrive');
    pr.pendingSnapshot = 0;
  }
  pr.becomeProbe();
  pr.paused = true;
}

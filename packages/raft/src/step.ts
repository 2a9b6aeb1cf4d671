/** Applies the term rules that all roles share (Raft section 5.1), then dispatches to the role. */
import { assertNever, mark } from '@muster/base';
import { campaign, stepCandidate } from './candidate.ts';
import { hurryAfterLeader, stepFollower } from './follower.ts';
import { refuseProposal, stepLeader, tickLeader } from './leader.ts';
import { type Message, NONE, type NodeId } from './protocol/messages.ts';
import type { RaftState } from './state.ts';
import { answerVote, deferVote, inLease, knownCommit, learnCommit, type VoteRequest } from './vote.ts';

export function step(s: RaftState, m: Message): void {
  if (m.to !== s.id || m.from === s.id) return;
  if (m.from === s.goneLeader) {
    mark('raft: leader-thought-dead-is-heard');
    s.goneLeader = NONE;
  }
  if (isRequestToLeader(m)) {
    // These messages claim nothing about leadership; an older term only means that the sender is behind.
    // A proposal is valid only in the term it names. Once an entry of a later term is applied, the sender knows that
    // the proposal is lost and can repeat it without the risk of applying it twice.
    if (m.type === 'propose' && m.term === s.term && s.role !== 'leader') refuseProposal(s, m, 'noLeader');
    else if (m.type === 'propose' ? m.term === s.term : m.term <= s.term) dispatch(s, m);
    else mark('raft: request-of-another-term-dropped');
    return;
  }
  if (s.leapTerm > 0 && (m.type === 'vote' || m.type === 'preVote')) leapAsCopy(s, m);
  if (m.term > s.term && !meetLaterTerm(s, m)) return;
  if (m.term < s.term && !meetEarlierTerm(s, m)) return;
  if (m.type === 'vote' || m.type === 'preVote') receiveVote(s, m);
  else if (m.type === 'proposeRefused') s.refusedProposals.push({ context: m.context, reason: m.reason });
  else dispatch(s, m);
}

/** A copy makes any election that it votes in leap, also if the candidate's log has leapt since the copy was made. */
function leapAsCopy(s: RaftState, m: VoteRequest): void {
  s.raiseTermFloor(m.lastTerm);
  if (Math.max(m.term, s.term) < s.termFloor) s.becomeFollower(s.leapTerm, NONE);
}

function isRequestToLeader(m: Message): boolean {
  return m.type === 'propose' || m.type === 'readIndex' || m.type === 'transferLeader';
}

/** Returns whether the message should be processed further. */
function meetLaterTerm(s: RaftState, m: Message): boolean {
  if (m.type === 'vote' || m.type === 'preVote') {
    if (!m.transfer && inLease(s)) {
      mark('raft: vote-refused-in-a-leaders-lease');
      deferVote(s, m);
      return false;
    }
    // A pre-vote never changes the receiver's term.
    if (m.type === 'preVote') return true;
  }
  // A granted pre-vote names the term that the candidate would have.
  if (m.type === 'preVoteResponse' && !m.reject) return true;
  if (s.role === 'leader') mark('raft: leader-meets-a-later-term');
  const fromLeader = m.type === 'append' || m.type === 'heartbeat' || m.type === 'snapshot';
  s.becomeFollower(m.term, fromLeader ? m.from : NONE);
  return true;
}

/** Returns whether the message should be processed further. */
function meetEarlierTerm(s: RaftState, m: Message): boolean {
  switch (m.type) {
    case 'append':
    case 'heartbeat':
      // A leader of an old term learns of the new one. Without this a node that came back with a higher term, and
      // may not disturb the group by a vote, would stay shut out.
      mark('raft: leader-of-an-old-term-is-told');
      s.send({
        type: 'appendResponse',
        from: s.id,
        to: m.from,
        term: s.term,
        index: m.type === 'append' ? m.prevIndex : 0,
        reject: true,
        hintIndex: 0,
        hintTerm: 0,
      });
      return false;
    case 'preVote':
      mark('raft: pre-vote-of-an-old-term-refused');
      s.send({
        type: 'preVoteResponse',
        from: s.id,
        to: m.from,
        term: s.term,
        reject: true,
        ...knownCommit(s),
      });
      return false;
    case 'preVoteResponse':
      // A refusal names the refuser's own term, which may well be older.
      return m.reject;
    default:
      mark('raft: message-of-an-old-term-dropped');
      return false;
  }
}

function receiveVote(s: RaftState, m: VoteRequest): void {
  learnCommit(s, m);
  const granted = answerVote(s, m);
  if (s.goneLeader === NONE || s.role !== 'follower') return;
  if (m.type === 'preVote') yieldOrCampaign(s, granted);
}

/**
 * When the leader is known to be dead, a node that grants a pre-vote lets the candidate try first. A node that refuses
 * has the newer log, so it campaigns at once: the candidate cannot win its vote.
 */
function yieldOrCampaign(s: RaftState, granted: boolean): void {
  s.hurryElection();
  if (granted) return;
  mark('raft: survivor-with-the-newer-log-stands');
  campaign(s, 'preElection');
}

function dispatch(s: RaftState, m: Message): void {
  switch (s.role) {
    case 'follower':
      stepFollower(s, m);
      return;
    case 'preCandidate':
    case 'candidate':
      stepCandidate(s, m);
      return;
    case 'leader':
      stepLeader(s, m);
      return;
    default:
      assertNever(s.role, 'role');
  }
}

export function tick(s: RaftState): void {
  if (s.role === 'leader') {
    tickLeader(s);
    return;
  }
  const deferred = s.deferredPreVote;
  if (deferred && --deferred.ticksLeft < 0) {
    mark('raft: kept-pre-vote-forgotten');
    s.deferredPreVote = undefined;
  }
  s.electionElapsed++;
  if (s.electionElapsed < s.electionTimeout) return;
  // Only `campaign` resets the timer. A reset on an ineligible node would renew the lease of a silent leader.
  campaign(s, 'preElection');
}

export function leaderGone(s: RaftState, peer: NodeId): void {
  if (s.role !== 'follower' || s.leader === NONE || s.leader !== peer) return;
  const deferred = s.deferredPreVote;
  s.deferredPreVote = undefined;
  hurryAfterLeader(s);
  if (!deferred) return;
  mark('raft: kept-pre-vote-answered');
  step(s, deferred.message);
}

/** Elections: campaigning, counting votes, conceding (Raft section 5.2, PreVote: thesis section 9.6). */
import { mark } from '@muster/base';
import { acceptAppend, acceptHeartbeat, acceptSnapshot } from './append.ts';
import { startLeading } from './leader.ts';
import { type Message, NONE } from './protocol/messages.ts';
import { voteResult } from './quorum.ts';
import type { RaftState } from './state.ts';
import { knownCommit, learnCommit } from './vote.ts';

/** preElection asks first whether an election could be won; transfer skips that on the leader's order. */
type CampaignKind = 'preElection' | 'election' | 'transfer';

/**
 * Starts a campaign if this node is eligible. It must not while a configuration is committed but not yet applied,
 * because the old configuration could elect a second leader. The election timer tries again later.
 */
export function campaign(s: RaftState, kind: CampaignKind): void {
  if (s.role === 'leader' || !s.promotable) return;
  if (s.log.hasUnappliedConfig) {
    mark('raft: election-waits-for-a-membership-change');
    return;
  }
  if (kind === 'preElection') s.becomePreCandidate();
  else s.becomeCandidate();
  // Count the dead leader as a refusal. Waiting for its response would hide that the election is lost.
  if (s.goneLeader !== NONE) {
    mark('raft: dead-leader-counts-as-a-refusal');
    s.votes.set(s.goneLeader, false);
  }
  requestVotes(s, kind);
  // A node's own pre-vote counts at once; its own vote counts only when durable (see `countOwnVote`).
  if (kind === 'preElection') recordVote(s, true, s.id);
}

function requestVotes(s: RaftState, kind: CampaignKind): void {
  const type = kind === 'preElection' ? 'preVote' : 'vote';
  const term = kind === 'preElection' ? s.nextTerm : s.term;
  const { lastIndex, lastTerm } = s.log;
  const known = knownCommit(s);
  for (const pr of s.peers) {
    if (pr.isLearner) continue;
    s.send({
      type,
      from: s.id,
      to: pr.id,
      term,
      lastIndex,
      lastTerm,
      transfer: kind === 'transfer',
      ...known,
    });
  }
}

export function stepCandidate(s: RaftState, m: Message): void {
  switch (m.type) {
    case 'append':
    case 'heartbeat':
    case 'snapshot':
      // Someone else leads this term.
      mark('raft: candidate-gives-way');
      s.becomeFollower(m.term, m.from);
      if (m.type === 'append') acceptAppend(s, m);
      else if (m.type === 'snapshot') acceptSnapshot(s, m);
      else acceptHeartbeat(s, m);
      return;
    case 'preVoteResponse':
      learnCommit(s, m);
      if (s.role === 'preCandidate') recordVote(s, !m.reject, m.from);
      return;
    case 'voteResponse':
      learnCommit(s, m);
      if (s.role === 'candidate') recordVote(s, !m.reject, m.from);
      return;
    default:
      return;
  }
}

/**
 * A node's own vote counts once it is durable, and no node leads without it. Otherwise it could win, crash before the
 * vote is on disk, win the same term again, and write different entries at the same indexes.
 */
export function countOwnVote(s: RaftState): void {
  if (s.role !== 'candidate' || s.votes.has(s.id)) return;
  if (s.durable.term === s.term && s.durable.vote === s.id) recordVote(s, true, s.id);
}

function recordVote(s: RaftState, granted: boolean, from: Message['from']): void {
  if (!s.votes.has(from)) s.votes.set(from, granted);
  const result = voteResult(s.conf.voters, s.votes);
  if (result === 'lost') {
    mark('raft: election-lost');
    s.becomeFollower(s.term, NONE);
    if (s.goneLeader !== NONE) s.hurryElection();
  } else if (result === 'won' && s.votes.has(s.id)) {
    if (s.role === 'preCandidate') campaign(s, 'election');
    else startLeading(s);
  } else if (result === 'won') {
    mark('raft: won-before-the-own-vote-is-durable');
  }
}

/** The rules for granting votes (Raft sections 5.2 and 5.4.1, PreVote: thesis section 9.6). */
import { mark } from '@muster/base';
import { DEFERRED_PRE_VOTE_TICKS } from './limits.ts';
import { type Message, NONE } from './protocol/messages.ts';
import type { RaftState } from './state.ts';

export type VoteRequest = Message & { readonly type: 'vote' | 'preVote' };

/**
 * Whether a leader was heard from within the minimum election timeout. If so, votes are granted only for a transfer
 * (thesis section 4.2.3), so that a removed or partitioned node cannot disrupt the group.
 */
export function inLease(s: RaftState): boolean {
  return s.leader !== NONE && s.electionElapsed < s.config.electionTicks;
}

/** Keeps a pre-vote that arrived during the leader's lease, in case the leader is reported dead a moment later. */
export function deferVote(s: RaftState, m: VoteRequest): void {
  if (m.type !== 'preVote' || s.role !== 'follower') return;
  const message = m as VoteRequest & { readonly type: 'preVote' };
  s.deferredPreVote = { message, ticksLeft: DEFERRED_PRE_VOTE_TICKS };
}

/** Answers a vote request of this term, or a pre-vote of this or a later one. Returns whether it was granted. */
export function answerVote(s: RaftState, m: VoteRequest): boolean {
  const free = s.vote === m.from || (s.vote === NONE && s.leader === NONE);
  const eligible = free || (m.type === 'preVote' && m.term > s.term);
  const granted = eligible && s.log.isUpToDate(m.lastIndex, m.lastTerm);
  if (!eligible) mark('raft: vote-given-to-another-already');
  if (eligible && !granted) mark('raft: vote-refused-to-an-older-log');
  const base = { from: s.id, to: m.from, reject: !granted, ...knownCommit(s) };
  if (m.type === 'preVote') {
    // Nothing changed, so nothing needs a sync. A grant carries the requested term, a refusal this node's.
    s.send({ ...base, type: 'preVoteResponse', term: granted ? m.term : s.term });
  } else {
    s.sendAfterPersist({ ...base, type: 'voteResponse', term: s.term });
    if (granted) {
      s.vote = m.from;
      s.electionElapsed = 0;
    }
  }
  return granted;
}

/** Returns the commit information that every vote message carries. */
export function knownCommit(s: RaftState): { readonly commit: number; readonly commitTerm: number } {
  return { commit: s.log.committed, commitTerm: s.log.mustTerm(s.log.committed) };
}

/**
 * Adopts another node's commit index if the log has that same entry. Otherwise a voter that missed the commit of a
 * membership change could campaign for ever under an outdated configuration.
 */
export function learnCommit(
  s: RaftState,
  m: Message & { readonly commit: number; readonly commitTerm: number },
): void {
  if (s.role === 'leader' || m.commit <= s.log.committed) return;
  if (!s.log.matches(m.commit, m.commitTerm)) {
    mark('raft: stated-commit-is-of-another-log');
    return;
  }
  mark('raft: commit-learnt-from-a-vote');
  s.log.commitTo(m.commit);
  // This campaign may be counting votes under a configuration that is now outdated.
  if (s.role === 'follower' || !s.log.hasUnappliedConfig) return;
  mark('raft: candidacy-ends-by-a-membership-change');
  s.becomeFollower(s.term, NONE);
}

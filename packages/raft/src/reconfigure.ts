/** Reacts to a newly applied configuration (thesis chapter 4). */

import { mark } from '@muster/base';
import { flushAppends } from './append.ts';
import { confirmReads, maybeCommit } from './leader.ts';
import { isVoter } from './protocol/membership.ts';
import { NONE, type NodeId } from './protocol/messages.ts';
import type { RaftState } from './state.ts';
import { abortTransfer, orderElection } from './transfer.ts';

export function afterConfChange(s: RaftState): void {
  if (s.role !== 'leader') {
    // A removed or demoted node must not go on asking for votes.
    if (s.role !== 'follower' && !s.promotable) s.becomeFollower(s.term, NONE);
    return;
  }
  const transferee = s.progress.get(s.transferee);
  if (s.transferee !== NONE && (transferee === undefined || transferee.isLearner)) {
    mark('raft: transfer-ends-with-its-targets-vote');
    abortTransfer(s);
  }
  // The quorum may have shrunk, which can complete pending commits and reads.
  maybeCommit(s);
  confirmReads(s);
  if (!isVoter(s.conf, s.id)) resign(s);
}

/**
 * A leader that is no longer a voter steps down (thesis section 4.2.2). It first sends the commit index, which the
 * others need to elect under the new configuration, and tells the voter with the longest log to campaign.
 */
function resign(s: RaftState): void {
  mark('raft: leader-without-a-vote-resigns');
  flushAppends(s);
  let best: { readonly id: NodeId; readonly match: number } | undefined;
  for (const pr of s.voters) if (pr.recentActive && pr.match > (best?.match ?? -1)) best = pr;
  if (best) orderElection(s, best.id);
  s.becomeFollower(s.term, NONE);
}

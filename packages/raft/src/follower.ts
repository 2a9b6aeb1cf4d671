/** The follower's message handling. */
import { mark } from '@muster/base';
import { acceptAppend, acceptHeartbeat, acceptSnapshot, checkCommitted } from './append.ts';
import { campaign } from './candidate.ts';
import { isVoter } from './protocol/membership.ts';
import { type Message, NONE, type NodeId } from './protocol/messages.ts';
import type { RaftState } from './state.ts';

export function stepFollower(s: RaftState, m: Message): void {
  switch (m.type) {
    case 'append':
      hearLeader(s, m.from);
      acceptAppend(s, m);
      return;
    case 'snapshot':
      hearLeader(s, m.from);
      acceptSnapshot(s, m);
      return;
    case 'heartbeat':
      hearLeader(s, m.from);
      acceptHeartbeat(s, m);
      return;
    case 'timeoutNow':
      if (s.log.hasUnappliedConfig) {
        mark('raft: order-to-stand-waits-for-a-membership-change');
        s.standWhenApplied = true;
      } else campaign(s, 'transfer');
      return;
    case 'readIndexResponse':
      // A leader answers reads only once it has committed an entry of its own term.
      checkCommitted(s, m.index, m.term);
      s.readStates.push({ context: m.context, index: m.index });
      return;
    default:
      return;
  }
}

function hearLeader(s: RaftState, leader: NodeId): void {
  s.electionElapsed = 0;
  if (s.leader !== leader) {
    s.setLeader(leader);
    s.drawElectionTimeout();
  }
  s.goneLeader = NONE;
  s.deferredPreVote = undefined;
}

/** Obeys a `timeoutNow` that had to wait until a membership change, such as the leader's removal, was applied. */
export function maybeStand(s: RaftState): void {
  if (!s.standWhenApplied || s.role !== 'follower') return;
  mark('raft: waiting-order-to-stand-followed');
  campaign(s, 'transfer');
}

/**
 * Speeds up the election after the leader's process has died. To avoid a split vote, the voter with the lowest id
 * campaigns at once and each further voter a tick later. `yieldOrCampaign` in step.ts handles a first candidate whose log is
 * too old, and `deferVote` one that asks before this node has noticed the death.
 */
export function hurryAfterLeader(s: RaftState): void {
  s.goneLeader = s.leader;
  s.leader = NONE;
  if (!isVoter(s.conf, s.id)) return;
  const rank = survivorRank(s);
  if (rank === 0) {
    mark('raft: first-survivor-stands-at-once');
    s.hurryElection();
    campaign(s, 'preElection');
  } else {
    mark('raft: later-survivor-waits-by-its-rank');
    s.electionElapsed = 0;
    s.electionTimeout = Math.min(rank, s.electionTimeout);
  }
}

/** How many voters other than the dead leader have a lower id. */
function survivorRank(s: RaftState): number {
  return s.conf.voters.filter((id) => id !== s.goneLeader && id < s.id).length;
}

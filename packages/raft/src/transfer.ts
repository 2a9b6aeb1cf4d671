/** Leadership transfer (thesis section 3.10): bring the target up to date, then tell it to campaign at once. */
import { mark } from '@muster/base';
import type { Progress } from './progress.ts';
import { NONE, type NodeId } from './protocol/messages.ts';
import type { RaftState } from './state.ts';

/** Starts handing over. It is given up when an election timeout passes without a new leader. */
export function startTransfer(s: RaftState, target: NodeId): void {
  if (target === s.id) {
    mark('raft: transfer-taken-back');
    s.transferee = NONE;
    return;
  }
  const pr = s.progress.get(target);
  if (pr === undefined || pr.isLearner) return;
  if (s.transferee === target) return;
  s.transferee = target;
  s.electionElapsed = 0;
  if (!continueTransfer(s, pr)) {
    mark('raft: transfer-waits-for-its-target');
    pr.nudge = pr.state === 'replicate';
  }
}

/** Sends `timeoutNow` if the target has the whole log. Returns whether it did. */
export function continueTransfer(s: RaftState, pr: Progress): boolean {
  if (s.transferee !== pr.id || pr.match !== s.log.lastIndex) return false;
  orderElection(s, pr.id);
  return true;
}

export function abortTransfer(s: RaftState): void {
  s.transferee = NONE;
}

export function orderElection(s: RaftState, target: NodeId): void {
  s.send({ type: 'timeoutNow', from: s.id, to: target, term: s.term });
}

import type { ConfState, NodeId } from './messages.ts';

/** A step says what happens to one member. `addVoter` promotes a learner, `addLearner` demotes a voter. */
export type ConfChangeStep = {
  readonly type: 'addVoter' | 'addLearner' | 'remove';
  readonly node: NodeId;
};

/**
 * A membership change has a single step, so every majority before it overlaps every majority after it (thesis section
 * 4.1). `context` is opaque data of the proposer.
 */
export type ConfChange = { readonly step: ConfChangeStep; readonly context: Uint8Array };

export const EMPTY_CONF_STATE: ConfState = { voters: [], learners: [] };

export function isVoter(conf: ConfState, id: NodeId): boolean {
  return conf.voters.includes(id);
}

export function isMember(conf: ConfState, id: NodeId): boolean {
  return isVoter(conf, id) || conf.learners.includes(id);
}

/** The list has the voters first, then the learners. */
export function memberIds(conf: ConfState): NodeId[] {
  return [...conf.voters, ...conf.learners];
}

/** Returns the configuration after `change`, or why the change is invalid. It is pure, so all members agree. */
export function nextConfState(conf: ConfState, change: ConfChange): ConfState | string {
  const { type, node } = change.step;
  if (node === 0n) return 'a member id is 0';
  const voters = new Set(conf.voters);
  const learners = new Set(conf.learners);
  voters.delete(node);
  learners.delete(node);
  if (type === 'addVoter') voters.add(node);
  if (type === 'addLearner') learners.add(node);
  if (voters.size === 0) return 'no voter would be left';
  return { voters: sorted(voters), learners: sorted(learners) };
}

function sorted(ids: Iterable<NodeId>): NodeId[] {
  return [...ids].sort((a, b) => (a < b ? -1 : a > b ? 1 : 0));
}

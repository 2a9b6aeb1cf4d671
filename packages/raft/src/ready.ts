import type {
  HardState,
  LogEntry,
  Message,
  NodeId,
  ProposalRefusal,
  SnapshotMeta,
} from './protocol/messages.ts';

/** The answer to `readIndex(context)`: once the caller has applied `index`, a local read is linearizable. */
export type ReadState = { readonly context: number; readonly index: number };

/** The forwarded proposal with this `context` was refused, so it is safe to propose it again. */
export type RefusedProposal = { readonly context: number; readonly reason: ProposalRefusal };

export type Role = 'follower' | 'preCandidate' | 'candidate' | 'leader';
export type SoftState = { readonly role: Role; readonly leader: NodeId; readonly term: number };

/**
 * Everything the driver must do next. Numbers grow by one; `onPersisted(number)` acknowledges a Ready and all before it
 * and may come much later. A Ready that needs nothing durable (`mustPersist` false) is acknowledged too.
 */
export type Ready = {
  readonly number: number;
  /** Set when role, leader or term changed. */
  readonly softState?: SoftState;
  /** Set when it changed. */
  readonly hardState?: HardState;
  /** To be appended to the log; entries of the same index and later are replaced. */
  readonly entries: readonly LogEntry[];
  /** To be installed before anything else of this Ready: it replaces the whole state and log. */
  readonly snapshot?: SnapshotMeta;
  /** True if a sync is needed: for entries, a snapshot, or a new term or vote, but not for a commit index alone. */
  readonly mustPersist: boolean;
  /** Send these at once: a leader's appends go out while its own write runs (thesis section 10.2.1). */
  readonly messages: readonly Message[];
  /** Send these votes and acknowledgements only when this Ready is durable. */
  readonly messagesAfterPersist: readonly Message[];
  /** These are committed and durable on this node. Apply them in order. */
  readonly committedEntries: readonly LogEntry[];
  readonly readStates: readonly ReadState[];
  readonly refusedProposals: readonly RefusedProposal[];
};

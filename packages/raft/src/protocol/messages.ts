/** Raft's messages and persistent state. Ids are member ids (unsigned 64-bit, never 0n). */
export type NodeId = bigint;
/** No node: the leader is unknown, no vote was cast. */
export const NONE: NodeId = 0n;

/**
 * One log entry. Indexes start at 1. `normal` carries an opaque proposal (empty: the leader's first entry of its
 * term), `config` a membership change.
 */
export type LogEntry = {
  readonly term: number;
  readonly index: number;
  readonly type: 'normal' | 'config';
  readonly data: Uint8Array;
};

/** The state that must be durable before a message that depends on it is sent (Raft paper, figure 2). */
export type HardState = { readonly term: number; readonly vote: NodeId; readonly commit: number };

/** A configuration lists the members by role. */
export type ConfState = {
  readonly voters: readonly NodeId[];
  readonly learners: readonly NodeId[];
};

/** A snapshot's identity. The data itself travels outside raft; the member ties the two together. */
export type SnapshotMeta = { readonly index: number; readonly term: number; readonly confState: ConfState };

type Base = { readonly from: NodeId; readonly to: NodeId; readonly term: number };

/**
 * The sender's commit index and the term of that entry, which are true whatever the sender's role. Vote messages carry
 * them so that voters learn of a committed membership change, without which an election may be impossible.
 */
type KnownCommit = { readonly commit: number; readonly commitTerm: number };

export type Message =
  /** Entries after (prevIndex, prevTerm). An empty append probes the log or advances the commit index. */
  | (Base & {
      readonly type: 'append';
      readonly prevIndex: number;
      readonly prevTerm: number;
      readonly entries: readonly LogEntry[];
      readonly commit: number;
    })
  /** Accepted up to `index`, or rejected at `index` with a hint where the logs may agree. */
  | (Base & {
      readonly type: 'appendResponse';
      readonly index: number;
      readonly reject: boolean;
      readonly hintIndex: number;
      readonly hintTerm: number;
    })
  /** `context` > 0 belongs to a ReadIndex round. */
  | (Base & { readonly type: 'heartbeat'; readonly commit: number; readonly context: number })
  | (Base & { readonly type: 'heartbeatResponse'; readonly context: number })
  | (Base & {
      readonly type: 'vote' | 'preVote';
      readonly lastIndex: number;
      readonly lastTerm: number;
      /** The leader ordered this election, so voters ignore its lease. */
      readonly transfer: boolean;
    } & KnownCommit)
  | (Base & { readonly type: 'voteResponse' | 'preVoteResponse'; readonly reject: boolean } & KnownCommit)
  | (Base & { readonly type: 'snapshot'; readonly snapshot: SnapshotMeta })
  /** Leadership transfer: campaign now (thesis section 3.10). */
  | (Base & { readonly type: 'timeoutNow' })
  /** A follower asks the leader for a read index; `context` is the follower's own number. */
  | (Base & { readonly type: 'readIndex'; readonly context: number })
  | (Base & { readonly type: 'readIndexResponse'; readonly context: number; readonly index: number })
  /** Proposals forwarded to the leader. If `context` > 0, a refusal is reported back under that number. */
  | (Base & {
      readonly type: 'propose';
      readonly context: number;
      readonly entries: readonly { readonly type: LogEntry['type']; readonly data: Uint8Array }[];
    })
  /** The `propose` message with this `context` was refused: it added nothing to the log. */
  | (Base & { readonly type: 'proposeRefused'; readonly context: number; readonly reason: ProposalRefusal })
  /** A follower asks the leader to hand leadership over to it, or to `target`. */
  | (Base & { readonly type: 'transferLeader'; readonly target: NodeId });

/** Why a proposal was not taken. */
export type ProposalRefusal =
  'noLeader' | 'transferring' | 'overloaded' | 'notMember' | 'confChangePending' | 'invalidConfChange';

export type MessageType = Message['type'];

/** Added to each entry's size, so that byte limits also bound the number of empty entries. */
const ENTRY_OVERHEAD_BYTES = 32;

/** An entry's weight in every byte limit of this package. */
export function entryBytes(entry: { readonly data: Uint8Array }): number {
  return entry.data.length + ENTRY_OVERHEAD_BYTES;
}

/** Returns the entries in [from, end) that fit into `maxBytes`, but at least one. */
export function limitSize(
  entries: readonly LogEntry[],
  from: number,
  end: number,
  maxBytes: number,
): LogEntry[] {
  let bytes = entryBytes(entries[from] as LogEntry);
  let to = from + 1;
  while (to < end) {
    bytes += entryBytes(entries[to] as LogEntry);
    if (bytes > maxBytes) break;
    to++;
  }
  return entries.slice(from, to);
}

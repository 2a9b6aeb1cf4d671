/** The core's limits and defaults, and the relations between them. */
import { assert } from '@muster/base';

const MIB = 1 << 20;

export const DEFAULT_LIMITS = {
  /** Entry bytes in one append message. */
  maxAppendBytes: MIB,
  /** Append messages in flight to one peer. */
  maxInflightMessages: 256,
  /** Entry bytes in flight to one peer. */
  maxInflightBytes: 16 * MIB,
  /** Entry bytes that a leader takes in before they are committed and handed out; beyond it proposals are refused. */
  maxUncommittedBytes: 64 * MIB,
  /** Entry bytes handed out as committed and not yet reported applied. */
  maxCommittedBytesPerReady: 8 * MIB,
  /** Read requests that a leader holds. */
  maxPendingReads: 65_536,
};

export type RaftLimits = Readonly<typeof DEFAULT_LIMITS>;

/** ReadIndex rounds in flight: one on the wire, and one for the requests that arrived since. */
export const MAX_READ_ROUNDS = 2;

/** When the leader is known to be dead, a failed pre-vote is retried after this many ticks ... */
export const GONE_RETRY_TICKS = 2;
/** ... plus a random number up to this. */
export const GONE_RETRY_JITTER_TICKS = 2;
/** How long a pre-vote that came inside the lease is kept, in case the leader turns out to be dead. */
export const DEFERRED_PRE_VOTE_TICKS = 2;

/** A copy's elections begin beyond the next multiple of this many terms. No group uses that many between a backup and its restore. */
export const COPY_TERM_STEP = 1_000_000;

assert(DEFAULT_LIMITS.maxAppendBytes <= DEFAULT_LIMITS.maxInflightBytes, 'one append fits into the window');
assert(
  DEFAULT_LIMITS.maxInflightBytes <= DEFAULT_LIMITS.maxUncommittedBytes,
  'one window fits into the uncommitted tail',
);

/** The core's limits and defaults, and the relations between them. */
import { assert } from '@muster/base';

const MIB = 1 << 20;

/** Entry bytes in one append message. */
export const DEFAULT_MAX_APPEND_BYTES = MIB;
/** Append messages in flight to one peer. */
export const DEFAULT_MAX_INFLIGHT_MESSAGES = 256;
/** Entry bytes in flight to one peer. */
export const DEFAULT_MAX_INFLIGHT_BYTES = 16 * MIB;
/** Entry bytes that a leader takes in before they are committed and handed out; beyond it proposals are refused. */
export const DEFAULT_MAX_UNCOMMITTED_BYTES = 64 * MIB;
/** Entry bytes handed out as committed and not yet reported applied. */
export const DEFAULT_MAX_COMMITTED_BYTES_PER_READY = 8 * MIB;
/** Read requests that a leader holds. */
export const DEFAULT_MAX_PENDING_READS = 65_536;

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

assert(DEFAULT_MAX_APPEND_BYTES <= DEFAULT_MAX_INFLIGHT_BYTES, 'one append fits into the window');
assert(
  DEFAULT_MAX_INFLIGHT_BYTES <= DEFAULT_MAX_UNCOMMITTED_BYTES,
  'one window fits into the uncommitted tail',
);

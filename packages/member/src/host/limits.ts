import { LIMITS } from '@muster/admission';
import { assert } from '@muster/base';

/** The limits of a member. Times are in milliseconds and sizes in bytes. */
export const DEFAULT_LIMITS = {
  /** Largest encoded command: etcd's `max-request-bytes`. */
  requestBytesMax: 1.5 * 1024 * 1024,
  txnOpsMax: 128,
  /** This many writes may wait for their apply. Further ones fail with "too many requests". */
  pendingMax: LIMITS.writes.capacity,
  /** The total size of those writes, which are kept so that they can be proposed again after a leader change. */
  pendingBytesMax: LIMITS.writeBytes.capacity,
  /** Writes are refused while more committed entries than this wait to be applied (etcd: 5000). */
  applyLagMax: 5000,
  /** This many reads may wait for a read index or for its apply. */
  pendingReadsMax: LIMITS.reads.capacity,
  /** This many calls to members, such as lease renewals, may wait for their response. */
  forwardedMax: LIMITS.forwardedCalls.capacity,
  /** One proposal to raft holds at most this many entries and bytes. */
  proposalBatchMax: 1024,
  proposalBatchBytesMax: 4 * 1024 * 1024,
  /** A write of `largeFromBytes` or more waits while `largeBytesMax` of such writes are in flight: see `HeavyWrites`. */
  largeFromBytes: 64 * 1024,
  largeBytesMax: 1000 * 1000,
  /** A batch of applied entries ends at this count, or after about this time. */
  applyBatchMax: 512,
  applySliceMs: 5,
  /** Applying pauses while the engine has more than this to make durable. */
  engineBacklogBytesMax: 64 * 1024 * 1024,
  /** The log is trimmed when it holds this many flushed entries: etcd's `snapshot-count`. */
  logEntriesMax: 10_000,
  /** Trimming keeps this many entries for slow followers: etcd's `snapshot-catchup-entries`. */
  logCatchUpEntries: 5000,
  /** A log of twice this size is trimmed to it, even if fewer catch-up entries remain. See log-compaction.ts. */
  logCatchUpBytes: 32 * 1024 * 1024,
  /** A leader's log may grow to this size while a connected follower catches up. */
  logHoldBytes: 128 * 1024 * 1024,
  /** A follower drops new entries at this log size, which it reaches only if its engine cannot flush. */
  logBytesMax: 256 * 1024 * 1024,
  /** This many leases may exist. Every member holds all of them in memory. */
  leasesMax: 1_000_000,
  /** The revokes of expired leases of one kind that are in flight hold about this many leases and keys: see `RevokeQueue`. */
  leaseExpiryWeightMax: 1000,
  /** An overdue instance is kept this much longer for every other overdue instance: see `GracePeriod`. */
  leaseGraceMs: 50,
  /**
   * A leader renews leases without a round for this long after a majority has confirmed it: see `Confirmation`. Members rely
   * on each other's value, so it belongs to the version of the peer protocol.
   */
  confirmationMs: 250,
  /** An unrenewed lease's remaining time enters the log this often. */
  leaseCheckpointMs: 10_000,
  /** One checkpoint command covers at most this many leases (etcd: 1000). */
  leaseCheckpointBatchMax: 1000,
  /** An unanswered read-index round is asked again after this long (etcd: 500). */
  readIndexRetryMs: 500,
  /** One step of a long read visits this many records. A slice can end only between steps. */
  readStepWeight: 128,
};

export type MemberLimits = Readonly<typeof DEFAULT_LIMITS>;

/** Fills in the defaults, and asserts that the limits do not contradict each other. */
export function resolveLimits(given: Partial<MemberLimits> = {}): MemberLimits {
  const limits = { ...DEFAULT_LIMITS, ...given };
  assert(limits.proposalBatchBytesMax >= limits.requestBytesMax, 'a batch must hold the largest request');
  assert(limits.pendingBytesMax >= limits.requestBytesMax, 'pending bytes must hold the largest request');
  assert(limits.logCatchUpEntries <= limits.logEntriesMax, 'catch-up entries must fit into the kept log');
  assert(limits.logHoldBytes >= 2 * limits.logCatchUpBytes, 'a held log must exceed a trimmed one');
  assert(limits.logBytesMax > limits.logHoldBytes, 'a held log must stay below the maximum');
  assert(limits.applyBatchMax <= limits.applyLagMax, 'one apply batch must fit into the allowed lag');
  assert(limits.txnOpsMax > 0 && limits.pendingMax > 0, 'limits must be positive');
  return limits;
}

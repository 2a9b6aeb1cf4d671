import { LIMITS } from '@muster/admission';
import { assert } from '@muster/base';

/** The limits of a member. Times are in milliseconds and sizes in bytes. */
export type MemberLimits = {
  /** Largest encoded command: etcd's `max-request-bytes`. */
  readonly requestBytesMax: number;
  readonly txnOpsMax: number;
  /** This many writes may wait for their apply. Further ones fail with "too many requests". */
  readonly pendingMax: number;
  /** The total size of those writes, which are kept so that they can be proposed again after a leader change. */
  readonly pendingBytesMax: number;
  /** Writes are refused while more committed entries than this wait to be applied (etcd: 5000). */
  readonly applyLagMax: number;
  /** This many reads may wait for a read index or for its apply. */
  readonly pendingReadsMax: number;
  /** This many calls to members, such as lease renewals, may wait for their response. */
  readonly forwardedMax: number;
  /** One proposal to raft holds at most this many entries and bytes. */
  readonly proposalBatchMax: number;
  readonly proposalBatchBytesMax: number;
  /** A write of `largeFromBytes` or more waits while `largeBytesMax` of such writes are in flight: see `HeavyWrites`. */
  readonly largeFromBytes: number;
  readonly largeBytesMax: number;
  /** A batch of applied entries ends at this count, or after about this time. */
  readonly applyBatchMax: number;
  readonly applySliceMs: number;
  /** Applying pauses while the engine has more than this to make durable. */
  readonly engineBacklogBytesMax: number;
  /** The log is trimmed when it holds this many flushed entries: etcd's `snapshot-count`. */
  readonly logEntriesMax: number;
  /** Trimming keeps this many entries for slow followers: etcd's `snapshot-catchup-entries`. */
  readonly logCatchUpEntries: number;
  /** A log of twice this size is trimmed to it, even if fewer catch-up entries remain. See log-compaction.ts. */
  readonly logCatchUpBytes: number;
  /** A leader's log may grow to this size while a connected follower catches up. */
  readonly logHoldBytes: number;
  /** A follower drops new entries at this log size, which it reaches only if its engine cannot flush. */
  readonly logBytesMax: number;
  /** This many leases may exist. Every member holds all of them in memory. */
  readonly leasesMax: number;
  /** The revokes of expired leases of one kind that are in flight hold about this many leases and keys: see `RevokeQueue`. */
  readonly leaseExpiryWeightMax: number;
  /** An unrenewed lease's remaining time enters the log this often. */
  readonly leaseCheckpointMs: number;
  /** One checkpoint command covers at most this many leases (etcd: 1000). */
  readonly leaseCheckpointBatchMax: number;
  /** An unanswered read-index round is asked again after this long (etcd: 500). */
  readonly readIndexRetryMs: number;
  /** One step of a long read visits this many records. A slice can end only between steps. */
  readonly readStepWeight: number;
};

export const DEFAULT_LIMITS: MemberLimits = {
  requestBytesMax: 1.5 * 1024 * 1024,
  txnOpsMax: 128,
  pendingMax: LIMITS.writes.capacity,
  pendingBytesMax: LIMITS.writeBytes.capacity,
  applyLagMax: 5000,
  pendingReadsMax: LIMITS.reads.capacity,
  forwardedMax: LIMITS.forwardedCalls.capacity,
  proposalBatchMax: 1024,
  proposalBatchBytesMax: 4 * 1024 * 1024,
  largeFromBytes: 64 * 1024,
  largeBytesMax: 1000 * 1000,
  applyBatchMax: 512,
  applySliceMs: 5,
  engineBacklogBytesMax: 64 * 1024 * 1024,
  logEntriesMax: 10_000,
  logCatchUpEntries: 5000,
  logCatchUpBytes: 32 * 1024 * 1024,
  logHoldBytes: 128 * 1024 * 1024,
  logBytesMax: 256 * 1024 * 1024,
  leasesMax: 1_000_000,
  leaseExpiryWeightMax: 1000,
  leaseCheckpointMs: 10_000,
  leaseCheckpointBatchMax: 1000,
  readIndexRetryMs: 500,
  readStepWeight: 128,
};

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

import { mark } from '@muster/base';
import type { MemberState } from '../state/member-state.ts';
import type { SnapshotSender } from './snapshot-sender.ts';

/** While no member is away, the log keeps only this share of `logCatchUpBytes`. */
const SHARE_OF_NOBODY_AWAY = 1 / 4;
/** A member counts as away until it has been connected this long, so that it has time to say what it lacks. */
const BACK_MS = 5000;

/**
 * Drops old log entries, keeping enough for followers that lag a little. It never drops entries above the engine's
 * flushed index, because a restart replays them. It is cheap when there is nothing to do.
 */
export function compactLog(member: MemberState & { readonly snapshotSender: SnapshotSender }): void {
  const { memoryLog: log, limits, engine, snapshotSender } = member;
  const flushed = engine.flushedIndex;
  const entries = flushed - log.compactedIndex;
  const tooMany = entries > limits.logEntriesMax;
  const keptBytes = catchUpBytes(member);
  const tooLarge = log.byteSize > 2 * keptBytes && entries > 0;
  if (!tooMany && !tooLarge) return;
  // A follower that catches up needs the entries after its position, or it would never finish while writes go on.
  const mayHold = log.byteSize <= limits.logHoldBytes;
  const safe = mayHold ? Math.min(flushed, snapshotSender.holdIndex(), followersIndex(member)) : flushed;
  if (safe < flushed) mark('member: log-kept-for-a-follower');
  if (!mayHold) mark('member: log-not-kept-for-a-follower-any-longer');
  if (tooLarge) mark('member: log-cut-by-its-size');
  const to = tooLarge ? cutByBytes(member, safe, keptBytes) : safe - limits.logCatchUpEntries;
  dropLogUpTo(member, to);
}

/** Drops the entries up to `index`, provided that the engine has flushed them. */
function dropLogUpTo({ memoryLog: log, engine, options }: MemberState, index: number): void {
  if (index <= log.compactedIndex || index > engine.flushedIndex) return;
  const term = log.term(index);
  if (term === undefined) return;
  log.compactTo(index);
  options.wal.release(index, term);
}

/** The log is in memory and is read at every start, so it keeps the full amount only for a member that may need it. */
function catchUpBytes({ id: self, memoryLog: log, limits, raft, options }: MemberState): number {
  const few = limits.logCatchUpBytes * SHARE_OF_NOBODY_AWAY;
  if (log.byteSize <= 2 * few) return few;
  const isAway = (id: bigint) => id !== self && (options.transport.connectedForMs(id) ?? 0) < BACK_MS;
  const { voters, learners } = raft.confState;
  return voters.some(isAway) || learners.some(isAway) ? limits.logCatchUpBytes : few;
}

/** Returns the index to trim to so that about `bytes` remain. */
function cutByBytes({ memoryLog: log }: MemberState, safe: number, bytes: number): number {
  const first = log.compactedIndex;
  const share = bytes / log.byteSize;
  const keep = Math.floor((log.lastIndex - first) * share);
  return Math.min(safe, log.lastIndex - keep);
}

/** Returns the lowest index from which a connected follower of this leader continues. */
function followersIndex(member: MemberState): number {
  let lowest = Number.POSITIVE_INFINITY;
  for (const peer of member.raft.status().peers) {
    if (!member.isConnected(peer.id)) continue;
    const { state, match, next, pendingSnapshot } = peer;
    const from = state === 'replicate' ? match : state === 'snapshot' ? pendingSnapshot : next - 1;
    lowest = Math.min(lowest, from);
  }
  return lowest;
}

import { assert, mark, runSteps } from '@muster/base';
import { decodeCommand, type Engine, type EngineReader, StateMachine } from '@muster/kv';
import {
  decodeConfChange,
  type HardState,
  type LogEntry,
  MemoryLog,
  NONE,
  nextConfState,
  type SnapshotMeta,
} from '@muster/raft';
import type { MemberLimits } from '../host/limits.ts';
import type { MemberOptions } from '../host/options.ts';
import type { Recovered } from '../state/member-state.ts';
import { commitAt, decodeRaftMeta, RAFT_META_KEY } from './raft-meta.ts';

/** The member cannot start on its data. This is no bug, and the message names the remedy. */
class DataUnusable extends Error {
  override readonly name = 'DataUnusable';
}

/** Opens the member's data, or seeds it for a new cluster. Throws if the data cannot be used. */
export function recover(options: MemberOptions, limits: MemberLimits): Recovered {
  const found = openRaftState(options, openMachine(options, limits));
  return options.forceNewCluster ? startAlone(found, options) : found;
}

/** Opens the state machine over what the engine holds: at start, and again after a snapshot is installed. */
export function openMachine({ engine, quotaBytes }: MemberOptions, limits: MemberLimits): StateMachine {
  // `leaseGrant` applies the real minimum before it proposes, because election timeouts may differ between members.
  const minLeaseTtlSeconds = 1;
  return new StateMachine(engine, { minLeaseTtlSeconds, quotaBytes, readStepWeight: limits.readStepWeight });
}

/**
 * Reconciles the engine's applied index with the log, or seeds a new cluster. If the engine is behind the log, entries
 * are applied again. It is ahead only after a crash while a snapshot was installed.
 *
 * @throws DataUnusable if entries between the two are missing, which means that the data is damaged
 */
export function openRaftState(
  options: Pick<MemberOptions, 'engine' | 'walContents' | 'initialMembers'>,
  machine: StateMachine,
): Recovered {
  const { walContents: wal, engine } = options;
  const stored = engine.get('meta', RAFT_META_KEY);
  const meta = stored ? decodeRaftMeta(stored) : seed(options, machine);
  if (wal.compactedIndex > meta.index) {
    mark('member: entries-between-log-and-state-missing');
    throw new DataUnusable(
      `the log starts after entry ${wal.compactedIndex}, but the data stands at ${meta.index}: entries between ` +
        'them are missing. Restore the data directory, or remove this member and add it anew.',
    );
  }
  const log = new MemoryLog();
  log.reset(wal.compactedIndex, wal.compactedTerm);
  if (wal.entries.length > 0) log.append(wal.entries);
  const hard = wal.hardState ?? { term: 0, vote: NONE, commit: 0 };
  const resetLog = log.term(meta.index) !== meta.term;
  if (resetLog) {
    mark('member: state-is-ahead-of-the-log');
    log.reset(meta.index, meta.term);
  }
  // Entries are written before the hard state, so a crash can leave entries of a term that was never recorded. The
  // member cannot have voted in that term, because a vote is recorded before it is sent.
  const newest = log.term(log.lastIndex) ?? 0;
  if (newest > Math.max(hard.term, meta.term)) mark('member: entries-of-a-term-not-noted');
  const term = Math.max(hard.term, meta.term, newest);
  const hardState: HardState = {
    term,
    vote: hard.term === term ? hard.vote : NONE,
    commit: Math.max(Math.min(hard.commit, log.lastIndex), meta.index),
  };
  return { machine, log, hardState, meta, resetLog };
}

/**
 * Returns true for a joining member that has received no state yet, and so has to ask its peers for the members again.
 */
export function awaitsFirstSnapshot(engine: EngineReader): boolean {
  const stored = engine.get('meta', RAFT_META_KEY);
  if (stored === undefined) return true;
  const { index, confState } = decodeRaftMeta(stored);
  return index === 0 && confState.voters.length === 0;
}

/**
 * Makes this member the only one (etcd's `force-new-cluster`). Unlike etcd it keeps entries that it does not know to be
 * committed, because clients may have had a response for them.
 *
 * @throws DataUnusable if the member was removed
 */
function startAlone(start: Recovered, { id: self, engine }: MemberOptions): Recovered {
  // A member without any entry has nothing to go on from, and alone it would serve an empty store.
  if (awaitsFirstSnapshot(engine) || start.log.lastIndex === 0) return start;
  mark('member: goes-on-alone');
  const { log, machine } = start;
  const meta = start.resetLog
    ? start.meta
    : applyAll(engine, machine, start.meta, entriesAfter(log, start.meta.index));
  const member = machine.members().find(({ id }) => id === self);
  if (member === undefined) {
    mark('member: removed-member-cannot-go-on-alone');
    throw new DataUnusable(
      `member ${self.toString(16)} was removed from its cluster, as its own log says: it cannot go on alone under its id. ` +
        'Go on from another member, or restore a backup into a new cluster.',
    );
  }
  // The others may have handed out fences that this member has not seen.
  if (machine.members().length > 1) machine.requireSkip();
  for (const { id } of machine.members()) if (id !== self) machine.cluster.removeMember(id);
  machine.cluster.setMember({ ...member, isLearner: false });
  // Writes that the others acknowledged may be missing, so this is a different store from now on.
  machine.forgetEpoch();
  const alone: SnapshotMeta = { ...meta, confState: { voters: [self], learners: [] } };
  commitAt(engine, machine, alone);
  log.reset(alone.index, alone.term);
  const term = Math.max(start.hardState.term, alone.term);
  const hardState = { ...start.hardState, term, commit: alone.index };
  return { machine, log, hardState, meta: alone, resetLog: true };
}

/** Applies the whole log to a stopped member's data. It includes entries that may be uncommitted, so pass only a copy. */
export function replayLog(data: Pick<MemberOptions, 'engine' | 'walContents'>, machine: StateMachine): void {
  const { log, meta } = openRaftState({ ...data, initialMembers: [] }, machine);
  applyAll(data.engine, machine, meta, entriesAfter(log, meta.index));
}

/** Returns all entries after `index`. */
export function entriesAfter(log: MemoryLog, index: number): readonly LogEntry[] {
  return log.lastIndex > index ? log.entries(index + 1, log.lastIndex + 1, Number.POSITIVE_INFINITY) : [];
}

/** Applies the entries after `meta` as one engine unit, without a running member. Returns the position reached. */
export function applyAll(
  engine: Engine,
  machine: StateMachine,
  meta: SnapshotMeta,
  entries: readonly LogEntry[],
): SnapshotMeta {
  let { index, term, confState } = meta;
  for (const entry of entries) {
    assert(entry.index === index + 1, () => `applying entry ${entry.index} after ${index}`);
    ({ index, term } = entry);
    const change = entry.type === 'config' ? decodeConfChange(entry.data) : undefined;
    const data = change?.context ?? entry.data;
    if (data.length > 0) {
      const { command, origin } = decodeCommand(data);
      if ('error' in runSteps(machine.applySteps(command, origin, index))) continue;
    }
    const next = change ? nextConfState(confState, change) : confState;
    if (typeof next !== 'string') confState = next;
  }
  if (entries.length > 0) commitAt(engine, machine, { index, term, confState });
  return { index, term, confState };
}

function seed(
  options: Pick<MemberOptions, 'engine' | 'initialMembers'>,
  machine: StateMachine,
): SnapshotMeta {
  const members = options.initialMembers;
  const voters = members.filter((m) => !m.isLearner).map((m) => m.id);
  const learners = members.filter((m) => m.isLearner).map((m) => m.id);
  const meta: SnapshotMeta = { index: 0, term: 0, confState: { voters, learners } };
  for (const member of members) machine.cluster.setMember(member);
  commitAt(options.engine, machine, meta);
  return meta;
}

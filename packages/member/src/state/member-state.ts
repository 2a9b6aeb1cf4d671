import { getScheduler, type Scheduler } from '@muster/admission';
import type { Clock } from '@muster/base';
import type { KvError } from '@muster/contract';
import { type Engine, type Identity, type ResponseHeader, type StateMachine, WatchHub } from '@muster/kv';
import {
  type HardState,
  type MemoryLog,
  NONE,
  type NodeId,
  RaftNode,
  type SnapshotMeta,
  type SoftState,
} from '@muster/raft';
import type { MemberLimits } from '../host/limits.ts';
import type { MemberOptions } from '../host/options.ts';
import { MemberCounters } from './counters.ts';

/** See `RaftConfig.firstTermStep`. It is small beside `COPY_TERM_STEP`, because crossing a multiple of that costs an epoch. */
const FIRST_TERM_STEP_MAX = 1000;

/** What a member finds on its disk at start. */
export type Recovered = {
  readonly machine: StateMachine;
  readonly log: MemoryLog;
  readonly hardState: HardState;
  readonly meta: SnapshotMeta;
  /** The write-ahead log must start over after `meta`, for example after a crash while a snapshot was installed. */
  readonly resetLog: boolean;
};

/**
 * Everything that the parts of a member share. Each part takes this object and keeps the rest of its data private. The
 * comment on a mutable field names the part that writes it; all others only read it.
 */
export abstract class MemberState {
  readonly options: MemberOptions;
  readonly limits: MemberLimits;
  readonly id: NodeId;
  readonly clock: Clock;
  readonly engine: Engine;
  /** Runs long work in slices, so that it does not block the event loop. */
  readonly scheduler: Scheduler;
  readonly raft: RaftNode;
  /** The durable entries that raft may still need. */
  readonly memoryLog: MemoryLog;
  readonly hub: WatchHub;
  /** Those who wait for the end of a login and have no watch of their own, such as the subscribers of a shared one. */
  readonly loginListeners = new Map<(reason: KvError) => void, Identity>();
  readonly counters: MemberCounters;

  /** The main loop writes these two. */
  phase: 'new' | 'running' | 'stopping' | 'stopped' = 'new';
  soft: SoftState;
  /** `Persister` keeps the newest term, vote and commit index here. They may not be durable yet. */
  hardState: HardState;
  /** `SnapshotInstaller` replaces the machine, so a reference to it goes stale across an `await`. */
  machine: StateMachine;
  /** `ApplyLoop` keeps the position of the last applied entry, and the index of the last entry in its queue. */
  meta: SnapshotMeta;
  committed: number;
  /** `Membership` sets this once the member knows that it was removed from the cluster. */
  removed = false;
  /** `Persister`, `EngineBackpressure` and `SnapshotInstaller` each set one while the disk refuses their writes. */
  logFailure: Error | undefined;
  engineFailure: Error | undefined;
  snapshotFailure: Error | undefined;
  #runScheduled = false;

  constructor(options: MemberOptions, limits: MemberLimits, { machine, log, hardState, meta }: Recovered) {
    this.options = options;
    this.limits = limits;
    this.id = options.id;
    this.clock = options.clock;
    this.engine = options.engine;
    this.scheduler = options.scheduler ?? getScheduler(options.clock);
    this.memoryLog = log;
    this.soft = { role: 'follower', leader: NONE, term: hardState.term };
    this.hardState = hardState;
    this.machine = machine;
    this.meta = meta;
    this.committed = meta.index;
    // A new store has no past to go back to, and a lone member has nobody to differ from.
    const mayDiverge = machine.epoch !== undefined && meta.confState.voters.length > 1;
    this.raft = new RaftNode({
      id: options.id,
      log,
      hardState,
      confState: meta.confState,
      applied: meta.index,
      isCopy: options.isCopy === true,
      firstTermStep: mayDiverge ? options.prng.int(1, FIRST_TERM_STEP_MAX) : 1,
      electionTicks: Math.max(2, Math.round(options.electionMs / options.heartbeatMs)),
      prng: options.prng,
      snapshotMeta: () => this.meta,
    });
    this.hub = openHub(this);
    this.counters = new MemberCounters(options);
  }

  /** Does all the work that has been queued since the last iteration. */
  protected abstract runOnce(): void;

  /** Schedules an iteration of the main loop. All calls before it share it, which is what batches writes and reads. */
  wake(): void {
    if (this.#runScheduled || this.phase === 'new' || this.phase === 'stopped') return;
    this.#runScheduled = true;
    this.clock.defer(() => {
      this.#runScheduled = false;
      if (this.phase === 'stopped') return;
      try {
        this.runOnce();
      } catch (error) {
        this.options.onFatal(error as Error);
      }
    });
  }

  get applied(): number {
    return this.meta.index;
  }

  /**
   * Whether the log has nothing from a leader up to `index`: it is empty, or as the restore of a backup left it. A
   * restored store has a former epoch but no current one, and its first leader has a term above 1.
   */
  isBlankAt(index: number): boolean {
    const { epoch, epochs } = this.machine;
    return index === 0 || (epoch === undefined && epochs.length > 0 && this.memoryLog.term(index) === 1);
  }

  get isServing(): boolean {
    return this.phase === 'running' && !this.removed;
  }

  get isLeader(): boolean {
    return this.soft.role === 'leader';
  }

  /** Until a joining member has received the state, it is what its peers have said. */
  get isLearner(): boolean {
    const { voters, learners } = this.raft.confState;
    if (voters.length > 0) return learners.includes(this.id);
    return this.options.joining?.some(({ id, isLearner }) => id === this.id && isLearner) ?? false;
  }

  /** The member leads, or stores what the leader sends. With a full disk it still hears the leader but falls behind. */
  get isFollowing(): boolean {
    return this.isLeader || (this.soft.leader !== NONE && this.diskFull === undefined);
  }

  /** The disk error for which writes are refused, if there is one. */
  get writeFailure(): Error | undefined {
    return this.logFailure ?? this.engineFailure ?? this.snapshotFailure;
  }

  /** The text of `writeFailure`. A full disk is its usual cause, but not the only one. */
  get diskFull(): string | undefined {
    return this.writeFailure?.message;
  }

  /** Any current disk error, including one that does not stop writes yet because the backlog fits in memory. */
  get diskTrouble(): string | undefined {
    return this.diskFull ?? this.engine.failure?.message;
  }

  isConnected(peer: NodeId): boolean {
    return this.options.transport.connectedForMs(peer) !== undefined;
  }

  header(revision: number | undefined): ResponseHeader {
    const { epoch } = this.machine;
    const { clusterId } = this.options;
    const raftTerm = this.soft.term;
    return revision === undefined
      ? { clusterId, memberId: this.id, raftTerm, epoch }
      : { clusterId, memberId: this.id, raftTerm, epoch, revision };
  }

  /** How long a request may take: what its client asks for, but no more than etcd's request timeout. */
  timeoutMs(askedMs?: number): number {
    const maxMs = 5000 + 2 * this.options.electionMs;
    return Math.min(askedMs ?? maxMs, maxMs);
  }

  /** A random start for request ids, so that the response to a request from before a restart matches no new one. */
  firstRequestId(): number {
    return this.options.prng.uint32() * 2 ** 20;
  }
}

/** The hub outlives the state machine, so it looks the machine up on every access. */
function openHub(member: MemberState): WatchHub {
  const { clock, prng, watchProgressMs, watchLimits } = member.options;
  return new WatchHub({
    scheduler: member.scheduler,
    source: {
      get currentRevision() {
        return member.machine.currentRevision;
      },
      get compactRevision() {
        return member.machine.compactRevision;
      },
      eventsBetween: (from, to, query) => member.machine.eventsBetween(from, to, query),
    },
    clock,
    header: (revision) => member.header(revision),
    prng,
    limits: { ...watchLimits, ...(watchProgressMs !== undefined && { progressIntervalMs: watchProgressMs }) },
  });
}

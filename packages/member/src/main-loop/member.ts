import { assert, type Timer } from '@muster/base';
import { NONE, type Ready, type SoftState } from '@muster/raft';
import { ApplyLoop } from '../apply/apply-loop.ts';
import { Compactions } from '../apply/compactions.ts';
import { EngineBackpressure } from '../apply/engine-backpressure.ts';
import { SimpleTokens } from '../apply/simple-tokens.ts';
import { SnapshotInstaller } from '../apply/snapshot-installer.ts';
import { resolveLimits } from '../host/limits.ts';
import type { MemberOptions } from '../host/options.ts';
import { Lessor } from '../leases/lessor.ts';
import { StoreEpoch } from '../maintenance/epoch.ts';
import { JoinCheck } from '../membership/join-check.ts';
import { LeaderWatchdog } from '../membership/leader-watchdog.ts';
import { Membership } from '../membership/membership.ts';
import { Publisher } from '../membership/publisher.ts';
import { DiskStalls } from '../replication/disk-stalls.ts';
import { LeadershipTransfer } from '../replication/leadership-transfer.ts';
import { compactLog } from '../replication/log-compaction.ts';
import { Persister } from '../replication/persister.ts';
import { recover } from '../replication/recovery.ts';
import { SnapshotSender } from '../replication/snapshot-sender.ts';
import { MemberCalls } from '../requests/member-calls.ts';
import { Proposer } from '../requests/proposer.ts';
import { ReadBarrier } from '../requests/read-barrier.ts';
import { failRequests } from '../requests/requests.ts';
import { MemberState } from '../state/member-state.ts';
import { PeerCallHandler } from './peer-call-handler.ts';
import { onPeerEvent } from './peer-events.ts';

/** Rounds of taking a `Ready` and applying after which an iteration yields to the event loop. */
const ROUNDS_MAX = 4;

/**
 * One cluster member: its parts, and the main loop that drives them. Clients, peers, the disk and the clock only queue work
 * and call `wake`. An iteration then proposes the queued writes, carries out what raft asks for, and applies what is
 * committed.
 */
export class Member extends MemberState {
  readonly leadership: LeadershipTransfer = new LeadershipTransfer(this);
  readonly proposer: Proposer = new Proposer(this, this.leadership);
  readonly reads: ReadBarrier = new ReadBarrier(this);
  readonly callHandler: PeerCallHandler = new PeerCallHandler(this);
  readonly memberCalls: MemberCalls = new MemberCalls(this, this.callHandler);
  readonly lessor: Lessor = new Lessor(this);
  readonly joinCheck: JoinCheck = new JoinCheck(this);
  readonly membership: Membership = new Membership(this);
  readonly publisher: Publisher = new Publisher(this);
  readonly watchdog: LeaderWatchdog = new LeaderWatchdog(this);
  readonly epoch: StoreEpoch = new StoreEpoch(this);
  readonly persister: Persister = new Persister(this);
  readonly snapshotSender: SnapshotSender = new SnapshotSender(this);
  readonly applyLoop: ApplyLoop = new ApplyLoop(this);
  readonly backpressure: EngineBackpressure = new EngineBackpressure(this);
  readonly installer: SnapshotInstaller = new SnapshotInstaller(this);
  readonly compactions: Compactions = new Compactions(this);
  readonly tokens: SimpleTokens = new SimpleTokens(this.clock, this.options.tokenTtlSeconds);
  readonly #diskStalls = new DiskStalls(this);
  readonly #mustResetLog: boolean;
  #tickTimer: Timer | undefined;
  #lastTickMs = 0;

  constructor(options: MemberOptions) {
    const limits = resolveLimits(options.limits);
    const recovered = recover(options, limits);
    super(options, limits, recovered);
    this.#mustResetLog = recovered.resetLog;
    // With damaged data, this member could neither answer correctly nor apply commands as the others do.
    options.engine.onDamage?.(options.onFatal);
  }

  start(): void {
    assert(this.phase === 'new', 'a member starts once');
    if (!this.#mustResetLog) return this.#run();
    const { wal, onFatal } = this.options;
    // The log's entries must be durable in the engine before the log drops them.
    this.engine.flush((error) => {
      if (error) return onFatal(error);
      const { index, term } = this.meta;
      wal.reset(index, term, this.hardState, (failure) => (failure ? onFatal(failure) : this.#run()));
    });
  }

  #run(): void {
    this.phase = 'running';
    this.options.transport.onEvent((event) => onPeerEvent(this, event));
    this.membership.refresh();
    this.#lastTickMs = this.clock.nowMs();
    this.#scheduleTick();
    this.joinCheck.start();
  }

  /** Passes leadership to another voter if this member leads. Calls `done` after an election timeout at the latest. */
  transferLeadership(done: () => void): void {
    this.leadership.toSuccessor(done);
    this.wake();
  }

  /** Transfers leadership, fails all waiting requests and flushes the engine. The caller closes the ports. */
  stop(done: () => void): void {
    if (this.phase !== 'running') return done();
    this.transferLeadership(() => this.installer.whenIdle(() => this.#stop(done)));
  }

  #stop(done: () => void): void {
    if (this.phase !== 'running') return done();
    this.phase = 'stopping';
    this.hub.closeAll('STOPPED');
    failRequests(this);
    if (this.#tickTimer) this.clock.cancel(this.#tickTimer);
    this.engine.flush((error) => {
      if (error) this.options.log('error', 'the flush at shutdown failed', { error: error.message });
      this.phase = 'stopped';
      done();
    });
  }

  protected runOnce(): void {
    const { raft, installer, proposer, publisher, applyLoop } = this;
    if (installer.busy) return;
    this.epoch.run();
    if (publisher.fresh && !this.joinCheck.isFreshlyRestored) publisher.run();
    this.lessor.revokeExpired();
    if (this.soft.leader !== NONE) proposer.proposeQueued();
    const startedMs = this.clock.nowMs();
    if (this.reads.size > 0) this.reads.start(startedMs, publisher.known && this.epoch.settled);
    for (let round = 1; ; round++) {
      while (raft.hasReady && !installer.busy) this.#onReady(raft.takeReady());
      if (installer.busy) return;
      const more = this.backpressure.mayApply() && applyLoop.run();
      if (!more && !raft.hasReady) break;
      const isOver = this.clock.nowMs() - startedMs >= 2 * this.limits.applySliceMs;
      if (round === ROUNDS_MAX || isOver || applyLoop.busy) return this.wake();
    }
    // A long command that the gate has paused still holds the open engine unit.
    if (!applyLoop.busy && this.compactions.step()) this.wake();
    if (this.soft.leader !== NONE && proposer.hasRoom) this.wake();
    compactLog(this);
  }

  #onReady(ready: Ready): void {
    if (ready.softState) this.#onSoftState(ready.softState);
    // A read may depend on what is queued to be applied, so the entries come first.
    if (!ready.snapshot) this.applyLoop.push(ready.committedEntries);
    for (const { context, index } of ready.readStates) this.reads.onIndex(context, index, this.applied);
    for (const { context, reason } of ready.refusedProposals) this.proposer.onRefused(context, reason);
    if (ready.snapshot) return this.installer.install(ready);
    this.persister.persist(ready);
  }

  #onSoftState(soft: SoftState): void {
    const before = this.soft;
    assert(soft.term >= before.term, () => `raft's term fell from ${before.term} to ${soft.term}`);
    this.soft = soft;
    if (soft.role !== 'leader' && this.lessor.primary) this.lessor.demote();
    if (soft.leader === before.leader) return;
    this.options.log('info', 'leader changed', {
      from: before.leader.toString(16),
      to: soft.leader.toString(16),
      term: soft.term,
    });
    if (before.leader !== NONE) this.proposer.pending.noteLeaderLoss();
    if (soft.leader !== NONE) this.counters.leaderChanges++;
    this.proposer.retryUnsent();
    this.reads.restartRounds();
    this.memberCalls.onLeaderChange();
    this.leadership.onChange();
    this.wake();
  }

  #scheduleTick(): void {
    this.#tickTimer = this.clock.schedule(this.options.heartbeatMs, () => this.#tick());
  }

  /** Runs once per heartbeat interval: advances raft's clock, enforces deadlines and retries what failed. */
  #tick(): void {
    if (this.phase !== 'running') return;
    const now = this.clock.nowMs();
    const since = now - this.#lastTickMs;
    this.#lastTickMs = now;
    this.counters.onTick(since, this.isLeader);
    this.options.onTick?.(since - this.options.heartbeatMs);
    if (this.joinCheck.mayCampaign) this.raft.tick();
    this.joinCheck.ask();
    this.proposer.expire(now);
    this.proposer.retryUnsent();
    this.reads.sweep(now);
    this.memberCalls.sweep(now);
    this.lessor.tick();
    this.watchdog.tick(now);
    this.membership.tick();
    if (this.isLeader && this.diskFull !== undefined) this.leadership.stepDown();
    this.#diskStalls.tick();
    this.persister.retry();
    this.installer.onTick(now);
    this.epoch.tick();
    if (!this.installer.busy && !this.joinCheck.isFreshlyRestored) this.publisher.run();
    this.wake();
    this.#scheduleTick();
  }
}

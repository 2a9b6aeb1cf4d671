import { mark } from '@muster/base';
import { type ErrorCode, KvError } from '@muster/contract';
import { type Command, encodeCommand, type Principal } from '@muster/kv';
import type { ConfChangeResult, ConfChangeStep, ProposalRefusal } from '@muster/raft';
import type { MemberState } from '../state/member-state.ts';
import { HeavyWrites } from './heavy-writes.ts';
import { type PendingWrite, PendingWrites, type WriteDone } from './pending.ts';

type Done = (error: KvError | undefined) => void;
/** It hears of a membership change just before raft does, so that a leader can step down before its own removal. */
type Leadership = { beforeChange(step: ConfChangeStep): void };
/** `origin` says in whose name the command runs; the default is the member's own. For `keptBytes`, see `quotaAllows`. */
type WriteOptions = Partial<
  Pick<PendingWrite, 'client' | 'wantsLate' | 'onlyInTerm'> & { origin: Principal; keptBytes: number }
>;

/**
 * Gives each command a request id, queues it, and proposes the queue to raft in batches. A proposal lost in a leader
 * change is repeated under the same id, once it is certain that the first will never be applied.
 */
export class Proposer {
  readonly #member: MemberState;
  readonly #leadership: Leadership;
  readonly pending: PendingWrites;
  readonly #heavy: HeavyWrites;
  #queue: PendingWrite[] = [];
  #unsent: PendingWrite[] = [];
  #sequence: number;
  #context: number;

  constructor(member: MemberState, leadership: Leadership) {
    this.#member = member;
    this.#leadership = leadership;
    this.pending = new PendingWrites(member.limits);
    this.#heavy = new HeavyWrites(member, this.pending);
    this.#sequence = member.firstRequestId();
    this.#context = this.#sequence;
  }

  /** The number of writes that wait to be proposed. */
  get queued(): number {
    return this.#queue.length + this.#unsent.length + this.#heavy.size;
  }

  /**
   * Queues a command. `done` gets the outcome of applying it on this member, or the reason why that is unknown. The
   * command is refused at once if a limit is reached or the disk is full. Without a leader it waits until its deadline.
   */
  submit(command: Command, timeoutMs: number | undefined, done: WriteDone, options: WriteOptions = {}): void {
    const member = this.#member;
    const sequence = ++this.#sequence;
    const data = encodeCommand({ member: member.id, sequence }, command, options.origin ?? 'internal');
    const write: PendingWrite = {
      sequence,
      data,
      deadlineMs: member.clock.nowMs() + member.timeoutMs(timeoutMs),
      done,
      onlyInTerm: options.onlyInTerm,
      step: toConfChangeStep(command),
      client: options.client,
      wantsLate: options.wantsLate ?? false,
      proposedInTerm: 0,
      proposedAs: 0,
      sawLeaderLoss: false,
    };
    const isExpiry = command.type === 'leaseRevoke' && options.onlyInTerm !== undefined;
    const refusal = this.#refusal(data.length, isExpiry) ?? this.#enqueue(write, command, options.keptBytes);
    if (refusal) {
      member.counters.proposalsFailed++;
      return done(undefined, refusal);
    }
    this.pending.add(write);
    member.wake();
  }

  #enqueue(write: PendingWrite, command: Command, keptBytes = 0): KvError | undefined {
    const verdict = this.#heavy.offer(write, command, keptBytes);
    if (verdict === 'light') this.#queue.push(write);
    return verdict === 'refused' ? new KvError('TOO_MANY_REQUESTS') : undefined;
  }

  /** Submits a command of the member's own. `done` gets the error of proposing it or of applying it. */
  propose(command: Command, done: Done, options?: WriteOptions): void {
    const finish: WriteDone = (outcome, error) => done(outcome && 'error' in outcome ? outcome.error : error);
    this.submit(command, undefined, finish, options);
  }

  /**
   * Proposes a decision of this leader, such as a lease's expiry. It never reaches the log through another leader.
   * Decisions keep their order, because a later one may undo an earlier one.
   */
  proposeAsLeader(command: Command, done: Done): void {
    this.propose(command, done, { onlyInTerm: this.#member.raft.term });
  }

  /**
   * Proposes the queued writes. They stay queued while there is no leader or leadership is being transferred. Only a
   * few heavy writes are in flight at a time, which bounds how long a light one waits behind them.
   */
  proposeQueued(): void {
    this.#heavy.release(this.#queue, this.#refuseForSpace);
    while (this.#queue.length > 0) {
      const { batch, taken } = this.#nextBatch();
      if (batch.length > 0) {
        const context = ++this.#context;
        const result = this.#hand(batch, context);
        if (result.accepted) {
          for (const write of batch) {
            write.proposedInTerm = this.#member.raft.term;
            write.proposedAs = context;
          }
        } else if (result.reason === 'noLeader' || result.reason === 'transferring') {
          mark('member: writes-wait-for-a-leader');
          return;
        } else {
          this.#refused(batch, result.reason);
        }
      }
      this.#queue.splice(0, taken);
    }
  }

  readonly #refuseForSpace = (write: PendingWrite): void => this.#fail([write], 'NO_SPACE');

  /** Whether a heavy write waits although there is room for it. */
  get hasRoom(): boolean {
    return this.#heavy.ready;
  }

  /** Passes a batch to raft. A membership change is always a batch of its own. */
  #hand(batch: readonly PendingWrite[], context: number): ConfChangeResult {
    const [first] = batch;
    if (first?.step) {
      this.#leadership.beforeChange(first.step);
      return this.#member.raft.proposeConfChange({ step: first.step, context: first.data }, context);
    }
    return this.#member.raft.propose(
      batch.map((write) => write.data),
      context,
    );
  }

  /** Queues the writes of earlier terms again: once an entry of `term` is applied, they can no longer be. */
  onNewTerm(term: number): void {
    for (const write of this.pending.lostBefore(term)) this.#requeue(write);
  }

  /** A forwarded proposal never left this member: it waits for `retryUnsent`. */
  onUnsent(context: number): void {
    mark('member: forwarded-write-never-left');
    this.#postpone(this.pending.proposedAs(context));
  }

  /** Handles the refusal of a forwarded proposal. It was delivered at most once, so it is safe to repeat. */
  onRefused(context: number, reason: ProposalRefusal): void {
    mark('member: forwarded-write-refused');
    this.#refused(this.pending.proposedAs(context), reason);
  }

  #refused(writes: readonly PendingWrite[], reason: ProposalRefusal): void {
    if (reason === 'overloaded') this.#fail(writes, 'TOO_MANY_REQUESTS');
    // Raft gives no details. The specific errors come from the table of members, when a change is applied.
    else if (reason === 'invalidConfChange') this.#fail(writes, 'UNHEALTHY_CLUSTER');
    else this.#postpone(writes);
  }

  #postpone(writes: readonly PendingWrite[]): void {
    for (const write of writes) {
      write.proposedInTerm = 0;
      write.proposedAs = 0;
      this.#unsent.push(write);
    }
  }

  /**
   * Queues postponed writes again. It runs every tick and when the leader or the members change; sooner would be
   * futile.
   */
  retryUnsent(): void {
    if (this.#unsent.length === 0) return;
    this.#queue.push(...this.#unsent);
    this.#unsent = [];
  }

  expire(nowMs: number): void {
    const expired = this.pending.expire(nowMs);
    if (expired === 0) return;
    this.#member.counters.proposalsFailed += expired;
    // Without a leader nothing else drains the queues, so expired writes would pile up.
    const alive = (write: PendingWrite) => this.pending.has(write.sequence);
    this.#queue = this.#queue.filter(alive);
    this.#unsent = this.#unsent.filter(alive);
    this.#heavy.dropEnded();
  }

  failAll(error: KvError): void {
    this.#queue = [];
    this.#unsent = [];
    this.pending.failAll(error);
    this.#heavy.dropEnded();
  }

  #nextBatch(): { batch: PendingWrite[]; taken: number } {
    const batch: PendingWrite[] = [];
    let bytes = 0;
    let taken = 0;
    for (const write of this.#queue) {
      if (batch.length === this.#member.limits.proposalBatchMax) break;
      if (batch.length > 0 && (write.step || batch[0]?.step)) {
        mark('member: membership-change-travels-alone');
        break;
      }
      if (bytes > 0 && bytes + write.data.length > this.#member.limits.proposalBatchBytesMax) break;
      taken++;
      if (!this.pending.has(write.sequence)) continue;
      if (this.#outlived(write)) {
        this.#drop(write);
        continue;
      }
      // A lock that was taken now would repeat a fence. The skip itself is a decision of the leader.
      if (this.#member.machine.mustSkipRevisions && write.onlyInTerm === undefined) {
        this.#postpone([write]);
        continue;
      }
      batch.push(write);
      bytes += write.data.length;
    }
    return { batch, taken };
  }

  #fail(batch: readonly PendingWrite[], code: ErrorCode): void {
    for (const write of batch) {
      this.#member.counters.proposalsFailed++;
      write.proposedInTerm = 0;
      this.pending.take(write.sequence)?.done(undefined, new KvError(code));
    }
  }

  #outlived({ onlyInTerm }: PendingWrite): boolean {
    return (
      onlyInTerm !== undefined &&
      (this.#member.raft.role !== 'leader' || this.#member.raft.term !== onlyInTerm)
    );
  }

  #drop(write: PendingWrite): void {
    mark('member: conclusion-of-a-former-leader-dropped');
    this.pending.take(write.sequence)?.done(undefined, new KvError('LEADER_CHANGED'));
  }

  #requeue(write: PendingWrite): void {
    if (this.#outlived(write)) return this.#drop(write);
    mark('member: write-retried-after-a-leader-change');
    write.proposedInTerm = 0;
    write.proposedAs = 0;
    this.#queue.push(write);
  }

  #refusal(bytes: number, isExpiry: boolean): KvError | undefined {
    const { isServing, writeFailure, committed, applied, limits } = this.#member;
    if (!isServing) return new KvError('STOPPED');
    if (writeFailure) return diskRefusal(writeFailure);
    // Clients must not be able to crowd out the expiry of leases, which `RevokeQueue` bounds instead.
    if (isExpiry) return undefined;
    if (committed - applied > limits.applyLagMax) return new KvError('TOO_MANY_REQUESTS');
    if (bytes > limits.requestBytesMax) return new KvError('REQUEST_TOO_LARGE');
    if (this.pending.full(bytes)) return new KvError('TOO_MANY_REQUESTS');
    return undefined;
  }
}

/** Returns how a command changes raft's configuration, or `undefined` if it does not. */
export function toConfChangeStep(command: Command): ConfChangeStep | undefined {
  switch (command.type) {
    case 'memberAdd':
      return { type: command.isLearner ? 'addLearner' : 'addVoter', node: command.id };
    case 'memberPromote':
      return { type: 'addVoter', node: command.id };
    case 'memberRemove':
      return { type: 'remove', node: command.id };
    default:
      return undefined;
  }
}

/** The refusal has no cause, because the failure was logged when it began. */
function diskRefusal(failure: Error): KvError {
  const { code } = KvError.from(failure);
  return new KvError(code === 'INTERNAL' ? 'DISK_FAILED' : code, { detail: failure.message });
}

import { assert, InFlightMap, mark } from '@muster/base';
import { KvError } from '@muster/contract';
import { NONE } from '@muster/raft';
import type { MemberState } from '../state/member-state.ts';
import { Confirmation, type RoundStart } from './confirmation.ts';

/** One linearizable read; `done` runs once it may read locally, or with the error. */
type ReadWaiter = {
  readonly deadlineMs: number;
  readonly done: (error: KvError | undefined) => void;
  /** Whether the committed entries that are not applied yet leave the result of the read as it is. */
  readonly isUnaffected: (() => boolean) | undefined;
  /** Whether the read fails as soon as the member is known to be cut off. */
  readonly needsLeader: boolean;
};

type ReadOptions = Partial<Pick<ReadWaiter, 'isUnaffected' | 'needsLeader'>>;

/** The leader has room for the lease calls of this many members, so that those do not crowd out its own reads. */
const MEMBERS = 7;

type Round = {
  readonly context: number;
  readonly startedMs: number;
  /** It is set if this member began the round as the leader. */
  readonly asLeader: RoundStart | undefined;
  readonly waiters: ReadWaiter[];
};

/**
 * Makes reads linearizable (Raft thesis, section 6.4). All reads of one iteration of the main loop share a read-index
 * round, and rounds may overlap. An unanswered round is repeated, which is safe because a later index is never too old.
 */
export class ReadBarrier {
  readonly #member: MemberState;
  readonly #confirmation: Confirmation;
  #queued: ReadWaiter[] = [];
  readonly #rounds = new InFlightMap<Round>();
  /** These rounds know their index and wait for it to be applied. They are few, so a list is enough. */
  #known: { index: number; waiters: ReadWaiter[] }[] = [];
  #count = 0;
  #context: number;

  constructor(member: MemberState) {
    this.#member = member;
    this.#confirmation = new Confirmation(member);
    this.#context = member.firstRequestId();
  }

  get size(): number {
    return this.#count;
  }

  /** The commit index of a leader with a recent `Confirmation`. A successful renewal may take it for its read index. */
  get recentIndex(): number | undefined {
    return this.#confirmation.isRecent ? this.#member.raft.commitIndex : undefined;
  }

  /** Calls `done` once a local read is linearizable, or with the reason why it is not. */
  wait(
    timeoutMs: number | undefined,
    done: ReadWaiter['done'],
    { isUnaffected, needsLeader = false }: ReadOptions = {},
  ): void {
    const member = this.#member;
    if (!member.isServing) return done(new KvError('STOPPED'));
    const { pendingReadsMax, forwardedMax } = member.limits;
    if (this.#count >= pendingReadsMax + MEMBERS * forwardedMax)
      return done(new KvError('TOO_MANY_REQUESTS'));
    this.#count++;
    const deadlineMs = member.clock.nowMs() + member.timeoutMs(timeoutMs);
    this.#queued.push({ deadlineMs, done, isUnaffected, needsLeader });
    member.wake();
  }

  /** Starts a round for the queued reads. They stay queued while `mayServe` is false or there is no leader. */
  start(nowMs: number, mayServe: boolean): void {
    if (this.#queued.length === 0) return;
    const context = ++this.#context;
    const { soft, raft } = this.#member;
    if (!mayServe || soft.leader === NONE || !raft.readIndex(context).accepted) return;
    const asLeader = this.#confirmation.noteStart();
    this.#rounds.set(context, { context, startedMs: nowMs, asLeader, waiters: this.#queued });
    this.#queued = [];
  }

  onIndex(context: number, index: number, applied: number): void {
    const round = this.#rounds.get(context);
    if (!round) {
      mark('member: answer-to-a-given-up-read-round');
      return;
    }
    this.#rounds.delete(context);
    if (round.asLeader) this.#confirmation.onConfirmed(round.asLeader);
    if (index <= applied) this.#complete(round.waiters, undefined);
    else {
      mark('member: read-waits-for-its-index');
      this.#known.push({ index, waiters: this.#withoutUnaffected(round.waiters, index) });
    }
  }

  /** Completes the reads that need not wait for the entries up to `index`, and returns the others. */
  #withoutUnaffected(waiters: ReadWaiter[], index: number): ReadWaiter[] {
    // Only the entries that raft has delivered can be checked.
    if (index > this.#member.committed) return waiters;
    const waiting: ReadWaiter[] = [];
    const free: ReadWaiter[] = [];
    for (const waiter of waiters) (waiter.isUnaffected?.() ? free : waiting).push(waiter);
    if (free.length > 0) mark('member: renewal-passes-unapplied-entries');
    this.#complete(free, undefined);
    return waiting;
  }

  onApplied(applied: number): void {
    if (this.#known.length === 0) return;
    const ready = this.#known.filter((k) => k.index <= applied);
    if (ready.length === 0) return;
    this.#known = this.#known.filter((k) => k.index > applied);
    for (const { waiters } of ready) this.#complete(waiters, undefined);
  }

  /** Queues the reads of all running rounds again, after a leader change. */
  restartRounds(): void {
    if (this.#rounds.size > 0) mark('member: read-round-restarted');
    for (const round of this.#rounds.values()) this.#requeue(round);
  }

  #requeue({ context, waiters }: Round): void {
    this.#rounds.delete(context);
    // A round can have more waiters than a call can have arguments.
    for (const waiter of waiters) this.#queued.push(waiter);
  }

  /** Fails the reads whose deadline has passed, and repeats unanswered rounds. */
  sweep(nowMs: number): void {
    for (const round of [...this.#rounds.values()]) {
      if (nowMs - round.startedMs < this.#member.limits.readIndexRetryMs) continue;
      this.#member.counters.slowReadRounds++;
      mark('member: silent-read-round-asked-again');
      this.#requeue(round);
    }
    this.#queued = this.#expire(this.#queued, nowMs);
    for (const known of this.#known) known.waiters = this.#expire(known.waiters, nowMs);
    this.#known = this.#known.filter((k) => k.waiters.length > 0);
    const detail = this.#member.diskFull;
    if (detail !== undefined) this.#failBehind(new KvError('NO_LEADER', { detail }));
  }

  /** Fails the reads that wait for an apply. This member cannot catch up, so their clients should try another. */
  #failBehind(error: KvError): void {
    const behind = this.#known.flatMap((k) => k.waiters);
    if (behind.length === 0) return;
    mark('member: read-behind-a-full-disk-refused');
    this.#known = [];
    this.#complete(behind, error);
  }

  /** Fails the queued reads that require a leader. */
  onLeaderLost(): void {
    const refused = this.#queued.filter((w) => w.needsLeader);
    this.#queued = this.#queued.filter((w) => !w.needsLeader);
    this.#complete(refused, new KvError('NO_LEADER'));
  }

  failAll(error: KvError): void {
    this.restartRounds();
    const all = [...this.#queued, ...this.#known.flatMap((k) => k.waiters)];
    this.#queued = [];
    this.#known = [];
    this.#complete(all, error);
  }

  #expire(waiters: ReadWaiter[], nowMs: number): ReadWaiter[] {
    if (!waiters.some((w) => w.deadlineMs <= nowMs)) return waiters;
    this.#complete(
      waiters.filter((w) => w.deadlineMs <= nowMs),
      new KvError('TIMEOUT'),
    );
    return waiters.filter((w) => w.deadlineMs > nowMs);
  }

  #complete(waiters: readonly ReadWaiter[], error: KvError | undefined): void {
    assert(waiters.length <= this.#count, 'a read was completed twice');
    this.#count -= waiters.length;
    if (error !== undefined) this.#member.counters.readsFailed += waiters.length;
    for (const waiter of waiters) waiter.done(error);
  }
}

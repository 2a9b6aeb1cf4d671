import { assert, IntegerMap, mark } from '@muster/base';
import { KvError } from '@muster/contract';
import type { Command, LeaseRecord } from '@muster/kv';
import type { Requesting } from '../requests/requests.ts';
import { GracePeriod, getOverdueAtMs } from './grace-period.ts';
import { RevokeQueue } from './revoke-queue.ts';
import { TimerWheel } from './timer-wheel.ts';

type Deadline = {
  readonly id: bigint;
  readonly granter: string;
  readonly ttlMs: number;
  expiresMs: number;
  /** It is 0 until the lease is overdue. */
  graceUntilMs: number;
  /** The lease does not expire before this time either, because a renewal arrived and has not succeeded yet. */
  heldUntilMs: number;
  checkpointDueMs: number;
  /** A checkpoint of less than the full time was proposed since the last renewal, applied or not. */
  checkpointed: boolean;
  /** An earlier leader has granted or last renewed the lease. */
  isInherited: boolean;
  /** The number of renewals that are waiting for the log to clear the checkpoint. */
  renewing: number;
  /** The lease has expired, and its revoke has been proposed. */
  revoking: boolean;
  slot: number;
  next: Deadline | undefined;
  previous: Deadline | undefined;
};

/** Deadlines are grouped into slots of this length, so that a tick visits only those that may be due. */
const SLOT_MS = 250;
/** A checkpoint that cannot be proposed now is tried again after this time. */
const POSTPONED_MS = 1000;
/** Each postponed checkpoint is given a later time than the one before, so that a backlog is not looked at again and again. */
const POSTPONED_SPACING_MS = 0.125;
/** The log counts as stuck once an entry has waited this long for its commit. */
const STUCK_MS = 500;
/** A new leader starts this many deadlines in one event-loop iteration. */
const STARTED_AT_ONCE = 2048;
/** A leader change may extend a long lease by up to this share of its remaining time. */
const UNCHECKED_SHARE = 0.01;
/** An instance with at most this TTL gets no checkpoint, which would turn the renewals of a late fleet into writes. */
const UNCHECKED_TTL_MS = 60_000;

/** The clock of a new leader may run this many times as fast as its predecessor's. */
const CLOCK_RATE_RATIO_MAX = 2;

const NOT_OWED = { sinceMs: 0, untilMs: 0 };

const slotOf = (atMs: number): number => Math.floor(atMs / SLOT_MS);

/**
 * Returns the earliest time for a checkpoint of an instance's lease. An instance renews after a third of its TTL, so one that lives
 * costs no write. An inherited lease does not wait, or a dead instance would stay for as long as leaders keep changing.
 */
function getInstanceCheckpointMs({ ttlMs, expiresMs, isInherited }: Deadline): number {
  if (ttlMs <= UNCHECKED_TTL_MS) return Number.POSITIVE_INFINITY;
  return isInherited ? Number.NEGATIVE_INFINITY : expiresMs - ttlMs / 2;
}

/** Lists of up to this many leases are sorted, which takes 1 to 2 ms. */
const SORTED_MAX = 10_000;

/**
 * Keeps the deadlines of leases, on the leader only. The replicated state has no clock, so an expiry enters the log as
 * a revoke. As in etcd, a new leader gives every lease its checkpointed or full TTL plus one election timeout, so that
 * a leader change ends no lease early. Its predecessor may still renew leases for a moment (`Confirmation`), so no TTL
 * of an inherited lease begins before that moment is over. All proposals use `proposeAsLeader`, because a deposed leader does not
 * know of renewals at its successor. Time in which the leader did not run does not count, since it could not hear any holder.
 */
export class Lessor {
  readonly #member: Requesting;
  readonly #deadlines = new IntegerMap<bigint, Deadline>();
  /** Groups deadlines by when they are due. Replaced ones leave at once, since their slot may be years ahead. */
  readonly #slots = new TimerWheel<Deadline>();
  /** All slots before this one are empty. */
  #slot = 0;
  #expiries: RevokeQueue<Deadline>;
  /** The leases that a new leader has not looked at yet. */
  #inherited: Iterator<LeaseRecord> | undefined;
  /** The time of the checkpoint that was postponed last. */
  #postponedToMs = 0;
  /** By this time every earlier leader has stopped renewing leases. */
  #aloneFromMs = 0;
  #primary = false;
  #checkpointing = false;
  /** The last index of the log at some moment, until it is committed. */
  #awaited = { index: 0, sinceMs: 0 };
  #grace: GracePeriod;
  /** When the clock was last read, which every tick does, and for how long the leader has stalled in all. */
  #ranMs = 0;
  #stalledMs = 0;
  /** After a stall, holders get as long as it lasted to return, or their TTL if that is shorter. */
  #owed = NOT_OWED;

  constructor(member: Requesting) {
    this.#member = member;
    this.#grace = new GracePeriod(member);
    this.#expiries = this.#noExpiries();
  }

  get primary(): boolean {
    return this.#primary;
  }

  /** Starts keeping time. The leader must have applied an entry of its own term, so that the lease table is current. */
  promote(): void {
    this.#primary = true;
    this.#clear();
    this.#aloneFromMs = this.#nowMs() + this.#overlapMs;
    this.#inherited = this.#member.machine.leases.all()[Symbol.iterator]();
    this.#inheritSome(STARTED_AT_ONCE);
  }

  /** For how long an earlier leader may go on renewing leases, by this member's clock. */
  get #overlapMs(): number {
    return CLOCK_RATE_RATIO_MAX * this.#member.limits.confirmationMs;
  }

  /** A million leases take a second, so this continues in later iterations. Starting their time later is safe. */
  #inheritSome(count: number): void {
    const leases = this.#inherited;
    if (leases === undefined) return;
    for (let i = 0; i < count; i++) {
      const next = leases.next();
      if (next.done) {
        this.#inherited = undefined;
        return;
      }
      this.#deadlineOf(next.value.id);
    }
    this.#member.clock.defer(() => {
      if (this.#inherited === leases) this.#inheritSome(STARTED_AT_ONCE);
    });
  }

  /** Starts the deadline of an inherited lease that `#inheritSome` has not reached yet. */
  #deadlineOf(id: bigint): Deadline | undefined {
    const known = this.#deadlines.get(id);
    const lease = known === undefined && this.#inherited && this.#member.machine.leases.get(id);
    if (!lease) return known;
    if (lease.remainingTtlSeconds > 0) mark('member: new-leader-goes-by-a-checkpoint');
    const seconds = lease.remainingTtlSeconds > 0 ? lease.remainingTtlSeconds : lease.ttlSeconds;
    const addedMs = Math.max(this.#member.options.electionMs, this.#overlapMs);
    const deadline = this.#start(id, lease.ttlSeconds, '', seconds * 1000 + addedMs);
    deadline.isInherited = true;
    return deadline;
  }

  demote(): void {
    this.#primary = false;
    this.#clear();
  }

  /** Keeps the deadlines in step with what was applied. */
  onGranted(id: bigint, ttlSeconds: number, granter = ''): void {
    if (this.#primary) this.#start(id, ttlSeconds, granter);
  }

  onRevoked(id: bigint): void {
    this.#unfile(id);
    this.#deadlines.delete(id);
  }

  /**
   * Keeps a lease alive while its renewal waits for other clients' writes to be applied, and for one TTL after that wait
   * has timed out, so that the holder can try again. Ending a lease late is always safe.
   */
  holdForRenewal(id: bigint): void {
    const lease = this.#member.machine.leases.get(id);
    const deadline = this.#deadlineOf(id);
    const now = this.#nowMs();
    if (!lease || !deadline || this.#isExpired(deadline, now)) return;
    deadline.heldUntilMs = now + this.#member.timeoutMs() + lease.ttlSeconds * 1000;
  }

  /**
   * Restarts a lease's TTL. `done` gets the granted seconds, or 0 if the lease is unknown or expired. The caller must
   * have confirmed leadership. A checkpoint is cleared first, or the next leader would end the lease early.
   */
  renew(id: bigint, done: (ttlSeconds: number, error: KvError | undefined) => void): void {
    assert(this.#primary, 'only the leader renews leases');
    const lease = this.#member.machine.leases.get(id);
    const deadline = this.#deadlineOf(id);
    const now = this.#nowMs();
    if (deadline && (deadline.revoking || this.#isExpired(deadline, now)))
      mark('member: renewal-comes-too-late');
    if (!lease || !deadline || deadline.revoking || this.#isExpired(deadline, now)) return done(0, undefined);
    const finish = () => {
      const current = this.#deadlines.get(id);
      if (!this.#primary) {
        mark('member: leadership-lost-during-a-renewal');
        return done(0, new KvError('LEADER_CHANGED'));
      }
      if (current?.revoking) mark('member: lease-ends-during-its-renewal');
      if (!current || current.revoking) return done(0, undefined);
      // The lease was revoked meanwhile. Its TTL must not be given to a new one with the same id.
      if (this.#member.machine.leases.get(id)?.incarnation !== lease.incarnation) return done(0, undefined);
      this.#restart(current);
      this.#member.counters.leasesRenewed++;
      done(lease.ttlSeconds, undefined);
    };
    if (!this.#isCheckpointed(id)) return finish();
    const command: Command = { type: 'leaseCheckpoint', checkpoints: [{ id, remainingTtlSeconds: 0 }] };
    mark('member: renewal-takes-a-checkpoint-back');
    // No new checkpoint may be proposed meanwhile: it would follow this command in the log and undo it.
    deadline.renewing++;
    this.#member.proposer.proposeAsLeader(command, (error) => {
      deadline.renewing--;
      if (error) done(0, error);
      else finish();
    });
  }

  /** Works like `renew`, but returns 0 also if a checkpoint would have to be cleared. */
  renewWithoutWrite(id: bigint): number {
    let renewed = 0;
    if (!this.#isCheckpointed(id)) this.renew(id, (ttlSeconds) => (renewed = ttlSeconds));
    return renewed;
  }

  #isCheckpointed(id: bigint): boolean {
    return Boolean(
      this.#member.machine.leases.get(id)?.remainingTtlSeconds || this.#deadlines.get(id)?.checkpointed,
    );
  }

  /** Returns the seconds left, rounded down, or -1 for an unknown lease. */
  remainingSeconds(id: bigint): number {
    const deadline = this.#deadlineOf(id);
    if (!deadline) return -1;
    return Math.max(0, Math.floor((deadline.expiresMs - this.#nowMs()) / 1000));
  }

  /** Sorts leases by expiry, soonest first. A follower, or a leader with a very long list, leaves the order as it is. */
  byExpiry(ids: readonly bigint[]): readonly bigint[] {
    if (!this.#primary || ids.length > SORTED_MAX) return ids;
    const ends = ids.map((id) => ({ id, atMs: this.#deadlineOf(id)?.expiresMs ?? 0 }));
    return ends.sort((a, b) => a.atMs - b.atMs).map(({ id }) => id);
  }

  /** Moves every deadline `ms` closer, for the test kit. Returns the leases that have expired and are not revoked yet. */
  skip(ms: number): readonly bigint[] {
    const over: bigint[] = [];
    this.#inheritSome(Number.POSITIVE_INFINITY);
    this.#slots.clear();
    const now = this.#nowMs();
    this.#endGrace();
    for (const [id, deadline] of this.#deadlines) {
      deadline.expiresMs -= ms;
      deadline.graceUntilMs = 0;
      deadline.heldUntilMs -= ms;
      deadline.checkpointDueMs -= ms;
      this.#file(deadline);
      if (this.#isExpired(deadline, now)) over.push(id);
    }
    return over;
  }

  /** Finds the leases that have expired, and proposes the checkpoints that are due. */
  tick(): void {
    if (!this.#primary) return;
    this.#expiries.retry();
    const now = this.#nowMs();
    const due = this.#collectDue(now).filter((deadline) => !this.#defersCheckpoint(deadline, now));
    this.#grace.tick(now);
    if (due.length > 0) this.#checkpoint(due, now);
  }

  /** Proposes the revokes of expired leases, as far as there is room. The main loop calls it in every iteration. */
  revokeExpired(): void {
    if (this.#primary) this.#expiries.release();
  }

  /** Returns the time by which leases expire. Of a gap between two readings, only half an election timeout counts. */
  #nowMs(): number {
    const { clock, options } = this.#member;
    const realMs = clock.nowMs();
    const stalledMs = realMs - this.#ranMs - options.electionMs / 2;
    this.#ranMs = realMs;
    if (stalledMs > 0) {
      this.#stalledMs += stalledMs;
      const sinceMs = realMs - this.#stalledMs;
      this.#owed = { sinceMs, untilMs: Math.max(this.#owed.untilMs, sinceMs + stalledMs) };
    }
    return realMs - this.#stalledMs;
  }

  #isExpired(deadline: Deadline, now: number): boolean {
    return Math.max(this.#getEndMs(deadline), deadline.heldUntilMs) <= now;
  }

  #getEndMs({ expiresMs, graceUntilMs, ttlMs }: Deadline): number {
    return Math.max(expiresMs, graceUntilMs, Math.min(this.#owed.untilMs, this.#owed.sinceMs + ttlMs));
  }

  /** Returns whether a lease that is due for a checkpoint does without for now, because it holds an instance. */
  #defersCheckpoint(deadline: Deadline, now: number): boolean {
    const untilMs = getInstanceCheckpointMs(deadline);
    if (untilMs <= now || !this.#grace.hasInstance(deadline)) return false;
    deadline.checkpointDueMs = untilMs;
    this.#file(deadline);
    return true;
  }

  #getIncarnation(id: bigint): number {
    return this.#member.machine.leases.get(id)?.incarnation ?? 0;
  }

  /** Moves expired leases to `#expiries`, and returns those that need a checkpoint now. */
  #collectDue(now: number): Deadline[] {
    const most =
      this.#isLogStuck(now) || this.#checkpointing ? 0 : this.#member.limits.leaseCheckpointBatchMax;
    const due: Deadline[] = [];
    const early: Deadline[] = [];
    const last = slotOf(now);
    for (; this.#slot <= last; this.#slot++) {
      for (const deadline of this.#slots.take(this.#slot)) {
        if (deadline.graceUntilMs === 0 && getOverdueAtMs(deadline) <= now) this.#grace.add(deadline);
        if (this.#isExpired(deadline, now)) this.#expiries.add(deadline);
        else if (deadline.expiresMs <= now || deadline.checkpointDueMs > now) early.push(deadline);
        else if (deadline.renewing === 0 && due.length < most) due.push(deadline);
        else {
          this.#postponedToMs = Math.max(this.#postponedToMs + POSTPONED_SPACING_MS, now + POSTPONED_MS);
          deadline.checkpointDueMs = this.#postponedToMs;
          early.push(deadline);
        }
      }
    }
    this.#slot = last;
    for (const deadline of early) this.#file(deadline);
    return due;
  }

  /**
   * A lease with a checkpoint cannot be renewed until the log has cleared it, so none is proposed while the log commits
   * nothing, as when most disks are full. A missing checkpoint only makes a lease end later.
   */
  #isLogStuck(now: number): boolean {
    const { committed, memoryLog, writeFailure } = this.#member;
    if (committed >= this.#awaited.index || memoryLog.lastIndex < this.#awaited.index)
      this.#awaited = { index: memoryLog.lastIndex, sinceMs: now };
    return writeFailure !== undefined || now - this.#awaited.sinceMs >= STUCK_MS;
  }

  #expire(deadline: Deadline, done: (again: boolean) => void): void {
    const { id } = deadline;
    assert(deadline.expiresMs <= this.#nowMs(), () => `lease ${id} is revoked before its deadline`);
    this.#member.counters.leasesExpired++;
    deadline.revoking = true;
    const revoke: Command = { type: 'leaseRevoke', id, incarnation: this.#getIncarnation(id) };
    this.#member.proposer.proposeAsLeader(revoke, (error) => {
      // The lease stays expired whatever went wrong, so the revoke is proposed again.
      if (error && error.code !== 'LEASE_NOT_FOUND' && this.#deadlines.get(id) === deadline) {
        mark('member: revoke-proposed-again');
        deadline.revoking = false;
        done(true);
      } else done(false);
    });
  }

  #checkpoint(due: readonly Deadline[], now: number): void {
    mark('member: rest-of-a-lease-checkpointed');
    assert(!this.#checkpointing, 'two lease checkpoints are in flight');
    this.#checkpointing = true;
    const checkpoints = due.map((deadline) => {
      const leftMs = deadline.expiresMs - now;
      deadline.checkpointDueMs = now + this.#uncheckedMs(leftMs);
      deadline.checkpointed = true;
      this.#file(deadline);
      const { id } = deadline;
      return { id, remainingTtlSeconds: Math.ceil(leftMs / 1000), incarnation: this.#getIncarnation(id) };
    });
    this.#member.proposer.proposeAsLeader({ type: 'leaseCheckpoint', checkpoints }, () => {
      this.#checkpointing = false;
    });
  }

  /** Sets a lease to expire `forMs` from now. */
  #start(id: bigint, ttlSeconds: number, granter: string, forMs = ttlSeconds * 1000): Deadline {
    const now = this.#nowMs();
    const deadline: Deadline = {
      id,
      granter,
      ttlMs: ttlSeconds * 1000,
      expiresMs: now + forMs,
      graceUntilMs: 0,
      heldUntilMs: now,
      checkpointDueMs: now + this.#uncheckedMs(forMs),
      checkpointed: false,
      isInherited: false,
      renewing: 0,
      revoking: false,
      slot: 0,
      next: undefined,
      previous: undefined,
    };
    this.#unfile(id);
    this.#deadlines.set(id, deadline);
    this.#file(deadline);
    return deadline;
  }

  /**
   * Gives a lease its full TTL again. A timely renewal changes the deadline in place, because a new one would outlive the young
   * generation. Any other replaces it, which withdraws it from the grace period and from the queue of revokes.
   */
  #restart(deadline: Deadline): void {
    const { id, granter, ttlMs, next, graceUntilMs, checkpointed, renewing } = deadline;
    const isTimely = next !== undefined && graceUntilMs === 0 && !checkpointed && renewing === 0;
    const now = this.#nowMs();
    // An earlier leader may answer another renewal after this one, so the time that was added for that stays.
    const keptMs = Math.min(deadline.expiresMs, this.#aloneFromMs + ttlMs) - now;
    const forMs = Math.max(ttlMs, keptMs);
    if (!isTimely) return void this.#start(id, ttlMs / 1000, granter, forMs);

    this.#slots.remove(deadline);
    deadline.expiresMs = now + forMs;
    deadline.heldUntilMs = now;
    deadline.isInherited = false;
    deadline.checkpointDueMs = now + this.#uncheckedMs(ttlMs);
    this.#file(deadline);
  }

  #uncheckedMs(leftMs: number): number {
    return Math.max(this.#member.limits.leaseCheckpointMs, leftMs * UNCHECKED_SHARE);
  }

  #file(deadline: Deadline): void {
    const { graceUntilMs, checkpointDueMs, expiresMs } = deadline;
    const nextMs = graceUntilMs === 0 ? getOverdueAtMs(deadline) : this.#getEndMs(deadline);
    const dueMs = checkpointDueMs < expiresMs ? Math.min(nextMs, checkpointDueMs) : nextMs;
    this.#slots.add(Math.max(this.#slot, slotOf(dueMs)), deadline);
  }

  #unfile(id: bigint): void {
    const deadline = this.#deadlines.get(id);
    if (deadline) this.#slots.remove(deadline);
    if (deadline?.graceUntilMs) this.#grace.delete(deadline);
  }

  #clear(): void {
    this.#inherited = undefined;
    this.#postponedToMs = 0;
    this.#deadlines.clear();
    this.#slots.clear();
    this.#expiries = this.#noExpiries();
    this.#slot = slotOf(this.#nowMs());
    this.#endGrace();
  }

  #endGrace(): void {
    this.#grace = new GracePeriod(this.#member);
    this.#owed = NOT_OWED;
  }

  #noExpiries(): RevokeQueue<Deadline> {
    return new RevokeQueue(this.#member, {
      isDue: (deadline) => !deadline.revoking && this.#deadlines.get(deadline.id) === deadline,
      revoke: (deadline, done) => this.#expire(deadline, done),
    });
  }
}

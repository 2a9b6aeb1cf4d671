import { FairQueue, LIMITS, Limiter } from '@muster/admission';
import { mark } from '@muster/base';
import { type Command, commandCost, type OpenRead, workOf } from '@muster/kv';
import type { MemberState } from '../state/member-state.ts';
import type { PendingWrite, PendingWrites } from './pending.ts';

/** Applying one operation takes about as long as writing this many bytes. */
const OPERATION_BYTES = 2048;
/** The room for small writes that read the state, in records. It holds about 170 compares of a short value. */
const READING_RECORDS_MAX = 512;
/**
 * The state may grow between the estimate of a range or a kept value and its apply. This many such reads therefore fill
 * a class, and a write that has more counts as slow. That bounds how many wrong estimates are in flight.
 */
const UNCERTAIN_READS_MAX = 16;
/** One call of `release` makes at most this many estimates that find a slow write. */
const SLOW_ESTIMATES_MAX = 16;
/** Waiting heavy writes may take this share of the room for pending writes. */
const WAITING_SHARE = 0.75;
/** One address and one connection may take these shares of that, so that a flood leaves room for the others. */
const ADDRESS_SHARE = 4 / 5;
const CONNECTION_SHARE = 2 / 3;
/** A member's light writes may take this share of the room below the quota, since it cannot see those of the others. */
const LIGHT_QUOTA_SHARE = 1 / 8;
/** A write takes about this much more in the store than in the log. */
const RECORD_BYTES = 256;

/** `stores` is the estimate of the bytes that it adds to the store. `reads` is empty once they have been estimated. */
type Heavy = {
  readonly write: PendingWrite;
  readonly stores: number;
  cost: number;
  reads: readonly OpenRead[];
};

/** The writes of one class. The next is admitted while the cost of those in flight is below `costMax`. */
type WriteClass = {
  readonly costMax: number;
  readonly waiting: FairQueue<Heavy>;
  readonly inFlight: Map<Heavy, Flight>;
};

/** A write that is not committed by `dueMs` counts as lost. `committed` is the commit index when that time was first seen. */
type Flight = { readonly dueMs: number; committed?: number };

const createClass = (costMax: number): WriteClass => ({
  costMax,
  waiting: new FairQueue(),
  inFlight: new Map(),
});

/**
 * Limits the work that is in the log ahead of a light write. Heavy writes are of three classes: large ones, small ones
 * that read the state, and slow ones, which an estimate shows to read much of it. Each class has its own room, so that
 * none can starve another, and each class has a fair queue.
 *
 * This also bounds by how much the quota is exceeded. A heavy write is checked against it when it leaves the queue, and near
 * the quota every write that adds data counts as large.
 */
export class HeavyWrites {
  readonly #member: MemberState;
  readonly #pending: PendingWrites;
  readonly #large: WriteClass;
  readonly #reading = createClass(READING_RECORDS_MAX);
  readonly #slow = createClass(1);
  readonly #classes: readonly WriteClass[];
  /** These count the bytes of waiting writes. */
  readonly #byAddress: Limiter;
  readonly #byConnection: Limiter;
  #size = 0;
  /** The length of the waiting writes. */
  #dataBytes = 0;

  constructor(member: MemberState, pending: PendingWrites) {
    this.#member = member;
    this.#pending = pending;
    const capacity = WAITING_SHARE * member.limits.pendingBytesMax;
    this.#byAddress = new Limiter(
      { ...LIMITS.writeBytes, capacity, clientCapacity: ADDRESS_SHARE * capacity },
      member.clock,
    );
    this.#byConnection = new Limiter({ clientCapacity: CONNECTION_SHARE * capacity });
    this.#large = createClass(member.limits.largeBytesMax);
    this.#classes = [this.#reading, this.#large, this.#slow];
  }

  get size(): number {
    return this.#size;
  }

  /** Whether `release` has something to do. */
  get ready(): boolean {
    return (
      this.#size > 0 &&
      this.#classes.some((writeClass) => writeClass.waiting.size > 0 && this.#room(writeClass) > 0)
    );
  }

  /**
   * Returns `light` if the write may be proposed at once. Otherwise it `waits` for `release`, or is `refused` so that
   * heavy writes do not take the slots of light ones.
   */
  offer(write: PendingWrite, command: Command, keptBytes: number): 'light' | 'waits' | 'refused' {
    // A leader's decisions must keep their order, and leases must end whatever clients do.
    if (write.onlyInTerm !== undefined) return 'light';
    const { largeFromBytes } = this.#member.limits;
    const { operations, reads } = workOf(command);
    const bytes = write.data.length + operations * OPERATION_BYTES;
    const stores = commandCost(command) + keptBytes;
    const isSmall = bytes < largeFromBytes && !this.#isNearQuota(stores);
    if (reads.length === 0 && isSmall) return 'light';
    const { client } = write;
    if (!this.#byAddress.admits(client?.address) || !this.#byConnection.admits(client?.connection))
      return 'refused';
    if (isSmall) this.#add(this.#reading, { write, stores, cost: 0, reads });
    else this.#add(this.#large, { write, stores, cost: Math.max(bytes, stores), reads });
    return 'waits';
  }

  /** Whether the writes in flight and one that `stores` this much would take more than their share of the room. */
  #isNearQuota(stores: number): boolean {
    if (stores === 0) return false;
    const pending = this.#pending;
    const inFlight = pending.bytes - this.#dataBytes + (pending.size - this.#size) * RECORD_BYTES;
    return inFlight + stores > LIGHT_QUOTA_SHARE * this.#member.machine.roomBytes;
  }

  /** Moves the writes that may be proposed now to `queue`, and passes those that exceed the quota to `refuse`. */
  release(queue: PendingWrite[], refuse: (write: PendingWrite) => void): void {
    if (this.#size === 0) return;
    const dueMs = this.#member.clock.nowMs() + this.#member.timeoutMs();
    for (const writeClass of this.#classes) {
      let estimates = SLOW_ESTIMATES_MAX;
      for (let room = this.#room(writeClass); room > 0 && estimates > 0 && writeClass.waiting.size > 0;) {
        const heavy = this.#take(writeClass);
        if (heavy.stores > 0 && heavy.stores >= this.#member.machine.roomBytes) {
          refuse(heavy.write);
          continue;
        }
        if (this.#provesSlow(heavy, writeClass)) {
          mark('member: slow-write-travels-alone');
          estimates--;
          this.#add(this.#slow, { ...heavy, cost: 1 });
          continue;
        }
        room -= heavy.cost;
        writeClass.inFlight.set(heavy, { dueMs });
        this.#pending.unapplied.add(heavy.write.sequence);
        queue.push(heavy.write);
      }
    }
    if (this.#size > 0) mark('member: large-write-lets-others-pass');
  }

  /** Forgets the waiting writes that are no longer pending. */
  dropEnded(): void {
    for (const writeClass of this.#classes) {
      const all = Array.from({ length: writeClass.waiting.size }, () => this.#take(writeClass));
      for (const heavy of all) if (this.#pending.has(heavy.write.sequence)) this.#add(writeClass, heavy);
    }
  }

  /** Estimates what the write would read now. A small write's cost is set from that. */
  #provesSlow(heavy: Heavy, writeClass: WriteClass): boolean {
    const { reads } = heavy;
    if (reads.length === 0) return false;
    heavy.reads = [];
    const uncertain = reads.filter((read) => !('isCompared' in read)).length;
    if (uncertain > UNCERTAIN_READS_MAX) return true;
    const records = this.#member.machine.weighReads(reads);
    if (writeClass === this.#reading) heavy.cost = 1 + records;
    heavy.cost += (uncertain * writeClass.costMax) / UNCERTAIN_READS_MAX;
    return !Number.isFinite(records);
  }

  #add(writeClass: WriteClass, heavy: Heavy): void {
    writeClass.waiting.push(heavy.write.client, heavy);
    this.#count(heavy.write, 1);
  }

  #take(writeClass: WriteClass): Heavy {
    const heavy = writeClass.waiting.shift() as Heavy;
    this.#count(heavy.write, -1);
    return heavy;
  }

  #count({ client, data }: PendingWrite, by: 1 | -1): void {
    this.#size += by;
    this.#dataBytes += by * data.length;
    const { pendingMax, pendingBytesMax } = this.#member.limits;
    // A short write counts as the bytes of one slot, so that one sum bounds both the number and the size.
    const bytes = by * Math.max(data.length, Math.ceil(pendingBytesMax / pendingMax));
    this.#byAddress.take(client?.address, bytes);
    this.#byConnection.take(client?.connection, bytes);
  }

  #room({ costMax, inFlight }: WriteClass): number {
    let room = costMax;
    for (const [heavy, flight] of inFlight) {
      if (this.#mayBeApplied(heavy.write, flight)) room -= heavy.cost;
      else {
        inFlight.delete(heavy);
        this.#pending.unapplied.delete(heavy.write.sequence);
      }
    }
    return room;
  }

  /** A write that has timed out keeps its room while it is in the log, or a short timeout would defeat the limit. */
  #mayBeApplied({ sequence, proposedInTerm }: PendingWrite, flight: Flight): boolean {
    if (this.#pending.has(sequence)) return true;
    if (!this.#pending.unapplied.has(sequence) || proposedInTerm === 0) return false;
    const { meta, clock, committed, applied } = this.#member;
    if (proposedInTerm < meta.term) return false;
    if (clock.nowMs() < flight.dueMs) return true;
    // Otherwise a backlog of more than one timeout would let in further writes, and so grow without end.
    flight.committed ??= committed;
    return applied < flight.committed;
  }
}

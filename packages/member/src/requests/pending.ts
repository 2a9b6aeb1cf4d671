import type { ClientId } from '@muster/admission';
import { InFlightMap, mark, setRecent } from '@muster/base';
import { KvError } from '@muster/contract';
import type { ApplyOutcome } from '@muster/kv';
import type { ConfChangeStep } from '@muster/raft';

export type WriteDone = (outcome: ApplyOutcome | undefined, error: KvError | undefined) => void;

/** A write that came in through this member and waits to be applied here. */
export type PendingWrite = {
  readonly sequence: number;
  readonly data: Uint8Array;
  /** Only a membership change has a step. `data` is then the context of raft's configuration change. */
  readonly step: ConfChangeStep | undefined;
  /** The deadline is a time on the monotonic clock. */
  readonly deadlineMs: number;
  readonly done: WriteDone;
  /** Heavy writes are queued by client. */
  readonly client: ClientId | undefined;
  /** If this is set, the write is proposed only while this member leads in that term, and after earlier such writes. */
  readonly onlyInTerm: number | undefined;
  /** If this is true, `done` is called a second time when the write is applied after its deadline. */
  readonly wantsLate: boolean;
  /**
   * The term in which the write was last proposed, or 0 while it is queued. If an entry of a later term is applied
   * first, the write never will be: entries of older terms all come before (log matching), and a forwarded proposal
   * counts only in the term that it names. It can then be proposed again without being applied twice.
   */
  proposedInTerm: number;
  /** The unique context of the proposal that last carried the write, or 0. */
  proposedAs: number;
  /** A leader was lost while the write waited, which changes the text of its timeout error. */
  sawLeaderLoss: boolean;
};

/** Holds the waiting writes by sequence number. It is bounded by count and bytes: callers check `full` before `add`. */
export class PendingWrites {
  readonly #bySequence = new InFlightMap<PendingWrite>();
  /** Writes with `wantsLate` that have timed out but may still be applied. Their data is not kept. */
  readonly #overdue = new Map<number, Pick<PendingWrite, 'done' | 'proposedInTerm'>>();
  readonly #countMax: number;
  readonly #bytesMax: number;
  #bytes = 0;
  /** The sequences of the heavy writes in flight. `complete` removes one even after its deadline. */
  readonly unapplied = new Set<number>();

  constructor(limits: { readonly pendingMax: number; readonly pendingBytesMax: number }) {
    this.#countMax = limits.pendingMax;
    this.#bytesMax = limits.pendingBytesMax;
  }

  get size(): number {
    return this.#bySequence.size;
  }

  get bytes(): number {
    return this.#bytes;
  }

  full(extraBytes: number): boolean {
    return this.#bySequence.size >= this.#countMax || this.#bytes + extraBytes > this.#bytesMax;
  }

  add(write: PendingWrite): void {
    this.#bySequence.set(write.sequence, write);
    this.#bytes += write.data.length;
  }

  has(sequence: number): boolean {
    return this.#bySequence.has(sequence);
  }

  /** Removes and returns a write, so that it completes only once. */
  take(sequence: number): PendingWrite | undefined {
    const write = this.#bySequence.get(sequence);
    if (write) {
      this.#bySequence.delete(sequence);
      this.#bytes -= write.data.length;
    }
    return write;
  }

  /** Passes the outcome of an applied command to the request that waits for it. */
  complete(sequence: number, outcome: ApplyOutcome): void {
    this.unapplied.delete(sequence);
    const write = this.take(sequence);
    if (write === undefined) return this.#completeLate(sequence, outcome);
    write.done(outcome, undefined);
  }

  #completeLate(sequence: number, outcome: ApplyOutcome): void {
    const write = this.#overdue.get(sequence);
    if (write === undefined) return;
    mark('member: write-applied-after-its-deadline');
    this.#overdue.delete(sequence);
    write.done(outcome, undefined);
  }

  noteLeaderLoss(): void {
    for (const write of this.#bySequence.values()) write.sawLeaderLoss = true;
  }

  /** An installed snapshot may contain the proposed writes, so they must not be proposed again. They time out instead. */
  forbidRetry(): void {
    for (const write of this.#bySequence.values()) {
      if (write.proposedInTerm === 0) continue;
      mark('member: write-not-retried-after-a-snapshot');
      write.proposedInTerm = Number.POSITIVE_INFINITY;
    }
  }

  /** Returns the writes that can no longer be committed now that an entry of `term` is applied, oldest first. */
  lostBefore(term: number): PendingWrite[] {
    for (const [sequence, { proposedInTerm }] of this.#overdue) {
      if (proposedInTerm < term) this.#overdue.delete(sequence);
    }
    const lost: PendingWrite[] = [];
    for (const write of this.#bySequence.values()) {
      if (write.proposedInTerm > 0 && write.proposedInTerm < term) lost.push(write);
    }
    return lost;
  }

  /** Fails the writes whose deadline has passed, and returns their number. */
  expire(nowMs: number): number {
    let count = 0;
    for (const write of this.#bySequence.values()) {
      if (write.deadlineMs > nowMs) continue;
      this.take(write.sequence);
      count++;
      const { sequence, done, proposedInTerm, wantsLate, sawLeaderLoss } = write;
      if (wantsLate && proposedInTerm > 0)
        setRecent(this.#overdue, sequence, { done, proposedInTerm }, this.#countMax);
      done(undefined, new KvError(sawLeaderLoss ? 'TIMEOUT_LEADER_FAILURE' : 'TIMEOUT'));
    }
    return count;
  }

  /** Returns the writes that were last proposed under `context`. */
  proposedAs(context: number): PendingWrite[] {
    return [...this.#bySequence.values()].filter((write) => write.proposedAs === context);
  }

  failAll(error: KvError): void {
    for (const write of [...this.#bySequence.values()]) {
      this.take(write.sequence);
      write.done(undefined, error);
    }
  }
}

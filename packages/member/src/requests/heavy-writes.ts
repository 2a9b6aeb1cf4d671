import { mark } from '@muster/base';
import { type Command, decodeCommand, workOf } from '@muster/kv';
import type { MemberState } from '../state.ts';
import type { PendingWrite, PendingWrites } from './pending.ts';

/** Costs are in bytes. Applying one operation, or visiting one record, takes about as long as writing this many. */
const RECORD_COST = 2048;
/** The state may grow between an estimate and the apply, so a write that depends on it costs at least this much. */
const OPEN_COST = 16 * 1024;
/** A write that is too long to estimate counts as this many times `largeBytesMax`. */
const SLOW_FACTOR = 4;

/** `isOpen` means that the cost depends on the state and has not been estimated yet. */
type Heavy = { readonly write: PendingWrite; cost: number; isOpen: boolean };
/** The waiting writes of one owner. `finish` is the virtual time at which the first of them is due. */
type Line = { readonly owner: unknown; writes: Heavy[]; finish: number };

/**
 * Limits the work that is in the log ahead of a small write. A write is heavy if it is large, has many operations, or
 * visits a part of the state of unknown size. Only `largeBytesMax` of their cost is in flight at a time. The others
 * wait here, and their owners share the room by self-clocked fair queueing (Golestani, INFOCOM 1994).
 */
export class HeavyWrites {
  readonly #member: MemberState;
  readonly #pending: PendingWrites;
  readonly #inFlight = new Set<Heavy>();
  readonly #lines = new Map<unknown, Line>();
  /** The lines, ordered by `finish` with the earliest last. */
  #due: Line[] = [];
  #virtualTime = 0;
  #count = 0;
  #bytes = 0;

  constructor(member: MemberState, pending: PendingWrites) {
    this.#member = member;
    this.#pending = pending;
  }

  get size(): number {
    return this.#count;
  }

  /** Whether `release` has something to do. */
  get ready(): boolean {
    return this.#count > 0 && this.#room() > 0;
  }

  /**
   * Returns `light` if the write may be proposed at once. Otherwise it `waits` for `release`, or is `refused` so that
   * heavy writes do not take the places of light ones.
   */
  offer(write: PendingWrite, command: Command): 'light' | 'waits' | 'refused' {
    const { operations, reads } = workOf(command);
    const isOpen = reads.length > 0;
    const cost = write.data.length + operations * RECORD_COST + (isOpen ? OPEN_COST : 0);
    const owner = write.owner ?? write;
    const line = this.#lines.get(owner);
    const keepsOrder = line !== undefined && write.onlyInTerm !== undefined;
    if (!isOpen && cost < this.#member.limits.largeFromBytes && !keepsOrder) return 'light';
    const { pendingMax, pendingBytesMax } = this.#member.limits;
    // An owner that waits already is refused first.
    const share = line === undefined ? 0.75 : 0.5;
    if (this.#count >= share * pendingMax || this.#bytes >= share * pendingBytesMax) return 'refused';
    this.#count++;
    this.#bytes += write.data.length;
    const heavy = { write, cost, isOpen };
    if (line) line.writes.push(heavy);
    else this.#file({ owner, writes: [heavy], finish: this.#virtualTime + cost });
    return 'waits';
  }

  /** Moves the writes that may be proposed now to `queue`. */
  release(queue: PendingWrite[]): void {
    if (this.#count === 0) return;
    let hasFoundSlow = false;
    for (let room = this.#room(); room > 0 && this.#count > 0; ) {
      const [heavy] = (this.#due.at(-1) as Line).writes as [Heavy];
      // An estimate that finds a slow write may be slow itself, so the next one waits for the next turn.
      if (heavy.isOpen && hasFoundSlow) break;
      const line = this.#due.pop() as Line;
      const extra = heavy.isOpen ? this.#estimate(heavy) : 0;
      if (extra > 0) {
        hasFoundSlow ||= extra >= this.#member.limits.largeBytesMax;
        line.finish += extra;
        this.#file(line);
        continue;
      }
      room -= heavy.cost;
      queue.push(heavy.write);
      this.#admit(line);
    }
    if (this.#count > 0) mark('member: large-write-lets-others-pass');
  }

  /** Forgets the writes that are no longer pending. */
  dropEnded(): void {
    this.#count = 0;
    this.#bytes = 0;
    for (const line of this.#due) {
      line.writes = line.writes.filter(({ write }) => this.#pending.has(write.sequence));
      if (line.writes.length === 0) this.#lines.delete(line.owner);
      this.#count += line.writes.length;
      for (const { write } of line.writes) this.#bytes += write.data.length;
    }
    this.#due = this.#due.filter((line) => line.writes.length > 0);
  }

  #admit(line: Line): void {
    const heavy = line.writes.shift() as Heavy;
    this.#inFlight.add(heavy);
    this.#count--;
    this.#bytes -= heavy.write.data.length;
    this.#virtualTime = Math.max(this.#virtualTime, line.finish);
    const [next] = line.writes;
    if (next === undefined) return void this.#lines.delete(line.owner);
    line.finish = this.#virtualTime + next.cost;
    this.#file(line);
  }

  /** Adds what the write would visit now to its cost, and returns the difference. */
  #estimate(heavy: Heavy): number {
    const { machine, limits } = this.#member;
    const weight = machine.weighReads(workOf(decodeCommand(heavy.write.data).command).reads);
    const isSlow = !Number.isFinite(weight);
    if (isSlow) mark('member: slow-write-travels-alone');
    const extra = isSlow ? SLOW_FACTOR * limits.largeBytesMax : Math.max(0, weight * RECORD_COST - OPEN_COST);
    heavy.isOpen = false;
    heavy.cost += extra;
    return extra;
  }

  #room(): number {
    let room = this.#member.limits.largeBytesMax;
    for (const heavy of this.#inFlight) {
      if (this.#pending.has(heavy.write.sequence)) room -= heavy.cost;
      else this.#inFlight.delete(heavy);
    }
    return room;
  }

  /** Inserts a line behind those that are due at the same time. */
  #file(line: Line): void {
    const due = this.#due;
    let low = 0;
    for (let high = due.length; low < high; ) {
      const middle = (low + high) >>> 1;
      if ((due[middle] as Line).finish > line.finish) low = middle + 1;
      else high = middle;
    }
    due.splice(low, 0, line);
    this.#lines.set(line.owner, line);
  }
}

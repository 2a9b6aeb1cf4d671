import type { Wal, WalBatch, WalContents, WalError } from '@muster/member';
import type { HardState, LogEntry } from '@muster/raft';
import type { DiskView } from '../../../packages/raft/test/invariants.ts';
import { Violation } from './violation.ts';

/** A batch that was handed over and has not been reported: it may have replaced what was there from `firstIndex` on. */
type UnderWay = { readonly firstIndex: number; readonly resets: boolean };

/**
 * Records what a member's log has reported as durable, across restarts. Raft's invariants are checked against it, and a
 * restart must find all of it again.
 */
export class WalShadow implements DiskView {
  readonly id: bigint;
  #compacted = { index: 0, term: 0 };
  /** Terms of the entries after the compacted one. */
  #terms: number[] = [];
  #hardState: HardState | undefined;
  #underWay: UnderWay[] = [];
  /**
   * The first entry of each batch that a full disk has refused since the last successful write. The disk may have kept
   * a part of the batch and refused to erase it too, so a restart can find it in place of the entries that it replaces.
   */
  readonly #refused = new Set<LogEntry>();
  #isLost = false;

  constructor(id: bigint) {
    this.id = id;
  }

  get hardState(): HardState | undefined {
    return this.#hardState;
  }

  /**
   * The log is gone. What it held was durable once, and others may have counted on that; from now on nothing may be
   * promised in this member's name.
   */
  lose(): void {
    this.#isLost = true;
    this.#underWay = [];
  }

  get compactedIndex(): number {
    return this.#compacted.index;
  }

  get lastIndex(): number {
    return this.#compacted.index + this.#terms.length;
  }

  term(index: number): number | undefined {
    if (index === this.#compacted.index) return this.#compacted.term;
    return this.#terms[index - this.#compacted.index - 1];
  }

  /** Wraps a log to record its writes. */
  over(wal: Wal): Wal {
    return {
      append: (batch, sync, done) => {
        this.#mayPromise();
        const counts = batch.entries.length > 0 || sync;
        const work = { firstIndex: batch.entries[0]?.index ?? Number.POSITIVE_INFINITY, resets: false };
        if (counts) this.#underWay.push(work);
        wal.append(batch, sync, (error?: WalError) => {
          if (!error && counts) this.#settle(work, batch);
          else if (error?.retryable) this.#refuse(work, batch);
          done(error);
        });
      },
      // A release becomes durable only with the next write, but the released entries are not needed either way.
      release: (index, term) => {
        wal.release(index, term);
        this.#release(index, term);
      },
      reset: (index, term, hardState, done) => {
        this.#mayPromise();
        const work = { firstIndex: 0, resets: true };
        this.#underWay.push(work);
        wal.reset(index, term, hardState, (error) => {
          if (!error) {
            this.#underWay = this.#underWay.filter((w) => w !== work);
            this.#compacted = { index, term };
            this.#terms = [];
            this.#refused.clear();
            this.#hardState = hardState;
          }
          done(error);
        });
      },
      close: (done) => wal.close(done),
    };
  }

  #mayPromise(): void {
    if (!this.#isLost) return;
    throw new Violation('raft', `member ${this.id} votes or acknowledges again, after its log was lost`);
  }

  #refuse(work: UnderWay, { entries: [first] }: WalBatch): void {
    this.#underWay = this.#underWay.filter((w) => w !== work);
    if (first) this.#refused.add(first);
  }

  #settle(work: UnderWay, batch: WalBatch): void {
    this.#refused.clear();
    this.#underWay = this.#underWay.filter((w) => w !== work);
    if (batch.hardState) this.#hardState = batch.hardState;
    for (const entry of batch.entries) {
      const at = entry.index - this.#compacted.index - 1;
      if (at < 0) continue;
      this.#terms.length = at;
      this.#terms.push(entry.term);
    }
  }

  #release(index: number, term: number): void {
    if (index <= this.#compacted.index) return;
    this.#terms = this.#terms.slice(index - this.#compacted.index);
    this.#compacted = { index, term };
  }

  /** Checks the log that a restart found. Throws if anything durable is missing. */
  compare(found: WalContents): void {
    if (this.#isLost) return;
    const foundTerm = (index: number) => found.entries[index - found.compactedIndex - 1]?.term;
    const kept = [...this.#refused].filter(({ index, term }) => foundTerm(index) === term);
    this.#refused.clear();
    const firstUncertain = Math.min(...this.#underWay.map((w) => w.firstIndex), ...kept.map((e) => e.index));
    const resets = this.#underWay.some((w) => w.resets);
    this.#underWay = [];
    if (!resets) {
      this.#compareHardState(found.hardState);
      for (let index = this.#compacted.index + 1; index <= this.lastIndex; index++) {
        if (index >= firstUncertain || index <= found.compactedIndex) continue;
        const term = foundTerm(index);
        if (term === this.term(index)) continue;
        throw new Violation(
          'durability',
          `member ${this.id}: entry ${index} of term ${this.term(index)} was durable, its log has ` +
            (term === undefined ? 'nothing there' : `one of term ${term}`),
        );
      }
    }
    this.#compacted = { index: found.compactedIndex, term: found.compactedTerm };
    this.#terms = found.entries.map((entry) => entry.term);
    this.#hardState = found.hardState ?? this.#hardState;
  }

  #compareHardState(found: HardState | undefined): void {
    const known = this.#hardState;
    if (!known) return;
    const keeps =
      found !== undefined &&
      (found.term > known.term ||
        (found.term === known.term && (known.vote === 0n || found.vote === known.vote)));
    if (keeps) return;
    const text = (state: HardState | undefined) =>
      state ? `term ${state.term}, vote ${state.vote}` : 'nothing';
    throw new Violation(
      'durability',
      `member ${this.id}: ${text(known)} was durable, its log has ${text(found)}`,
    );
  }
}

import { assert, mark } from '@muster/base';
import { type LogEntry, limitSize, type SnapshotMeta } from '../protocol/messages.ts';

const TRIM_AT = 1024;

/** The part of the log that a Ready has handed out and that is not durable yet. */
type HandedOut = { readonly number: number; last: number; readonly snapshotIndex: number };

/**
 * The tail of the log that is not yet durable: entries from `offset` on, and perhaps a snapshot just below it. It
 * records what each Ready handed out. A truncation shortens those records, so that a late acknowledgement of replaced
 * entries never marks their replacements as durable, even if a later write puts identical entries back.
 */
export class Unstable {
  #entries: LogEntry[] = [];
  #head = 0;
  #offset: number;
  #handedTo: number;
  #handedOut: HandedOut[] = [];
  #snapshot: SnapshotMeta | undefined;
  #snapshotHanded = false;

  /** @param offset index after the last durable entry */
  constructor(offset: number) {
    this.#offset = offset;
    this.#handedTo = offset - 1;
  }

  get offset(): number {
    return this.#offset;
  }

  get lastIndex(): number {
    return this.#offset + this.#entries.length - this.#head - 1;
  }

  /** A snapshot that is not installed yet. */
  get snapshot(): SnapshotMeta | undefined {
    return this.#snapshot;
  }

  get hasUnhanded(): boolean {
    return this.#handedTo < this.lastIndex || (this.#snapshot !== undefined && !this.#snapshotHanded);
  }

  /** `index` must be between `offset` and `lastIndex`. */
  term(index: number): number | undefined {
    return this.#entries[this.#head + index - this.#offset]?.term;
  }

  /** Entries from `low` on, at least one, up to `maxBytes` and below `high`. */
  entries(low: number, high: number, maxBytes: number): readonly LogEntry[] {
    const from = this.#head + low - this.#offset;
    const end = Math.min(this.#entries.length, this.#head + high - this.#offset);
    assert(
      from >= this.#head && from < end,
      () => `unstable entries [${low}, ${high}) of ${this.#describe()}`,
    );
    return limitSize(this.#entries, from, end, maxBytes);
  }

  /** Adds one entry at `lastIndex + 1`. */
  push(entry: LogEntry): void {
    assert(entry.index === this.lastIndex + 1, () => `push of ${entry.index} after ${this.lastIndex}`);
    this.#entries.push(entry);
  }

  /** Truncates the log at the index of `entries[from]`, then appends that entry and those after it. */
  replace(entries: readonly LogEntry[], from: number): void {
    const first = (entries[from] as LogEntry).index;
    assert(first <= this.lastIndex + 1, () => `append at ${first} leaves a gap after ${this.lastIndex}`);
    if (first < this.#offset) {
      mark('raft: durable-entries-replaced');
      this.#entries = [];
      this.#head = 0;
      this.#offset = first;
    } else {
      this.#entries.length = this.#head + first - this.#offset;
    }
    this.#forgetFrom(first);
    for (let i = from; i < entries.length; i++) this.#entries.push(entries[i] as LogEntry);
  }

  /** Starts over after a snapshot, which is to be installed by the next Ready. */
  restore(snapshot: SnapshotMeta): void {
    this.#entries = [];
    this.#head = 0;
    this.#offset = snapshot.index + 1;
    this.#snapshot = snapshot;
    this.#snapshotHanded = false;
    this.#forgetFrom(0);
    this.#handedTo = snapshot.index;
  }

  /** Returns what Ready `number` has to make durable. */
  handOut(number: number): {
    readonly entries: readonly LogEntry[];
    readonly snapshot: SnapshotMeta | undefined;
  } {
    const first = this.#handedTo + 1;
    const last = this.lastIndex;
    const entries = first > last ? [] : this.#entries.slice(this.#head + first - this.#offset);
    const snapshot = this.#snapshotHanded ? undefined : this.#snapshot;
    if (entries.length > 0 || snapshot) {
      this.#handedOut.push({ number, last, snapshotIndex: snapshot?.index ?? 0 });
      this.#handedTo = last;
      this.#snapshotHanded = this.#snapshot !== undefined;
    }
    return { entries, snapshot };
  }

  /** Ready `number` and those before it are durable. Returns the snapshot that this installed, if any. */
  persisted(number: number): SnapshotMeta | undefined {
    let installed: SnapshotMeta | undefined;
    while (this.#handedOut.length > 0 && (this.#handedOut[0] as HandedOut).number <= number) {
      const record = this.#handedOut.shift() as HandedOut;
      if (this.#snapshot !== undefined && record.snapshotIndex === this.#snapshot.index) {
        installed = this.#snapshot;
        this.#snapshot = undefined;
      } else if (record.snapshotIndex > 0) mark('raft: snapshot-overtaken-while-it-is-installed');
      this.#stableTo(record.last);
    }
    return installed;
  }

  #stableTo(index: number): void {
    if (index < this.#offset) return;
    assert(index <= this.lastIndex, () => `durable to ${index}, beyond ${this.#describe()}`);
    this.#head += index + 1 - this.#offset;
    this.#offset = index + 1;
    if (this.#head === this.#entries.length) {
      this.#entries = [];
      this.#head = 0;
    } else if (this.#head >= TRIM_AT && this.#head * 2 > this.#entries.length) {
      this.#entries = this.#entries.slice(this.#head);
      this.#head = 0;
    }
  }

  #forgetFrom(index: number): void {
    this.#handedTo = Math.min(this.#handedTo, index - 1);
    for (const record of this.#handedOut) {
      if (record.last < index) continue;
      mark('raft: late-acknowledgement-of-replaced-entries');
      record.last = index - 1;
    }
  }

  #describe(): string {
    return `tail [${this.#offset}, ${this.lastIndex}]`;
  }
}

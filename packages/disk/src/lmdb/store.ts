import { assert, mark } from '@muster/base';
import { KvError } from '@muster/contract';
import type { Bounds, TableRow } from '@muster/kv';
import { isFull, lacksDescriptors } from '../fs/fs.ts';
import { commitWriteSet, SLICED_CHANGES_MIN } from './commit.ts';
import { KeyFilter } from './key-filter.ts';
import { keyText, mergeChanges, WriteSet } from './overlay.ts';
import { type ReadTransaction, RecordReader } from './records.ts';
import { fileBytes, type LmdbEnvironment, tableNumber } from './schema.ts';

/**
 * A write set is closed to further units at this size, and made durable as one transaction. Handing it to LMDB takes about
 * 3 ms. Smaller write sets cost resident memory, because each transaction maps the pages around those that it changes.
 */
const WRITE_SET_CHANGES_MAX = 4096;
export const WRITE_SET_BYTES_MAX: number = 1024 * 1024;
/**
 * A write set that is not full waits this long for more, because each transaction costs two syncs and a copy of every table's
 * upper pages. No write waits for it: the log has made it durable.
 */
const FLUSH_DELAY_MS = 250;
/** Only in this table are absent keys searched often. */
const KEYS = tableNumber('keys');
/** The delay between retries while the disk is full. */
const RETRY_DELAY_MS = 1000;

/** A retry that takes this long is treated as failed, because lmdb does not report an unusable file. */
const RETRY_STALL_MS = 60_000;

/**
 * LMDB's MDB_MAP_FULL, and the system's ENOSPC, EDQUOT, EFBIG and EIO. LMDB itself says EIO when a write is cut short by
 * a full disk. Trying again is safe after each of them, even after a failed sync: a transaction that failed before its
 * meta page counts for nothing, and the next try writes every page of it anew.
 */
const RETRYABLE_CODES: readonly unknown[] = [-30792, 28, 122, 27, 5];

/** A commit failed. If it is `retryable` the store keeps trying; otherwise no further write will be durable. */
export class StoreError extends Error {
  override readonly name = 'StoreError';
  readonly retryable: boolean;

  constructor(message: string, options: { readonly retryable: boolean; readonly cause?: unknown }) {
    super(message, { cause: options.cause });
    this.retryable = options.retryable;
  }
}

/**
 * A new data file is in use, but a power cut could bring the old one back. The process must end, because the log would
 * otherwise drop entries that only the new file has.
 */
export class NameNotDurable extends Error {
  override readonly name = 'NameNotDurable';

  constructor(path: string, cause: unknown) {
    super(
      `replacing ${path} could not be made durable (${cause}). Nothing is lost: check the disk and start again`,
      { cause },
    );
  }
}

/** Whether an error from LMDB or the file system is temporary, so that a retry may succeed. */
export function isTransient(error: unknown): boolean {
  const { code } = error as { readonly code?: unknown };
  return RETRYABLE_CODES.includes(code) || isFull(error) || lacksDescriptors(error);
}

/** What an operator can do about an error that `isTransient`. */
export function suggestRemedy(error: unknown): string {
  const { code } = KvError.from(error);
  if (code === 'TOO_MANY_OPEN_FILES') return 'raise ulimit -n';
  return code === 'DISK_FULL' ? 'make room' : 'check the disk for faults, and make room if it is full';
}

type Waiter = { readonly unit: number; readonly done: (error?: Error) => void };

export type LmdbStoreOptions = {
  readonly flushDelayMs?: number;
  readonly retryDelayMs?: number;
  /** The least number of keys for which the filter of absent keys has room. It is a power of two. */
  readonly filterCapacityMin?: number;
  /** Called for every failed commit, including retries. */
  readonly onError?: (error: StoreError) => void;
  /** Receives the duration of each background commit, in seconds. */
  readonly onCommit?: (seconds: number) => void;
};

/**
 * LMDB tables overlaid with in-memory write sets of uncommitted changes. Reads look at the write sets first. The write sets are
 * committed one at a time in the background, each as one transaction with whole units and the last unit's applied index.
 */
export class Store {
  #environment: LmdbEnvironment;
  /** During a sliced write transaction, which lmdb would read through, this is pinned to the state before it. */
  #stored: RecordReader;
  /** Has the keys of the table `KEYS` in LMDB. It is only replaced before a commit begins, whose keys it would otherwise miss. */
  #filter: KeyFilter | undefined;
  readonly #options: LmdbStoreOptions;
  /** The write set that takes writes. */
  #current = new WriteSet();
  /** The open unit while `suspendUnit` hides it from readers. */
  #suspended: WriteSet | undefined;
  /** Write sets waiting to be committed, oldest first. The first may be in flight. */
  #sealed: WriteSet[] = [];
  #flushedIndex: number;
  #sealedIndex: number;
  #sealedBytes = 0;
  /** Units are counted, because an applied index may come twice. */
  #sealedUnits = 0;
  #flushedUnits = 0;
  #size: { readonly total: number; readonly inUse: number } | undefined;
  #flushing = false;
  #timer: NodeJS.Timeout | undefined;
  #stall: NodeJS.Timeout | undefined;
  #waiters: Waiter[] = [];
  #failure: StoreError | undefined;
  #onQuiet: (() => void) | undefined;
  #held = false;
  #closing: Promise<void> | undefined;
  #onReleased: (() => void) | undefined;

  constructor(environment: LmdbEnvironment, options: LmdbStoreOptions = {}) {
    this.#environment = environment;
    this.#stored = new RecordReader(environment);
    this.#options = options;
    this.#flushedIndex = this.#stored.readAppliedIndex();
    this.#sealedIndex = this.#flushedIndex;
  }

  get flushedIndex(): number {
    return this.#flushedIndex;
  }

  get pendingBytes(): number {
    return this.#sealedBytes;
  }

  /** The error of the last commit, if it failed. */
  get failure(): StoreError | undefined {
    return this.#failure;
  }

  get environment(): LmdbEnvironment {
    return this.#environment;
  }

  get(table: number, key: Uint8Array): Uint8Array | undefined {
    const change = this.#findChange(table, key);
    if (change !== undefined) return change ?? undefined;

    const filter = table === KEYS ? this.#filter : undefined;
    if (filter?.rulesOut(key)) return undefined;
    const value = this.#stored.get(table, key);
    if (value === undefined) filter?.scanSome(this.#stored);
    return value;
  }

  put(table: number, key: Uint8Array, value: Uint8Array): void {
    assert(this.#suspended === undefined, 'a write while the open unit is suspended');
    this.#current.set(table, keyText(key), value);
  }

  delete(table: number, key: Uint8Array): void {
    assert(this.#suspended === undefined, 'a deletion while the open unit is suspended');
    this.#current.set(table, keyText(key), null);
  }

  suspendUnit(): void {
    assert(this.#suspended === undefined, 'the open unit is suspended twice');
    const writeSet = this.#current;
    if (writeSet.appliedIndex !== undefined) this.#suspended = writeSet.splitOpen();
    else {
      this.#suspended = writeSet;
      this.#current = new WriteSet();
    }
  }

  resumeUnit(): void {
    const suspended = this.#suspended;
    assert(suspended !== undefined, 'no unit is suspended');
    // The resumed unit becomes the top write set, so the write set under it is closed.
    if (this.#current.appliedIndex !== undefined) this.#sealed.push(this.#current);
    this.#current = suspended;
    this.#suspended = undefined;
  }

  commit(appliedIndex: number): void {
    assert(this.#suspended === undefined, 'a commit while the open unit is suspended');
    assert(
      appliedIndex >= this.#sealedIndex,
      () => `commit of index ${appliedIndex} after ${this.#sealedIndex}`,
    );
    const writeSet = this.#current;
    this.#sealedIndex = appliedIndex;
    writeSet.seal(appliedIndex, ++this.#sealedUnits);
    this.#sealedBytes = this.#sealed.reduce((sum, l) => sum + l.bytes, writeSet.bytes);
    if (writeSet.changes >= WRITE_SET_CHANGES_MAX || writeSet.bytes >= WRITE_SET_BYTES_MAX) this.#rotate();
    else this.#schedule();
  }

  flush(done: (error?: Error) => void): void {
    const failure = this.#failure;
    if (failure && !failure.retryable) return queueMicrotask(() => done(failure));
    if (this.#flushedUnits === this.#sealedUnits) return queueMicrotask(() => done());
    this.#waiters.push({ unit: this.#sealedUnits, done });
    this.#rotate();
  }

  /** In key order; see `EngineReader.iterate`. */
  iterate(table: number, bounds: Bounds = {}): Iterable<TableRow> {
    const { reverse = false } = bounds;
    const from = bounds.from ? keyText(bounds.from) : '';
    const to = bounds.to ? keyText(bounds.to) : undefined;
    let merged = this.#stored.iterate(table, bounds);
    for (const writeSet of [...this.#sealed, this.#current]) {
      const changes = writeSet.table(table);
      if (!changes) continue;
      merged = mergeChanges(merged, changes, changes.keys(from, to, reverse), reverse);
    }
    return merged;
  }

  /** Returns the sizes in bytes as of the newest commit to LMDB. */
  size(): { readonly total: number; readonly inUse: number } {
    this.#size ??= this.#measure();
    return this.#size;
  }

  #measure(): { readonly total: number; readonly inUse: number } {
    const { root, tables, path } = this.#environment;
    let pages = 2;
    let pageSize = 0;
    for (const table of [...tables, root]) {
      const stats = table.getStats() as TableStats;
      pageSize = stats.pageSize;
      pages += stats.treeBranchPageCount + stats.treeLeafPageCount + stats.overflowPages;
    }
    const total = fileBytes(path);
    return { total, inUse: Math.min(total, pages * pageSize) };
  }

  /** Pauses commits to LMDB until `resume`. Calls `done` once none is in flight, or with an error if closed. */
  hold(done: (error?: Error) => void): void {
    if (this.#closing) queueMicrotask(() => done(closedError()));
    else this.#hold(done);
  }

  #hold(done: () => void): void {
    assert(!this.#held, 'the store is held twice');
    this.#held = true;
    if (!this.#flushing) return queueMicrotask(done);
    mark('disk: hold-waits-for-a-commit');
    this.#onQuiet = done;
  }

  /**
   * Ends a `hold`. If a `replacement` is given, its state replaces everything, including unflushed changes, and the old
   * environment is returned for the caller to close.
   */
  resume(replacement?: LmdbEnvironment): LmdbEnvironment | undefined {
    assert(this.#held && !this.#flushing, 'the store is not held');
    this.#held = false;
    if (!replacement) {
      this.#goOn();
      return undefined;
    }
    assert(!this.#current.hasOpen, 'the state is replaced within a unit');
    const old = this.#environment;
    this.#environment = replacement;
    this.#stored = new RecordReader(replacement);
    this.#filter = undefined;
    this.#current = new WriteSet();
    this.#suspended = undefined;
    this.#sealed = [];
    this.#sealedBytes = 0;
    this.#flushedIndex = this.#stored.readAppliedIndex();
    this.#sealedIndex = this.#flushedIndex;
    this.#flushedUnits = this.#sealedUnits;
    this.#size = undefined;
    this.#settleWaiters(undefined);
    this.#onReleased?.();
    return old;
  }

  /**
   * Ends a `hold` and switches to another file with the same flushed state. Unflushed changes are kept. Returns the old
   * environment for the caller to close.
   */
  exchange(replacement: LmdbEnvironment): LmdbEnvironment {
    assert(this.#held && !this.#flushing, 'the store is not held');
    assert(
      new RecordReader(replacement).readAppliedIndex() === this.#flushedIndex,
      'the replacement has another applied index',
    );
    this.#held = false;
    const old = this.#environment;
    this.#environment = replacement;
    this.#stored = new RecordReader(replacement);
    this.#size = undefined;
    this.#goOn();
    return old;
  }

  /** Restarts flushing after a hold. */
  #goOn(): void {
    this.#onReleased?.();
    if (this.#sealed.length > 0) this.#flushNext();
    else if (this.#waiters.length > 0) this.#rotate();
    else this.#schedule();
  }

  /** Waits for a hold to end, flushes what is sealed, then closes. An open unit is dropped, as a crash would. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    clearTimeout(this.#timer);
    if (this.#held) {
      mark('disk: closing-waits-for-a-snapshot');
      await new Promise<void>((resolve) => {
        this.#onReleased = resolve;
      });
    }
    // What cannot be flushed now is in the log.
    await new Promise<Error | undefined>((resolve) => this.flush(resolve));
    clearTimeout(this.#timer);
    await new Promise<void>((resolve) => this.#hold(resolve));
    await this.#environment.root.close();
  }

  #findChange(table: number, key: Uint8Array): Uint8Array | null | undefined {
    if (this.#current.changes === 0 && this.#sealed.length === 0) return undefined;
    const text = keyText(key);
    const change = this.#current.table(table)?.get(text);
    if (change !== undefined) return change;
    for (let i = this.#sealed.length - 1; i >= 0; i--) {
      const older = (this.#sealed[i] as WriteSet).table(table)?.get(text);
      if (older !== undefined) return older;
    }
    return undefined;
  }

  #schedule(): void {
    if (this.#timer || this.#flushing || this.#current.appliedIndex === undefined) return;
    this.#timer = setTimeout(() => {
      this.#timer = undefined;
      this.#rotate();
    }, this.#options.flushDelayMs ?? FLUSH_DELAY_MS);
  }

  #rotate(): void {
    const writeSet = this.#current;
    if (writeSet.appliedIndex !== undefined) {
      this.#current = writeSet.splitOpen();
      this.#sealed.push(writeSet);
    }
    this.#flushNext();
  }

  #flushNext(): void {
    const writeSet = this.#sealed[0];
    if (!writeSet || this.#flushing || this.#held || (this.#failure && !this.#failure.retryable)) return;
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#flushing = true;
    if (this.#failure) {
      mark('disk: commit-tried-again');
      this.#watchRetry();
    }
    const started = performance.now();
    this.#write(writeSet).then(
      () => {
        this.#options.onCommit?.((performance.now() - started) / 1000);
        this.#flushed(writeSet);
      },
      (error: unknown) => this.#failed(error),
    );
  }

  /** A large write set is written in slices. Reads between the slices are pinned to LMDB's previous state. */
  async #write(writeSet: WriteSet): Promise<void> {
    const environment = this.#environment;
    if (this.#filter?.isFull !== false)
      this.#filter = new KeyFilter(environment, KEYS, this.#options.filterCapacityMin);
    const filter = this.#filter;
    if (writeSet.changes < SLICED_CHANGES_MIN) return commitWriteSet(environment, writeSet, filter);
    const { root } = environment;
    root.resetReadTxn();
    const transaction = root.useReadTransaction() as unknown as ReadTransaction;
    this.#stored = new RecordReader(environment, transaction);
    try {
      await commitWriteSet(environment, writeSet, filter);
    } finally {
      this.#stored = new RecordReader(environment);
      transaction.done();
    }
  }

  #flushed(writeSet: WriteSet): void {
    // From now on reads must come from a view of LMDB that has the write set.
    this.#environment.root.resetReadTxn();
    this.#sealed.shift();
    this.#sealedBytes -= writeSet.bytes;
    this.#flushedIndex = writeSet.appliedIndex as number;
    this.#flushedUnits = writeSet.lastUnit;
    this.#size = undefined;
    this.#flushing = false;
    clearTimeout(this.#stall);
    this.#failure = undefined;
    this.#settleWaiters(undefined);
    if (this.#quiet()) return;
    if (this.#sealed.length > 0) this.#flushNext();
    else if (this.#waiters.length > 0) this.#rotate();
    else this.#schedule();
  }

  #watchRetry(): void {
    this.#stall = setTimeout(() => this.#failed(new Error('a retried commit stalled')), RETRY_STALL_MS);
    this.#stall.unref();
  }

  #failed(cause: unknown): void {
    clearTimeout(this.#stall);
    const retryable = isTransient(cause);
    if (!retryable) mark('disk: store-fails-for-good');
    const reason = cause instanceof Error ? cause.message : String(cause);
    const { path } = this.#environment;
    const error = new StoreError(
      retryable
        ? `cannot write ${path} at the moment (${reason}): ${suggestRemedy(cause)}; a running member then writes it from its log, and a restore must be repeated`
        : `writing ${path} failed: ${reason}. The changes since the last commit are only in the log: stop this member and check the disk`,
      { retryable, cause },
    );
    this.#flushing = false;
    this.#failure = error;
    this.#settleWaiters(error);
    this.#options.onError?.(error);
    if (this.#quiet() || !retryable) return;
    this.#timer = setTimeout(() => {
      this.#timer = undefined;
      this.#flushNext();
    }, this.#options.retryDelayMs ?? RETRY_DELAY_MS);
    this.#timer.unref();
  }

  #quiet(): boolean {
    if (!this.#held) return false;
    const done = this.#onQuiet;
    this.#onQuiet = undefined;
    done?.();
    return true;
  }

  #settleWaiters(error: Error | undefined): void {
    const ready = this.#waiters.filter((w) => error || w.unit <= this.#flushedUnits);
    this.#waiters = this.#waiters.filter((w) => !ready.includes(w));
    for (const waiter of ready) waiter.done(error);
  }
}

export function closedError(): Error {
  return new Error('the storage was closed while it was used');
}

type TableStats = {
  readonly pageSize: number;
  readonly treeBranchPageCount: number;
  readonly treeLeafPageCount: number;
  readonly overflowPages: number;
};

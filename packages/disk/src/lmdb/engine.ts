import { closeSync, existsSync, fsyncSync, openSync, renameSync, rmSync } from 'node:fs';
import { assert, mark } from '@muster/base';
import { KvError } from '@muster/contract';
import type { Bounds, Engine, EngineView, Table, TableRow } from '@muster/kv';
import { isFull } from '../fs/fs.ts';
import { deleteLong, getLong, isLong, iterateWithLong, putLong } from './long-keys.ts';
import { copyWithChecksums } from './migration.ts';
import { putAppliedIndex, type ReadTransaction } from './records.ts';
import {
  type FileOptions,
  FORMAT_VERSION,
  type LmdbEnvironment,
  LOCK_SUFFIX,
  openEnvironment,
  tableNumber,
} from './schema.ts';
import { closedError, type LmdbStoreOptions, Store } from './store.ts';
import { LmdbView } from './view.ts';

export const DATA_FILE = 'data.mdb';
/** A new data file is built under this name and then renamed. */
export const INSTALL_FILE = 'install.mdb';
/**
 * The most views open at a time. Each keeps freed pages from being reused and takes one of LMDB's 126 reader slots. If
 * those ran out, every read would fail.
 */
const VIEWS_MAX = 16;
const VIEW_WAITERS_MAX = 1000;

type ViewDone = (error: Error | undefined, view: EngineView | undefined) => void;

export type OpenEngineOptions = LmdbStoreOptions & Pick<FileOptions, 'mapBytes'>;

/** Engine on LMDB: see `Engine` in @muster/kv. Writes become durable in the background. */
export class LmdbEngine implements Engine {
  readonly directory: string;
  /** The options with which each data file of this engine is opened. */
  readonly fileOptions: FileOptions;
  #onDamage: ((error: Error) => void) | undefined;
  /** The snapshot store holds this store while it replaces the data file. */
  readonly store: Store;
  readonly #views = new Set<LmdbView>();
  /** Views that are open or about to be. */
  #viewCount = 0;
  #viewWaiters: ViewDone[] = [];
  #closed = false;
  /** Replaced environments, each with the function that closes it once no view reads it any more. */
  readonly #retired = new Map<LmdbEnvironment, () => void>();

  constructor(directory: string, options: OpenEngineOptions = {}) {
    this.directory = directory;
    this.fileOptions = { mapBytes: options.mapBytes, onDamage: (error) => this.#onDamage?.(error) };
    this.store = new Store(openDataFile(directory, this.fileOptions), options);
  }

  onDamage(listener: (error: Error) => void): void {
    this.#onDamage = listener;
  }

  get flushedIndex(): number {
    return this.store.flushedIndex;
  }

  get pendingBytes(): number {
    return this.store.pendingBytes;
  }

  get failure(): Error | undefined {
    return this.store.failure;
  }

  get(table: Table, key: Uint8Array): Uint8Array | undefined {
    const number = tableNumber(table);
    return isLong(key) ? getLong(this.store, number, key) : this.store.get(number, key);
  }

  put(table: Table, key: Uint8Array, value: Uint8Array): void {
    assert(key.length > 0, 'an empty key');
    const number = tableNumber(table);
    if (isLong(key)) putLong(this.store, number, key, value);
    else this.store.put(number, key, value);
  }

  delete(table: Table, key: Uint8Array): void {
    assert(key.length > 0, 'an empty key');
    const number = tableNumber(table);
    if (isLong(key)) deleteLong(this.store, number, key);
    else this.store.delete(number, key);
  }

  iterate(table: Table, bounds: Bounds = {}): Iterable<TableRow> {
    return iterateWithLong(this.store, tableNumber(table), bounds);
  }

  commit(appliedIndex: number): void {
    this.store.commit(appliedIndex);
  }

  suspendUnit(): void {
    this.store.suspendUnit();
  }

  resumeUnit(): void {
    this.store.resumeUnit();
  }

  flush(done: (error?: Error) => void): void {
    this.store.flush(done);
  }

  view(done: ViewDone): void {
    if (this.#closed) return queueMicrotask(() => done(closedError(), undefined));
    if (this.#viewCount >= VIEWS_MAX) {
      if (this.#viewWaiters.length < VIEW_WAITERS_MAX) this.#viewWaiters.push(done);
      else queueMicrotask(() => done(new KvError('TOO_MANY_REQUESTS'), undefined));
      return;
    }
    this.#viewCount++;
    this.flush((error) => {
      let opened: EngineView | undefined;
      let failure = error ?? (this.#closed ? closedError() : undefined);
      try {
        if (!failure) opened = this.#openView();
      } catch (cause) {
        failure = cause as Error;
      }
      if (!opened) this.#viewGone();
      done(failure, opened);
    });
  }

  #openView(): EngineView {
    const { environment } = this.store;
    const { root } = environment;
    root.resetReadTxn();
    const view = new LmdbView({
      environment,
      transaction: root.useReadTransaction() as unknown as ReadTransaction,
      appliedIndex: this.store.flushedIndex,
      onClose: () => {
        this.#views.delete(view);
        this.#closeRetired(environment);
        this.#viewGone();
      },
    });
    this.#views.add(view);
    return view;
  }

  #viewGone(): void {
    assert(this.#viewCount > 0, 'more views were closed than opened');
    this.#viewCount--;
    const next = this.#viewWaiters.shift();
    if (next) this.view(next);
  }

  get openViews(): number {
    return this.#views.size;
  }

  /** `total` is the file's size, `inUse` what its tables fill; both as of the newest background commit. */
  size(): { readonly total: number; readonly inUse: number } {
    return this.store.size();
  }

  get unmeasuredBytes(): number {
    return this.store.pendingBytes;
  }

  /** Flushes sealed units and closes. Nothing may use the engine afterwards. */
  close(): Promise<void> {
    this.#closed = true;
    for (const waiter of this.#viewWaiters.splice(0)) waiter(closedError(), undefined);
    for (const view of [...this.#views]) view.close();
    return this.store.close();
  }

  /** Closes an environment that was replaced, once no view reads it any more. */
  retire(environment: LmdbEnvironment): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#retired.set(environment, () => environment.root.close().then(resolve, reject));
      this.#closeRetired(environment);
    });
  }

  #closeRetired(environment: LmdbEnvironment): void {
    const close = this.#retired.get(environment);
    if (close === undefined) return;
    if ([...this.#views].some((view) => view.environment === environment)) {
      mark('disk: replaced-file-is-still-read');
      return;
    }
    this.#retired.delete(environment);
    close();
  }
}

/** Opens the data file, after creating or migrating it if necessary. */
function openDataFile(directory: string, options: FileOptions): LmdbEnvironment {
  const path = `${directory}/${DATA_FILE}`;
  removeInstallation(directory);
  if (!existsSync(path)) buildDataFile(directory, options);
  // The previous process may have been killed before it synced the file or its name. Sync both now, because the log
  // will discard the entries that this file is seen to contain.
  makeDurable(path);
  makeDurable(directory);
  const environment = openEnvironment(path, options);
  if (environment.version === FORMAT_VERSION) return environment;
  buildDataFile(directory, options, environment);
  return openDataFile(directory, options);
}

/**
 * Builds the data file under a temporary name and renames it once it is durable. LMDB does not sync the first pages of
 * a new file, and cannot open a file that has only some of them. The file gets the records of `old`, which is closed, and
 * which a crash or an error leaves as it was.
 */
function buildDataFile(directory: string, options: FileOptions, old?: LmdbEnvironment): void {
  const path = `${directory}/${INSTALL_FILE}`;
  let built: LmdbEnvironment | undefined;
  try {
    try {
      const target = openEnvironment(path, options);
      built = target;
      target.root.transactionSync(() => putAppliedIndex(target, 0));
      if (old) copyWithChecksums(old, target);
    } finally {
      // All transactions were synchronous, so there is nothing to wait for.
      void built?.root.close();
      void old?.root.close();
    }
    renameSync(path, `${directory}/${DATA_FILE}`);
  } catch (error) {
    if (old && isFull(error))
      (error as Error).message =
        `${old.path} is copied once to add checksums, but ${(error as Error).message}`;
    throw error;
  } finally {
    removeInstallation(directory);
  }
}

function removeInstallation(directory: string): void {
  for (const leftover of [INSTALL_FILE, INSTALL_FILE + LOCK_SUFFIX])
    rmSync(`${directory}/${leftover}`, { force: true });
}

/** Syncs a file, or the names in a directory. */
function makeDurable(path: string): void {
  // On Windows neither a directory nor a file that is only read can be synced; its file system orders such changes.
  if (process.platform === 'win32') return;
  const fd = openSync(path, 'r');
  try {
    fsyncSync(fd);
  } finally {
    closeSync(fd);
  }
}

/** Opens or creates the engine in `directory`. It reads no data, unless it migrates a file of an earlier format. */
export function openEngine(directory: string, options: OpenEngineOptions = {}): LmdbEngine {
  return new LmdbEngine(directory, options);
}

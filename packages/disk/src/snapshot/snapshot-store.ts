import { setImmediate as nextIteration } from 'node:timers/promises';
import { assert, mark } from '@muster/base';
import {
  RAFT_META_KEY,
  type SnapshotFiles,
  type SnapshotSink,
  type SnapshotSource,
  type SnapshotStore,
} from '@muster/member';
import { called, type Fs, type FsFile, inDirectory, isFull, removeMatching, withFile } from '../fs/fs.ts';
import { nodeFs } from '../fs/node-fs.ts';
import { TempFile } from '../fs/temp-file.ts';
import { inTransaction } from '../lmdb/commit.ts';
import { DATA_FILE, INSTALL_FILE, type LmdbEngine } from '../lmdb/engine.ts';
import { putAppliedIndex, putRecord, type ReadTransaction, RecordReader } from '../lmdb/records.ts';
import {
  ensureRoom,
  type LmdbEnvironment,
  LOCK_SUFFIX,
  openEnvironment,
  STORE_TABLES,
  SYSTEM,
  tableNumber,
} from '../lmdb/schema.ts';
import { isTransient, NameNotDurable, StoreError, suggestRemedy } from '../lmdb/store.ts';
import {
  BlockWriter,
  encodeSnapshotHeader,
  SnapshotDamaged,
  SnapshotParser,
  type SnapshotRecord,
} from './format.ts';

/** Opening a data file takes three descriptors (data, lock, synchronous writes). The fourth is a reserve. */
const DATA_FILE_DESCRIPTORS = 4;
/** While a large snapshot is on the disk, there must still be room for this much of new writes. */
const WRITES_BYTES = 32 * 1024 * 1024;
const READ_CHUNK_BYTES = 1024 * 1024;
/** The longest time for which writing a snapshot blocks the event loop. */
const SLICE_MS = 2;
/** The clock is read once per this many records. */
const LOOK_EVERY = 64;
const SUFFIX = '.snap';
const TEMPORARY = '.part';
const NAME = /^[0-9A-Za-z_][0-9A-Za-z_.-]{0,199}$/;

/** A directory of snapshots that are made from and installed into an `LmdbEngine`, one operation at a time. */
export class DiskSnapshotStore implements SnapshotStore, SnapshotFiles {
  readonly #directory: string;
  readonly #engine: LmdbEngine;
  readonly #fs: Fs;
  readonly #onSync: (seconds: number) => void;
  #tail: Promise<unknown> = Promise.resolve();
  /** The defragmentation that has not begun yet. */
  #queuedDefragment: Promise<void> | undefined;
  #temporaries = 0;
  readonly #reading = new Map<string, number>();

  constructor(directory: string, engine: LmdbEngine, fs: Fs, onSync: (seconds: number) => void) {
    this.#directory = directory;
    this.#engine = engine;
    this.#fs = fs;
    this.#onSync = onSync;
  }

  create(done: Parameters<SnapshotStore['create']>[0]): void {
    this.#enqueue(() => this.#create()).then(
      (snapshot) => done(undefined, snapshot),
      (error: unknown) => done(asError(error), undefined as never),
    );
  }

  checkRoom(bytes: number, done: (error?: Error) => void): void {
    this.#ensureRoom(bytes).then(
      () => done(),
      (error: Error) => done(isFull(error) ? error : undefined),
    );
  }

  install(name: string, done: (error?: Error) => void): void {
    this.#enqueue(() => this.#install(name)).then(
      (old) => {
        // Call `done` in the same event-loop iteration as the switch, so that nobody mixes reads of the old and new state.
        // The old environment closes once no view reads it.
        if (old) void this.#engine.retire(old);
        done();
      },
      (error: unknown) => done(asError(error)),
    );
  }

  /**
   * Replaces the data file with a copy that has no free pages. Reads and writes go on meanwhile. Writes wait in memory,
   * and the member pauses applying if too many pile up. A crash leaves either file, with the same content. Calls that wait
   * together share one run, because snapshots wait in the same queue.
   */
  defragment(): Promise<void> {
    this.#queuedDefragment ??= this.#enqueue(() => {
      this.#queuedDefragment = undefined;
      return this.#defragment();
    });
    return this.#queuedDefragment;
  }

  prune(last: string): void {
    void this.#enqueue(() => this.#prune(last)).catch(() => {
      // What cannot be removed now is removed next time.
    });
  }

  /** Removes all snapshots. A member that starts has no use for those of its last run. */
  clear(): Promise<void> {
    return this.#enqueue(() => this.#prune(undefined));
  }

  path(name: string): string {
    assert(NAME.test(name), () => `unsafe snapshot name ${JSON.stringify(name)}`);
    return `${this.#directory}/${name}`;
  }

  /** Opens a snapshot to send it; it is not pruned until it is closed. */
  async openRead(name: string): Promise<SnapshotSource> {
    const file = await called<FsFile>((done) => this.#fs.open(this.path(name), 'read', done));
    const size = await called<number>((done) => file.size(done));
    this.#reading.set(name, (this.#reading.get(name) ?? 0) + 1);
    let position = 0;
    return {
      size,
      read: async (maxBytes) => {
        assert(maxBytes > 0, 'a read of no bytes would look like the end of the snapshot');
        const chunk = new Uint8Array(Math.min(maxBytes, size - position));
        if (chunk.length === 0) return chunk;
        const read = await called<number>((done) => file.read(chunk, position, done));
        position += read;
        return chunk.subarray(0, read);
      },
      close: async () => {
        const readers = (this.#reading.get(name) as number) - 1;
        if (readers > 0) this.#reading.set(name, readers);
        else this.#reading.delete(name);
        await called((done) => file.close(done));
      },
    };
  }

  /** Starts receiving a snapshot of `size` bytes. It appears under `name` once it is complete and durable. */
  async receive(name: string, size: number): Promise<SnapshotSink> {
    const target = this.path(name);
    const parser = new SnapshotParser(name);
    const temp = await this.#createTemp(target, size);
    return {
      write: async (chunk) => {
        parser.push(chunk);
        await temp.write(chunk);
      },
      finish: async () => {
        try {
          parser.finish();
          if (temp.bytes !== size)
            throw new SnapshotDamaged(`snapshot ${name}: ${temp.bytes} of ${size} bytes`);
        } catch (error) {
          mark('disk: received-snapshot-is-not-whole');
          await temp.discard();
          throw error;
        }
        await temp.publish();
      },
      abort: () => temp.discard(),
    };
  }

  async #create(): Promise<{ name: string; raftMeta: Uint8Array }> {
    await called((done) => this.#engine.flush(done));
    const { environment } = this.#engine.store;
    environment.root.resetReadTxn();
    const transaction = environment.root.useReadTransaction() as unknown as ReadTransaction;
    try {
      const records = new RecordReader(environment, transaction);
      const appliedIndex = records.readAppliedIndex();
      const name = `${String(appliedIndex).padStart(16, '0')}${SUFFIX}`;
      const raftMeta = records.get(tableNumber('meta'), RAFT_META_KEY);
      const temp = await this.#createTemp(this.path(name), this.#engine.size().inUse);
      try {
        await writeSnapshot(temp, appliedIndex, records);
      } catch (error) {
        await temp.discard();
        throw error;
      }
      await temp.publish();
      return { name, raftMeta: raftMeta ?? new Uint8Array(0) };
    } finally {
      transaction.done();
    }
  }

  /** Returns the environment that was replaced, to be closed. */
  async #install(name: string): Promise<LmdbEnvironment | undefined> {
    const { directory } = this.#engine;
    const built = `${directory}/${INSTALL_FILE}`;
    await this.#removeFiles(built, built + LOCK_SUFFIX);
    try {
      await this.#build(name, built);
      await this.#descriptors();
    } catch (error) {
      mark('disk: snapshot-cannot-be-installed');
      await this.#removeFiles(built, built + LOCK_SUFFIX);
      throw this.#notInstalled(name, error);
    }
    await called((done) => this.#engine.store.hold(done));
    const { replacement, error } = await this.#replaceData(built);
    const old = this.#engine.store.resume(replacement);
    if (!error) return old;
    if (!old) throw this.#notInstalled(name, error);
    void this.#engine.retire(old);
    throw error;
  }

  /** The error of an installation that has changed nothing. */
  #notInstalled(name: string, error: unknown): unknown {
    if (!isTransient(error)) return error;
    const reason = `cannot install snapshot ${name} in ${this.#engine.directory} (${(error as Error).message}): ${suggestRemedy(error)}`;
    return new StoreError(reason, { retryable: true, cause: error });
  }

  async #defragment(): Promise<void> {
    const { directory } = this.#engine;
    const built = `${directory}/${INSTALL_FILE}`;
    await this.#removeFiles(built, built + LOCK_SUFFIX);
    await this.#descriptors();
    await ensureRoom(directory, this.#engine.size().inUse);
    await called((done) => this.#engine.store.hold(done));
    try {
      await this.#engine.store.environment.root.backup(built, true);
      await withFile(this.#fs, built, 'read', (file) => called((done) => file.sync(done)));
    } catch (error) {
      this.#engine.store.resume();
      await this.#removeFiles(built, built + LOCK_SUFFIX);
      throw error;
    }
    const { replacement, error } = await this.#replaceData(built);
    if (replacement) void this.#engine.retire(this.#engine.store.exchange(replacement));
    else this.#engine.store.resume();
    if (error) throw replacement ? new NameNotDurable(replacement.path, error) : error;
  }

  /** Checks that enough descriptors are free, so that the work is not done for a file that cannot be opened. */
  async #descriptors(): Promise<void> {
    const path = `${this.#engine.directory}/${DATA_FILE}`;
    const files: FsFile[] = [];
    try {
      while (files.length < DATA_FILE_DESCRIPTORS) {
        files.push(await called<FsFile>((done) => this.#fs.open(path, 'read', done)));
      }
    } finally {
      for (const file of files) await called((done) => file.close(done));
    }
  }

  /**
   * Opens the built file and renames it to the data file, in this order: opening needs room and descriptors, and what is
   * written to the old file after the rename is lost. An error can occur even after the rename has succeeded.
   */
  async #replaceData(
    built: string,
  ): Promise<{ readonly replacement?: LmdbEnvironment; readonly error?: unknown }> {
    const { directory } = this.#engine;
    const path = `${directory}/${DATA_FILE}`;
    let opened: LmdbEnvironment | undefined;
    let replacement: LmdbEnvironment | undefined;
    try {
      opened = openEnvironment(built, this.#engine.fileOptions);
      await called((done) => this.#fs.rename(built, path, done));
      replacement = { ...opened, path };
      // A lock file's reader table belongs to its data file. The old environment keeps its own open.
      await called((done) => this.#fs.rename(built + LOCK_SUFFIX, path + LOCK_SUFFIX, done));
      await called((done) => this.#fs.syncDirectory(directory, done));
      return { replacement };
    } catch (error) {
      mark('disk: putting-a-file-in-place-failed');
      if (replacement) return { replacement, error };
      await opened?.root.close();
      // What cannot be removed now is removed before the next attempt.
      await this.#removeFiles(built, built + LOCK_SUFFIX).catch(() => {});
      return { error };
    }
  }

  /** Reads the snapshot, checks it and writes it to a new data file. */
  async #build(name: string, path: string): Promise<void> {
    const reader = await this.openRead(name);
    let environment: LmdbEnvironment;
    try {
      await ensureRoom(this.#engine.directory, 2 * reader.size);
      environment = openEnvironment(path, this.#engine.fileOptions);
    } catch (error) {
      await reader.close();
      throw error;
    }
    try {
      const parser = new SnapshotParser(name);
      for (;;) {
        const chunk = await reader.read(READ_CHUNK_BYTES);
        if (chunk.length === 0) break;
        const records: SnapshotRecord[] = [];
        parser.push(chunk, records);
        await putRecords(environment, name, records);
      }
      parser.finish();
      await inTransaction(environment, () => putAppliedIndex(environment, parser.appliedIndex));
    } finally {
      await environment.root.close();
      await reader.close();
    }
  }

  async #prune(last: string | undefined): Promise<void> {
    const names = await called<readonly string[]>((done) => this.#fs.list(this.#directory, done));
    for (const name of names) {
      if (!name.endsWith(SUFFIX) || (last !== undefined && name > last)) continue;
      if (!this.#reading.has(name)) await this.#removeFiles(this.path(name));
      else mark('disk: snapshot-being-read-is-kept');
    }
  }

  async #removeFiles(...paths: string[]): Promise<void> {
    for (const path of paths) await called((done) => this.#fs.remove(path, done));
  }

  #enqueue<T>(run: () => Promise<T>): Promise<T> {
    const result = this.#tail.then(run);
    this.#tail = result.catch(() => {});
    return result;
  }

  /** Rejects if a snapshot of `bytes` would fill the disk. */
  #ensureRoom(bytes: number): Promise<void> {
    const check = () => ensureRoom(this.#directory, bytes + Math.min(bytes, WRITES_BYTES));
    return inDirectory(this.#fs, this.#directory, check).catch((error: Error) => {
      if (isFull(error)) error.message = `make room for a snapshot in ${this.#directory}: ${error.message}`;
      throw error;
    });
  }

  async #createTemp(target: string, bytes: number): Promise<TempFile> {
    await this.#ensureRoom(bytes);
    const path = `${target}.${++this.#temporaries}${TEMPORARY}`;
    const file = await called<FsFile>((done) => this.#fs.open(path, 'create', done));
    return new TempFile(this.#fs, file, path, target, this.#onSync);
  }
}

async function writeSnapshot(temp: TempFile, appliedIndex: number, records: RecordReader): Promise<void> {
  const header = encodeSnapshotHeader(appliedIndex);
  const blocks = new BlockWriter(header);
  await temp.write(header);
  let sliceStart = performance.now();
  let looked = 0;
  for (const number of STORE_TABLES.keys()) {
    if (number === SYSTEM) continue;
    for (const [key, value] of records.iterate(number)) {
      blocks.add(number, key, value);
      if (blocks.full) await temp.write(blocks.take());
      else if (++looked % LOOK_EVERY !== 0 || performance.now() - sliceStart < SLICE_MS) continue;
      else await nextIteration();
      sliceStart = performance.now();
    }
  }
  const rest = blocks.take();
  if (rest.length > 0) await temp.write(rest);
  await temp.write(blocks.end());
}

/** Writes one chunk's records as one transaction, which is small enough not to block the event loop. */
async function putRecords(
  environment: LmdbEnvironment,
  name: string,
  records: readonly SnapshotRecord[],
): Promise<void> {
  if (records.length === 0) return;
  await inTransaction(environment, () => {
    for (const { table, key, value } of records) {
      if (table >= STORE_TABLES.length || table === SYSTEM) {
        throw new SnapshotDamaged(
          `snapshot ${name}: a record of table ${table}, there are ${STORE_TABLES.length}`,
        );
      }
      putRecord(environment, table, key, value);
    }
  });
}

function asError(error: unknown): Error {
  return error instanceof Error ? error : new Error(String(error));
}

/** Opens the snapshots in `directory` for `engine`, and removes partial files left by an interruption. */
export async function openSnapshotStore(
  directory: string,
  engine: LmdbEngine,
  options: {
    readonly fs?: Fs;
    /** Receives the duration of each snapshot's sync, in seconds. */
    readonly onSync?: (seconds: number) => void;
  } = {},
): Promise<DiskSnapshotStore> {
  const fs = options.fs ?? nodeFs;
  await called((done) => fs.makeDirectory(directory, done));
  if (await removeMatching(fs, directory, (name) => name.endsWith(TEMPORARY)))
    mark('disk: leftover-snapshot-removed');
  return new DiskSnapshotStore(directory, engine, fs, options.onSync ?? (() => {}));
}

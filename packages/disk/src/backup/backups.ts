import { createHash } from 'node:crypto';
import { LIMITS, Limiter } from '@muster/admission';
import { KvError } from '@muster/contract';
import type { EngineView, SnapshotChunk } from '@muster/kv';
import { decodeRaftMeta, RAFT_META_KEY } from '@muster/member';
import { BoltWriter, PAGES_START } from '../bolt/writer.ts';
import { called, type Fs, type FsFile, inDirectory, removeMatching } from '../fs/fs.ts';
import { nodeFs } from '../fs/node-fs.ts';
import type { LmdbEngine } from '../lmdb/engine.ts';
import { ensureRoom } from '../lmdb/schema.ts';
import { type BackendMeta, etcdBuckets } from './export-buckets.ts';
import { type PacedChunks, withMinSpeed } from './min-download-speed.ts';
import { writeSavedTime } from './saved-time.ts';

/** The chunk size that etcd uses. */
const CHUNK_BYTES = 32 * 1024;
/** What is read at once is hashed, encoded and sent in one event-loop iteration. */
const READ_BYTES = 128 * 1024;
/** The longest time for which writing a backup blocks the event loop. */
const SLICE_MS = 2;
/** The clock is read once per this many records. */
const LOOK_EVERY = 32;
/** Files with this suffix are left over from interrupted backups and are removed at the next start. */
const SUFFIX = '.backup.part';

type BackupOptions = {
  readonly engine: LmdbEngine;
  /** Holds the file while it is sent. This is the snapshot directory, on the same disk as the data. */
  readonly directory: string;
  /** etcd's versions that the file claims, such as `3.6.0`. */
  readonly clusterVersion: string;
  readonly storageVersion: string;
  readonly fs?: Fs;
};

/**
 * Makes backups in etcd's file format. Each shows one applied index and is written while writes go on. It is then sent
 * from the disk, so that a slow receiver does not keep a view of the engine open.
 */
export class Backups {
  readonly #options: BackupOptions;
  readonly #fs: Fs;
  readonly #limiter = new Limiter(LIMITS.backups);
  #made = 0;

  constructor(options: BackupOptions) {
    this.#options = options;
    this.#fs = options.fs ?? nodeFs;
  }

  /**
   * Yields the file in chunks, then its SHA-256. The file is removed when the iteration is abandoned, and also when it
   * stalls, because a few stalled readers would keep everybody else from taking backups.
   */
  snapshot(signal?: AbortSignal): PacedChunks {
    return withMinSpeed(this.#snapshot(signal));
  }

  async *#snapshot(signal: AbortSignal | undefined): AsyncGenerator<SnapshotChunk, void, undefined> {
    const release = this.#limiter.tryAcquire();
    const detail = `${LIMITS.backups.capacity} snapshots are being taken already`;
    if (release === undefined) throw new KvError('TOO_MANY_REQUESTS', { detail });
    const path = `${this.#options.directory}/${++this.#made}${SUFFIX}`;
    try {
      const create = () => called<FsFile>((done) => this.#fs.open(path, 'create', done));
      const file = await inDirectory(this.#fs, this.#options.directory, create);
      try {
        const size = await this.#make(file, signal);
        yield* this.#send(file, size, signal);
      } finally {
        await this.#discard(file, path);
      }
    } finally {
      release();
    }
  }

  /** Errors here do not affect the backup. A file that remains is removed at the next start. */
  async #discard(file: FsFile, path: string): Promise<void> {
    await called((done) => file.close(done)).catch(() => {});
    await called((done) => this.#fs.remove(path, done)).catch(() => {});
  }

  async #make(file: FsFile, signal: AbortSignal | undefined): Promise<number> {
    const { engine, directory } = this.#options;
    // The backup must not use up the disk space that ongoing writes need.
    await ensureRoom(directory, engine.size().inUse);
    const view = await called<EngineView>((done) => engine.view(done));
    try {
      return await writeBackend(view, this.#stamp(view), file, signal);
    } finally {
      view.close();
    }
  }

  #stamp(view: EngineView): BackendMeta {
    const { clusterVersion, storageVersion } = this.#options;
    const record = view.get('meta', RAFT_META_KEY);
    if (!record) throw new KvError('UNAVAILABLE', { detail: 'nothing is stored yet' });
    const { index, term, confState } = decodeRaftMeta(record);
    const { voters, learners } = confState;
    return { index, term, voters, learners, clusterVersion, storageVersion };
  }

  async *#send(
    file: FsFile,
    size: number,
    signal: AbortSignal | undefined,
  ): AsyncGenerator<SnapshotChunk, void, undefined> {
    const version = this.#options.storageVersion;
    const hash = createHash('sha256');
    for (let position = 0; position < size;) {
      const block = new Uint8Array(Math.min(READ_BYTES, size - position));
      const read = await called<number>((done) => file.read(block, position, done));
      if (read < block.length) throw new KvError('INTERNAL', { detail: 'a snapshot file became shorter' });
      for (let at = 0; at < block.length; at += CHUNK_BYTES) {
        checkAborted(signal);
        const blob = block.subarray(at, at + CHUNK_BYTES);
        hash.update(blob);
        position += blob.length;
        yield { blob, remainingBytes: size - position, version };
      }
    }
    yield { blob: new Uint8Array(hash.digest()), remainingBytes: 0, version };
  }
}

/** Removes what an interrupted backup left. */
export async function openBackups(options: BackupOptions): Promise<Backups> {
  await removeMatching(options.fs ?? nodeFs, options.directory, (name) => name.endsWith(SUFFIX));
  return new Backups(options);
}

/** Writes the file and returns its size. It yields to the event loop often and buffers only one block. */
async function writeBackend(
  view: EngineView,
  stamp: BackendMeta,
  file: FsFile,
  signal?: AbortSignal,
): Promise<number> {
  const savedAt = new Date();
  const writer = new BoltWriter();
  let position = PAGES_START;
  const drain = async () => {
    const block = writer.take();
    await called((done) => file.write(block, position, done));
    position += block.length;
  };
  let sliceStart = performance.now();
  let looked = 0;
  for (const { name, entries } of etcdBuckets(view, stamp)) {
    writer.beginBucket(Buffer.from(name));
    for (const [key, value] of entries) {
      writer.add(key, value);
      if (writer.full) await drain();
      else if (++looked % LOOK_EVERY !== 0 || performance.now() - sliceStart < SLICE_MS) continue;
      else await new Promise((resolve) => setImmediate(resolve));
      checkAborted(signal);
      sliceStart = performance.now();
    }
    writer.endBucket();
  }
  const head = writer.finish();
  writeSavedTime(head, savedAt);
  await drain();
  await called((done) => file.write(head, 0, done));
  return position;
}

function checkAborted(signal: AbortSignal | undefined): void {
  if (signal?.aborted) throw new KvError('CANCELED');
}

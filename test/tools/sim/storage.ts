/** The simulator's stand-ins for LMDB and its snapshots: the reference engine with delayed flushes, and SimFs files. */
import type { Prng } from '@muster/base';
import type { Fs, FsFile } from '@muster/disk';
import type { Table, TableRow } from '@muster/kv';
import { TABLES } from '@muster/kv/storage';
import { MemoryEngine } from '@muster/kv/testing';
import { RAFT_META_KEY, type SnapshotStore } from '@muster/member';
import { called } from '../../../packages/disk/src/fs/fs.ts';
import {
  BlockWriter,
  encodeSnapshotHeader,
  SnapshotParser,
  type SnapshotRecord,
} from '../../../packages/disk/src/snapshot/format.ts';
import type { SimProcess } from './process.ts';

const SNAPSHOTS = 'snap';

/** An engine whose units become durable some time after they are sealed, in order, as LMDB's background commits. */
export class SimEngine extends MemoryEngine {
  #process: SimProcess | undefined;
  #flushMs = 20;
  #prng: Prng | undefined;
  #timer = false;
  /** Cannot write: a full disk. */
  stuck = false;

  /** Attaches the engine to a newly started process. */
  attach(process: SimProcess, prng: Prng, flushMs: number): void {
    this.#process = process;
    this.#prng = prng;
    this.#flushMs = flushMs;
    this.#timer = false;
  }

  override commit(appliedIndex: number): void {
    super.commit(appliedIndex);
    if (this.#timer || !this.#process) return;
    this.#timer = true;
    this.#process.schedule((this.#prng as Prng).int(1, this.#flushMs), () => {
      this.#timer = false;
      this.flush(() => {});
    });
  }

  override flush(done: (error?: Error) => void): void {
    const process = this.#process as SimProcess;
    if (this.stuck) {
      process.schedule(200, () => this.flush(done));
      return;
    }
    process.schedule((this.#prng as Prng).int(0, 5), () => {
      // Call `done` directly: virtual time could advance before a microtask runs.
      super.flush(() => {});
      done();
    });
  }
}

/** Returns the engine after a crash that loses up to `loseSealed` sealed units. */
export function afterCrash(engine: SimEngine, loseSealed: number): SimEngine {
  const left = new SimEngine({ durable: 'onFlush' });
  left.replaceBy(engine.crashCopy(loseSealed));
  return left;
}

/** Snapshots in the format that the disk package writes, as files that a crash may lose. */
export class SimSnapshots implements SnapshotStore {
  readonly #fs: Fs;
  readonly #engine: SimEngine;
  readonly #process: SimProcess;
  readonly #installMs: number;
  #drafts = 0;

  constructor(options: {
    readonly fs: Fs;
    readonly engine: SimEngine;
    readonly process: SimProcess;
    readonly installMs: number;
  }) {
    this.#fs = options.fs;
    this.#engine = options.engine;
    this.#process = options.process;
    this.#installMs = options.installMs;
  }

  create(done: Parameters<SnapshotStore['create']>[0]): void {
    this.#engine.flush((error) => {
      if (error) return done(error, undefined as never);
      const { bytes, appliedIndex, raftMeta } = encodeSnapshot(this.#engine);
      const name = `${String(appliedIndex).padStart(16, '0')}.snap`;
      this.#write(name, bytes).then(
        () => this.#process.run(() => done(undefined, { name, raftMeta })),
        (problem: Error) => this.#process.run(() => done(problem, undefined as never)),
      );
    });
  }

  install(name: string, done: (error?: Error) => void): void {
    this.#process.track(this.read(name)).then(
      (bytes) =>
        this.#process.schedule(this.#installMs, () => {
          try {
            this.#engine.replaceBy(decodeSnapshot(name, bytes));
          } catch (error) {
            return done(error as Error);
          }
          done();
        }),
      (error: Error) => this.#process.run(() => done(error)),
    );
  }

  prune(last: string): void {
    this.#fs.list(SNAPSHOTS, (_error, names = []) => {
      const snapshots = names.filter((name) => name <= last).sort();
      for (const name of snapshots) this.#fs.remove(`${SNAPSHOTS}/${name}`, () => {});
    });
  }

  /** The bytes of a snapshot. */
  async read(name: string): Promise<Uint8Array> {
    const file = await called<FsFile>((done) => this.#fs.open(`${SNAPSHOTS}/${name}`, 'read', done));
    const size = await called<number>((done) => file.size(done));
    const bytes = new Uint8Array(size);
    await called<number>((done) => file.read(bytes, 0, done));
    return bytes;
  }

  /** Verifies a received snapshot and stores it durably. Rejects if the process ends first. */
  async receive(name: string, bytes: Uint8Array): Promise<void> {
    const parser = new SnapshotParser(name);
    parser.push(bytes);
    parser.finish();
    const reset = new Promise<never>((_, reject) =>
      this.#process.whenKilled(() => reject(new Error('the connection was reset'))),
    );
    await Promise.race([this.#write(name, bytes), reset]);
  }

  #write(name: string, bytes: Uint8Array): Promise<void> {
    return this.#process.track(this.#publish(name, bytes));
  }

  async #publish(name: string, bytes: Uint8Array): Promise<void> {
    const draft = `${SNAPSHOTS}/${name}.${++this.#drafts}.part`;
    const file = await called<FsFile>((done) => this.#fs.open(draft, 'create', done));
    await called((done) => file.write(bytes, 0, done));
    await called((done) => file.sync(done));
    await called((done) => this.#fs.rename(draft, `${SNAPSHOTS}/${name}`, done));
    await called((done) => this.#fs.syncDirectory(SNAPSHOTS, done));
  }
}

function encodeSnapshot(engine: MemoryEngine): {
  bytes: Uint8Array;
  appliedIndex: number;
  raftMeta: Uint8Array;
} {
  const copy = engine.crashCopy();
  const header = encodeSnapshotHeader(copy.flushedIndex);
  const blocks = new BlockWriter(header);
  const parts: Uint8Array[] = [header];
  for (const [number, table] of TABLES.entries()) {
    for (const [key, value] of copy.iterate(table) as Iterable<TableRow>) {
      blocks.add(number, key, value);
      if (blocks.full) parts.push(Buffer.from(blocks.take()));
    }
  }
  parts.push(Buffer.from(blocks.take()), blocks.end());
  const raftMeta = copy.get('meta', RAFT_META_KEY) as Uint8Array;
  return { bytes: Buffer.concat(parts), appliedIndex: copy.flushedIndex, raftMeta };
}

function decodeSnapshot(name: string, bytes: Uint8Array): MemoryEngine {
  const parser = new SnapshotParser(name);
  const records: SnapshotRecord[] = [];
  parser.push(bytes, records);
  parser.finish();
  const engine = new MemoryEngine();
  for (const { table, key, value } of records) engine.put(TABLES[table] as Table, key, value);
  engine.commit(parser.appliedIndex);
  return engine;
}

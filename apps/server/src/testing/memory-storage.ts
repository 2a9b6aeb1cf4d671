/** Replaces the data directory with memory, for tests. */
import { KvError } from '@muster/contract';
import { MemoryEngine } from '@muster/kv/testing';
import type { SnapshotFiles, SnapshotStore, StorageMaintenance, Wal, WalContents } from '@muster/member';
import { type HardState, MemoryLog } from '@muster/raft';
import type { MemberIdentity } from '../bootstrap/bootstrap.ts';
import type { OpenStorage } from '../compose/storage.ts';

const IN_MEMORY = 'this member keeps its data in memory alone: it makes no snapshots and no backups';

/** The data survives restarts of the member within this process. */
export function memoryStorage(): OpenStorage {
  const wal = new MemoryWal();
  let engine = new MemoryEngine();
  let identity: MemberIdentity | undefined;
  return async () => ({
    identity,
    async open(opened) {
      identity = opened;
      // Drop the previous run's uncommitted writes.
      engine = engine.crashCopy();
      return {
        engine: Object.assign(engine, { openViews: 0 }),
        wal,
        walContents: wal.contents(),
        snapshots: noSnapshots,
        maintenance,
        copyDetection: { isCopy: false, settle: async () => {}, renew: async () => {} },
        splitPeers: { ids: [], save: async () => {} },
      };
    },
    close: async () => {},
  });
}

class MemoryWal implements Wal {
  readonly #log = new MemoryLog();
  #hardState: HardState | undefined;

  contents(): WalContents {
    const { compactedIndex, lastIndex } = this.#log;
    const isEmpty = lastIndex === compactedIndex;
    return {
      hardState: this.#hardState,
      entries: isEmpty ? [] : this.#log.entries(compactedIndex + 1, lastIndex + 1, Number.POSITIVE_INFINITY),
      compactedIndex,
      compactedTerm: this.#log.term(compactedIndex) ?? 0,
    };
  }

  append({ hardState, entries }: Parameters<Wal['append']>[0], _: boolean, done: () => void): void {
    this.#hardState = hardState ?? this.#hardState;
    this.#log.append(entries);
    queueMicrotask(done);
  }

  release(index: number): void {
    this.#log.compactTo(index);
  }

  reset(index: number, term: number, hardState: HardState, done: () => void): void {
    this.#log.reset(index, term);
    this.#hardState = hardState;
    queueMicrotask(done);
  }

  close(done: () => void): void {
    queueMicrotask(done);
  }
}

const refused = (): Promise<never> => Promise.reject(new KvError('UNIMPLEMENTED', { detail: IN_MEMORY }));

/** A cluster of one member needs no snapshots. */
const noSnapshots: SnapshotStore & SnapshotFiles = {
  create: (done) => queueMicrotask(() => done(new Error(IN_MEMORY), undefined as never)),
  install: (_, done) => queueMicrotask(() => done(new Error(IN_MEMORY))),
  prune: () => {},
  openRead: refused,
  receive: refused,
};

const maintenance: StorageMaintenance = {
  // biome-ignore lint/correctness/useYield: it has none
  async *backup() {
    await refused();
  },
  defragment: async () => {},
};

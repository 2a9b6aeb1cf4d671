/** Opens what a power cut left, with the code that a member starts with, and says what is in it. */
import { createHash } from 'node:crypto';
import {
  type DataDir,
  type LmdbEngine,
  nodeFs,
  openDataDir,
  openEngine,
  openSnapshotStore,
  openWal,
} from '@muster/disk';
import { type MemberInfo, StateMachine } from '@muster/kv';
import { decodeRaftMeta, RAFT_META_KEY, type Wal, type WalContents } from '@muster/member';
import type { LogEntry } from '@muster/raft';
import { called } from '../../../packages/disk/src/fs/fs.ts';
import { SnapshotParser } from '../../../packages/disk/src/snapshot/format.ts';
import { applyAll, openRaftState } from '../../../packages/member/src/replication/recovery.ts';

/** Below the directory that is recorded, so that its own name is, too. */
export const DATA_DIR = 'data';

/** How a state is to be opened. */
export type RecoveryRequest = {
  /** Holds the data directory. */
  readonly root: string;
  /** Go on writing, open again, and find all of it again. */
  readonly goOn: boolean;
  /** None for a learner: it is told of the members. */
  readonly founders: readonly Founder[];
};

export type Founder = { readonly id: string; readonly name: string; readonly peerUrls: readonly string[] };

type StatePoint = { readonly index: number; readonly hash: number };

export type Recovered = {
  readonly hasIdentity: boolean;
  /** LMDB by itself. */
  readonly stored: StatePoint;
  readonly hardState: { readonly term: number; readonly vote: string };
  readonly compactedIndex: number;
  /** Where log and data together end. */
  readonly lastIndex: number;
  /** Index, term and hash of each entry in the log. */
  readonly entries: readonly (readonly [index: number, term: number, hash: string])[];
  /** The log applied to LMDB. */
  readonly applied: StatePoint & {
    readonly revision: number;
    readonly keys: string;
    readonly leases: string[];
  };
  readonly snapshots: readonly string[];
};

export type Outcome = Recovered | { readonly refused: string };

const MAP_BYTES = 256 * 1024 * 1024;

/** Never throws: what the code refuses is an answer, too. */
export async function recover(request: RecoveryRequest): Promise<Outcome> {
  let directory: DataDir | undefined;
  try {
    directory = await openDataDir(`${request.root}/${DATA_DIR}`);
    const recovered = await recoverMember(directory, request);
    if (request.goOn) await goOn(directory, recovered);
    return recovered;
  } catch (error) {
    return { refused: error instanceof Error ? `${error.name}: ${error.message}` : String(error) };
  } finally {
    await directory?.close();
  }
}

type Opened = { readonly engine: LmdbEngine; readonly wal: Wal; readonly contents: WalContents };

async function opened<T>(directory: DataDir, use: (parts: Opened) => Promise<T>): Promise<T> {
  const engine = openEngine(directory.kvPath, { mapBytes: MAP_BYTES });
  try {
    const { wal, contents } = await openWal(directory.walPath, {
      mustExist: directory.identity !== undefined,
    });
    try {
      await directory.renewPair();
      return await use({ engine, wal, contents });
    } finally {
      await new Promise<void>((done) => wal.close(done));
    }
  } finally {
    await engine.close();
  }
}

function recoverMember(directory: DataDir, request: RecoveryRequest): Promise<Recovered> {
  return opened(directory, async ({ engine, contents }) => {
    const machine = new StateMachine(engine, { minLeaseTtlSeconds: 1 });
    const raftMeta = engine.get('meta', RAFT_META_KEY);
    const storedIndex = raftMeta === undefined ? 0 : decodeRaftMeta(raftMeta).index;
    if (storedIndex !== engine.flushedIndex)
      throw new Error(`LMDB's flushed index is ${engine.flushedIndex}, its applied index ${storedIndex}`);
    const stored = { index: storedIndex, hash: machine.storeHash() };
    const initialMembers = request.founders.map(memberInfo);
    const start = openRaftState({ engine, walContents: contents, initialMembers }, machine);
    const { log, hardState } = start;
    // One voter wrote all of it, so all of it is committed.
    const applied = applyAll(engine, machine, start.meta, entriesOf(log, start.meta.index, log.lastIndex));
    return {
      hasIdentity: directory.identity !== undefined,
      stored,
      hardState: { term: hardState.term, vote: hardState.vote.toString(16) },
      compactedIndex: log.compactedIndex,
      lastIndex: log.lastIndex,
      entries: entriesOf(log, log.compactedIndex, log.lastIndex).map(
        (entry) => [entry.index, entry.term, entryHash(entry)] as const,
      ),
      applied: {
        index: applied.index,
        hash: machine.storeHash(),
        revision: machine.currentRevision,
        keys: keysDigest(machine),
        leases: [...machine.leases.all()].map(({ id }) => id.toString()).sort(),
      },
      snapshots: await checkedSnapshots(directory, engine),
    };
  });
}

export function memberInfo({ id, name, peerUrls }: Founder): MemberInfo {
  return { id: BigInt(`0x${id}`), name, peerUrls, clientUrls: [], isLearner: false };
}

type Entries = { entries(low: number, high: number, maxBytes: number): readonly LogEntry[] };

function entriesOf(log: Entries, after: number, to: number): readonly LogEntry[] {
  return to > after ? log.entries(after + 1, to + 1, Number.POSITIVE_INFINITY) : [];
}

const ALL_KEYS = { key: new Uint8Array([0]), rangeEnd: new Uint8Array([0]) };

/** What clients can see of a key, in one line; the model writes the same. */
export function keyLine(key: string, value: string, numbers: readonly (number | bigint)[]): string {
  return `${key} ${createHash('sha1').update(value).digest('base64')} ${numbers.join(' ')}\n`;
}

function keysDigest(machine: StateMachine): string {
  const hash = createHash('sha1');
  for (const kv of machine.range(ALL_KEYS).kvs) {
    const text = (bytes: Uint8Array) => Buffer.from(bytes).toString('latin1');
    const numbers = [kv.createRevision, kv.modRevision, kv.version, kv.lease];
    hash.update(keyLine(text(kv.key), text(kv.value), numbers));
  }
  return hash.digest('base64');
}

export function entryHash(entry: LogEntry): string {
  return createHash('sha1').update(entry.type).update(entry.data).digest('base64').slice(0, 12);
}

/** A snapshot that has its name is whole. */
async function checkedSnapshots(directory: DataDir, engine: LmdbEngine): Promise<string[]> {
  const store = await openSnapshotStore(directory.snapPath, engine);
  const names = await called<readonly string[]>((done) => nodeFs.list(directory.snapPath, done));
  const snapshots = names.filter((name) => name.endsWith('.snap')).sort();
  for (const name of snapshots) {
    const reader = await store.openRead(name);
    try {
      const parser = new SnapshotParser(name);
      for (;;) {
        const chunk = await reader.read(1024 * 1024);
        if (chunk.length === 0) break;
        parser.push(chunk);
      }
      parser.finish();
    } finally {
      await reader.close();
    }
  }
  return snapshots;
}

/** A life after the cut: writes on, and the next start finds what the first found, and that. */
async function goOn(directory: DataDir, before: Recovered): Promise<void> {
  const term = Math.max(before.hardState.term, 1);
  const entry: LogEntry = { index: before.lastIndex + 1, term, type: 'normal', data: new Uint8Array() };
  const hasLog = before.entries.length > 0;
  await opened(directory, async ({ engine, wal }) => {
    await called((done) => engine.flush(done));
    const hardState = { term, vote: BigInt(`0x${before.hardState.vote}`), commit: before.lastIndex };
    if (hasLog) await called((done) => wal.append({ hardState, entries: [entry] }, true, done));
  });
  await opened(directory, async ({ engine, contents }) => {
    const last = contents.entries.at(-1)?.index;
    if (hasLog && last !== entry.index)
      throw new Error(`written after the cut: entry ${entry.index}; the log ends at ${last}`);
    if (engine.flushedIndex < before.stored.index) throw new Error('LMDB went back');
    const machine = new StateMachine(engine, { minLeaseTtlSeconds: 1 });
    // What the cut interrupted, too.
    while (machine.compactionPending) machine.compactStep();
    if (engine.flushedIndex === before.applied.index && machine.storeHash() !== before.applied.hash)
      throw new Error(`at index ${engine.flushedIndex} the state is another one after another start`);
  });
}

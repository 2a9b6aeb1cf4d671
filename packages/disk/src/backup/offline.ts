/** Opens a backup or a member's data without a running member. Each function works on a copy in `scratch`, which it removes. */
import { cpSync, createWriteStream, rmSync } from 'node:fs';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { StateMachine } from '@muster/kv';
import { commitAt, decodeRaftMeta, RAFT_META_KEY, replayLog } from '@muster/member';
import { fileSource } from '../bolt/source.ts';
import { called } from '../fs/fs.ts';
import { type LmdbEngine, openEngine } from '../lmdb/engine.ts';
import { openWal } from '../wal/open.ts';
import { Backups } from './backups.ts';
import { restoreBackup } from './restore.ts';
import { readSavedTime } from './saved-time.ts';

/** How far a store has come. */
export type Revisions = {
  /** Counts the changes of keys. */
  readonly revision: number;
  /** Counts the changes of users and roles. */
  readonly authRevision: number;
};

export type BackupInfo = Revisions & {
  /** Milliseconds since 1970, if the file says when it was saved. */
  readonly savedAtMs: number | undefined;
};

/** A restore ignores the members and the versions that a backup names. */
const PEER_URLS = ['http://localhost:2380'];
const VERSIONS = { clusterVersion: '3.6.0', storageVersion: '3.6.0' };

const getRevisions = ({ currentRevision, auth }: StateMachine): Revisions => ({
  revision: currentRevision,
  authRevision: auth.revision,
});

/** Resolves with the revisions of a stopped member, including the writes that only its log has. Rejects if its data is damaged. */
export async function readRevisions(dataDir: string, walDir: string, scratch: string): Promise<Revisions> {
  const copy = join(scratch, 'member');
  cpSync(join(dataDir, 'kv'), join(copy, 'kv'), { recursive: true, dereference: true });
  cpSync(walDir, join(copy, 'wal'), { recursive: true, dereference: true });

  const { wal, contents } = await openWal(join(copy, 'wal'));
  await new Promise<void>((done) => wal.close(done));
  return useCopy(copy, async (machine, engine) => {
    replayLog({ engine, walContents: contents }, machine);
    return getRevisions(machine);
  });
}

/** Lets `edit` change the store in the backup at `path`, and overwrites that file. Resolves with what the backup was before. */
export async function editBackup(
  path: string,
  scratch: string,
  edit: (machine: StateMachine) => Promise<void>,
  { skipHashCheck = false } = {},
): Promise<BackupInfo> {
  const copy = join(scratch, 'backup');
  await restoreBackup({
    snapshot: path,
    skipHashCheck,
    dataDir: copy,
    name: 'copy',
    initialCluster: new Map([['copy', PEER_URLS]]),
    initialClusterToken: 'copy',
    initialAdvertisePeerUrls: PEER_URLS,
  });
  const source = fileSource(path);
  const savedAtMs = readSavedTime(source);
  source.close();

  return useCopy(copy, async (machine, engine) => {
    const revisions = getRevisions(machine);
    await edit(machine);
    commitAt(engine, machine, decodeRaftMeta(engine.get('meta', RAFT_META_KEY) as Uint8Array));
    await called((done) => engine.flush(done));

    const backups = new Backups({ engine, directory: copy, ...VERSIONS });
    await pipeline(async function* () {
      for await (const { blob } of backups.snapshot()) yield blob;
    }, createWriteStream(path));
    return { ...revisions, savedAtMs };
  });
}

async function useCopy<T>(
  copy: string,
  use: (machine: StateMachine, engine: LmdbEngine) => Promise<T>,
): Promise<T> {
  const engine = openEngine(join(copy, 'kv'));
  try {
    return await use(
      new StateMachine(engine, { minLeaseTtlSeconds: 1, quotaBytes: Number.MAX_SAFE_INTEGER }),
      engine,
    );
  } finally {
    await engine.close();
    rmSync(copy, { recursive: true, force: true });
  }
}

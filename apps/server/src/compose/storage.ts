/** Opens the data directory and its contents, and closes them in reverse order. */
import { resolve } from 'node:path';
import { AssertionFailed } from '@muster/base';
import type { Logger } from '@muster/daemon/logger';
import {
  type CopyDetection,
  type DataDir,
  detectCopy,
  isFull,
  NameNotDurable,
  openBackups,
  openDataDir,
  openEngine,
  openSnapshotStore,
  openSplitPeers,
  openWal,
  type SplitPeersFile,
} from '@muster/disk';
import type { Engine } from '@muster/kv';
import type { SnapshotFiles, SnapshotStore, StorageMaintenance, Wal, WalContents } from '@muster/member';
import { StartRefused } from '@muster/process';
import type { MemberIdentity } from '../bootstrap/bootstrap.ts';
import { ETCD_BACKUP_VERSION } from '../config/version.ts';

/** How often a member checks that its log still exists. */
const LOG_CHECK_MS = 2_000;
/** A copy that is younger than this when its member is killed can be put back over the original unnoticed. */
const COPY_MARKER_RENEWAL_MS = 5_000;

export type OpenParts = {
  /** `openViews` counts the open read transactions. */
  readonly engine: Engine & { readonly openViews: number };
  readonly wal: Wal;
  readonly walContents: WalContents;
  readonly snapshots: SnapshotStore & SnapshotFiles;
  readonly maintenance: StorageMaintenance;
  readonly copyDetection: CopyDetection;
  readonly splitPeers: SplitPeersFile;
};

export type Storage = {
  /** `undefined` in a directory that has not been used. */
  readonly identity: MemberIdentity | undefined;
  /** Opens the WAL, the engine and the snapshots. The first call records the member's identity and name. */
  open(identity: MemberIdentity, name: string): Promise<OpenParts>;
  close(): Promise<void>;
};

/** Durations of writes are in seconds. */
type StorageHooks = {
  readonly onLogSync: (seconds: number, bytes: number) => void;
  readonly onEngineCommit: (seconds: number) => void;
  readonly onSnapshotSync: (seconds: number) => void;
  /** Must end the process. */
  readonly onFatal: (error: Error) => void;
};

export type OpenStorage = (
  paths: { readonly dataDir: string; readonly walDir: string | undefined },
  logger: Logger,
  hooks: StorageHooks,
) => Promise<Storage>;

/** Locks the directory, creating it when there is none. Throws `StartRefused` when it cannot be used. */
export const openStorage: OpenStorage = async (paths, logger, hooks) => {
  const walDir = paths.walDir && resolve(paths.walDir);
  const directory = await refusing(openDataDir(resolve(paths.dataDir), { walDir }));
  const closers: (() => Promise<void>)[] = [() => directory.close()];
  return {
    identity: directory.identity,
    open: (identity, name) => refusing(openParts(identity, name)),
    async close() {
      for (const close of closers.splice(0).reverse()) await close();
    },
  };

  async function openParts(identity: MemberIdentity, name: string): Promise<OpenParts> {
    let failing = false;
    const engine = openEngine(directory.kvPath, {
      // The engine retries every second, so log only the first failure.
      onError: (error) => {
        if (!failing) logger.error({ error: error.message }, 'the engine cannot write');
        failing = true;
      },
      onCommit: (seconds) => {
        if (failing) logger.info({}, 'the engine writes again');
        failing = false;
        hooks.onEngineCommit(seconds);
      },
    });
    closers.push(() => engine.close());
    const { wal, contents } = await openWal(directory.walPath, {
      onSync: hooks.onLogSync,
      // The identity is recorded only after the WAL has been created.
      mustExist: directory.identity !== undefined,
    });
    closers.push(() => new Promise((done) => wal.close(done)));
    closers.push(reportLossOfLog(directory, logger));
    await renewPair(directory);
    // The two still match if this fails, so it must not fail the stop.
    closers.push(() => directory.renewPair().catch(() => {}));
    const snapshots = await openSnapshotStore(directory.snapPath, engine, {
      onSync: hooks.onSnapshotSync,
    });
    await snapshots.clear();
    const backups = await openBackups({
      engine,
      directory: directory.snapPath,
      clusterVersion: ETCD_BACKUP_VERSION,
      storageVersion: ETCD_BACKUP_VERSION,
    });
    const maintenance: StorageMaintenance = {
      backup: (signal) => backups.snapshot(signal),
      defragment: () =>
        snapshots.defragment().catch((error) => {
          if (error instanceof NameNotDurable) hooks.onFatal(error);
          throw error;
        }),
    };
    if (directory.identity === undefined) {
      const { memberId, clusterId } = identity;
      await directory.setIdentity({ memberId, clusterId, name });
    }
    const copyDetection = await detectCopy(directory.path, ...(walDir ? [walDir] : []));
    if (!copyDetection.isCopy) await copyDetection.settle();
    closers.push(keepRenewed(copyDetection));
    const splitPeers = await openSplitPeers(directory.path);
    return { engine, wal, walContents: contents, snapshots, maintenance, copyDetection, splitPeers };
  }
};

/** The member does not stop, because it may hold the last copy of the data. Returns a function that ends the checks. */
function reportLossOfLog(directory: DataDir, logger: Logger): () => Promise<void> {
  let timer: NodeJS.Timeout | undefined;
  const check = async () => {
    const isThere = await directory.holdsLog().catch(() => true);
    if (timer === undefined) return;
    if (isThere) return later();
    logger.error(
      { path: directory.walPath },
      'the log was deleted or moved, so this member cannot start again as it is: save a snapshot before you stop it, then replace or restore the member',
    );
  };
  const later = () => {
    timer = setTimeout(check, LOG_CHECK_MS).unref();
  };
  later();
  return async () => {
    clearTimeout(timer);
    timer = undefined;
  };
}

/** Returns a function that ends the renewals with a last one. */
function keepRenewed(copyDetection: CopyDetection): () => Promise<void> {
  const timer = setInterval(copyDetection.renew, COPY_MARKER_RENEWAL_MS).unref();
  return () => {
    clearInterval(timer);
    return copyDetection.renew();
  };
}

/** A full disk must not prevent the start. */
async function renewPair(directory: DataDir): Promise<void> {
  try {
    await directory.renewPair();
  } catch (error) {
    if (!isFull(error)) throw error;
  }
}

/** Turns errors of the disk package into refusals for the operator. Programming errors pass through. */
async function refusing<T>(promise: Promise<T>): Promise<T> {
  try {
    return await promise;
  } catch (error) {
    const bugs = [AssertionFailed, TypeError, RangeError, ReferenceError, SyntaxError];
    if (!(error instanceof Error) || bugs.some((bug) => error instanceof bug)) throw error;
    throw new StartRefused(
      isFull(error) ? `the disk is full: make room and start again (${error.message})` : error.message,
    );
  }
}

export { Backups, openBackups } from './backup/backups.ts';
export { parseInitialCluster, restoreBackup } from './backup/restore.ts';
export {
  backupStatus,
  verifyBackup,
} from './backup/status.ts';
export { BoltDamaged } from './bolt/format.ts';
export { type CopyDetection, detectCopy } from './data-dir/copy-detection.ts';
export { type DataDir, openDataDir } from './data-dir/data-dir.ts';
export { DataDirLocked } from './data-dir/lock.ts';
export { computeClusterId, computeMemberId } from './data-dir/member-ids.ts';
export { openSplitPeers, type SplitPeersFile } from './data-dir/split-peers.ts';
export type { Done, DoneWith, Fs, FsFile, OpenMode } from './fs/fs.ts';
export { isFull } from './fs/fs.ts';
export { nodeFs } from './fs/node-fs.ts';
export { type LmdbEngine, openEngine } from './lmdb/engine.ts';
export { NameNotDurable } from './lmdb/store.ts';
export { SnapshotDamaged } from './snapshot/format.ts';
export { type DiskSnapshotStore, openSnapshotStore } from './snapshot/snapshot-store.ts';
export { openWal } from './wal/open.ts';
export { WalDamaged } from './wal/reader.ts';

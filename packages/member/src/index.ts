export type { AuthPorts, PasswordHasher, SignedTokens, TokenClaims } from './api/auth-ports.ts';
export { type LocalApi, localApi } from './api/local-api.ts';
export { DEFAULT_LIMITS, type MemberLimits } from './host/limits.ts';
export type { MemberOptions, ObservedQuantity } from './host/options.ts';
export {
  type MemberLog,
  type PeerEvent,
  type PeerMessage,
  type PeerTransport,
  type SnapshotFiles,
  type SnapshotMessage,
  type SnapshotSink,
  type SnapshotSource,
  type SnapshotStore,
  type StorageMaintenance,
  type Wal,
  type WalBatch,
  type WalContents,
  WalError,
} from './host/ports.ts';
export { Member } from './main-loop/member.ts';
export { CorruptionMonitor, type CorruptionOptions } from './maintenance/corruption.ts';
export { commitAt, decodeRaftMeta, encodeRaftMeta, RAFT_META_KEY } from './replication/raft-meta.ts';
export { awaitsFirstSnapshot, replayLog } from './replication/recovery.ts';

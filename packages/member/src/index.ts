export type { AuthPorts, PasswordHasher, SignedTokens, TokenClaims } from './api/auth-ports.ts';
export { type LocalApi, localApi } from './api/local-api.ts';
export { DEFAULT_LIMITS, type MemberLimits } from './limits.ts';
export { Member } from './member.ts';
export { REMOVED_TEXT } from './membership/membership.ts';
export type { MemberOptions, MembershipPolicy, Observation } from './options.ts';
export {
  type ImageStore,
  type MemberLog,
  type PeerEvent,
  type PeerMessage,
  type PeerTransport,
  type StorageUpkeep,
  type Wal,
  type WalBatch,
  type WalContents,
  WalError,
} from './ports.ts';
export { decodeRaftMeta, encodeRaftMeta, RAFT_META_KEY } from './replication/raft-meta.ts';
export { isUnfilled } from './replication/recovery.ts';
export { CorruptionMonitor, type CorruptionOptions } from './upkeep/corruption.ts';

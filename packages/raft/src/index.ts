export { ConfigError, type RaftConfig, validateConfig } from './config.ts';
export { type DiskView, GroupInvariants, type NodeView } from './invariants.ts';
export { COPY_TERM_STEP } from './limits.ts';
export type { LogReader } from './log/log-reader.ts';
export { MemoryLog } from './log/memory-log.ts';
export type { ProgressState } from './progress.ts';
export { ConfChangeError, decodeConfChange, encodeConfChange } from './protocol/conf-change-codec.ts';
export {
  type ConfChange,
  type ConfChangeStep,
  EMPTY_CONF_STATE,
  isJoint,
  isMember,
  isVoter,
  memberIds,
  nextConfState,
} from './protocol/membership.ts';
export {
  type ConfState,
  ENTRY_OVERHEAD_BYTES,
  type Entry,
  entryBytes,
  type HardState,
  type Message,
  type MessageType,
  NONE,
  type NodeId,
  type ProposalRefusal,
  type SnapshotMeta,
} from './protocol/messages.ts';
export { majority } from './quorum.ts';
export { type ConfChangeResult, type ProposeResult, RaftNode } from './raft-node.ts';
export type { ReadState, Ready, RefusedProposal, Role, SoftState } from './ready.ts';
export type { PeerStatus, RaftStatus } from './status.ts';
export type { TransferResult } from './transfer.ts';

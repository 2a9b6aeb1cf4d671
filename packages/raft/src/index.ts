export { ConfigError, type RaftConfig } from './config.ts';
export { COPY_TERM_STEP } from './limits.ts';
export { MemoryLog } from './log/memory-log.ts';
export { decodeConfChange, encodeConfChange } from './protocol/conf-change-codec.ts';
export {
  type ConfChangeStep,
  EMPTY_CONF_STATE,
  memberIds,
  nextConfState,
} from './protocol/membership.ts';
export {
  type ConfState,
  type HardState,
  type LogEntry,
  type Message,
  type MessageType,
  NONE,
  type NodeId,
  type ProposalRefusal,
  type SnapshotMeta,
} from './protocol/messages.ts';
export { majority } from './quorum.ts';
export { type ConfChangeResult, RaftNode } from './raft-node.ts';
export type { Ready, SoftState } from './ready.ts';
export type { PeerStatus } from './status.ts';

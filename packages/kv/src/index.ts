export type * from './api/auth-api.ts';
export type * from './api/call.ts';
export type * from './api/etcd-api.ts';
export type * from './api/types.ts';
export {
  checkLease,
  checkRead,
  checkReadAll,
  checkRoot,
  checkTxn,
  checkUser,
  listAccesses,
} from './auth/auth-checks.ts';
export type { AuthStore } from './auth/auth-store.ts';
export { ALL_PERMISSIONS, GrantedPermissions, type KeyPermissions } from './auth/key-permissions.ts';

export {
  changesPermissions,
  decodeCommand,
  encodeCommand,
  publishedMemberOf,
  revokedLease,
} from './commands/command-codec.ts';
export type { Command } from './commands/commands.ts';
export type { LeaseRecord, LeaseTable } from './lease/lease-table.ts';
export { hashKvSteps, storeHashSteps } from './mvcc/store-hash.ts';
export { createConcurrency } from './recipes/concurrency.ts';
export type { ApplyResult } from './state-machine/applier.ts';
export { type OpenRead, workOf } from './state-machine/command-work.ts';
export { type ApplyOutcome, StateMachine } from './state-machine/state-machine.ts';
export type {
  Bounds,
  Engine,
  EngineReader,
  EngineView,
  Table,
  TableRow,
} from './storage/engine.ts';
export { needsDryRun } from './txn/dry-run.ts';
export { isReadOnlyTxn, isSerializableTxn } from './txn/preconditions.ts';
export {
  txnItemsMax,
  validateDeleteRange,
  validatePut,
  validateRange,
  validateTxnSteps,
} from './txn/request-validation.ts';
export { commandCost, keepsValues } from './txn/storage-quota.ts';
export { pendingWatch } from './watch/pending-watch.ts';
export { WatchHub } from './watch/watch-hub.ts';
export { DEFAULT_WATCH_LIMITS, type WatchLimits } from './watch/watch-limits.ts';

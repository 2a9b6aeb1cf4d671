import './old-node.ts';

export type { Explanation } from '../balancer/balancer.ts';
export type { CallOptions } from '../core/caller.ts';
export type { ClusterView } from '../core/cluster-view.ts';
export {
  bytesCodec,
  type Codec,
  type JsonFormat,
  jsonCodec,
  type RawValue,
  rawCodec,
  type StandardSchema,
  textCodec,
} from '../core/codec.ts';
export type { Cursor } from '../core/cursor.ts';
export type { Duration } from '../core/duration.ts';
export type { Entry, Key } from '../core/entry.ts';
export { type ClientErrorCode, MusterError, type MusterErrorCode, type ProblemLike } from '../core/errors.ts';
export type {
  ConditionOptions,
  GetOptions,
  Kv,
  Listing,
  ListOptions,
  Page,
  PutOptions,
  PutResult,
  Selection,
  Txn,
  TxnCompare,
  TxnOp,
  TxnOpResult,
  TxnOptions,
  TxnResult,
} from '../core/kv.ts';
export type { LossReason } from '../core/lease-session.ts';
export type { Lease, Leases } from '../core/leases.ts';
export type { Auth } from '../core/login.ts';
export type { Health, RegistrationEvent } from '../core/registration.ts';
export type { RegistrationState } from '../core/registration-session.ts';
export type {
  Diff,
  DiscoverOptions,
  Instance,
  InstanceFilter,
  RemovalReason,
  Stale,
} from '../core/service-view.ts';
export type { InstanceDescription } from '../core/services.ts';
export type { ConnectionStatus, Logger, Off } from '../core/status.ts';
export type {
  Change,
  ChangeBatch,
  Watch,
  WatchOptions,
  WatchSelector,
  WatchStatus,
} from '../core/watcher.ts';
export type { Lock } from '../locks/attempt.ts';
export type { Holder, LeaderOptions, LockOptions, SemaphoreOptions } from '../locks/locks.ts';
export type { Affinity, Fetch, Services, ServiceView } from './calls/calls.ts';
export type { InstanceTls } from './calls/instance-tls.ts';
export { type ConnectOptions, connect } from './connect.ts';
export type { DrainOptions, DrainReport } from './departure.ts';
export type { Tls } from './environment.ts';
export type { ConfigChange, InvalidConfig, LiveConfig } from './live-config.ts';
export type { Client } from './locks.ts';
export type { NodeServer } from './own-server.ts';
export type { Check, RegisterOptions, Registration, ShutdownOptions } from './registrations.ts';

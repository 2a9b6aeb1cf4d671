import './check-node-version.ts';

export type { Explanation } from '../balancer/balancer.ts';
export type { Duration } from '../core/duration.ts';
export { type ClientErrorCode, MusterError, type MusterErrorCode, type ProblemLike } from '../core/errors.ts';
export type { ConnectionStatus, Logger, Off } from '../core/events.ts';
export {
  bytesCodec,
  type Codec,
  type JsonFormat,
  jsonCodec,
  type RawValue,
  rawCodec,
  type StandardSchema,
  textCodec,
} from '../kv/codec.ts';
export type { Entry, Key } from '../kv/entry.ts';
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
} from '../kv/kv.ts';
export type { LossReason } from '../leases/lease-session.ts';
export type { Lease, Leases } from '../leases/leases.ts';
export type { Lock } from '../locks/lock-attempt.ts';
export type { Holder, LeaderOptions, LockOptions, SemaphoreOptions } from '../locks/locks.ts';
export type { Health, RegistrationEvent } from '../services/reconciler.ts';
export type { RegistrationState } from '../services/registration-session.ts';
export type {
  Diff,
  DiscoverOptions,
  Instance,
  InstanceFilter,
  RemovalReason,
  Stale,
} from '../services/service-view.ts';
export type { InstanceDescription } from '../services/services.ts';
export type { Auth } from '../transport/login.ts';
export type { CallOptions } from '../transport/rest-client.ts';
export type { ClusterView } from '../watch/cluster-view.ts';
export type { Cursor } from '../watch/cursor.ts';
export type {
  Change,
  ChangeBatch,
  Watch,
  WatchOptions,
  WatchSelector,
  WatchStatus,
} from '../watch/kv-watch.ts';
export type { InstanceTls } from './calls/instance-tls.ts';
export { type ConnectOptions, connect } from './connect.ts';
export type { ConfigChange, InvalidConfig, LiveConfig } from './live-config.ts';
export type { Client } from './lock-client.ts';
export type { Tls } from './process/environment.ts';
export type { NodeServer } from './registration/app-server.ts';
export type { DrainOptions, DrainReport } from './registration/graceful-shutdown.ts';
export type { Check, RegisterOptions, Registration, ShutdownOptions } from './registration/register.ts';
export type { Affinity, Fetch, Services, ServiceView } from './service-client.ts';

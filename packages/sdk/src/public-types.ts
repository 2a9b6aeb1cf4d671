/** The types that the entry points for Node and for browsers both export. */

export type { ConfigLayer } from '@muster/contract';
export type { AuthApi, ScopedToken, TokenOptions } from './auth.ts';
export type { ConfigChange, InvalidConfig, LiveConfig } from './config/live-config.ts';
export type { Duration } from './core/duration.ts';
export type { ClientErrorCode, MusterErrorCode, ProblemLike } from './core/errors.ts';
export type { ConnectionStatus, Logger, Off } from './core/events.ts';
export type { Codec, JsonFormat, RawValue, StandardSchema } from './kv/codec.ts';
export type { Entry, Key } from './kv/entry.ts';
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
} from './kv/kv.ts';
export type { Txn, TxnCompare, TxnOp, TxnOpResult, TxnOptions, TxnResult } from './kv/txn.ts';
export type { LossReason } from './leases/lease-session.ts';
export type { Lease, Leases } from './leases/leases.ts';
export type { Health, RegistrationEvent } from './services/reconciler.ts';
export type { RegistrationState } from './services/registration-session.ts';
export type {
  Diff,
  DiscoverOptions,
  Instance,
  InstanceFilter,
  RemovalReason,
  Stale,
} from './services/service-view.ts';
export type { InstanceDescription } from './services/services.ts';
export type { Auth } from './transport/login.ts';
export type { CallOptions } from './transport/rest-client.ts';
export type { TokenAuth, TokenFunction } from './transport/tokens.ts';
export type { ClusterView } from './watch/cluster-view.ts';
export type { Cursor } from './watch/cursor.ts';
export type {
  Change,
  ChangeBatch,
  Watch,
  WatchOptions,
  WatchSelector,
  WatchStatus,
} from './watch/kv-watch.ts';

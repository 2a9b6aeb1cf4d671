import type { EtcdAuthApi } from './auth-api.ts';
import type { EtcdCallOptions, ParameterlessCall, ResponseHeader, UnaryCall, WithHeader } from './call.ts';
import type {
  Alarm,
  AlarmType,
  DeleteRangeRequest,
  DeleteRangeResult,
  EtcdPutResult,
  EtcdTxnResult,
  Event,
  KeyValue,
  LeaseTxnRequest,
  LeaseTxnResult,
  MemberInfo,
  PutRequest,
  RangeRequest,
  RangeResult,
  TxnRequest,
} from './types.ts';

/**
 * The one interface between handlers and stores. A local member and a remote cluster implement it; the gateway and the
 * gRPC server serve it. Calls reject only with a `KvError` from `packages/contract/src/errors.ts`.
 */
export interface EtcdApi extends CoreApi, EtcdAuthApi, AdminApi {
  /**
   * Revokes a lease only if no key is attached to it, and fails with CONFLICT otherwise. A separate check followed by a
   * revoke could delete a key attached in between. This is Muster's extension: against etcd it is UNIMPLEMENTED.
   */
  leaseRevokeUnused: UnaryCall<{ readonly id: bigint }>;
  /**
   * Performs a lease transaction in one log entry. Only a member of this process has it, and no protocol serves it.
   * `performLeaseTxn` of `@muster/store-access` works on any store.
   */
  leaseTxn?: UnaryCall<LeaseTxnRequest, LeaseTxnResult>;
}

/** Data, leases, watches, and the status of the member and its cluster. */
export interface CoreApi {
  range: UnaryCall<RangeRequest, RangeResult>;
  put: UnaryCall<PutRequest, EtcdPutResult>;
  deleteRange: UnaryCall<DeleteRangeRequest, DeleteRangeResult>;
  txn: UnaryCall<TxnRequest, EtcdTxnResult>;
  /** `physical` waits until the removal is done and committed. */
  compact: UnaryCall<CompactRequest>;

  leaseGrant: UnaryCall<LeaseGrantRequest, LeaseGrantResult>;
  leaseRevoke: UnaryCall<{ readonly id: bigint }>;
  /** An unknown or expired lease answers `ttlSeconds: 0`, not an error. */
  leaseKeepAlive: UnaryCall<{ readonly id: bigint }, { readonly id: bigint; readonly ttlSeconds: number }>;
  /** An unknown lease answers `ttlSeconds: -1`, not an error. */
  leaseTimeToLive: UnaryCall<{ readonly id: bigint; readonly keys?: boolean }, LeaseTimeToLiveResult>;
  leaseLeases: ParameterlessCall<{ readonly leases: readonly bigint[] }>;

  /**
   * Starts one watch. The sink gets `created` first, in a later event-loop iteration, never from inside this call. Nothing
   * is queued for a full sink: the watch remembers its position and catches up from history after `resume`.
   */
  watch(request: WatchRequest, sink: WatchSink, options?: EtcdCallOptions): WatchHandle;

  memberList(
    request?: { readonly linearizable?: boolean },
    options?: EtcdCallOptions,
  ): Promise<WithHeader<{ readonly members: readonly MemberInfo[] }>>;
  /** Describes the responding member. Works on a learner and without a leader. */
  status: ParameterlessCall<StatusResult>;
  alarm: UnaryCall<AlarmRequest, { readonly alarms: readonly Alarm[] }>;
  hash: ParameterlessCall<{ readonly hash: number }>;
  /** `revision` 0 is the current one. */
  hashKv: UnaryCall<{ readonly revision: number }, HashKvResult>;
  /** Hands leadership to a voter; resolves when it leads. */
  moveLeader: UnaryCall<{ readonly targetId: bigint }>;
}

/** Membership changes and maintenance. With authentication on, all of these require the root role. */
export interface AdminApi {
  /** Adds a voter or learner. Its id is derived from its peer URLs, the cluster's token and the time. */
  memberAdd: UnaryCall<
    { readonly peerUrls: readonly string[]; readonly isLearner?: boolean },
    { readonly member: MemberInfo; readonly members: readonly MemberInfo[] }
  >;
  memberRemove: UnaryCall<{ readonly id: bigint }, MembersResult>;
  /** Replaces the peer URLs. */
  memberUpdate: UnaryCall<{ readonly id: bigint; readonly peerUrls: readonly string[] }, MembersResult>;
  /** A learner that has caught up becomes a voter. */
  memberPromote: UnaryCall<{ readonly id: bigint }, MembersResult>;
  /**
   * Passes a stand-alone gateway's question about callers to all members. An answer is empty if its member gave none. This is
   * Muster's extension, which the server adds. It needs the permission to read the gateways' keys, and not the root role.
   */
  askMembers: UnaryCall<
    { readonly question: Uint8Array },
    { readonly answers: readonly { readonly server: string; readonly answer: Uint8Array }[] }
  >;
  /** Returns the responding member's unused storage to the file system. */
  defragment: ParameterlessCall;
  /**
   * Streams a consistent backup of the responding member in etcd's file format, followed by its checksum. Errors are
   * thrown from `next()`. The iterator may be abandoned with `return()`.
   */
  snapshot(options?: EtcdCallOptions): AsyncIterable<SnapshotChunk>;
  downgrade: UnaryCall<
    { readonly action: 'validate' | 'enable' | 'cancel' | number; readonly version: string },
    { readonly version: string }
  >;
}

export type MembersResult = { readonly members: readonly MemberInfo[] };

/** The last chunk holds the 32-byte SHA-256 of all the others, and has `remainingBytes` 0. */
export type SnapshotChunk = {
  readonly blob: Uint8Array;
  /** Bytes of the file that follow this chunk, the checksum not counted. */
  readonly remainingBytes: number;
  /** The storage version, such as `3.6.0`. */
  readonly version: string;
};

export type CompactRequest = { readonly revision: number; readonly physical?: boolean };

/** `id` 0n lets the server choose; `ttlSeconds` below the minimum is raised to it. */
export type LeaseGrantRequest = { readonly id: bigint; readonly ttlSeconds: number };
export type LeaseGrantResult = { readonly id: bigint; readonly ttlSeconds: number };
export type LeaseTimeToLiveResult = {
  readonly id: bigint;
  /** Remaining whole seconds, floored; -1 for an unknown lease. */
  readonly ttlSeconds: number;
  readonly grantedTtlSeconds: number;
  readonly keys: readonly Uint8Array[];
};

export type WatchFilter = 'noput' | 'nodelete';

export type WatchRequest = {
  /** Empty is taken as `\0`. */
  readonly key: Uint8Array;
  readonly rangeEnd?: Uint8Array;
  /** 0 or absent: after the current revision. */
  readonly startRevision?: number;
  readonly filters?: readonly WatchFilter[];
  readonly prevKv?: boolean;
  /** Periodic `progress` messages while synced and idle. */
  readonly progressNotify?: boolean;
};

/**
 * Events for one watcher. `events` holds whole revisions only, ascending, at least one event. Watches over the same
 * range with the same options get the *same object*, so an encoder may keep its bytes in a `WeakMap` by batch.
 */
export type WatchBatch = {
  /** As in etcd: a live batch's own revision, or for a historical batch the store's revision at the time. */
  readonly headerRevision: number;
  /** The last revision that `events` hold. */
  readonly lastRevision: number;
  readonly events: readonly Event[];
};

export type WatchResponse =
  | { readonly type: 'created'; readonly header: ResponseHeader }
  | { readonly type: 'events'; readonly header: ResponseHeader; readonly batch: WatchBatch }
  /** Everything the watcher asked for up to `header.revision` has been delivered before this. */
  | { readonly type: 'progress'; readonly header: ResponseHeader }
  /**
   * The last message. `compactRevision` > 0 if the history was compacted; otherwise `reason` has etcd's text. A refused
   * watch gets only this message, which etcd sends with both `created` and `canceled` set.
   */
  | {
      readonly type: 'canceled';
      readonly header: ResponseHeader;
      readonly compactRevision: number;
      readonly reason: string;
      /** Explains `reason` to the clients of `/v1`. etcd's protocol has no field for it. */
      readonly detail?: string;
    };

/**
 * Receives a watch's responses synchronously and in order; it must not throw. Returning `false` accepts the response
 * but signals backpressure: nothing more comes until `handle.resume()`. Returning `'later'` declines the events, which
 * are delivered again after `resume()`.
 */
export type WatchSink = (response: WatchResponse) => boolean | 'later';

export interface WatchHandle {
  /** Nothing is delivered afterwards, not even `canceled`. Idempotent. */
  cancel(): void;
  /** The sink has room again. */
  resume(): void;
  /** The first revision not yet delivered: where a resume would start. */
  readonly nextRevision: number;
  /** Requests a `progress` response, which is sent asynchronously once the watch has caught up. */
  requestProgress(): void;
}

export type StatusResult = {
  readonly version: string;
  /** Bytes; never 0. */
  readonly dbSize: number;
  readonly dbSizeInUse: number;
  /** 0n when there is none. */
  readonly leader: bigint;
  readonly raftIndex: number;
  readonly raftTerm: number;
  readonly raftAppliedIndex: number;
  readonly errors: readonly string[];
  readonly isLearner: boolean;
  readonly dbSizeQuota: number;
  /** The storage version, such as `3.6.0`, if the server reports it. */
  readonly storageVersion?: string;
  readonly downgrade?: { readonly enabled: boolean; readonly targetVersion: string };
};

export type AlarmRequest = {
  readonly action: 'get' | 'activate' | 'deactivate';
  /** Ignored by `get`. The other actions match it exactly: 0n is not a wildcard. */
  readonly memberId: bigint;
  readonly alarm: AlarmType;
};

export type HashKvResult = {
  readonly hash: number;
  /** -1 when never compacted. */
  readonly compactRevision: number;
  readonly hashRevision: number;
};

/**
 * etcd's lock and election services. On a local member they are recipes over `EtcdApi`; on a remote cluster its own
 * services are called. Keys are ordinary keys: `name/<lease in hex>`, the queue is ordered by create revision.
 */
export interface ConcurrencyApi {
  /** Resolves when the lock is held. `lease` 0n means a new, unrenewed 60 s lease. Aborting removes the key. */
  lock: UnaryCall<{ readonly name: Uint8Array; readonly lease: bigint }, { readonly key: Uint8Array }>;
  unlock: UnaryCall<{ readonly key: Uint8Array }>;
  campaign: UnaryCall<
    { readonly name: Uint8Array; readonly lease: bigint; readonly value: Uint8Array },
    { readonly leader: LeaderKey }
  >;
  proclaim: UnaryCall<{ readonly leader: LeaderKey | undefined; readonly value: Uint8Array }>;
  leader: UnaryCall<{ readonly name: Uint8Array }, { readonly kv: KeyValue }>;
  /** Yields the leader, once there is one, then each change of leader or value, until the signal aborts. */
  observe(
    request: { readonly name: Uint8Array },
    options?: EtcdCallOptions,
  ): AsyncIterable<WithHeader<{ readonly kv: KeyValue }>>;
  resign: UnaryCall<{ readonly leader: LeaderKey | undefined }>;
}

export type LeaderKey = {
  readonly name: Uint8Array;
  readonly key: Uint8Array;
  /** Create revision of the key. */
  readonly rev: number;
  readonly lease: bigint;
};

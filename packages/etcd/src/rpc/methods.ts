/**
 * The one table of etcd's methods. The gRPC routes, the JSON routes, the method labels of the metrics and the remote
 * client all derive from it. CONTRIBUTING.md shows how to add a row.
 */

import type { DescMethod } from '@bufbuild/protobuf';
import type {
  ConcurrencyApi,
  EtcdApi,
  EtcdCallOptions,
  RangeRequest,
  RequestOp,
  TxnRequest,
} from '@muster/kv';
import { Election } from '../gen/election_pb.js';
import { Health } from '../gen/health_pb.js';
import { Lock } from '../gen/lock_pb.js';
import { Auth as MusterAuth, Registry } from '../gen/muster_pb.js';
import { Auth, Cluster, KV, Lease, Maintenance, Watch } from '../gen/rpc_pb.js';
import { txnRequestBytes } from '../messages/sizes.ts';
import type { RangePart } from '../protobuf/kv-responses.ts';
import type { WatchMessage, WatchStreamRequest } from '../protobuf/watch.ts';
import {
  emptyResponse,
  HAND_WRITTEN,
  leaseLeasesResponse,
  leaseTimeToLiveResponse,
  snapshotResponse,
  userAddRequest,
} from './codecs.ts';
import { derivedCodec, type RequestCodec, type ResponseCodec } from './derived-codec.ts';

/** A method as metrics and logs name it. */
export type GrpcMethod = {
  readonly type: 'unary' | 'server_stream' | 'bidi_stream';
  /** The service's name with its package, such as `etcdserverpb.KV`. */
  readonly service: string;
  readonly method: string;
};

export type Method<Request = unknown, Response = unknown> = GrpcMethod & {
  /** The gRPC path, `/service/method`. */
  readonly path: string;
  /** The paths below `/v3/`; empty if the method exists over gRPC only. */
  readonly jsonPaths: readonly string[];
  readonly request: RequestCodec<Request>;
  readonly response: ResponseCodec<Response>;
  /** What implements the method: `EtcdApi`, `ConcurrencyApi`, or the gRPC server itself. */
  readonly servedBy: 'api' | 'concurrency' | 'transport';
  /** False if the request has no fields. The API's function then takes only the call options. */
  readonly takesRequest: boolean;
  /**
   * `brief` calls are frequent and end by themselves, so they are spared the cost of an abort signal. `blocking` calls
   * wait for other clients without a limit.
   */
  readonly duration: 'brief' | 'normal' | 'blocking';
  /** Whether a client may send the request again when it does not know if the first attempt was carried out. */
  repeatable(request: Request): boolean;
  /** Whether the request changes nothing, so that it may be canceled at any time. */
  onlyReads(request: Request): boolean;
  /** The memory of a decoded request besides its bytes. It is given where that can be far more than those. */
  decodedBytes?(request: Request): number;
};

/** What the gRPC server needs to know of a streaming method, whose session encodes the messages itself. */
export type StreamMethod = GrpcMethod & Pick<Method, 'path' | 'duration'>;

/** What a row may override. By default both codecs are derived from the proto files, and only reads are repeatable. */
type Traits<Request, Response> = Partial<
  Pick<Method<Request>, 'duration' | 'repeatable' | 'onlyReads' | 'decodedBytes'>
> & {
  readonly request?: Partial<RequestCodec<Request>>;
  readonly response?: Partial<ResponseCodec<Response>>;
};

const SERVED_BY: Readonly<Record<string, Method['servedBy']>> = {
  [Lock.typeName]: 'concurrency',
  [Election.typeName]: 'concurrency',
  [Health.typeName]: 'transport',
};

function method<Request, Response, Rpc extends DescMethod>(
  rpc: Rpc,
  jsonPaths: readonly string[],
  traits: NoInfer<Traits<Request, Response>> = {},
): Method<Request, Response> & { readonly rpc: Rpc } {
  const { name, methodKind, input, output } = rpc;
  const service = rpc.parent.typeName;
  const streamType = methodKind === 'server_streaming' ? 'server_stream' : 'bidi_stream';
  return {
    rpc,
    type: methodKind === 'unary' ? 'unary' : streamType,
    service,
    method: name,
    path: `/${service}/${name}`,
    jsonPaths,
    request: { ...derivedCodec<Request>(input), ...traits.request },
    response: { ...derivedCodec<Response>(output), ...traits.response },
    servedBy: SERVED_BY[service] ?? 'api',
    takesRequest: input.fields.length > 0,
    duration: traits.duration ?? 'normal',
    repeatable: traits.repeatable ?? traits.onlyReads ?? (() => false),
    onlyReads: traits.onlyReads ?? (() => false),
    ...(traits.decodedBytes && { decodedBytes: traits.decodedBytes }),
  };
}

const repeatable = (): boolean => true;
const onlyReads = (): boolean => true;

function txnOnlyReads(txn: TxnRequest): boolean {
  const reads = (op: RequestOp) => op.type === 'range' || (op.type === 'txn' && txnOnlyReads(op.txn));
  return txn.success.every(reads) && txn.failure.every(reads);
}

/** Muster's own call has its own service: etcd refuses an unknown method, but would ignore an unknown field. */
const revokeUnused = {
  ...Lease.method.leaseRevoke,
  name: 'RevokeUnused',
  parent: { ...Lease, typeName: 'muster.Lease' },
};

type Calls = Omit<EtcdApi, 'watch' | 'leaseTxn'> & ConcurrencyApi;
type RequestOf<Args extends unknown[]> =
  Required<Args> extends [infer Request, EtcdCallOptions | undefined] ? Request : unknown;
type ResponseOf<Result> = Result extends AsyncIterable<infer Item> ? Item : Awaited<Result>;
type HealthMethod = Method<{ readonly service: string }, { readonly status: string }>;

/** A row has the name of the API's function. A function without a row does not compile. */
type Table = {
  readonly [Name in keyof Calls]: Method<
    RequestOf<Parameters<Calls[Name]>>,
    ResponseOf<ReturnType<Calls[Name]>>
  >;
} & {
  readonly rangeStream: Method<RangeRequest, RangePart>;
  readonly watch: Method<WatchStreamRequest, WatchMessage>;
  readonly healthCheck: HealthMethod;
  readonly healthWatch: HealthMethod;
};

export const METHODS = {
  range: method(KV.method.range, ['kv/range'], { ...HAND_WRITTEN.range, duration: 'brief', onlyReads }),
  rangeStream: method(KV.method.rangeStream, [], { ...HAND_WRITTEN.rangeStream, onlyReads }),
  put: method(KV.method.put, ['kv/put'], { ...HAND_WRITTEN.put, duration: 'brief' }),
  deleteRange: method(KV.method.deleteRange, ['kv/deleterange'], {
    ...HAND_WRITTEN.deleteRange,
    duration: 'brief',
  }),
  txn: method(KV.method.txn, ['kv/txn'], {
    ...HAND_WRITTEN.txn,
    duration: 'brief',
    onlyReads: txnOnlyReads,
    decodedBytes: txnRequestBytes,
  }),
  compact: method(KV.method.compact, ['kv/compaction']),

  watch: method(Watch.method.watch, ['watch'], HAND_WRITTEN.watch),

  // A repeated grant would find an id that the client chose in use.
  leaseGrant: method(Lease.method.leaseGrant, ['lease/grant'], { repeatable: ({ id }) => id === 0n }),
  leaseRevoke: method(Lease.method.leaseRevoke, ['lease/revoke', 'kv/lease/revoke'], { repeatable }),
  leaseKeepAlive: method(Lease.method.leaseKeepAlive, ['lease/keepalive'], { repeatable }),
  leaseTimeToLive: method(Lease.method.leaseTimeToLive, ['lease/timetolive', 'kv/lease/timetolive'], {
    response: leaseTimeToLiveResponse,
    onlyReads,
  }),
  leaseLeases: method(Lease.method.leaseLeases, ['lease/leases', 'kv/lease/leases'], {
    response: leaseLeasesResponse,
    onlyReads,
  }),
  leaseRevokeUnused: method(revokeUnused, [], { repeatable }),

  memberAdd: method(Cluster.method.memberAdd, ['cluster/member/add']),
  memberRemove: method(Cluster.method.memberRemove, ['cluster/member/remove']),
  memberUpdate: method(Cluster.method.memberUpdate, ['cluster/member/update']),
  memberList: method(Cluster.method.memberList, ['cluster/member/list'], { onlyReads }),
  memberPromote: method(Cluster.method.memberPromote, ['cluster/member/promote']),
  askMembers: method(Registry.method.askMembers, [], { onlyReads }),

  alarm: method(Maintenance.method.alarm, ['maintenance/alarm'], {
    onlyReads: ({ action }) => action === 'get',
  }),
  status: method(Maintenance.method.status, ['maintenance/status'], { onlyReads }),
  defragment: method(Maintenance.method.defragment, ['maintenance/defragment'], { response: emptyResponse }),
  hash: method(Maintenance.method.hash, ['maintenance/hash'], { onlyReads }),
  hashKv: method(Maintenance.method.hashKV, ['maintenance/hashkv'], { onlyReads }),
  snapshot: method(Maintenance.method.snapshot, ['maintenance/snapshot'], {
    response: snapshotResponse,
    onlyReads,
  }),
  moveLeader: method(Maintenance.method.moveLeader, ['maintenance/transfer-leadership'], {
    response: emptyResponse,
  }),
  downgrade: method(Maintenance.method.downgrade, ['maintenance/downgrade'], {
    onlyReads: ({ action }) => action === 'validate' || action === 0,
  }),

  authEnable: method(Auth.method.authEnable, ['auth/enable']),
  authDisable: method(Auth.method.authDisable, ['auth/disable']),
  authStatus: method(Auth.method.authStatus, ['auth/status'], { onlyReads }),
  authenticate: method(Auth.method.authenticate, ['auth/authenticate'], { repeatable }),
  logout: method(MusterAuth.method.logout, [], { repeatable }),
  createToken: method(MusterAuth.method.createToken, [], { onlyReads }),
  userAdd: method(Auth.method.userAdd, ['auth/user/add'], { request: userAddRequest }),
  userGet: method(Auth.method.userGet, ['auth/user/get'], { onlyReads }),
  userList: method(Auth.method.userList, ['auth/user/list'], { onlyReads }),
  userDelete: method(Auth.method.userDelete, ['auth/user/delete']),
  userChangePassword: method(Auth.method.userChangePassword, ['auth/user/changepw']),
  userGrantRole: method(Auth.method.userGrantRole, ['auth/user/grant']),
  userRevokeRole: method(Auth.method.userRevokeRole, ['auth/user/revoke']),
  roleAdd: method(Auth.method.roleAdd, ['auth/role/add']),
  roleGet: method(Auth.method.roleGet, ['auth/role/get'], { onlyReads }),
  roleList: method(Auth.method.roleList, ['auth/role/list'], { onlyReads }),
  roleDelete: method(Auth.method.roleDelete, ['auth/role/delete']),
  roleGrantPermission: method(Auth.method.roleGrantPermission, ['auth/role/grant']),
  roleRevokePermission: method(Auth.method.roleRevokePermission, ['auth/role/revoke']),

  lock: method(Lock.method.lock, ['lock/lock'], { duration: 'blocking' }),
  unlock: method(Lock.method.unlock, ['lock/unlock']),

  campaign: method(Election.method.campaign, ['election/campaign'], { duration: 'blocking' }),
  proclaim: method(Election.method.proclaim, ['election/proclaim']),
  leader: method(Election.method.leader, ['election/leader'], { onlyReads }),
  observe: method(Election.method.observe, ['election/observe'], { onlyReads }),
  resign: method(Election.method.resign, ['election/resign']),

  healthCheck: method(Health.method.check, []),
  healthWatch: method(Health.method.watch, []),
} satisfies Table;

export type MethodName = keyof Table;

/** The table as a list, for code that treats all methods alike. */
export const METHOD_ROWS = Object.entries<Method>(METHODS) as readonly [MethodName, Method][];

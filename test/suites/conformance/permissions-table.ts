/**
 * Who may do what once users count: each call of etcd's protocol by somebody without a token, with a bad one, as a user
 * without any permission, and as root. What is not said is `USUAL`. What etcd 3.7.5 answers is what Muster answers, unless
 * `muster` says otherwise, with the reason.
 */
import type { DescMethod, DescService } from '@bufbuild/protobuf';
import { Election } from '../../../packages/etcd/src/gen/election_pb.js';
import { Lock } from '../../../packages/etcd/src/gen/lock_pb.js';
import { Auth, Cluster, KV, Lease, Maintenance, Watch } from '../../../packages/etcd/src/gen/rpc_pb.js';

export const CALLERS = ['nobody', 'badToken', 'powerless', 'root'] as const;
type Answers = Readonly<Record<(typeof CALLERS)[number], string>>;

export type PermissionsRow = {
  readonly method: DescMethod;
  /** Under `/v3/`; there is none for calls that are gRPC's alone. */
  readonly path: string | undefined;
  readonly request: Readonly<Record<string, unknown>>;
  /** A gRPC code with its text, or `ok`. */
  readonly etcd: Answers;
  readonly muster: Answers;
  /** Of Muster over gRPC, where that differs from JSON. */
  readonly musterGrpc: Answers;
};

const EMPTY = 'INVALID_ARGUMENT etcdserver: user name is empty';
const DENIED = 'PERMISSION_DENIED etcdserver: permission denied';
const ANYBODY = 'ok';
const USUAL: Answers = {
  nobody: EMPTY,
  badToken: 'UNAUTHENTICATED etcdserver: invalid auth token',
  powerless: DENIED,
  root: 'ok',
};
const ANY_USER: Partial<Answers> = { powerless: 'ok' };

type Deviation = { readonly why: string; readonly json?: Partial<Answers>; readonly grpc?: Partial<Answers> };

function row(
  service: DescService,
  name: string,
  path: string | undefined,
  request: PermissionsRow['request'] = {},
  said: Partial<Answers> = {},
  deviation?: Deviation,
): PermissionsRow {
  const method = service.methods.find((each) => each.name === name);
  if (method === undefined) throw new TypeError(`${service.typeName} has no ${name}`);
  const etcd = { ...USUAL, ...said };
  const muster = { ...etcd, ...deviation?.json };
  return { method, path, request, etcd, muster, musterGrpc: { ...muster, ...deviation?.grpc } };
}

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const key = bytes('k');

const keyValue = [
  row(KV, 'Range', 'kv/range', { key }),
  row(KV, 'RangeStream', undefined, { key }),
  row(KV, 'Put', 'kv/put', { key, ignoreLease: true }),
  row(KV, 'DeleteRange', 'kv/deleterange', { key: bytes('other') }),
  row(KV, 'Txn', 'kv/txn', { success: [{ request: { case: 'requestRange', value: { key } } }] }),
  row(KV, 'Txn', 'kv/txn', { failure: [{ request: { case: 'requestPut', value: { key } } }] }),
  row(
    KV,
    'Txn',
    'kv/txn',
    {},
    { nobody: ANYBODY, powerless: 'ok' },
    {
      why: 'its answer tells the revision: nothing is said to whoever has no login',
      json: { nobody: EMPTY },
    },
  ),
  row(KV, 'Compact', 'kv/compaction', { revision: 1n }),
  row(
    Watch,
    'Watch',
    'watch',
    { requestUnion: { case: 'createRequest', value: { key } } },
    {
      nobody: 'canceled: rpc error: code = InvalidArgument desc = etcdserver: user name is empty',
      badToken: 'canceled: rpc error: code = Unauthenticated desc = etcdserver: invalid auth token',
      powerless: 'canceled: rpc error: code = PermissionDenied desc = etcdserver: permission denied',
    },
  ),
];

/** 7 holds a key, 8 none, 9 is not there. */
const NO_LEASE = 'NOT_FOUND etcdserver: requested lease not found';
const leases = [
  row(Lease, 'LeaseGrant', 'lease/grant', { TTL: 600n }, ANY_USER),
  row(Lease, 'LeaseKeepAlive', 'lease/keepalive', { ID: 7n }),
  row(Lease, 'LeaseKeepAlive', 'lease/keepalive', { ID: 8n }, ANY_USER),
  row(Lease, 'LeaseKeepAlive', 'lease/keepalive', { ID: 9n }, ANY_USER),
  row(Lease, 'LeaseTimeToLive', 'lease/timetolive', { ID: 7n }, ANY_USER),
  row(Lease, 'LeaseTimeToLive', 'lease/timetolive', { ID: 7n, keys: true }),
  row(Lease, 'LeaseLeases', 'lease/leases'),
  row(Lease, 'LeaseRevoke', 'lease/revoke', { ID: 7n }),
  row(Lease, 'LeaseRevoke', 'lease/revoke', { ID: 9n }, { powerless: NO_LEASE, root: NO_LEASE }),
];

const NO_MEMBER = { root: 'NOT_FOUND etcdserver: member not found' };
const NO_DOWNGRADE = 'FAILED_PRECONDITION etcdserver: no inflight downgrade job';
const peerURLs = ['http://127.0.0.1:9'];
const cluster = [
  row(Cluster, 'MemberList', 'cluster/member/list', {}, ANY_USER),
  row(Cluster, 'MemberList', 'cluster/member/list', { linearizable: true }, ANY_USER),
  row(Cluster, 'MemberAdd', 'cluster/member/add', { peerURLs, isLearner: true }),
  row(Cluster, 'MemberUpdate', 'cluster/member/update', { ID: 1n, peerURLs }, NO_MEMBER),
  row(Cluster, 'MemberPromote', 'cluster/member/promote', { ID: 1n }, NO_MEMBER),
  row(Cluster, 'MemberRemove', 'cluster/member/remove', { ID: 1n }, NO_MEMBER),
  row(Maintenance, 'Alarm', 'maintenance/alarm', {}, ANY_USER),
  row(Maintenance, 'Alarm', 'maintenance/alarm', { action: 1, alarm: 1, memberID: 5n }),
  row(Maintenance, 'Alarm', 'maintenance/alarm', { action: 2, alarm: 1, memberID: 5n }),
  row(Maintenance, 'Status', 'maintenance/status', {}, ANY_USER),
  row(Maintenance, 'Defragment', 'maintenance/defragment'),
  row(Maintenance, 'Hash', 'maintenance/hash'),
  row(Maintenance, 'HashKV', 'maintenance/hashkv'),
  row(Maintenance, 'Snapshot', 'maintenance/snapshot'),
  row(
    Maintenance,
    'MoveLeader',
    'maintenance/transfer-leadership',
    { targetID: 1n },
    { root: 'FAILED_PRECONDITION etcdserver: bad leader transferee' },
  ),
  row(
    Maintenance,
    'Downgrade',
    'maintenance/downgrade',
    { action: 2 },
    {},
    { why: 'there is none to cancel: docs/internals/decisions/0009', json: { root: NO_DOWNGRADE } },
  ),
];

const WRONG = 'INVALID_ARGUMENT etcdserver: authentication failed, invalid user ID or password';
const EVERYBODY: Answers = { nobody: ANYBODY, badToken: 'ok', powerless: 'ok', root: 'ok' };
const users = [
  row(Auth, 'AuthStatus', 'auth/status', {}, { nobody: ANYBODY, powerless: 'ok' }),
  row(Auth, 'Authenticate', 'auth/authenticate', { name: 'root', password: 'r' }, EVERYBODY),
  row(
    Auth,
    'Authenticate',
    'auth/authenticate',
    { name: 'root', password: 'x' },
    { nobody: WRONG, badToken: WRONG, powerless: WRONG, root: WRONG },
  ),
  row(Auth, 'UserAdd', 'auth/user/add', { name: 'u', password: 'u' }),
  row(Auth, 'UserGet', 'auth/user/get', { name: 'powerless' }, ANY_USER),
  row(Auth, 'UserGet', 'auth/user/get', { name: 'u' }),
  row(Auth, 'UserList', 'auth/user/list'),
  row(Auth, 'UserChangePassword', 'auth/user/changepw', { name: 'u', password: 'v' }),
  row(Auth, 'RoleAdd', 'auth/role/add', { name: 'r' }),
  row(Auth, 'UserGrantRole', 'auth/user/grant', { user: 'u', role: 'r' }),
  row(Auth, 'RoleGet', 'auth/role/get', { role: 'r' }),
  row(Auth, 'RoleList', 'auth/role/list'),
  row(Auth, 'RoleGrantPermission', 'auth/role/grant', { name: 'r', perm: { permType: 0, key } }),
  row(Auth, 'RoleRevokePermission', 'auth/role/revoke', { role: 'r', key }),
  row(Auth, 'UserRevokeRole', 'auth/user/revoke', { name: 'u', role: 'r' }),
  row(Auth, 'RoleDelete', 'auth/role/delete', { role: 'r' }),
  row(Auth, 'UserDelete', 'auth/user/delete', { name: 'u' }),
  row(Auth, 'AuthEnable', 'auth/enable'),
];

/** Every refusal of these is Unknown. */
const RECIPE: Partial<Answers> = {
  nobody: 'UNKNOWN etcdserver: user name is empty',
  badToken: 'UNKNOWN etcdserver: invalid auth token',
  powerless: 'UNKNOWN etcdserver: permission denied',
};
const leader = { name: bytes('e'), key: bytes('e/8'), rev: 1n, lease: 8n };
const recipes = [
  row(Lock, 'Lock', 'lock/lock', { name: bytes('l'), lease: 8n }, RECIPE),
  row(Lock, 'Lock', 'lock/lock', { name: bytes('m') }, RECIPE),
  row(Lock, 'Unlock', 'lock/unlock', { key: bytes('l/8') }, RECIPE),
  row(Election, 'Campaign', 'election/campaign', { name: bytes('e'), lease: 8n, value: key }, RECIPE),
  row(Election, 'Leader', 'election/leader', { name: bytes('e') }, RECIPE),
  row(
    Election,
    'Observe',
    'election/observe',
    { name: bytes('e') },
    { nobody: 'OK', badToken: 'OK', powerless: 'OK' },
    { why: 'etcd ends the stream without a word', json: RECIPE },
  ),
  row(
    Election,
    'Proclaim',
    'election/proclaim',
    { leader, value: key },
    { ...RECIPE, root: 'UNKNOWN election: not leader' },
  ),
  row(Election, 'Resign', 'election/resign', { leader }, RECIPE),
];

/** In this order: later rows need what root did in earlier ones. The last one ends it all. */
export const PERMISSIONS: readonly PermissionsRow[] = [
  ...keyValue,
  ...leases,
  ...recipes,
  ...cluster,
  ...users,
  row(Auth, 'AuthDisable', 'auth/disable'),
];

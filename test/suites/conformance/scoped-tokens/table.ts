/**
 * Every endpoint of every protocol, with what a scoped token may do there. The token covers the service `orders`, the
 * configuration `page` and the prefix `flags/`. Its issuer has the role root, so every refusal is owed to the scope.
 */
import { utf8 } from '@muster/base';
import type { OpenApiOperations } from '@muster/contract';
import type { METHODS } from '@muster/etcd';

/**
 * `within` must be served and `outside` denied, and so must `write`, which stands for all that is more than a read of the
 * scope. An expired or revoked token must be invalid for all three. `open` ignores the token.
 */
export type Row<Request> = {
  readonly [Kind in 'within' | 'outside' | 'write' | 'open']?: readonly Request[];
};

export type EtcdRequest = Readonly<Record<string, unknown>>;

export const SCOPE = { services: ['orders'], prefixes: ['flags/'] };
/** The rows expect this scope. */
export const WHOLE_SCOPE = { ...SCOPE, configs: ['page'] };
/** All data outside the scope has this in it, and no response may. */
export const SECRET = 'classified';

const key = utf8('flags/a');
const all = { key: utf8('flags/'), rangeEnd: utf8('flags0') };
const page = { key: utf8('config/page') };
const NOT_COVERED = [
  { key: utf8('config/page-x') },
  { ...page, rangeEnd: utf8('config/pagf') },
  { key: utf8('flags') },
  { key: utf8('flags0') },
  { key: utf8('flags/'), rangeEnd: utf8('flags1') },
  { key: utf8('flags/'), rangeEnd: new Uint8Array(1) },
  { key: new Uint8Array(1), rangeEnd: new Uint8Array(1) },
  { key: utf8('/muster/default/services/orders'), rangeEnd: utf8('/muster/default/services/ordert') },
];
const op = (name: string, value: object) => ({ request: { case: name, value } });
const nested = (one: object) => op('requestTxn', { failure: [one] });
const create = (value: object) => ({ requestUnion: { case: 'createRequest', value } });
const write = (...requests: EtcdRequest[]) => ({ write: requests.length > 0 ? requests : [{}] });
const ranges = {
  within: [{ key }, all, { ...all, revision: 1n }, page],
  outside: NOT_COVERED,
  write: [{ ...page, revision: 2n }, { key: utf8('config/page@1') }],
};
const election = { within: [{ name: utf8('flags/e') }], outside: [{ name: utf8('e') }] };
const leader = { name: utf8('flags/e'), key: utf8('flags/e/7'), rev: 1n, lease: 7n };
const peerURLs = ['http://127.0.0.1:9'];

/** Lease 7 holds keys of the scope, and lease 8 none. */
export const ETCD_ROWS: Readonly<Record<keyof typeof METHODS, Row<EtcdRequest>>> = {
  range: ranges,
  rangeStream: ranges,
  put: write({ key }),
  deleteRange: write({ key }),
  txn: {
    within: [
      { compare: [all], success: [op('requestRange', all)], failure: [nested(op('requestRange', { key }))] },
    ],
    outside: NOT_COVERED.flatMap((span) => [
      { compare: [span] },
      { failure: [nested(op('requestRange', span))] },
    ]),
    write: [
      { success: [op('requestPut', { key })] },
      { failure: [nested(op('requestDeleteRange', { key }))] },
    ],
  },
  compact: write({ revision: 1n }),
  watch: {
    within: [{ key }, all, page].map(create),
    outside: NOT_COVERED.map(create),
    write: [create({ ...page, startRevision: 2n })],
  },
  leaseGrant: write({ TTL: 60n }),
  leaseRevoke: write({ ID: 7n }, { ID: 8n }),
  leaseKeepAlive: write({ ID: 7n }, { ID: 8n }),
  leaseTimeToLive: write({ ID: 7n }, { ID: 7n, keys: true }),
  leaseLeases: write(),
  leaseRevokeUnused: write({ ID: 8n }),
  memberAdd: write({ peerURLs, isLearner: true }),
  memberRemove: write({ ID: 1n }),
  memberUpdate: write({ ID: 1n, peerURLs }),
  memberList: write(),
  memberPromote: write({ ID: 1n }),
  alarm: write({}, { action: 1, alarm: 1, memberID: 5n }),
  status: { within: [{}] },
  defragment: write(),
  hash: write(),
  hashKv: write(),
  snapshot: write(),
  moveLeader: write({ targetID: 1n }),
  downgrade: write({ action: 2 }),
  askMembers: write(),
  authEnable: write(),
  authDisable: write(),
  authStatus: { within: [{}] },
  authenticate: { open: [{ name: 'root', password: 'pw' }] },
  logout: write(),
  createToken: write({ prefixes: ['flags/'], TTL: 60n }),
  userAdd: write({ name: 'u', password: 'u' }),
  userGet: write({ name: 'issuer' }),
  userList: write(),
  userDelete: write({ name: 'issuer' }),
  userChangePassword: write({ name: 'issuer', password: 'v' }),
  userGrantRole: write({ user: 'issuer', role: 'root' }),
  userRevokeRole: write({ name: 'issuer', role: 'root' }),
  roleAdd: write({ name: 'r' }),
  roleGet: write({ role: 'root' }),
  roleList: write(),
  roleDelete: write({ role: 'r' }),
  roleGrantPermission: write({ name: 'r', perm: { key } }),
  roleRevokePermission: write({ role: 'r', key }),
  lock: write({ name: utf8('flags/l'), lease: 8n }, { name: utf8('flags/l') }),
  unlock: write({ key }),
  campaign: write({ name: utf8('flags/c'), lease: 8n }),
  proclaim: write({ leader }),
  leader: election,
  observe: election,
  resign: write({ leader }),
  healthCheck: { open: [{}] },
  healthWatch: { open: [{}] },
};

/** The method and the path, and then the body if there is one. */
export type HttpRequest = string | readonly [request: string, body: object];

const OWN = '/v1/services/orders/instances/a';
const PAGE = '/v1/configs/page';
const instance = { address: '10.0.0.1', port: 80 };

/** `%` stands for a service. Another namespace and a longer name are both outside. */
function ofService(...paths: string[]): Row<HttpRequest> {
  const named = (name: string) => paths.map((path) => `GET ${path.replace('%', name)}`);
  const within = named('orders');
  const elsewhere = within.map((request) => `${request}${request.includes('?') ? '&' : '?'}ns=staging`);
  return { within, outside: [...named('orders-x'), ...elsewhere] };
}

function andOutside({ within = [], outside = [] }: Row<HttpRequest>, ...paths: string[]): Row<HttpRequest> {
  return { within, outside: [...outside, ...paths.map((path) => `GET ${path}`)] };
}

const keys = (...paths: string[]): Row<HttpRequest> => ({
  within: paths.map((path) => `GET ${path.replace('%', 'flags/')}`),
  outside: paths.map((path) => `GET ${path.replace('%', 'flags')}`),
});
const put = { put: { key: 'flags/a', value: '1' } };

export const V1_ROWS: Readonly<Record<keyof OpenApiOperations, Row<HttpRequest>>> = {
  // A long poll from the first revision returns at once. `EPOCH` stands for the store's.
  listKeys: keys(
    '/v1/kv?prefix=%',
    '/v1/kv?prefix=%&countOnly=true',
    '/v1/kv?prefix=%&wait=5s&since=EPOCH.1',
  ),
  getKey: keys('/v1/kv/%a', '/v1/kv/%a?wait=5s&since=EPOCH.1'),
  getEntry: keys('/v1/entry?key=%a'),
  putKey: {
    write: [
      ['PUT /v1/kv/flags/a', {}],
      ['PUT /v1/kv/flags/a?ttl=60s', {}],
    ],
  },
  putKeyByQuery: { write: [['PUT /v1/kv?key=flags/a', {}]] },
  putKeyByPost: { write: [['POST /v1/put?key=flags/a', {}]] },
  putEntry: { write: [['PUT /v1/entry?key=flags/a', { value: '1' }]] },
  deleteKey: { write: ['DELETE /v1/kv/flags/a'] },
  deleteKeys: { write: ['DELETE /v1/kv?prefix=flags/'] },
  deleteKeyByPost: { write: ['POST /v1/delete?key=flags/a'] },
  txn: {
    within: [['POST /v1/txn', { then: [{ get: { key: 'flags/a' } }] }]],
    outside: [['POST /v1/txn', { else: [{ get: { key: 'flagsa' } }] }]],
    write: [['POST /v1/txn', { else: [put] }]],
  },
  batch: { write: [['POST /v1/batch', { ops: [put] }]] },
  listLeases: { write: ['GET /v1/leases'] },
  grantLease: { write: [['POST /v1/leases', { ttl: '60s' }]] },
  getLease: { write: ['GET /v1/leases/7', 'GET /v1/leases/7?keys=true'] },
  revokeLease: { write: ['DELETE /v1/leases/8'] },
  keepAliveLease: { write: ['POST /v1/leases/7/keepalive', 'POST /v1/leases/8/keepalive'] },
  keepAliveLeases: { write: [['POST /v1/leases/keepalive', { ids: ['8'] }]] },
  listServices: { outside: ['GET /v1/services'] },
  listInstances: ofService('/v1/services/%/instances', '/v1/services/%/instances?wait=5s&since=EPOCH.1'),
  getInstance: ofService('/v1/services/%/instances/a'),
  pickInstance: ofService('/v1/services/%/pick'),
  findInstances: { outside: ['GET /v1/instances?url=http://10.0.0.1'] },
  listOverrides: andOutside(ofService('/v1/overrides?service=%'), '/v1/overrides'),
  listPrometheusTargets: andOutside(ofService('/v1/sd/prometheus?service=%'), '/v1/sd/prometheus'),
  putInstance: {
    write: [
      [`PUT ${OWN}`, instance],
      [`PUT ${OWN}2`, { ...instance, leaseId: '8' }],
    ],
  },
  putInstanceByPost: { write: [[`POST ${OWN}`, instance]] },
  patchInstance: { write: [[`PATCH ${OWN}`, { weight: 2 }]] },
  deleteInstance: { write: [`DELETE ${OWN}`] },
  deleteOverride: { write: [`DELETE ${OWN}/override`] },
  heartbeatInstance: { write: [`POST ${OWN}/heartbeat`] },
  listObservers: { write: ['GET /v1/services/orders/observers'] },
  listCalls: { write: ['GET /v1/calls', 'GET /v1/calls?service=orders'] },
  getRules: ofService('/v1/services/%/rules'),
  putRules: { write: [['PUT /v1/services/orders/rules', { routes: [{ to: [{}] }] }]] },
  getRollout: { write: ['GET /v1/services/orders/rollout'] },
  startRollout: { write: [['POST /v1/services/orders/rollout', { version: '2' }]] },
  patchRollout: { write: [['PATCH /v1/services/orders/rollout', { state: 'promoted' }]] },
  getSyncStatus: { write: ['GET /v1/sync'] },
  listLanes: { write: ['GET /v1/lanes'] },
  putLanes: { write: [['PUT /v1/lanes', { allowed: true }]] },
  getTraffic: { write: ['GET /v1/services/orders/traffic'] },
  listTraffic: { write: ['GET /v1/traffic'] },
  listEvents: { write: ['GET /v1/events', 'GET /v1/events?service=orders'] },
  listConfigs: { write: ['GET /v1/configs'] },
  applyConfigs: { write: [['POST /v1/configs', { files: [{ name: 'page', format: 'json', text: '{}' }] }]] },
  getConfig: {
    within: ['', '?wait=5s', '?reader=a', '?ns=default&over=page'].map((query) => `GET ${PAGE}${query}`),
    outside: [`GET ${PAGE}-x`, `GET ${PAGE}?over=page-x`],
    write: [`GET ${PAGE}?source=true`, `GET ${PAGE}?version=1`],
  },
  putConfig: { write: [[`PUT ${PAGE}`, {}]] },
  patchConfig: { write: [[`PATCH ${PAGE}`, { rate: 1 }]] },
  deleteConfig: { write: [`DELETE ${PAGE}`] },
  listConfigVersions: { write: [`GET ${PAGE}/versions`] },
  diffConfig: { write: [`GET ${PAGE}/diff`] },
  getConfigLayers: { write: [`GET ${PAGE}/layers`] },
  listConfigReaders: { write: [`GET ${PAGE}/readers`] },
  getConfigRollout: { write: [`GET ${PAGE}/rollout`] },
  patchConfigRollout: { write: [[`PATCH ${PAGE}/rollout`, { state: 'promoted' }]] },
  rollBackConfig: { write: [`POST ${PAGE}/rollback`] },
  getSecretsKeys: { write: ['GET /v1/secrets-keys'] },
  getClusterStatus: { write: ['GET /v1/members/status'] },
  listNamespaces: { outside: ['GET /v1/namespaces'] },
  listMembers: { write: ['GET /v1/members'] },
  watch: {
    within: [
      ...['service=orders', 'prefix=flags/', 'key=flags/a'].flatMap(watches),
      'GET /v1/watch?config=page',
    ],
    outside: ['service=orders-x', 'service=*', 'service=orders&ns=staging', 'prefix=flags'].flatMap(watches),
    write: ['GET /v1/watch?cluster=true', 'GET /v1/watch?config=page,page-x'],
  },
  getStatus: { within: ['GET /v1/status'] },
  getDocument: { open: ['GET /openapi.json'] },
  login: { open: [['POST /v1/auth/login', { name: 'root', password: 'pw' }]] },
  logout: { write: ['POST /v1/auth/logout'] },
  getUser: { write: ['GET /v1/auth/user'] },
  listIssuers: { open: ['GET /v1/auth/issuers'] },
  createToken: { write: [['POST /v1/auth/tokens', SCOPE]] },
};

function watches(query: string): string[] {
  return [`GET /v1/watch?${query}`, `GET /v1/watch?${query}&snapshot=true`];
}

const subs = (...selections: object[]) =>
  selections.flatMap((sel) => [false, true].map((snapshot) => ({ t: 'sub', id: 'a', sel, snapshot })));

export const SOCKET_ROW: Row<object> = {
  within: [
    ...subs({ service: { name: 'orders', calls: true } }, { kv: { prefix: 'flags/' } }),
    { t: 'sub', id: 'a', sel: { config: { names: ['page'] } } },
  ],
  outside: subs({ service: { name: 'orders-x' } }, { service: { name: '*' } }, { kv: { prefix: 'flags' } }),
  write: [
    { t: 'sub', id: 'a', sel: { cluster: {} } },
    { t: 'sub', id: 'a', sel: { config: { names: ['page-x'] } } },
    { t: 'renew', ids: ['0000000000000008'] },
  ],
};

export const CONSUL_ROW: Row<HttpRequest> = {
  ...andOutside(
    ofService(
      '/v1/health/service/%',
      '/v1/health/service/%?index=1',
      '/v1/health/checks/%',
      '/v1/catalog/service/%',
    ),
    ...['catalog/services', 'catalog/nodes', 'catalog/node/10.0.0.1', 'health/node/10.0.0.1'].map(
      (p) => `/v1/${p}`,
    ),
    ...['health/state/any', 'agent/services', 'agent/checks'].map((path) => `/v1/${path}`),
  ),
  open: ['agent/self', 'catalog/datacenters', 'status/leader', 'status/peers'].map(
    (path) => `GET /v1/${path}`,
  ),
};

export const XDS_ROW: Row<string> = {
  within: ['orders'],
  outside: ['orders-x', 'orders.staging._ns.muster'],
};

/** `/metrics` names services only to those who may read their whole namespace. */
export const OPS_ROW: Row<HttpRequest> = {
  open: ['/metrics', '/health', '/livez', '/readyz', '/version', '/debug/vars'].map((path) => `GET ${path}`),
};

/** The tests of scoped tokens that every server must pass: a member, and a gateway in front of Muster or etcd. */
import assert from 'node:assert/strict';
import { before, test } from 'node:test';
import type { DescMethod } from '@bufbuild/protobuf';
import { prefixEnd, utf8 } from '@muster/base';
import { type ScopedToken, type TokenRequest, WATCH_PROTOCOL } from '@muster/contract';
import { METHOD_ROWS } from '@muster/etcd';
import { loadDocument } from '../../../../packages/gateway/src/v1/openapi/document.ts';
import { Watcher } from '../../../../packages/gateway/test/v1-harness.ts';
import { base64, post } from '../../../support/etcd-json.ts';
import { callRest } from '../../../support/reports.ts';
import { until } from '../../../support/until.ts';
import { type ClientTls, jsonOf, overGrpc, overHttp, overSocket, overXds } from './protocols.ts';
import {
  CONSUL_ROW,
  ETCD_ROWS,
  type HttpRequest,
  OPS_ROW,
  type Row,
  SCOPE,
  SECRET,
  SOCKET_ROW,
  V1_ROWS,
  WHOLE_SCOPE,
  XDS_ROW,
} from './table.ts';

export type Server = {
  readonly url: string;
  readonly consul: string;
  readonly xds: string;
  readonly hasGrpc: boolean;
  /** Where users are changed, which for a gateway is behind its back. */
  readonly store: string;
  readonly tls?: ClientTls;
};

const bearer = (token: string) => (token ? { authorization: `Bearer ${token}` } : {});

/** Sends the token without a scheme, which all releases of etcd accept, and returns the parsed body. */
export async function call(url: string, token: string | undefined, asked: HttpRequest) {
  const text = await overHttp(url, asked, token === undefined ? {} : { authorization: token });
  return JSON.parse(text.replace(/^failed \d+ /, '') || '{}');
}

export async function logIn(url: string, name: string): Promise<string> {
  return (await call(url, undefined, ['POST /v3/auth/authenticate', { name, password: 'pw' }])).token;
}

export async function asRoot(url: string, path: string, body: object): Promise<void> {
  const answer = await call(url, await logIn(url, 'root'), [`POST /v3/${path}`, body]);
  assert.equal(answer.code, undefined, `${path}: ${answer.message}`);
}

export async function mint(url: string, user: string, asked: TokenRequest = SCOPE): Promise<ScopedToken> {
  const answer = await call(url, await logIn(url, user), ['POST /v1/auth/tokens', asked]);
  assert.equal(answer.code, undefined, answer.detail);
  return answer;
}

const rangeOf = (prefix: string) => ({ key: base64(prefix), range_end: base64(prefixEnd(utf8(prefix))) });

/** Adds a user with the role root, or with a role of the same name that may read `prefixes`. */
export async function addUser(store: string, name: string, prefixes?: readonly string[]): Promise<void> {
  await asRoot(store, 'auth/user/add', { name, password: 'pw' });
  if (prefixes) await asRoot(store, 'auth/role/add', { name });
  for (const prefix of prefixes ?? [])
    await asRoot(store, 'auth/role/grant', { name, perm: rangeOf(prefix) });
  await asRoot(store, 'auth/user/grant', { user: name, role: prefixes ? name : 'root' });
}

async function publish(registry: string, name: string, values: readonly string[]): Promise<void> {
  for (const value of values) await callRest(`${registry}/v1/configs/${name}`, undefined, 'PUT', { value });
}

/** Writes the data that the table expects, and enables authentication. If the store is etcd, `registry` is a gateway in front of it. */
export async function prepare(store: string, registry = store): Promise<void> {
  for (const ID of [7, 8]) await post(store, '/v3/lease/grant', { ID, TTL: 3600 });
  const instance = (name: string) => JSON.stringify({ address: '10.0.0.1', port: 80, tags: [name] });
  for (const [key, value] of Object.entries({
    'flags/a': 'on',
    'flags/e/7': 'leads',
    flags: SECRET,
    flagsa: SECRET,
    flags0: SECRET,
    'e/7': SECRET,
    '/muster/default/services/orders/a': instance('shown'),
    '/muster/default/services/orders-x/a': instance(SECRET),
    [`/muster/default/services/${SECRET}/a`]: instance(SECRET),
    '/muster/staging/services/orders/a': instance(SECRET),
  }))
    await post(store, '/v3/kv/put', { key: base64(key), value: base64(value), lease: 7 });
  await publish(registry, 'page', [SECRET, 'shown']);
  await publish(registry, 'page-x', [SECRET]);
  await post(store, '/v3/auth/user/add', { name: 'root', password: 'pw' });
  await post(store, '/v3/auth/role/add', { name: 'root' });
  await post(store, '/v3/auth/user/grant', { user: 'root', role: 'root' });
  await post(store, '/v3/auth/enable', {});
}

export type Probe = { readonly name: string; readonly kind: string; ask(token: string): Promise<string> };

function probes<Request>(
  way: string,
  row: Row<Request>,
  ask: (asked: Request, token: string) => Promise<string>,
): Probe[] {
  return Object.entries(row).flatMap(([kind, requests]) =>
    requests.map((asked, i) => ({
      name: `${way} ${typeof asked === 'string' ? asked : `${kind} #${i}`}`,
      kind,
      ask: (token: string) => ask(asked, token),
    })),
  );
}

function etcdProbes({ url, hasGrpc, tls }: Server): Probe[] {
  return METHOD_ROWS.flatMap(([name, method]) => {
    const { rpc } = method as unknown as { readonly rpc: DescMethod };
    const row = ETCD_ROWS[name];
    return [
      ...(hasGrpc
        ? probes(`gRPC ${name}`, row, (asked, token) => overGrpc(url, rpc, asked, token, tls))
        : []),
      ...method.jsonPaths.flatMap((path) => [
        ...probes(`/v3/${path}`, row, (asked, token) =>
          overHttp(url, [`POST /v3/${path}`, jsonOf(rpc, asked)], token ? { authorization: token } : {}, tls),
        ),
        ...probes(`socket /v3/${path}`, row, (asked, token) =>
          overSocket(
            `${url}/v3/${path}`,
            token ? ['Bearer', token] : [],
            [jsonOf(rpc, asked)],
            undefined,
            tls,
          ),
        ),
      ]),
    ];
  });
}

const hello = { t: 'hello', v: 1 };

function otherProbes({ url, consul, xds, tls }: Server, epoch: string): Probe[] {
  const http = (asked: HttpRequest, token: string) =>
    overHttp(url, typeof asked === 'string' ? asked.replace('EPOCH', epoch) : asked, bearer(token), tls);
  return [
    ...Object.entries(V1_ROWS).flatMap(([id, row]) => probes(id, row, http)),
    ...probes('SSE', V1_ROWS.watch, (asked, token) =>
      overHttp(url, asked, { ...bearer(token), accept: 'text/event-stream' }, tls),
    ),
    ...probes('subprotocol', SOCKET_ROW, (frame, token) =>
      overSocket(
        `${url}/v1/watch`,
        [WATCH_PROTOCOL, ...(token ? [`bearer.${token}`] : [])],
        [hello, frame],
        undefined,
        tls,
      ),
    ),
    ...probes('auth frame', SOCKET_ROW, (frame, token) =>
      overSocket(
        `${url}/v1/watch`,
        [WATCH_PROTOCOL],
        [...(token ? [{ t: 'auth', token }] : []), hello, frame],
        undefined,
        tls,
      ),
    ),
    ...probes('Consul', CONSUL_ROW, (asked, token) =>
      overHttp(consul, asked, { 'x-consul-token': token }, tls),
    ),
    ...probes('xDS', XDS_ROW, (target, token) => overXds(xds, target, token, tls)),
    ...probes('ops', OPS_ROW, http),
  ];
}

/** Returns a request for every endpoint of every protocol. */
export const listProbes = (server: Server, epoch: string): Probe[] => [
  ...etcdProbes(server),
  ...otherProbes(server, epoch),
];

function outcomeOf(text: string): string {
  if (text.includes(SECRET) || text.includes(base64(SECRET))) return `leaked: ${text}`;
  // The OpenAPI document names the errors.
  if (text.includes('"openapi"')) return 'served';
  // Consul's API has one status for both refusals, so there only the detail tells them apart.
  if (/invalid[ _]auth[ _]token|^failed UNAUTHENTICATED|get a new one/i.test(text)) return 'invalid';
  if (/permission[ _]denied/i.test(text)) return 'denied';
  return /^failed|"(problem|error|canceled)":(?!false)/.test(text) ? text : 'served';
}

async function tryAll(
  all: readonly Probe[],
  token: string,
  expected: (kind: string) => string,
): Promise<void> {
  const waiting = [...all];
  const wrong: string[] = [];
  const work = async () => {
    for (let probe = waiting.pop(); probe; probe = waiting.pop()) {
      const [got, wanted] = [
        outcomeOf(await probe.ask(token)),
        probe.kind === 'open' ? 'served' : expected(probe.kind),
      ];
      if (got !== wanted) wrong.push(`${probe.name}: expected ${wanted}, got ${got.slice(0, 300)}`);
    }
  };
  await Promise.all(Array.from({ length: 12 }, work));
  assert.deepEqual(wrong, []);
}

const byScope = (kind: string) => (kind === 'within' ? 'served' : 'denied');

/** The names of the suite's users end in `suffix`, so that several servers can share a store. */
export function tableTests(serverOf: () => Server, suffix = ''): void {
  let all: readonly Probe[];
  let expiring: ScopedToken;
  let waiting: Promise<string[]>;
  before(async () => {
    const { url } = serverOf();
    const { epoch, revision } = await call(url, await logIn(url, 'root'), 'GET /v1/status');
    all = listProbes(serverOf(), epoch);
    expiring = await mint(url, 'root', { ...WHOLE_SCOPE, ttl: '3s' });
    const { token } = expiring;
    const sub = { t: 'sub', id: 'a', sel: { service: { name: 'orders' } } };
    waiting = Promise.all([
      overHttp(url, `GET /v1/services/orders/instances?wait=60s&since=${epoch}.${revision}`, bearer(token)),
      overSocket(`${url}/v1/watch`, [WATCH_PROTOCOL, `bearer.${token}`], [hello, sub], /"problem"/),
    ]);
    // The caches that keep answers by token get to know this one while it is valid.
    const reads = all.filter(({ kind, name }) => kind === 'within' && /Consul|xDS|Prom/.test(name));
    await Promise.all(reads.map((probe) => probe.ask(token)));
  });

  test('the table has a row for every method and every operation', () => {
    assert.deepEqual(Object.keys(ETCD_ROWS).sort(), METHOD_ROWS.map(([name]) => name).sort());
    assert.deepEqual(Object.keys(V1_ROWS).sort(), [...loadDocument().operations.keys()].sort());
  });

  test('on every endpoint a token reads its scope and does nothing else, until its issuer is deleted', async () => {
    const [server, name] = [serverOf(), `deleted${suffix}`];
    await addUser(server.store, name);
    const { token } = await mint(server.url, name, WHOLE_SCOPE);
    await tryAll(all, token, byScope);
    await asRoot(server.store, 'auth/user/delete', { name });
    // The adapters answer from a cache, which follows the store a moment later.
    const cached = all.filter(({ kind, name }) => kind !== 'open' && /Consul|xDS|Prom/.test(name));
    await Promise.all(cached.map(({ ask }) => until(async () => outcomeOf(await ask(token)) === 'invalid')));
    await tryAll(all, token, () => 'invalid');

    await addUser(server.store, name);
    const next = await mint(server.url, name);
    assert.equal((await call(server.url, next.token, 'GET /v1/entry?key=flags/a')).value, 'on');
    const { status, detail } = await call(server.url, token, 'GET /v1/entry?key=flags/a');
    assert.equal(status, 401, 'a new user of the same name does not revive the token');
    assert.match(detail, /issuer .* has been deleted/);
  });

  test('a watch and a long poll end when their token expires, and then it is invalid on every endpoint', async () => {
    for (const text of await waiting) assert.match(text, /has expired.*INVALID_AUTH_TOKEN/);
    assert.ok(Date.now() >= Date.parse(expiring.expiresAt));
    await tryAll(all, expiring.token, () => 'invalid');
    assert.match((await call(serverOf().url, expiring.token, 'GET /v1/status')).detail, /has expired/);
  });
}

async function watching(url: string, token: string, ...selections: object[]): Promise<Watcher> {
  const watcher = await Watcher.open(Number(new URL(url).port), [`bearer.${token}`]);
  for (const [i, sel] of selections.entries()) {
    watcher.send({ t: 'sub', id: String(i), sel });
    await watcher.find('subd');
  }
  return watcher;
}

const FLAGS = { kv: { prefix: 'flags/' } };
const ORDERS = '/muster/default/services/orders/';

export function watchTests(serverOf: () => Server, suffix = ''): void {
  test('a watch ends with the permission of its issuer, or with the issuer, and not before', async (t) => {
    const [{ url, store }, name] = [serverOf(), `watcher${suffix}`];
    await addUser(store, name, ['flags/', ORDERS]);
    const { token } = await mint(url, name);
    const watcher = await watching(url, token, FLAGS, { service: { name: 'orders' } });
    t.after(() => watcher.ws.terminate());
    const put = (value: string) => asRoot(store, 'kv/put', { key: base64('flags/w'), value: base64(value) });
    await addUser(store, `unrelated${suffix}`, []);
    await put('permitted');
    assert.match(JSON.stringify(await watcher.find('ev')), /permitted/);

    await asRoot(store, 'auth/role/revoke', { role: name, ...rangeOf('flags/') });
    await put(SECRET);
    const denied = await watcher.find('end');
    assert.deepEqual([denied.id, denied.problem?.code], ['0', 'PERMISSION_DENIED']);
    assert.doesNotMatch(JSON.stringify(watcher.frames), new RegExp(SECRET));
    assert.equal((await call(url, token, 'GET /v1/kv/flags/a')).status, 403);
    assert.equal((await call(url, token, 'GET /v1/services/orders/instances')).instances.length, 1);
    await asRoot(store, 'kv/deleterange', { key: base64('flags/w') });

    await asRoot(store, 'auth/user/delete', { name });
    const gone = await watcher.find('end');
    assert.deepEqual([gone.id, gone.problem?.code], ['1', 'INVALID_AUTH_TOKEN']);
  });

  test('a page that acknowledges nothing does not hold up a drain', async (t) => {
    const { url } = serverOf();
    const [{ token }, root] = [await mint(url, 'root'), await logIn(url, 'root')];
    const calling = { service: { name: 'orders', calls: true } };
    const watchers = [await watching(url, token, calling), await watching(url, root, calling)];
    t.after(() => watchers.map(({ ws }) => ws.terminate()));
    const { observers } = await call(url, root, 'GET /v1/services/orders/observers');
    assert.equal(observers.length, 1, 'only the login counts');
  });
}

export function requestTests(serverOf: () => Server, suffix = ''): void {
  test('asking for more than the issuer may, or than a token holds, is refused with the reason', async () => {
    const [{ url, store }, name] = [serverOf(), `limited${suffix}`];
    await addUser(store, name, ['flags/', ORDERS]);
    const [limited, root] = [await logIn(url, name), await logIn(url, 'root')];
    const many = (count: number, length: number) =>
      Array.from({ length: count }, (_, i) => `${i}`.padEnd(length, 'x'));
    for (const [token, asked, status, detail] of [
      [
        limited,
        { services: ['orders', 'billing'], prefixes: ['flags'] },
        403,
        /all of service billing of namespace default, "flags",/,
      ],
      [limited, { services: ['*'] }, 403, /all services of namespace default/],
      [root, {}, 400, /at least one service, configuration or prefix/],
      [root, { prefixes: [''] }, 400, /prefixes/],
      [root, { ...SCOPE, ttl: '25h' }, 400, /expected 1 s to 24 h/],
      [root, { ...SCOPE, ttl: '0s' }, 400, /expected 1 s to 24 h/],
      [root, { services: many(65, 3) }, 400, /at most 64/],
      [root, { prefixes: many(4, 1000) }, 400, /at most 4096 fit into a header/],
    ] as const) {
      const problem = await call(url, token, ['POST /v1/auth/tokens', asked]);
      assert.equal(problem.status, status, JSON.stringify(problem));
      assert.match(problem.detail, detail);
    }
  });

  test('`*` covers the services of the namespace that was named, and the lifetime is 10 minutes', async () => {
    const { url } = serverOf();
    const asked = ['POST /v1/auth/tokens?ns=staging', { services: ['*'] }] as const;
    const { token, ttl } = await call(url, await logIn(url, 'root'), asked);
    assert.equal(ttl, 600);
    assert.equal((await call(url, token, 'GET /v1/services?ns=staging')).services.length, 1);
    assert.equal((await call(url, token, 'GET /v1/services')).status, 403);
  });

  test('a token that was altered is invalid', async () => {
    const { url } = serverOf();
    const { token } = await mint(url, 'root');
    const [head, payload, signature] = token.split('.') as [string, string, string];
    const claims = JSON.parse(Buffer.from(payload, 'base64url').toString());
    const changed = (change: object) =>
      [head, Buffer.from(JSON.stringify({ ...claims, ...change })).toString('base64url'), signature].join(
        '.',
      );
    const otherKind = claims.iss === 'member' ? 'gateway' : 'member';
    const changes = [
      { prefixes: ['f'] },
      { prefixes: 1 },
      { exp: claims.exp + 1 },
      { sub: undefined },
      { iss: otherKind },
    ];
    assert.equal((await call(url, token, 'GET /v1/entry?key=flags/a')).value, 'on');
    for (const forged of [
      ...changes.map(changed),
      `${head}.${payload}.`,
      `${head}.`,
      `${token}=`,
      token.slice(1),
    ])
      assert.equal((await call(url, forged, 'GET /v1/entry?key=flags/a')).status, 401, forged);
  });
}

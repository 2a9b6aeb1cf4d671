/** Tries every cell of the table in docs/reference/access.md, with each kind of login and over each protocol. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { before, describe, type TestContext, test } from 'node:test';
import type { DescMethod } from '@bufbuild/protobuf';
import { prefixEnd, utf8 } from '@muster/base';
import { WATCH_PROTOCOL } from '@muster/contract';
import { METHODS } from '@muster/etcd';
import { connectEtcd } from '@muster/etcd-client';
import { Agent, request } from 'undici';
import { WebSocket } from 'ws';
import { applyAccess } from '../../support/access.ts';
import { AUDIENCE } from '../../support/token-issuer.ts';
import { until } from '../../support/until.ts';
import type { Setup } from './grants.ts';
import { type ClientTls, overGrpc, overHttp } from './scoped-tokens/protocols.ts';
import { asRoot, call, logIn } from './scoped-tokens/suite.ts';
import type { EtcdRequest, HttpRequest } from './scoped-tokens/table.ts';

/** The user and the grant behind each column that has logins. */
const GRANTS = {
  'service `till`': ['till', { service: 'till' }],
  '`lanes: [eva]`': ['developer', { lanes: ['eva'] }],
  '`rollouts: [stock]`': ['pipeline', { rollouts: ['stock'] }],
  '`publish: { staging: [till] }`': ['publisher', { publish: { staging: ['till'] } }],
  '`viewer`': ['reader', { role: 'viewer' }],
  '`operator`': ['on-call', { role: 'operator' }],
  '`admin`': ['owner', { role: 'admin' }],
} as const;

type Login = {
  readonly column: string;
  readonly kind: string;
  readonly token: string;
  readonly tls: ClientTls;
};
type Action = {
  readonly rest: HttpRequest;
  readonly grpc: readonly [keyof typeof METHODS, EtcdRequest];
  /** A socket reads by subscribing to this. */
  readonly selection?: object;
  /** A socket's only write is a renewal, which needs the permission to write the keys of the lease. */
  readonly leasedKey?: string;
};

const toSpan = (prefix: string) => ({ key: utf8(prefix), rangeEnd: prefixEnd(utf8(prefix)) });
const find = (name: string): Action => ({
  rest: `GET /v1/services/${name}/instances`,
  grpc: ['range', toSpan(`/muster/default/services/${name}/`)],
  selection: { service: { name } },
});
const read = (key: string): Action => ({
  rest: ['POST /v1/txn', { else: [{ get: { key } }] }],
  grpc: ['range', { key: utf8(key) }],
  selection: { kv: { key } },
});
const write = (key: string, rest: HttpRequest = [`PUT /v1/kv/${key}`, {}]): Action => ({
  rest,
  grpc: ['deleteRange', { key: utf8(key) }],
  leasedKey: key,
});
const register = (name: string, lane?: string) =>
  write(`/muster/${lane ? `~${lane}.` : ''}default/services/${name}/raw`, [
    `PUT /v1/services/${name}/instances/a`,
    { url: 'http://10.0.0.9', ttl: '10m', lane },
  ]);
const route = (name: string) =>
  write(`/muster/~rules/default/${name}`, [`PUT /v1/services/${name}/rules`, { routes: [{ to: [{}] }] }]);

const ACTIONS: Readonly<Record<string, Action>> = {
  'find and follow `stock`': find('stock'),
  'find and follow other services': find('tax'),
  'read the configuration `till`': read('config/till'),
  'read its layer in `staging`': {
    ...read('config/@staging/till'),
    rest: 'GET /v1/configs/till?ns=staging',
    selection: { config: { names: ['till'], ns: 'staging' } },
  },
  'read the values of the secret `till-db`': {
    ...read('/muster-secrets/configs/default/till-db'),
    rest: 'GET /v1/configs/till-db',
    selection: { config: { names: ['till-db'] } },
  },
  'read other configurations': read('config/tax'),
  'register, drain and remove `till`': register('till'),
  'register, drain and remove other services': register('tax'),
  'register in the lane `eva`': register('tax', 'eva'),
  'register in other lanes': register('till', 'max'),
  'change the rules and rollouts of `stock`': route('stock'),
  'change other rules and rollouts': route('till'),
  'change the layer of `till` in `staging`': write('config/@staging/till', [
    'PUT /v1/configs/till?ns=staging',
    {},
  ]),
  'change other layers and configurations': write('config/@prod/till', ['PUT /v1/configs/till', {}]),
  'read other keys': read('other'),
  'write other keys': write('other'),
  'list the members': { rest: 'GET /v1/members', grpc: ['memberList', {}], selection: { cluster: {} } },
  'issue a scoped token for `stock`': {
    rest: ['POST /v1/auth/tokens', { services: ['stock'] }],
    grpc: ['createToken', { prefixes: ['/muster/default/services/stock/'], TTL: 60n }],
  },
  'manage users, members and backups': { rest: ['POST /v3/auth/user/list', {}], grpc: ['snapshot', {}] },
};
const COUNTED = 'count in the rollouts and drains of `stock`';

const page = readFileSync(new URL('../../../docs/reference/access.md', import.meta.url), 'utf8');
const [COLUMNS = [], , ...ROWS] = (/^\| may \|.*?\n\n/ms.exec(page)?.[0] ?? '')
  .trim()
  .split('\n')
  .map((line) =>
    line
      .split('|')
      .slice(1, -1)
      .map((cell) => cell.trim()),
  );
const readCell = (row: string, { column }: Login) =>
  ROWS.find(([name]) => name === row)?.[COLUMNS.indexOf(column)];

/** Any failure but a refusal stays as it is, and so matches no cell. */
function toCell(answer: string): string {
  if (/permission[ _]denied|USER_EMPTY|user name is empty/i.test(answer)) return 'no';
  return /^failed|"problem"|"error"|"code"/.test(answer) ? answer.slice(0, 300) : 'yes';
}

const toHeaders = ({ token }: Login) => (token ? { authorization: `Bearer ${token}` } : {});

/** Resolves with a function that sends a frame, and resolves with its answer or with the refusal of the whole socket. */
async function openSocket(t: TestContext, url: string, { token, tls }: Login) {
  const protocols = [WATCH_PROTOCOL, ...(token ? [`bearer.${token}`] : [])];
  const socket = new WebSocket(`${url.replace('http', 'ws')}/v1/watch`, protocols, tls);
  t.after(() => socket.terminate());
  const answers: string[] = [];
  socket.on(
    'message',
    (data) => /"t":"(welcome|subd|renewed)"|"problem"/.test(`${data}`) && answers.push(`${data}`),
  );
  const send = (frame: object) => {
    socket.send(JSON.stringify(frame));
    return until(() => answers.shift() ?? assert.fail(`no answer to ${JSON.stringify(frame)}`));
  };
  await until(() => socket.readyState === socket.OPEN);
  const greeting = await send({ t: 'hello', v: 1 });
  return greeting.includes('"welcome"') ? send : async () => greeting;
}

async function createLogins({ server, issuer, issue, ask }: Setup): Promise<Login[]> {
  const grants = Object.values(GRANTS);
  for (const [name] of grants) await asRoot(server.store, 'auth/user/add', { name, password: 'pw' });
  const rules = grants.map(([value, grant]) => ({ claim: 'sub', value, ...grant }));
  const file = {
    services: { till: { calls: ['stock'], config: ['till', 'till-db'] } },
    users: Object.fromEntries(grants.slice(1)),
    issuers: [{ url: issuer.url, audience: AUDIENCE, rules }],
  };
  await applyAccess(server.store, file, '--user=root:pw', '--replace-all');
  const tls = server.tls as ClientTls;
  // A gateway learns of a new file when a token needs its rules.
  const owner = await issuer.sign({ sub: 'owner' });
  await ask(owner, 'GET /v1/auth/user');
  for (const layer of ['till?ns=staging', 'till-db?secret=true'])
    await ask(owner, [`PUT /v1/configs/${layer}`, {}]);
  const scoped = await ask(owner, ['POST /v1/auth/tokens', { services: ['stock'] }]);
  const logins = [
    { column: 'no login', kind: '', token: '', tls },
    { column: 'scoped token for `stock`', kind: '', token: scoped.body.token, tls },
  ];
  for (const [column, [name]] of Object.entries(GRANTS)) {
    const { token } = (await ask(tls, ['POST /v1/auth/login', { name, password: 'pw' }])).body;
    logins.push(
      { column, kind: 'password', token, tls },
      { column, kind: 'certificate', token: '', tls: issue(name) },
      { column, kind: 'OIDC', token: await issuer.sign({ sub: name }), tls },
    );
  }
  return logins;
}

export function testAccessTable(getSetup: () => Setup): void {
  describe('the table of who may do what', () => {
    let logins: Login[];
    before(async () => {
      logins = await createLogins(getSetup());
      assert.deepEqual(COLUMNS.slice(1), [...new Set(logins.map(({ column }) => column))]);
      assert.deepEqual(
        ROWS.map(([name]) => name),
        [...Object.keys(ACTIONS), COUNTED],
      );
    });

    test('tells what is permitted', async (t) => {
      const { url, store, hasGrpc } = getSetup().server;
      const root = await logIn(store, 'root');
      const sockets = await Promise.all(logins.map((login) => openSocket(t, url, login)));
      const wrong: string[] = [];
      for (const [i, [row, { rest, grpc, selection, leasedKey }]] of Object.entries(ACTIONS).entries()) {
        const check = (protocol: string, login: Login, answer = 'failed') => {
          if (toCell(answer) !== readCell(row, login))
            wrong.push(`${row}, ${login.column} ${login.kind}, ${protocol}: ${toCell(answer)}`);
        };
        const lease = 1000 + i;
        if (leasedKey) {
          await call(store, root, ['POST /v3/lease/grant', { ID: lease, TTL: 600 }]);
          await call(store, root, ['POST /v3/kv/put', { key: btoa(leasedKey), value: btoa('{}'), lease }]);
        }
        const renewal = leasedKey && { t: 'renew', ids: [lease.toString(16).padStart(16, '0')] };
        const frame = selection ? { t: 'sub', id: `s${i}`, sel: selection } : renewal;
        if (frame)
          await Promise.all(
            logins.map(async (login, at) => check('WebSocket', login, await sockets[at]?.(frame))),
          );
        if (leasedKey) await call(store, root, ['POST /v3/lease/revoke', { ID: lease }]);
        const { rpc } = METHODS[grpc[0]] as unknown as { readonly rpc: DescMethod };
        for (const login of logins) {
          // Rules that equal the stored ones are not written, and so need no permission.
          if (leasedKey?.includes('~rules'))
            await call(store, root, ['POST /v3/kv/deleterange', { key: btoa(leasedKey) }]);
          if (login.kind !== 'certificate' || !`${rest}`.includes(' /v3/'))
            check('REST', login, await overHttp(url, rest, toHeaders(login), login.tls));
          if (!hasGrpc) continue;
          const answer = await overGrpc(url, rpc, grpc[1], login.token, login.tls);
          check('gRPC', login, answer.startsWith('failed') ? answer : '');
        }
      }
      assert.deepEqual(wrong, []);
    });

    test('tells who counts as a caller', async (t) => {
      const { server, ask } = getSetup();
      const follow = async (login: Login) => {
        const { token, tls } = login;
        const send = await openSocket(t, server.url, login);
        await send({ t: 'sub', id: 'a', sel: { service: { name: 'stock', calls: true } } });
        const dispatcher = new Agent({ allowH2: false, connect: tls });
        t.after(() => dispatcher.destroy());
        const { body } = await request(`${server.url}/v1/watch?service=stock&calls=true`, {
          dispatcher,
          headers: toHeaders(login),
        });
        body.on('error', () => {});
        if (!server.hasGrpc) return;
        const remote = connectEtcd({ endpoints: [server.url], tls });
        t.after(() => remote.close());
        let hasBegun = false;
        remote.api.watch(toSpan('/muster/default/services/stock/'), () => (hasBegun = true), { token });
        await until(() => hasBegun);
      };
      for (const cell of ['no', 'yes']) {
        const chosen = logins.filter((login) => readCell(COUNTED, login) === cell);
        await Promise.all(chosen.map(follow));
        const counted = cell === 'yes' ? chosen.length : 0;
        await until(async () => {
          const { calls, unknown } = (await ask(logins.at(-1)?.token ?? '', 'GET /v1/calls?service=stock'))
            .body;
          assert.deepEqual(calls, counted ? [{ from: 'till', to: 'stock', clients: 2 * counted }] : []);
          assert.equal(Number(/(\d+)\D*gRPC/.exec(unknown)?.[1] ?? 0), server.hasGrpc ? counted : 0);
        });
      }
    });
  });
}

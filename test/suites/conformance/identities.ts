/** The tests of certificates and OIDC tokens that every server must pass: a member, and a gateway in front of Muster or etcd. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { WATCH_PROTOCOL } from '@muster/contract';
import { connect } from '@muster/sdk';
import { SignJWT, UnsecuredJWT } from 'jose';
import { Agent, request } from 'undici';
import { WebSocket } from 'ws';
import { z } from 'zod';
import { applyAccess } from '../../support/access.ts';
import { CertificateAuthority } from '../../support/certificates.ts';
import { freePorts } from '../../support/ports.ts';
import { AUDIENCE, startIssuer, type TokenIssuer } from '../../support/token-issuer.ts';
import { until } from '../../support/until.ts';
import { testAccessTable } from './access-table.ts';
import { testFalseLogins } from './false-logins.ts';
import { testGrants } from './grants.ts';
import { type ClientTls, overHttp, overSocket } from './scoped-tokens/protocols.ts';
import { asRoot, call, listProbes, logIn, type Probe, prepare, type Server } from './scoped-tokens/suite.ts';
import { type HttpRequest, SECRET } from './scoped-tokens/table.ts';
import { testTokenLifetimes } from './token-lifetimes.ts';

/** The URLs at which the server under test is to serve TLS, and the flags for that. */
export type Listeners = { readonly url: string; readonly flags: readonly string[] };

const ORDERS = 'GET /v1/services/orders/instances';
const REFUSALS = {
  closed: /^closed|^failed (UNAVAILABLE|undefined)|"code":"UNAVAILABLE","text":"No connection/,
  named: /CommonName of client|Unexpected server response: 400/,
  invalid:
    /invalid[ _]auth[ _]token|user[ _]name is empty|USER_EMPTY|^failed UNAUTHENTICATED|Permission denied \((the token|.*get a)/i,
  denied: /permission[ _]denied/i,
};

function classify(text: string): keyof typeof REFUSALS | 'leaked' | 'allowed' {
  if (text.includes(SECRET) || text.includes(btoa(SECRET))) return 'leaked';
  // The OpenAPI document names the errors.
  if (text.includes('"openapi"')) return 'allowed';
  const found = Object.entries(REFUSALS).find(([, pattern]) => pattern.test(text));
  return (found?.[0] as keyof typeof REFUSALS) ?? 'allowed';
}

/** `start` resolves with the store's URL without TLS, and says whether the server under test is that store. */
export function testIdentities(
  start: (listeners: Listeners) => Promise<{ store: string; hasGrpc: boolean; registry?: string }>,
): void {
  const authority = new CertificateAuthority();
  const anonymous: ClientTls = { ca: readFileSync(authority.cert) };
  const issue = (name: string, by = authority, validTo?: Date): ClientTls => {
    const { cert, key } = by.issue({ name, ...(validTo && { validTo }) });
    return { ...anonymous, cert: readFileSync(cert), key: readFileSync(key) };
  };
  const certificates = { orders: issue('orders'), nobody: issue('nobody'), ann: issue('ann') };
  let server: Server;
  let issuer: TokenIssuer;
  let epoch: string;

  const declare = (rules: object[] = []) => ({
    services: {
      orders: { keys: ['flags/'], config: ['page'] },
      nobody: {},
      shop: { calls: ['orders'], config: ['shop'], lanes: ['alice'], checks: true },
    },
    users: { ann: { role: 'operator' }, 'dan@example.com': { role: 'viewer' } },
    issuers: [
      {
        url: issuer.url,
        audience: AUDIENCE,
        rules: [
          ...['orders', 'nobody', 'shop'].map((service) => ({ claim: 'sub', value: service, service })),
          ...['viewer', 'operator', 'admin'].map((role) => ({ claim: 'groups', value: role, role })),
          { claim: 'email', value: 'eve@example.com', role: 'viewer' },
          ...rules,
        ],
      },
    ],
  });
  const apply = (rules?: object[]) => applyAccess(server.store, declare(rules), '--user=root:pw');
  /** A login is a certificate or a token. */
  const ask = async (login: ClientTls | string, asked: HttpRequest, headers = {}) => {
    const isToken = typeof login === 'string';
    const sent = { ...headers, ...(isToken && { authorization: `Bearer ${login}` }) };
    const text = await overHttp(server.url, asked, sent, isToken ? anonymous : login);
    const [, status = '200', body = ''] = /^(?:failed (\d+) )?(.*)$/s.exec(text) ?? [];
    return { status: Number(status), text, body: body.startsWith('{') ? JSON.parse(body) : {} };
  };
  const askProbe = (probe: Probe, token: string) =>
    probe.ask(token).catch((error) => `closed ${error.message}`.replace(/^closed (?=Unexpected)/, ''));

  before(async () => {
    const [url, consul, xds] = (await freePorts(3)).map((port) => `https://127.0.0.1:${port}`) as [
      string,
      string,
      string,
    ];
    const { cert, key } = authority.issue({ name: 'server' });
    const flags = [
      ...[`--cert-file=${cert}`, `--key-file=${key}`, `--trusted-ca-file=${authority.cert}`],
      ...['--client-cert-auth', '--client-cert-optional', '--cors=*', '--allow-lanes'],
      ...[`--listen-consul-urls=${consul}`, `--listen-xds-urls=${xds}`],
    ];
    const { registry, ...started } = await start({ url, flags });
    server = { url, consul, xds, tls: anonymous, ...started };
    issuer = await startIssuer();
    await prepare(server.store, registry);
    await apply();
    // These have the same permissions by a password.
    for (const name of ['orders', 'nobody']) {
      await asRoot(server.store, 'auth/user/add', { name: `${name}-twin`, password: 'pw' });
      await asRoot(server.store, 'auth/user/grant', { user: `${name}-twin`, role: `service:${name}` });
    }
    // A gateway learns of new users within a second.
    ({ epoch } = await until(async () => {
      const { status, body } = await ask(certificates.orders, 'GET /v1/status');
      return status === 200 && body;
    }));
  });
  after(() => issuer?.close());

  /** Runs all probes but those that `expect` leaves out, and fails with those that turn out otherwise. */
  async function tryAll(tls: ClientTls, token: string, expect: (probe: Probe) => string | undefined) {
    const waiting = listProbes({ ...server, tls }, epoch);
    const wrong: string[] = [];
    const work = async () => {
      for (let probe = waiting.pop(); probe; probe = waiting.pop()) {
        const wanted = expect(probe);
        const text = wanted && (await askProbe(probe, token));
        if (text && classify(text) !== wanted)
          wrong.push(`${probe.name}: expected ${wanted}, got ${text.slice(0, 300)}`);
      }
    };
    await Promise.all(Array.from({ length: 8 }, work));
    assert.deepEqual(wrong, []);
  }

  const isEtcdJson = ({ name }: Probe) => /^(socket )?\/v3\//.test(name);

  test('on every endpoint a certificate and a token read what their service may, and nothing else', async () => {
    // A member lists for its adapters the services that the user may read. A gateway cannot.
    const isList = (name: string) =>
      server.hasGrpc && /^Consul (?!.*(service|checks)\/)|prometheus$/.test(name);
    const expect = ({ kind, name }: Probe) =>
      kind === 'write' ? undefined : kind === 'outside' && !isList(name) ? 'denied' : 'allowed';
    await tryAll(anonymous, await issuer.sign({ sub: 'orders' }), expect);
    await tryAll(certificates.orders, '', (probe) => (isEtcdJson(probe) ? undefined : expect(probe)));
  });

  test("etcd's JSON API takes no certificate for a login", async () => {
    const refusal = server.hasGrpc ? 'named' : 'invalid';
    await tryAll(certificates.orders, '', (probe) =>
      isEtcdJson(probe) && probe.kind === 'outside' ? refusal : undefined,
    );
  });

  const now = Math.floor(Date.now() / 1000);
  const claims = () => ({
    iss: issuer.url,
    aud: AUDIENCE,
    sub: 'orders',
    groups: ['admin'],
    iat: now,
    exp: now + 3600,
  });
  const BAD_TOKENS: Readonly<Record<string, () => Promise<string> | string>> = {
    'has expired': () => issuer.sign({ ...claims(), exp: now - 1 }),
    'has another audience': () => issuer.sign({ ...claims(), aud: ['kubernetes'] }),
    'is from another issuer': () => issuer.sign({ ...claims(), iss: 'https://other.example' }),
    'is unsigned': () => new UnsecuredJWT(claims()).encode(),
  };
  for (const [fault, make] of Object.entries(BAD_TOKENS))
    test(`a token that ${fault} is invalid on every endpoint`, async () => {
      await tryAll(anonymous, await make(), ({ kind }) => (kind === 'open' ? 'allowed' : 'invalid'));
    });

  test('other faults of a token make it invalid, and a certificate does not make up for them', async () => {
    const other = await startIssuer();
    const [key] = issuer.keys;
    for (const token of [
      await other.sign(claims()),
      await issuer.sign({ ...claims(), exp: undefined as never }),
      await issuer.sign({ ...claims(), iat: undefined as never }),
      await issuer.sign({ ...claims(), aud: undefined as never }),
      await issuer.sign({ ...claims(), nbf: now + 3000 }),
      await issuer.sign({ ...claims(), iat: now - 49 * 3600 }),
      await new SignJWT(claims())
        .setProtectedHeader({ alg: 'HS256', kid: String(key?.jwk.kid) })
        .sign(new Uint8Array(32)),
      `certificate.${'a'.repeat(43)}${Buffer.from('root').toString('base64url')}`,
    ])
      assert.equal(
        (await ask(certificates.orders, ORDERS, { authorization: `Bearer ${token}` })).status,
        401,
        token,
      );
    other.close();
  });

  testFalseLogins(() => ({ server, issuer, operator: certificates.ann }));

  test('a certificate that has expired, or is from another authority, reaches no endpoint', async () => {
    for (const tls of [
      issue('ann', authority, new Date(Date.now() - 1000)),
      issue('ann', new CertificateAuthority('other')),
    ])
      await tryAll(tls, '', () => 'closed');
  });

  test('a certificate that names no user is no login, and neither is having none', async () => {
    const stranger = await ask(issue('stranger'), ORDERS);
    assert.equal(stranger.status, 401);
    assert.match(stranger.body.detail, /names "stranger".* services: \{ stranger: \{\} \}/);
    assert.equal((await ask(anonymous, ORDERS)).status, 401);
  });

  test("a foreign page gains nothing by a browser's certificate, even with --cors=*, and neither does a proxy's client", async () => {
    const { url } = server;
    const browser = { 'user-agent': 'Mozilla/5.0', 'accept-language': 'en' };
    const link = { 'sec-fetch-mode': 'navigate', 'sec-fetch-dest': 'document' };
    for (const [status, headers] of [
      [200, { origin: url, 'sec-fetch-site': 'same-origin' }],
      [200, { 'sec-fetch-site': 'same-origin' }],
      [200, { 'sec-fetch-site': 'none', ...link }],
      [401, { origin: 'https://foreign.example', 'sec-fetch-site': 'cross-site' }],
      [401, { origin: 'https://127.0.0.1', 'sec-fetch-site': 'same-site' }],
      [401, { origin: 'null' }],
      [401, { 'sec-fetch-site': 'cross-site', ...link }],
      [401, { 'sec-fetch-site': 'cross-site', 'sec-fetch-mode': 'no-cors' }],
      [401, {}],
    ] as const) {
      const sent = { ...browser, ...headers };
      assert.equal((await ask(certificates.ann, ORDERS, sent)).status, status, JSON.stringify(headers));
      const consul = await overHttp(
        server.consul,
        'GET /v1/health/service/orders',
        { ...sent, ...('origin' in headers && headers.origin === url && { origin: server.consul }) },
        certificates.ann,
      );
      assert.equal(consul.startsWith('['), status === 200, consul);
    }
    assert.equal((await ask(certificates.ann, ORDERS, { 'x-forwarded-for': '10.0.0.9' })).status, 401);
    for (const [origin, wanted] of [
      [url, /"welcome"/],
      ['https://foreign.example', /USER_EMPTY/],
    ] as const) {
      const socket = new WebSocket(`${url.replace('http', 'ws')}/v1/watch`, WATCH_PROTOCOL, {
        ...certificates.ann,
        origin,
      });
      socket.on('open', () => socket.send('{"t":"hello","v":1}'));
      assert.match(
        String(await new Promise((resolve, reject) => socket.on('message', resolve).on('error', reject))),
        wanted,
      );
      socket.terminate();
    }
  });

  test('a refusal names the line that would permit the request', async () => {
    const viewer = await issuer.sign({ sub: 'v', groups: 'viewer' });
    const instance = { address: '10.0.0.1', port: 80 };
    for (const [login, asked, line] of [
      [certificates.nobody, ORDERS, 'services: { nobody: { calls: [orders] } }'],
      [
        await issuer.sign({ sub: 'nobody' }),
        `${ORDERS}?ns=staging`,
        'services: { nobody: { calls: [staging/orders] } }',
      ],
      [certificates.nobody, 'GET /v1/watch?service=orders', 'services: { nobody: { calls: [orders] } }'],
      [certificates.nobody, 'GET /v1/watch?key=config/shop', 'services: { nobody: { config: [shop] } }'],
      [certificates.nobody, ['PUT /v1/kv/config/shop', {}], 'services: { nobody: { publish: [shop] } }'],
      [viewer, ['PUT /v1/configs/shop?ns=staging', {}], 'publish: { staging: ["shop"] }'],
      [certificates.nobody, 'GET /v1/services', 'services: { nobody: { calls: ["*"] } }'],
      [certificates.nobody, ['PUT /v1/services/orders/instances/b', instance], 'log in as orders'],
      [
        certificates.nobody,
        ['PUT /v1/services/nobody/instances/b', { ...instance, check: { http: '/' } }],
        'checks: true',
      ],
      [viewer, ['PUT /v1/services/orders/rules', { routes: [{ to: [{ version: '1' }] }] }], 'role: operator'],
      [certificates.ann, 'GET /v1/kv/flags', 'users: { ann: { role: admin } }'],
      [viewer, ['PATCH /v1/services/orders/instances/a', { weight: 2 }], 'role: operator'],
      [viewer, ['PUT /v1/services/orders/instances/b', instance], 'role: operator'],
      [await issuer.sign({ sub: 'eve' }), ORDERS, '- { claim: sub, value: "eve", role: viewer }'],
    ] as const) {
      const { text } = await ask(login, asked);
      assert.match(text, /PERMISSION_DENIED/);
      assert.ok(text.includes(JSON.stringify(line).slice(1, -1)), text);
    }
  });

  test('a service registers, calls and reads its configuration with a certificate or a token alone', async (t) => {
    const operator = await issuer.sign({
      sub: '7',
      email: 'bob@example.com',
      email_verified: true,
      groups: ['viewer', 'operator'],
    });
    assert.equal((await ask(operator, ['PUT /v1/configs/shop', { on: true }])).status, 200);
    const logins = {
      c: { tls: issue('shop') },
      t: { tls: anonymous, auth: { token: await issuer.sign({ sub: 'shop' }) } },
    };
    for (const [id, login] of Object.entries(logins)) {
      const muster = connect({ endpoints: server.url, ...login });
      t.after(() => muster.close());
      const own = { name: 'shop', id, url: 'http://10.0.0.2:80' };
      const registration = await muster.services.register(own);
      await muster.services.register({ ...own, lane: 'alice' });
      await assert.rejects(muster.services.register({ ...own, name: 'orders' }), {
        code: 'PERMISSION_DENIED',
      });
      assert.equal((await muster.services.discover('orders')).instances.length, 1);
      assert.deepEqual((await muster.config('shop', z.object({ on: z.boolean() }))).value, { on: true });
      await registration.drain();
    }
    const checked = '/v1/services/shop/instances/checked';
    const check = { http: '/health', headers: { authorization: 'x' } };
    const put = await ask(logins.c.tls, [
      `PUT ${checked}`,
      { url: 'http://10.0.0.2:80', permanent: true, check },
    ]);
    assert.equal(put.status, 200, put.text);
    assert.equal((await ask(operator, [`PATCH ${checked}`, { status: 'draining' }])).status, 200);
    assert.equal((await ask(certificates.ann, `DELETE ${checked}`)).status, 200);
    await until(async () => {
      const { events } = (await ask(operator, 'GET /v1/events?service=shop&type=override,deregistered')).body;
      const users = events
        .filter(({ instance }: { instance: string }) => instance === 'checked')
        .map(({ user }: { user: string }) => user);
      assert.deepEqual(users, ['ann', 'bob@example.com']);
    });
    const { name, user } = (await ask(operator, 'GET /v1/auth/user')).body;
    assert.equal(name, 'bob@example.com');
    assert.deepEqual((await ask(operator, ['POST /v3/auth/user/get', { name: user }])).body.roles, [
      'operator',
    ]);
    assert.equal((await ask(certificates.ann, 'GET /v1/auth/user')).body.name, 'ann');
    assert.deepEqual((await ask(anonymous, 'GET /v1/auth/issuers')).body.issuers, [
      { url: issuer.url, audience: AUDIENCE },
    ]);
  });

  test("a watch ends with its token or its rule, and another of the same user's goes on", async () => {
    const watch = (token: string, sel: object, wanted: RegExp) =>
      overSocket(
        `${server.url}/v1/watch`,
        [WATCH_PROTOCOL, `bearer.${token}`],
        [
          { t: 'hello', v: 1 },
          { t: 'sub', id: 'a', sel },
        ],
        wanted,
        anonymous,
      );
    await apply([{ claim: 'sub', value: 'guest', role: 'viewer' }]);
    const brief = await issuer.sign({ groups: 'viewer', exp: Math.ceil(Date.now() / 1000) + 3 });
    const selections = [{ service: { name: 'late' } }, { kv: { prefix: 'config/' } }];
    const expiring = selections.map((sel) => watch(brief, sel, /"problem"/));
    const guest = await issuer.sign({ sub: 'guest' });
    const revoked = selections.map((sel) => watch(guest, sel, /"problem"/));
    const lasting = watch(
      await issuer.sign({ groups: 'viewer' }),
      selections[0] as object,
      /"problem"|10\.0\.0\.7/,
    );
    for (const end of await Promise.all(expiring)) assert.match(end, /INVALID_AUTH_TOKEN/);
    await apply();
    for (const end of await Promise.all(revoked)) assert.match(end, /INVALID_AUTH_TOKEN|PERMISSION_DENIED/);
    assert.equal((await ask(guest, ORDERS)).status, 403);
    await ask(certificates.ann, [
      'PUT /v1/services/late/instances/a',
      { address: '10.0.0.7', port: 80, ttl: 600 },
    ]);
    assert.doesNotMatch(await lasting, /"problem"/);
  });

  /** Resolves once the stream has begun, with the function that reads it to its end. */
  async function openStream(tls: ClientTls, path: string, options: object = {}) {
    const dispatcher = new Agent({ allowH2: false, connect: tls, pipelining: 0 });
    const signal = AbortSignal.timeout(60_000);
    const { statusCode, body } = await request(server.url + path, { dispatcher, signal, ...options });
    assert.equal(statusCode, 200);
    return () => body.text();
  }

  test("an election's observer ends with its token's rule", async () => {
    await apply([{ claim: 'sub', value: 'guest', role: 'viewer' }]);
    await ask(certificates.ann, ['PUT /v1/kv/config/observed/a', {}]);
    const readAll = await openStream(anonymous, '/v3/election/observe', {
      method: 'POST',
      headers: { authorization: await issuer.sign({ sub: 'guest' }) },
      body: JSON.stringify({ name: btoa('config/observed') }),
    });
    await apply();
    assert.match(await readAll(), /"kv".*invalid auth token/s);
  });

  test("a certificate's watch ends when its user is given a lesser role", async () => {
    const file = declare();
    const giveRole = (role: string) =>
      applyAccess(server.store, { ...file, users: { ...file.users, cat: { role } } }, '--user=root:pw');
    const cat = issue('cat');
    await giveRole('admin');
    await until(async () => (await ask(cat, ORDERS)).status === 200);
    const readAll = await openStream(cat, '/v1/watch?prefix=flags/');
    await giveRole('viewer');
    assert.match(await readAll(), /"subd".*PERMISSION_DENIED/s);
  });

  test('a logout says that it cannot end a certificate or an OIDC token', async () => {
    for (const login of [certificates.orders as ClientTls, await issuer.sign({ sub: 'orders' })]) {
      const { status, body } = await ask(login, 'POST /v1/auth/logout');
      assert.match(`${status} ${body.detail}`, /^409 .*stays valid/);
      assert.equal((await ask(login, 'GET /v1/kv?prefix=flags/')).status, 200);
    }
  });

  test('only the role admin administers the store', async () => {
    for (const [groups, status] of [
      ['operator', 403],
      ['admin', 200],
    ] as const)
      assert.equal(
        (await ask(await issuer.sign({ groups }), ['POST /v3/auth/user/list', {}])).status,
        status,
      );
  });

  // This comes last, because it writes and deletes what the others read.
  for (const name of ['nobody', 'orders'] as const)
    test(`on every endpoint the certificate and the token of ${name} may do what a password with its role may`, async () => {
      const [twin, token] = [await logIn(server.store, `${name}-twin`), await issuer.sign({ sub: name })];
      const [plain, certified] = [
        listProbes(server, epoch),
        listProbes({ ...server, tls: certificates[name] }, epoch),
      ];
      const root = await logIn(server.store, 'root');
      const wrong: string[] = [];
      for (const [i, probe] of plain.entries()) {
        if (name === 'orders' && probe.kind !== 'write') continue;
        // Only the token of a password can be logged out.
        if (/logout/.test(probe.name)) continue;
        const tries = [[probe, twin], [probe, token], ...(isEtcdJson(probe) ? [] : [[certified[i], '']])] as [
          Probe,
          string,
        ][];
        const got: string[] = [];
        for (const [one, sent] of tries) {
          got.push(classify(await askProbe(one, sent)));
          // The next lock would wait for this one.
          if (/lock/.test(probe.name))
            await call(server.store, root, [
              'POST /v3/kv/deleterange',
              { key: btoa('flags/l/'), range_end: btoa('flags/l0') },
            ]);
        }
        // The first version of `page` is hidden from a page's token, but a service that names it must get its history.
        const readsOwnHistory = name === 'orders' && /configs\/page(\?version=1|\/diff)$/.test(probe.name);
        const expected = readsOwnHistory ? /^leaked/ : /^(allowed|denied)/;
        if (new Set(got).size > 1 || !expected.test(got.join())) wrong.push(`${probe.name}: ${got}`);
      }
      assert.deepEqual(wrong, []);
    });

  // These tests replace the access file.
  for (const addTests of [testGrants, testTokenLifetimes, testAccessTable])
    addTests(() => ({ server, issuer, issue, ask, caFile: authority.cert }));
}

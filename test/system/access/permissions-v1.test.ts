/** Muster's own ways in, once users count: what callers without a login, without a permission, and root are told. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { request as ask } from 'undici';
import { honoPath } from '../../../packages/gateway/src/v1/routing/router.ts';
import { testV1, Watcher } from '../../../packages/gateway/test/v1-harness.ts';
import { base64, post } from '../../support/etcd-json.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';

type Leases = { readonly leases: readonly object[] };
type Row = readonly [request: string, powerless: number, root: number, body?: object];

const INSTANCE = '/v1/services/s/instances/i';
const instance = { address: '10.0.0.1', port: 80 };

/** Without a token and with a bad one it is 401 everywhere. Lease 7 holds a key, lease 8 none. */
const ROWS: readonly Row[] = [
  ['GET /v1/kv/k', 403, 200],
  ['GET /v1/kv?prefix=k', 403, 200],
  ['GET /v1/kv?prefix=k&countOnly=true', 403, 200],
  ['PUT /v1/kv/x', 403, 201, { x: 1 }],
  ['DELETE /v1/kv/x', 403, 200],
  ['PUT /v1/kv?key=x', 403, 201, { x: 1 }],
  ['DELETE /v1/kv?prefix=x', 403, 200],
  ['POST /v1/put?key=x', 403, 201, { x: 1 }],
  ['POST /v1/delete?key=x', 403, 200],
  ['PUT /v1/entry?key=e', 403, 201, { value: '1' }],
  ['GET /v1/entry?key=e', 403, 200],
  ['POST /v1/txn', 403, 200, { then: [{ put: { key: 'x', value: '1' } }] }],
  ['POST /v1/batch', 403, 200, { ops: [{ put: { key: 'x', value: '1' } }] }],
  ['GET /v1/leases', 403, 200],
  ['POST /v1/leases', 201, 201, { ttl: '60s' }],
  ['GET /v1/leases/7', 200, 200],
  ['GET /v1/leases/7?keys=true', 403, 200],
  ['POST /v1/leases/7/keepalive', 403, 200],
  ['POST /v1/leases/8/keepalive', 200, 200],
  // Each lease has its own result.
  ['POST /v1/leases/keepalive', 200, 200, { ids: ['8'] }],
  ['PUT /v1/services/s/instances/i', 403, 201, instance],
  [`POST ${INSTANCE}`, 403, 200, instance],
  [`GET ${INSTANCE}`, 403, 200],
  [`POST ${INSTANCE}/heartbeat`, 403, 200],
  [`PATCH ${INSTANCE}`, 403, 200, { weight: 2 }],
  ['GET /v1/services', 403, 200],
  ['GET /v1/services/s/instances', 403, 200],
  ['GET /v1/services/s/pick', 403, 200],
  ['GET /v1/services/s/observers', 403, 200],
  ['GET /v1/instances?url=http://10.0.0.1', 403, 200],
  ['GET /v1/namespaces', 403, 200],
  ['GET /v1/overrides', 403, 200],
  ['GET /v1/calls', 403, 200],
  ['GET /v1/calls?service=s', 403, 200],
  ['GET /v1/services/s/traffic', 403, 200],
  ['GET /v1/events?service=s', 403, 200],
  ['PUT /v1/services/s/rules', 403, 200, { routes: [] }],
  ['GET /v1/services/s/rules', 403, 200],
  ['POST /v1/services/s/rollout', 403, 201, { version: '2' }],
  ['GET /v1/services/s/rollout', 403, 200],
  ['PATCH /v1/services/s/rollout', 403, 200, { state: 'rolled-back' }],
  ['PUT /v1/lanes', 403, 200, { allowed: false }],
  // These list only what the user may read.
  ['GET /v1/configs', 200, 200],
  ['GET /v1/sync', 403, 200],
  ['GET /v1/lanes', 200, 200],
  ['GET /v1/traffic', 200, 200],
  ['GET /v1/events', 200, 200],
  ['GET /v1/sd/prometheus', 403, 200],
  ['GET /v1/sd/prometheus?service=s', 403, 200],
  [`DELETE ${INSTANCE}/override`, 403, 204],
  [`DELETE ${INSTANCE}`, 403, 204],
  ['PUT /v1/configs/c', 403, 200, { rate: 1 }],
  ['PATCH /v1/configs/c', 403, 200, { rate: 2 }],
  ['POST /v1/configs', 403, 200, { files: [{ name: 'c', format: 'json', text: '{}' }], overwrite: true }],
  ['GET /v1/configs/c', 403, 200],
  ['GET /v1/configs/c?source=true', 403, 200],
  ['GET /v1/configs/c?version=1', 403, 200],
  ['GET /v1/configs/c?wait=1s', 403, 200],
  ['GET /v1/configs/c/versions', 403, 200],
  ['GET /v1/configs/c/diff', 403, 200],
  ['GET /v1/configs/c/layers', 403, 200],
  ['GET /v1/configs/c/readers', 403, 200],
  ['GET /v1/configs/c/rollout', 403, 200],
  ['PATCH /v1/configs/c/rollout', 403, 409, { state: 'rolled-back' }],
  ['POST /v1/configs/c/rollback', 403, 200],
  ['DELETE /v1/configs/c', 403, 200],
  // The stream has begun when the permission is checked: it ends with the problem.
  ['GET /v1/watch?prefix=k', 200, 200],
  ['GET /v1/watch?config=c', 200, 200],
  ['GET /v1/watch?cluster=true', 200, 200],
  ['POST /v1/auth/tokens', 403, 200, { services: ['s'] }],
  ['GET /v1/auth/user', 200, 200],
  ['GET /v1/members', 200, 200],
  ['GET /v1/members/status', 200, 200],
  ['GET /v1/secrets-keys', 403, 200],
  ['GET /v1/status', 200, 200],
  ['DELETE /v1/leases/7', 403, 204],
  ['POST /v1/auth/logout', 204, 204],
];

/** These need no login. */
const OPEN = [
  ...['/health', '/livez', '/readyz', '/version', '/metrics', '/openapi.json', '/v1/auth/issuers'].map(
    (path) => [`GET ${path}`] as const,
  ),
  ['POST /v1/auth/login', { name: 'powerless', password: 'password' }],
] as const;

/** What `writer` may write and not read. */
const WRITTEN = [
  ['w/', 'w0'],
  ['/muster/default/services/w/', '/muster/default/services/w0'],
] as const;
const READ_TOO = '/muster/default/services/rw';

describe('permissions under /v1', () => {
  let muster: MusterCluster;
  let url: string;
  let tokens: readonly (string | undefined)[];

  before(async () => {
    muster = await startMuster(1, { flags: ['--bcrypt-cost=4'] });
    url = muster.endpoints[0] as string;
    for (const ID of [7, 8]) await post(url, '/v3/lease/grant', { ID, TTL: 600 });
    await post(url, '/v3/kv/put', { key: base64('k'), value: base64('1'), lease: 7 });
    for (const name of ['root', 'powerless', 'writer'])
      await post(url, '/v3/auth/user/add', { name, password: 'password' });
    await post(url, '/v3/auth/role/add', { name: 'writes' });
    await post(url, '/v3/auth/user/grant', { user: 'writer', role: 'writes' });
    for (const [from, to] of WRITTEN) {
      const perm = { permType: 'WRITE', key: base64(from), range_end: base64(to) };
      await post(url, '/v3/auth/role/grant', { name: 'writes', perm });
    }
    const both = { permType: 'READWRITE', key: base64(`${READ_TOO}/`), range_end: base64(`${READ_TOO}0`) };
    await post(url, '/v3/auth/role/grant', { name: 'writes', perm: both });
    await post(url, '/v3/auth/role/add', { name: 'root' });
    await post(url, '/v3/auth/user/grant', { user: 'root', role: 'root' });
    await post(url, '/v3/auth/enable', {});
    tokens = [undefined, 'nonsense.1', await login('powerless'), await login('root')];
  });
  after(() => muster?.close());

  async function login(name: string): Promise<string> {
    const body = JSON.stringify({ name, password: 'password' });
    const headers = { 'content-type': 'application/json' };
    const answer = await ask(`${url}/v1/auth/login`, { method: 'POST', body, headers });
    return ((await answer.body.json()) as { token: string }).token;
  }

  async function statusOf(request: string, token: string | undefined, body?: object): Promise<number> {
    const [method, path] = request.split(' ') as ['GET', string];
    const answer = await ask(`${url}${path}`, {
      method,
      headers: {
        ...(token === undefined ? {} : { authorization: `Bearer ${token}` }),
        ...(body === undefined ? {} : { 'content-type': 'application/json' }),
      },
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
    });
    // A watch does not end by itself.
    answer.body.on('error', () => {}).destroy();
    return answer.statusCode;
  }

  /** Sends requests of this user, and gives their answers. */
  async function asker(name: string) {
    const authorization = `Bearer ${await login(name)}`;
    return async (request: string, body?: object | string) => {
      const [method, path] = request.split(' ') as ['GET', string];
      const type = typeof body === 'object' ? { 'content-type': 'application/json' } : {};
      const text = typeof body === 'object' ? JSON.stringify(body) : (body ?? null);
      const answer = await ask(`${url}${path}`, { method, headers: { authorization, ...type }, body: text });
      const said = await answer.body.text();
      return { status: answer.statusCode, body: said === '' ? {} : JSON.parse(said) };
    };
  }

  test('the table has a row for every operation of the OpenAPI document', () => {
    const { app, document } = testV1().v1;
    const missing = new Set(
      [...document.operations.values()].map(
        ({ method, path }) => `${method.toUpperCase()} ${honoPath(path)}`,
      ),
    );
    for (const [request] of [...ROWS, ...OPEN]) {
      const [method, path] = request.split(/[ ?]/) as [string, string];
      const route = app.router.match(method, path)[0][0]?.[0][1];
      missing.delete(`${route?.method} ${route?.path}`);
    }
    assert.deepEqual([...missing], []);
  });

  test('a foreign web page is refused everywhere, even with the token of root', async () => {
    for (const [request] of [...ROWS, ...OPEN]) {
      const [method, path] = request.split(' ') as ['GET', string];
      const headers = { authorization: `Bearer ${tokens[3]}`, origin: 'https://foreign.example' };
      const answer = await ask(`${url}${path}`, { method, headers });
      assert.equal(answer.statusCode, 403, request);
      assert.match(await answer.body.text(), /--cors/, request);
    }
  });

  test('nobody may do more without a login than with one', async () => {
    const wrong: object[] = [];
    for (const [request, powerless, root, body] of ROWS) {
      const got: number[] = [];
      for (const token of tokens) got.push(await statusOf(request, token, body));
      const expected = [401, 401, powerless, root];
      if (got.join() !== expected.join()) wrong.push({ request, got, expected });
    }
    // The last row has ended the tokens.
    tokens = tokens.with(2, await login('powerless')).with(3, await login('root'));
    assert.deepEqual(wrong, []);
  });

  test('who may write and not read does all that needs no reading', async () => {
    const asked = await asker('writer');
    const leases = async () => {
      const headers = { authorization: `Bearer ${tokens[3]}` };
      return ((await (await ask(`${url}/v1/leases`, { headers })).body.json()) as Leases).leases.length;
    };
    const before = await leases();

    const put = await asked('PUT /v1/kv/w/a', '1');
    const { revision } = put.body;
    assert.deepEqual(put, { status: 200, body: { key: 'w/a', modRevision: revision, revision } });
    const leased = await asked('PUT /v1/kv/w/a?ttl=600s', '2');
    const again = await asked('PUT /v1/kv/w/a?ttl=600s', '3');
    assert.notEqual(again.body.lease, leased.body.lease, 'the lease of a key is not told');
    await asked('PUT /v1/kv/w/a?ttl=500s', '4');
    assert.equal(await leases(), before + 1);
    assert.deepEqual((await asked('DELETE /v1/kv/w/a')).body.deleted, 1);
    assert.equal(await leases(), before);

    const own = '/v1/services/w/instances/i';
    for (const [request, status, body] of [
      ['POST /v1/batch', 200, { ops: [{ put: { key: 'w/b', value: '1' } }] }],
      ['POST /v1/txn', 200, { then: [{ put: { key: 'w/c', value: '1' } }, { delete: { key: 'w/b' } }] }],
      ['DELETE /v1/kv?prefix=w/', 200],
      // These answer what was there, or depend on it.
      ['GET /v1/kv/w/a', 403],
      ['PUT /v1/kv/w/a?prev=true', 403, 'x'],
      [`GET ${own}`, 403],
      [`PATCH ${own}`, 403, { weight: 2 }],
      // And these are others'.
      ['PUT /v1/kv/x', 403, 'x'],
      [`PUT ${INSTANCE}`, 403, instance],
      [`POST ${INSTANCE}/heartbeat`, 403],
      [`DELETE ${INSTANCE}`, 403],
      [`DELETE ${INSTANCE}/override`, 403],
    ] as const) {
      const answer = await asked(request, body);
      assert.equal(answer.status, status, `${request}: ${JSON.stringify(answer.body)}`);
    }
    assert.equal(await leases(), before);
  });

  test('who may write an instance and not read it learns nothing of it', async () => {
    const [root, writer] = [await asker('root'), await asker('writer')];
    const at = '/v1/services/w/instances/theirs';
    const { leaseId } = (await root(`PUT ${at}`, { ...instance, ttl: 600 })).body;
    for (const [request, body] of [
      [`POST ${at}/heartbeat`],
      [`POST ${at}/heartbeat`, { leaseId: '1234' }],
      [`PUT ${at}`, { ...instance, ttl: 600 }],
      [`DELETE ${at}?leaseId=1234`],
      [`DELETE ${at}/override`],
    ] as const) {
      const answer = await writer(request, body);
      assert.equal(answer.status, 403, request);
      assert.match(answer.body.detail, /may not read/);
      assert.ok(!JSON.stringify(answer.body).includes(leaseId));
    }
  });

  test('who is refused a lease is told which, and of no names of keys', async () => {
    const root = await asker('root');
    await root('POST /v1/leases', { ttl: '600s', id: '77' });
    await root('PUT /v1/kv/hidden?lease=77', 'x');
    const writer = await asker('writer');
    for (const [request, body] of [
      ['PUT /v1/kv/w/a?lease=77', 'x'],
      ['POST /v1/batch', { ops: [{ put: { key: 'w/a', value: 'x', lease: '77' } }] }],
      ['PUT /v1/services/rw/instances/i', { ...instance, leaseId: '77' }],
      ['POST /v1/leases/77/keepalive'],
      ['DELETE /v1/leases/77'],
    ] as const) {
      const answer = await writer(request, body);
      assert.equal(answer.status, 403, request);
      assert.match(answer.body.detail, /^lease 0{14}77 has keys on it .* expected another lease id/, request);
      assert.doesNotMatch(JSON.stringify(answer.body), /hidden/);
    }
    const { body } = await writer('PUT /v1/kv/x', 'x');
    assert.match(body.detail, /may not write "x": ask root to grant a role/);
  });

  test('a socket tells nothing of the store to whoever may not read', async () => {
    const port = Number(new URL(url).port);
    const [, bad, powerless] = tokens;
    for (const [protocols, code] of [
      [[], 'USER_EMPTY'],
      [[`bearer.${bad}`], 'INVALID_AUTH_TOKEN'],
    ] as const) {
      const stranger = new Watcher(port, [...protocols]);
      await new Promise((resolve) => stranger.ws.once('open', resolve));
      stranger.send({ t: 'hello', v: 1 });
      assert.equal((await stranger.next('err')).problem.code, code);
    }
    const watcher = await Watcher.open(port, [`bearer.${powerless}`]);
    watcher.send({ t: 'sub', id: 'a', sel: { kv: { prefix: 'k' } }, snapshot: true });
    assert.equal((await watcher.next('end')).problem?.code, 'PERMISSION_DENIED');
    watcher.ws.terminate();
  });

  test('what load balancers and monitoring ask needs no login', async () => {
    for (const [request, body] of OPEN) {
      for (const token of tokens) assert.equal(await statusOf(request, token, body), 200, request);
    }
  });
});

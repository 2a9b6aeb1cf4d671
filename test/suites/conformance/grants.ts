/** Declared callers, and the grants of lanes and rollouts. They run on the set-ups of `testIdentities`. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { type TestContext, test } from 'node:test';
import { promisify } from 'node:util';
import { WATCH_PROTOCOL } from '@muster/contract';
import { connect } from '@muster/sdk';
import { WebSocket } from 'ws';
import { applyAccess } from '../../support/access.ts';
import { MUSTERD } from '../../support/programs.ts';
import { AUDIENCE, type TokenIssuer } from '../../support/token-issuer.ts';
import { until } from '../../support/until.ts';
import { type ClientTls, overHttp } from './scoped-tokens/protocols.ts';
import { asRoot, logIn, type Server } from './scoped-tokens/suite.ts';
import type { HttpRequest } from './scoped-tokens/table.ts';

type Login = ClientTls | string;
export type Setup = {
  readonly server: Server;
  readonly issuer: TokenIssuer;
  readonly caFile: string;
  issue(name: string, by?: undefined, validTo?: Date): ClientTls;
  ask(
    login: Login,
    asked: HttpRequest,
  ): Promise<{ status: number; text: string; body: ReturnType<JSON['parse']> }>;
};

/** Opens a socket that claims to be `billing`, and that acknowledges nothing. */
export async function openCaller(
  t: TestContext,
  server: Pick<Server, 'url' | 'tls'>,
  login: Login,
  name: string,
) {
  const isToken = typeof login === 'string';
  const protocols = [WATCH_PROTOCOL, ...(isToken ? [`bearer.${login}`] : [])];
  const socket = new WebSocket(`${server.url.replace('http', 'ws')}/v1/watch`, protocols, {
    ...(isToken ? server.tls : login),
  });
  t.after(() => socket.terminate());
  let received = '';
  socket.on('message', (data) => (received += data));
  const send = async (wanted: RegExp, ...frames: object[]) => {
    received = '';
    for (const frame of frames) socket.send(JSON.stringify(frame));
    await until(() => assert.match(received, wanted));
  };
  await until(() => socket.readyState === socket.OPEN);
  await send(
    /"snap","id":"called"/,
    { t: 'hello', v: 1, client: 'billing' },
    { t: 'sub', id: 'own', sel: { kv: { key: '/muster/default/services/billing/a' } } },
    { t: 'sub', id: 'called', snapshot: true, sel: { service: { name, calls: true } } },
  );
  return { socket, send, tell: (frame: object) => send(/"pong"/, frame, { t: 'ping', n: 1 }) };
}

export function testGrants(getSetup: () => Setup): void {
  const apply = (file: object, rules: object[]) => {
    const { server, issuer } = getSetup();
    const issuers = [{ url: issuer.url, audience: AUDIENCE, rules }];
    return applyAccess(server.store, { ...file, issuers }, '--user=root:pw', '--replace-all');
  };

  test('only a declared caller counts for rollouts and drains, under the name of its login', async (t) => {
    const { server, issuer, issue, ask } = getSetup();
    for (const name of ['cart', 'watcher'])
      await asRoot(server.store, 'auth/user/add', { name, password: 'pw' });
    await apply(
      {
        services: { ledger: {}, cart: { calls: ['ledger'] } },
        users: { watcher: { role: 'viewer' }, boss: { role: 'operator' } },
      },
      [
        { claim: 'sub', value: 'pod', service: 'cart' },
        { claim: 'sub', value: 'cart', role: 'viewer' },
      ],
    );
    const [boss, watcher] = [issue('boss'), issue('watcher')];
    const read = async (path: string) => (await ask(boss, `GET /v1/services/ledger/${path}`)).body;
    // A gateway learns of a new file within a second, or when a token needs its rules.
    await ask(await issuer.sign({ sub: 'pod' }), 'GET /v1/auth/user');
    await ask(boss, ['PUT /v1/services/ledger/instances/a', { url: 'http://10.0.0.3', permanent: true }]);
    await ask(boss, [
      'PUT /v1/services/ledger/instances/b',
      { url: 'http://10.0.0.4', version: '2', permanent: true },
    ]);
    await ask(boss, ['POST /v1/services/ledger/rollout', { version: '2', every: '10m' }]);
    const report = {
      t: 'report',
      rows: [{ service: 'ledger', instance: 'a', version: '2', calls: 7, errors: 0 }],
    };
    const reportAs = async (logins: Login[], waiting: number) => {
      const callers = await Promise.all(logins.map((login) => openCaller(t, server, login, 'ledger')));
      await until(async () => {
        const { observers } = await read('observers');
        assert.deepEqual(
          observers.map(({ services }: { services: string[] }) => services),
          Array(waiting).fill(['cart']),
        );
      });
      await Promise.all(callers.map(({ tell }) => tell(report)));
    };

    const importer = await openCaller(t, server, watcher, '*');
    await importer.tell({ t: 'sync', cluster: '00000000000000ab', services: [] });
    importer.socket.terminate();
    assert.match(await overHttp(server.consul, 'GET /v1/health/service/ledger', {}, watcher), /^\[\{/);
    const viewers = [watcher, await issuer.sign({ sub: 'cart' }), await logIn(server.store, 'watcher')];
    await reportAs([...viewers, boss, issue('ledger')], 0);
    assert.doesNotMatch(JSON.stringify(await read('observers')), /linger|importing|lost/);
    assert.match((await read('rollout')).reason, /under calls in the access file.*2 had no calls/);
    assert.deepEqual((await read('traffic')).rows, []);

    const cart = issue('cart');
    await reportAs([cart, await issuer.sign({ sub: 'pod' }), await logIn(server.store, 'cart')], 3);
    assert.equal((await read('rollout')).canary.calls, 21);
    const [row] = (await read('traffic?by=caller')).rows;
    assert.deepEqual([row.caller, row.calls], ['cart', 21]);
    assert.deepEqual((await ask(boss, 'GET /v1/calls?service=ledger')).body.calls, [
      { from: 'cart', to: 'ledger', clients: 3 },
    ]);
    await overHttp(server.consul, 'GET /v1/health/service/ledger', {}, cart);
    await until(async () => (await read('observers')).linger);
  });

  test("users and rules get only a lane, or only a service's rollouts, and a person's rules add up", async (t) => {
    const { server, issuer, issue, ask, caFile } = getSetup();
    const services = { web: { calls: ['shared/mail'] } };
    const rules = [
      { claim: 'groups', value: 'all', role: 'viewer' },
      { claim: 'groups', value: 'web', rollouts: ['web'] },
      { claim: 'sub', value: 'dee', lanes: ['dee'] },
    ];
    await apply({ services, users: { dee: { lanes: ['dee'] }, ci: { rollouts: ['web'] } } }, rules);
    const [dee, ci, all] = [
      issue('dee'),
      issue('ci'),
      await issuer.sign({ sub: 'dee', groups: ['all', 'web'] }),
    ];
    const [laneToken, ciToken] = [await issuer.sign({ sub: 'dee' }), await issuer.sign({ groups: 'web' })];
    assert.match(
      (await ask(all, 'GET /v1/auth/user?permissions=true')).text,
      RegExp(btoa('/muster/~rules/default/web').replaceAll('+', '.')),
    );
    const register = (lane?: string): HttpRequest => [
      'PUT /v1/services/web/instances/a',
      { url: 'http://10.0.0.4', lane },
    ];
    const start = (name: string): HttpRequest => [`POST /v1/services/${name}/rollout`, { version: '2' }];
    const end = (state: string): HttpRequest => ['PATCH /v1/services/web/rollout', { state }];
    const [developers, pipelines]: [Login[], Login[]] = [
      [dee, laneToken, all],
      [ci, ciToken, all],
    ];
    const table: [HttpRequest, Login[], string?][] = [
      [register('dee'), developers, 'lanes: [dee]'],
      [register('other'), [], 'lanes: [other]'],
      [register(), []],
      ['GET /v1/services/mail/instances?ns=shared', developers],
      ['GET /v1/services/other/instances?ns=shared', [all]],
      ['GET /v1/kv?prefix=config/', [all]],
      [['PUT /v1/lanes', { allowed: true }], []],
      [start('web'), pipelines, 'rollouts: [web]'],
      [end('promoted'), pipelines, 'rollouts: [web]'],
      [end('rolled-back'), pipelines],
      [start('web-x'), [], 'rollouts: [web-x]'],
    ];
    for (const login of [dee, laneToken, ci, ciToken, all])
      for (const [asked, allowed, line = ''] of table) {
        const { status, text } = await ask(login, asked);
        assert.equal(status, allowed.includes(login) ? 200 : 403, `${asked}: ${text}`);
        assert.ok(status === 200 || text.includes(line), text);
      }

    const both = await issuer.sign({ sub: 'dee', groups: 'web' });
    const muster = connect({
      endpoints: server.url,
      tls: server.tls as ClientTls,
      auth: { token: both },
      lane: 'dee',
    });
    t.after(() => muster.close());
    const registration = await muster.services.register({ name: 'web', url: 'http://10.0.0.5' });
    assert.equal((await muster.services.discover('orders')).stale, false);
    await registration.drain();
    await muster.close();
    const caller = await openCaller(t, server, both, 'web');
    await caller.send(/"subd","id":"lane"/, {
      t: 'sub',
      id: 'lane',
      sel: { kv: { prefix: '/muster/~dee.default/services/' } },
    });
    await until(async () => (await ask(all, 'GET /v1/services/web/observers')).body.waiting === 0);

    const env = { ...process.env, MUSTER_ENDPOINTS: server.url, MUSTER_CACERT: caFile, MUSTER_TOKEN: both };
    const run = (...args: string[]) =>
      promisify(execFile)(process.execPath, [MUSTERD, ...args], { env, timeout: 120_000 });
    const program = [process.execPath, '-e', 'http.createServer((_, r) => r.end()).listen(process.env.PORT)'];
    const running = run('run', 'copy', '--lane=dee', '--', ...program);
    t.after(() => running.child.kill());
    await Promise.race([
      running,
      until(async () => (await ask(dee, 'GET /v1/lanes')).text.includes('"copy"')),
    ]);
    running.child.kill();
    await running.catch(() => {});
    assert.match((await run('ctl', 'rollout', 'start', 'web', '3')).stdout, /running/);

    const { stdout } = await apply({ services, users: { dee: { role: 'viewer' } } }, rules.slice(0, 2));
    assert.match(stdout, /role, lane:dee, removed/);
    for (const login of developers)
      await until(async () => (await ask(login, register('dee'))).status === 403);
    await until(async () => (await ask(ci, end('rolled-back'))).status === 401);
    assert.equal((await ask(all, end('rolled-back'))).status, 200);
  });
}

/** Traffic rules and lanes through the proxy, and the shares through the SDK too. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { Agent, createServer, get, type RequestListener } from 'node:http';
import { text } from 'node:stream/consumers';
import { before, describe, type TestContext, test } from 'node:test';
import { putLanes, send } from '@muster/sdk/admin';
import { WebSocket, WebSocketServer } from 'ws';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { Child } from '../../support/child.ts';
import { startMuster } from '../../support/muster.ts';
import { awaitOutput, listen, NO_PROXY_VARIABLES, startProxy } from '../../support/musterd-proxy.ts';
import { MUSTERD } from '../../support/programs.ts';
import { callRest } from '../../support/reports.ts';
import {
  assertFivePercent,
  awaitCallers,
  changeRulesUnderLoad,
  countAnswers,
  fetchText,
  SHARE_CALLS,
  setRoutes,
} from '../../support/routing.ts';
import { stressTest } from '../../support/stress.ts';
import { until } from '../../support/until.ts';
import { addUser, enableAuth } from '../../support/users.ts';
import { call, openSocket, setUpStage, VERSIONS } from '../../system/proxy/stage.ts';

const stage = setUpStage();
const agent = new Agent({ keepAlive: true });

/** By default an instance responds with its lane or its version, and then with the baggage that it got. */
async function addInstance(
  name: string,
  fields: { version?: string; lane?: string },
  listener?: RequestListener,
) {
  const label = fields.lane ?? fields.version ?? name;
  const server = createServer(
    listener ?? (({ headers }, response) => response.end([label, headers.baggage ?? []].flat().join(' '))),
  );
  new WebSocketServer({ server }).on('connection', (socket) => socket.send(label));
  const url = `http://127.0.0.1:${(await listen(server)).port}`;
  // The test's own calls stay outside the lanes, because its client also has ordinary instances.
  return stage.muster.services.register({ name, url, ttl: '10m', shutdown: false, ...fields });
}

const WAYS = {
  SDK: async (name: string) => {
    const request = { origin: `http://${name}.muster`, path: '/', method: 'GET' };
    return (await stage.muster.dispatcher.request(request)).body.text();
  },
  proxy: (name: string) => fetchText(agent, stage.proxy.port, { host: `${name}.muster` }),
};

describe('rules', () => {
  for (const canaries of [1, 9])
    test(`give 5 % to a version with ${canaries} of 10 instances`, async () => {
      const name = `shared-${canaries}`;
      for (let i = 0; i < 10; i++) await addInstance(name, { version: i < canaries ? '2' : '1' });
      await setRoutes(stage.muster, name, [
        {
          to: [
            { version: '1', weight: 95 },
            { version: '2', weight: 5 },
          ],
        },
      ]);
      for (const [way, ask] of Object.entries(WAYS)) {
        const { 2: count = 0 } = await countAnswers(SHARE_CALLS, () => ask(name));
        assertFivePercent(count, way);
      }
    });

  for (const [way, ask] of Object.entries(WAYS))
    test(`change under load without a failed call through the ${way}`, async () => {
      const name = `changed-${way.toLowerCase()}`;
      for (const version of ['1', '2']) await addInstance(name, { version });
      await changeRulesUnderLoad(stage.muster, name, () => ask(name));
    });

  test('match headers and paths in both versions of HTTP', async () => {
    for (const version of ['1', '2', '3']) await addInstance('matched', { version });
    await setRoutes(stage.muster, 'matched', [
      { headers: { 'x-beta': '1' }, to: [{ version: '2' }] },
      { pathPrefix: '/v3/', to: [{ version: '3' }] },
      { to: [{ version: '1' }] },
    ]);
    const requests = [
      {},
      { path: '/v3/a?b', headers: { 'X-Beta': '1' } },
      { path: '/v3/a?b', headers: { 'x-beta': '0' } },
    ];
    for (const version of VERSIONS)
      for (const [at, request] of requests.entries()) {
        const ask = async () => (await stage.call(version, 'matched.muster', request)).body;
        assert.deepEqual(await countAnswers(10, ask), { [at + 1]: 10 }, version);
      }
  });
});

describe('lanes', () => {
  const ask = async (host: string, baggage?: string | string[], port = stage.proxy.port) =>
    (await call('HTTP/1.1', port, `${host}:${port}`, { headers: baggage ? { baggage } : {} })).body;
  const startOwnProxy = async (t: TestContext, ...flags: string[]) => {
    const { child, port } = await startProxy(stage.endpoint, flags);
    t.after(() => child.stop('SIGKILL'));
    return port;
  };
  const run = (t: TestContext, args: string[], cwd?: string) => {
    const env = { ...NO_PROXY_VARIABLES, MUSTER_ENDPOINTS: stage.endpoint };
    const child = new Child(process.execPath, [MUSTERD, 'run', '--linger=0', '--finish=0', ...args], {
      env,
      ...(cwd && { cwd }),
    });
    t.after(() => child.stop().then(() => child.stop('SIGKILL')));
    return child;
  };

  before(async () => {
    await send(stage.muster, putLanes({ allowed: true }));
    await addInstance('shop', {});
    for (const lane of ['alice', 'bob']) await addInstance('shop', { lane });
    await addInstance('lines', {}, ({ headersDistinct }, response) => {
      const names = ['baggage', 'tracestate', 'traceparent'];
      response.end(
        names.flatMap((name) => headersDistinct[name]?.map((line) => `${name}: ${line}`) ?? []).join('\n'),
      );
    });
  });

  const SENDERS: Record<string, (headers: Record<string, string | string[]>) => Promise<string>> = {
    proxy: async (headers) => (await stage.call('HTTP/1.1', 'lines.muster', { headers })).body,
    dispatcher: async (headers) =>
      (
        await stage.muster.dispatcher.request({
          origin: 'http://lines.muster',
          path: '/',
          method: 'GET',
          headers,
        })
      ).body.text(),
    agent: async (headers) =>
      text((await once(get('http://lines.muster/', { agent: stage.muster.agent, headers }), 'response'))[0]),
    'agent with a rendered head': async (headers) =>
      (await SENDERS.agent?.({ ...headers, expect: '100-continue' })) ?? '',
  };
  for (const [way, readLines] of Object.entries(SENDERS))
    test(`come first in one line of each header, and are never empty, through the ${way}`, async () => {
      assert.match(
        await readLines({ baggage: ['a=1,b=', 'muster-lane=bob;p=1'] }),
        /^baggage: muster-lane=bob,a=1\ntracestate: muster-lane=bob\ntraceparent: 00-\w{32}-\w{16}-01$/,
      );
      const traceparent = `00-${'1'.repeat(32)}-${'1'.repeat(16)}-00`;
      assert.equal(
        await readLines({ traceparent, tracestate: 'a=1,muster-lane=bob' }),
        `baggage: muster-lane=bob\ntracestate: muster-lane=bob,a=1\ntraceparent: ${traceparent}`,
      );
      assert.equal(await readLines({ baggage: 'muster-lane=', tracestate: 'muster-lane=bob' }), '');
      assert.equal(await readLines({ baggage: ['a=1', 'b='] }), 'baggage: a=1\nbaggage: b=');
    });

  for (const [way, readLines] of Object.entries(SENDERS))
    test(`leave one traceparent, with no flag but "sampled", through the ${way}`, async () => {
      const parent = `00-${'1'.repeat(32)}-${'1'.repeat(16)}`;
      const readInLane = async (traceparent: string | string[]) =>
        (await readLines({ baggage: 'muster-lane=bob', traceparent })).match(/(?<=traceparent: ).*/g);

      assert.deepEqual(await readInLane(`${parent}-03`), [`${parent}-01`]);
      assert.deepEqual(await readInLane(`${parent}-02`), [`${parent}-00`]);
      assert.deepEqual(await readInLane([`${parent}-00`, `${parent}-01`]), [`${parent}-01`]);
      assert.equal(await readLines({ traceparent: `${parent}-03` }), `traceparent: ${parent}-03`);
    });

  test("share the host with a tenant's name", async () => {
    await addInstance('site', {}, ({ headers }, response) => response.end(headers.host));
    for (const name of [
      'acme.site',
      'www.acme.site',
      'shop.site',
      'acme.site.carol',
      'acme.site.local.cluster',
    ])
      await until(async () =>
        assert.equal(await ask(`${name}.localhost`), `${name}.localhost:${stage.proxy.port}`),
      );
    assert.equal(await ask('acme.shop.localhost'), 'shop');
    assert.equal(await ask('acme.shop.alice.localhost'), 'alice muster-lane=alice');
    await addInstance('api.site', {});
    await addInstance('draft', { lane: 'alice' });
    await addInstance('shop', { lane: 'site' });
    await until(async () => assert.equal(await ask('shop.site.localhost'), 'site muster-lane=site'));
    await until(async () => assert.equal(await ask('acme.api.site.localhost'), 'api.site'));
    assert.equal(await ask('acme.draft.alice.localhost'), 'alice muster-lane=alice');
  });

  stressTest(
    'and tenants are told apart by a user who may not list services, and without the registry',
    async (t) => {
      const cluster = await startMuster(1);
      t.after(() => cluster.close());
      const [endpoint = ''] = cluster.endpoints;
      for (const name of ['site', 'site.v1']) {
        const { port } = await listen(createServer((_, response) => response.end(name)));
        const body = { url: `http://127.0.0.1:${port}`, permanent: true };
        await callRest(`${endpoint}/v1/services/${name}/instances/a`, undefined, 'PUT', body);
      }
      await addUser(endpoint, 'ann', 'ann', {
        '/muster/default/services/site/': 'READ',
        '/muster/default/services/site.v1/': 'READ',
      });
      await enableAuth(endpoint, 'root');
      const proxies = await Promise.all(
        ['ann', 'root'].map((user) => startProxy(endpoint, [], { MUSTER_USER: user, MUSTER_PASSWORD: user })),
      );
      t.after(() => Promise.all(proxies.map(({ child }) => child.stop('SIGKILL'))));
      for (const tenant of ['acme', 'later']) {
        for (const { port } of proxies)
          for (const name of ['site', 'site.v1'])
            assert.equal(await ask(`${tenant}.${name}.localhost`, undefined, port), name);
        await cluster.members[0]?.stop('SIGKILL');
      }
    },
  );

  test('are entered by the host, which replaces the lane of the baggage', async () => {
    assert.equal(await ask('shop.localhost'), 'shop');
    assert.equal(await ask('shop.localhost', 'muster-lane=bob'), 'bob muster-lane=bob');
    assert.equal(
      await ask('shop.Alice.localhost', ['muster-lane=bob', 'a=1']),
      'alice muster-lane=alice,a=1',
    );
    assert.equal(await ask('shop.carol.localhost'), 'shop muster-lane=carol');
    assert.equal((await stage.call('HTTP/2', 'shop.bob.localhost')).body, 'bob muster-lane=bob');
    assert.match(await ask('shop.alice.muster'), /no instance of shop.alice is registered/);
  });

  test('leave a service its dotted name, also when its instances have gone', async () => {
    assert.equal(await ask('shop.v2.localhost'), 'shop muster-lane=v2');
    const registration = await addInstance('shop.v2', {});
    await addInstance('shop.v2', { lane: 'alice' });
    await until(async () => (await ask('shop.v2.localhost')) === 'shop.v2');
    assert.equal(await ask('shop.v2.alice.localhost'), 'alice muster-lane=alice');
    await registration.close();
    await awaitCallers(stage.muster, 'shop.v2');
    // The deadline shortens the wait for the instance to return.
    const headers = { 'content-type': 'application/grpc', 'grpc-timeout': '1m' };
    const refused = await stage.call('HTTP/2', 'shop.v2.localhost', { headers });
    assert.match(String(refused.headers['grpc-message']), /no instance of shop.v2/);
  });

  test('are entered by a WebSocket and by a tunnel', async () => {
    const host = `shop.alice.localhost:${stage.proxy.port}`;
    const socket = new WebSocket(`ws://127.0.0.1:${stage.proxy.port}/`, {
      headers: { host },
      origin: `http://${host}`,
    });
    assert.equal(String(await once(socket, 'message').then(([data]) => data)), 'alice');
    socket.terminate();
    const tunnel = openSocket(stage.proxy.port);
    tunnel.socket.write(`CONNECT ${host} HTTP/1.1\r\n\r\nGET / HTTP/1.1\r\nhost: ${host}\r\n\r\n`);
    await tunnel.receive(/alice muster-lane=alice$/);
    tunnel.socket.destroy();
  });

  test('keep their host for redirects, and are closed to foreign pages', async () => {
    await addInstance('login', {}, ({ headers }, response) =>
      response.writeHead(302, { location: `http://${headers.host}/in` }).end(),
    );
    const host = `login.alice.localhost:${stage.proxy.port}`;
    const visit = (origin: string) => stage.call('HTTP/1.1', host, { headers: { origin } });
    assert.equal((await visit('http://shop.alice.localhost:1')).headers.location, `http://${host}/in`);
    assert.equal((await visit('http://foreign.example')).status, 403);
  });

  test('are dropped beyond loopback, unless the proxy allows them', async (t) => {
    const [closed, open] = await Promise.all([
      startOwnProxy(t, '--listen', '0.0.0.0:0'),
      startOwnProxy(t, '--listen', '0.0.0.0:0', '--allow-lanes', '--lane=bob'),
    ]);
    assert.equal(await ask('shop.alice.localhost', undefined, closed), 'shop');
    assert.equal(
      await ask('shop.muster', ['a=1, muster-lane = bob', 'muster%2Dlane=bob'], closed),
      'shop a=1',
    );
    assert.equal(await ask('shop.alice.localhost', undefined, open), 'alice muster-lane=alice');
    assert.equal(await ask('shop.muster', 'a=1', open), 'bob muster-lane=bob,a=1');
    assert.equal(await ask('shop.muster', 'muster-lane=', open), 'shop');
    for (const version of VERSIONS) {
      const headers = { tracestate: ['a=1, muster-lane=bob', 'muster-lane=alice'] };
      assert.equal((await call(version, closed, 'lines.muster', { headers })).body, 'tracestate: a=1');
    }
  });

  test('hold a program of musterd run and its calls, under the name of its branch', async (t) => {
    const cwd = temporaryDirectory('worktree');
    const git = (...args: string[]) =>
      execFileSync('git', ['-c', 'user.name=a', '-c', 'user.email=a@example.com', ...args], { cwd });
    const program = `http.createServer(async (_, response) => response.end(await (await fetch(process.env.SHOP_URL)).text())).listen(process.env.PORT); console.log('in', process.env.MUSTER_LANE)`;
    const args = ['front', '--lane=auto', '--upstream=shop', '--', process.execPath, '-e', program];
    await awaitOutput(run(t, args, cwd), /lane: expected a name, because auto finds no Git branch/);
    git('init', '-q', '-b', 'Fix/cart_2');
    await addInstance('shop', { lane: 'fix-cart-2' });
    const child = run(t, args, cwd);
    await awaitOutput(child, /in fix-cart-2\n/);
    await awaitOutput(child, /is registered at \S+ in the lane fix-cart-2/);
    assert.equal(await ask('front.fix-cart-2.localhost'), 'fix-cart-2 muster-lane=fix-cart-2');
    assert.match(await ask('front.localhost'), /NO_INSTANCE/);
    git('commit', '-q', '--allow-empty', '-m', 'first');
    git('checkout', '-q', '--detach');
    await awaitOutput(run(t, args, cwd), /HEAD is detached/);
  });

  test('that are off stop musterd run before its program', async (t) => {
    const child = run(t, ['front', '--lane=alice', '--namespace=live', '--', 'true']);
    await awaitOutput(child, /front was not started.*lanes are off in the namespace live/);
  });
});

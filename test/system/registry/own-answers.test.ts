/** What a registered server counts itself appears in the traffic figures, once. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { type TestContext, test } from 'node:test';
import { type ConnectOptions, connect } from '@muster/sdk';
import { asRoot } from '../../suites/conformance/scoped-tokens/suite.ts';
import { applyAccess } from '../../support/access.ts';
import { createCommands } from '../../support/config-commands.ts';
import { startEtcd } from '../../support/etcd.ts';
import { makeGateway } from '../../support/gateway.ts';
import { goProgram } from '../../support/go.ts';
import { startMuster } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';
import { countTraffic } from '../../support/reports.ts';
import { stressTest } from '../../support/stress.ts';
import { until } from '../../support/until.ts';
import { enableAuth } from '../../support/users.ts';

async function startMember(t: TestContext): Promise<string> {
  const muster = await startMuster(1, { flags: ['--bcrypt-cost=4'] });
  t.after(() => muster.close());
  return muster.endpoints[0] as string;
}

/** Starts a server that fails at `/failing`, and a client for it. */
async function startOwner(options: ConnectOptions) {
  const server = createServer(({ url }, response) =>
    response.writeHead(url === '/failing' ? 500 : 200).end('{}'),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const muster = connect(options);
  return {
    muster,
    server,
    url,
    async call(...paths: string[]) {
      for (const path of paths) await (await fetch(url + path)).text();
    },
    async [Symbol.asyncDispose]() {
      await muster.close();
      server.close().closeAllConnections();
    },
  };
}

test('the calls of outsiders and of a caller by name each count once, and checks do not', async (t) => {
  const endpoints = await startMember(t);
  await using owner = await startOwner({ endpoints });
  await using caller = connect({ endpoints, clientName: 'web' });
  const check = { http: '/', interval: '100ms' } as const;
  const instance = {
    name: 'shop',
    id: 'a',
    version: '2',
    server: owner.server,
    check,
    shutdown: false,
  } as const;
  const registration = await owner.muster.services.register(instance);

  await owner.call('/orders/7', '/orders/8', '/failing', '/healthz');
  await (await caller.fetch('http://shop.muster/orders/9')).text();
  await until(async () => assert.deepEqual((await countTraffic(endpoints, 'shop', 'caller')).web, [1, 0]));
  // The last answers are reported before the instance leaves.
  await owner.call('/orders/10');
  await registration.close();

  for (const [by, expected] of [
    ['caller', { 'outside callers': [4, 1], web: [1, 0] }],
    ['operation', { 'GET /orders/{id}': [4, 0], 'GET /failing': [1, 1] }],
    ['instance', { a: [5, 1] }],
    ['version', { 2: [5, 1] }],
  ] as const)
    await until(async () => assert.deepEqual(await countTraffic(endpoints, 'shop', by), expected));
});

test("a registration by address finds its own server, but not for another host's instance", async (t) => {
  const endpoints = await startMember(t);
  await using owner = await startOwner({ endpoints });
  const { services } = owner.muster;
  await services.register({
    name: 'far',
    url: owner.url.replace('127.0.0.1', 'far.invalid'),
    shutdown: false,
  });
  await services.register({ name: 'near', id: 'a', url: owner.url, shutdown: false });

  await owner.call('/orders/7');
  await until(async () => assert.deepEqual(await countTraffic(endpoints, 'near', 'instance'), { a: [1, 0] }));
  assert.deepEqual(await countTraffic(endpoints, 'far', 'instance'), {});
});

test('a busy server that reports nothing holds a change, and an idle one does not', async (t) => {
  const endpoints = await startMember(t);
  const ctl = createCommands([endpoints]);
  await ctl.config('set', 'shop', '{"pageSize":10}');
  await using owner = await startOwner({ endpoints, reportTraffic: false });
  const config = await owner.muster.config('shop');
  await owner.muster.services.register({ name: 'shop', server: owner.server, shutdown: false });

  await owner.call('/healthz');
  await ctl.config('set', 'shop', '{"pageSize":20}', '--every=1s');
  await owner.call('/orders/7');
  assert.match(await ctl.fail(6, ['set', 'shop', '{"pageSize":30}']), /--now/);
  assert.deepEqual(config.value, { pageSize: 20 });
});

/** The service is no declared caller of itself. */
async function addLogins(url: string): Promise<void> {
  await enableAuth(url, 'pw');
  await asRoot(url, 'auth/user/add', { name: 'shop', password: 'pw' });
  await applyAccess(url, { services: { shop: {} } }, '--user=root:pw');
}

async function expectCountsWithLogin(url: string): Promise<void> {
  await using owner = await startOwner({ endpoints: url, auth: { name: 'shop', password: 'pw' } });
  await owner.muster.services.register({ name: 'shop', server: owner.server, shutdown: false });

  await owner.call('/orders/7', '/failing');
  const ctl = createCommands([url], '--user=root:pw');
  await until(async () => {
    const { stdout } = await ctl.run(['service', 'traffic', 'shop', '--by=caller']);
    assert.match(stdout, /outside callers/);
  });
}

test('with logins on, a service reports its own answers', async (t) => {
  const url = await startMember(t);
  await addLogins(url);
  await expectCountsWithLogin(url);
});

stressTest('so it does to a gateway in front of etcd', async (t) => {
  const program = goProgram('etcd-3.7.5');
  if (!program) return t.skip('etcd is missing');
  const etcd = await startEtcd(program, ['--bcrypt-cost=4']);
  t.after(() => etcd.stop());
  await addLogins(etcd.url);
  const [port = 0] = await freePorts(1);
  const gateway = makeGateway(port, [etcd.url], ['--token-user=root:pw']);
  t.after(() => gateway.stop('SIGKILL'));
  await gateway.start();

  await expectCountsWithLogin(gateway.url);
});

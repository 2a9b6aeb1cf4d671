/** Gateways in front of an etcd with logins, as a user who is not root meets them. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { cpSync, rmSync } from 'node:fs';
import { createServer, request as httpRequest } from 'node:http';
import { pipeline } from 'node:stream';
import { after, before, describe, test } from 'node:test';
import { utf8, utf8Text } from '@muster/base';
import { connectEtcd } from '@muster/etcd-client';
import { type Client, connect } from '@muster/sdk';
import { Child } from '../../support/child.ts';
import { startEtcdCluster } from '../../support/etcd-cluster.ts';
import { ETCD, ETCD_RELEASE, QUICK_LOGINS } from '../../support/etcd-releases.ts';
import { makeGateway } from '../../support/gateway.ts';
import { freePorts } from '../../support/ports.ts';
import { GATEWAY } from '../../support/programs.ts';
import { until } from '../../support/until.ts';
import { addUser, addUsers, PASSWORD } from '../../support/users.ts';

type Gateway = ReturnType<typeof makeGateway>;
type Items = { readonly items: readonly { key: string; value?: string; lease?: string }[] };

const SHOP = { name: 'shop', password: PASSWORD };
const INSTANCE = { url: 'http://10.0.0.1', ttl: '60s' } as const;

let etcd: Awaited<ReturnType<typeof startEtcdCluster>>;
/** It has no login at all. */
let bare: Gateway;
/** It lends a login that reads `/muster/`, and its own is root. */
let equipped: Gateway;
let muster: Client;
let token = '';

function call(path: string, method = 'GET', body?: object, { url } = bare): Promise<Response> {
  const headers = { authorization: `Bearer ${token}`, ...(body && { 'content-type': 'application/json' }) };
  return fetch(url + path, { method, headers, ...(body && { body: JSON.stringify(body) }) });
}

async function read<T>(...args: Parameters<typeof call>): Promise<T> {
  const response = await call(...args);
  assert.ok(response.ok, await response.clone().text());
  return (await response.json()) as T;
}

/** The copy of the data that `testRestore` goes back to. */
const locateBackup = () => `${etcd.members[0]?.dataDir}.backup`;

async function startAll(): Promise<void> {
  etcd = await startEtcdCluster(ETCD as string, 1, QUICK_LOGINS);
  const [member] = etcd.members;
  assert.ok(member);
  await addUser(member.clientUrl, 'guest', PASSWORD, { '/muster/': 'READ' });
  await addUsers(member.clientUrl, 'READWRITE');
  await member.stop();
  cpSync(member.dataDir, locateBackup(), { recursive: true });
  await member.start();

  // Every later token names an entry that the backup's log will not reach during the test.
  const remote = connectEtcd({ endpoints: etcd.endpoints, credentials: SHOP });
  await Promise.all(Array.from({ length: 1000 }, () => remote.api.put({ key: utf8('a'), value: utf8('b') })));
  remote.close();

  const [first = 0, second = 0] = await freePorts(2);
  bare = makeGateway(first, etcd.endpoints);
  equipped = makeGateway(second, etcd.endpoints, [
    `--user=guest:${PASSWORD}`,
    `--token-user=root:${PASSWORD}`,
  ]);
  await Promise.all([bare.start(), equipped.start()]);
  ({ token } = await read<{ token: string }>('/v1/auth/login', 'POST', SHOP));
  muster = connect({ endpoints: bare.url, auth: SHOP });
}

async function testKeysOnly(): Promise<void> {
  const { id } = await read<{ id: string }>('/v1/leases', 'POST', { ttl: '60s' });
  // The values are in another order than the keys.
  await read('/v1/txn', 'POST', {
    then: [
      { put: { key: 'keys/a', value: '3', lease: id } },
      { put: { key: 'keys/b', value: '2' } },
      { put: { key: 'keys/c', value: '1', lease: id } },
    ],
  });
  const show = ({ items }: Items) => items.map(({ key, value, lease }) => `${key} ${value} ${lease}`);
  const [a, b, c] = [`keys/a undefined ${id}`, 'keys/b undefined undefined', `keys/c undefined ${id}`];
  const list = async (query: string) => show(await read(`/v1/kv?prefix=keys/&keysOnly=true${query}`));
  assert.deepEqual(await list(''), [a, b, c]);
  assert.deepEqual(await list('&limit=2'), [a, b]);
  assert.deepEqual(await list('&limit=2&order=desc'), [c, b]);

  const gets = [{ prefix: 'keys/', limit: 2 }, { key: 'keys/c' }].map((span) => ({
    get: { ...span, keysOnly: true },
  }));
  const { results } = await read<{ results: { get: Items }[] }>('/v1/txn', 'POST', { then: gets });
  assert.deepEqual(
    results.map(({ get }) => show(get)),
    [[a, b], [c]],
  );
}

/** The gateway lends no login, so it can look at the instances on trial only with its own. */
async function testHarm(): Promise<void> {
  const [port = 0] = await freePorts(1);
  const gateway = makeGateway(port, etcd.endpoints, [`--token-user=shop:${PASSWORD}`]);
  await using stack = new AsyncDisposableStack();
  // Otherwise that one might be elected to judge the trial.
  await equipped.stop();
  stack.defer(() => equipped.start());
  stack.defer(async () => void (await gateway.stop()));
  await gateway.start();

  // The token is from another gateway, so this one cannot name its user.
  assert.deepEqual(await read('/v1/auth/user', 'GET', undefined, gateway), {});
  await read('/v1/configs/tried', 'PUT', { isBad: false }, gateway);
  const readers = await Promise.all(
    ['a', 'b'].map(async (id) => {
      const client = stack.use(connect({ endpoints: gateway.url, auth: SHOP }));
      await client.services.register({ name: 'tried', id, ...INSTANCE });
      return { id, config: await client.config<{ isBad: boolean }>('tried') };
    }),
  );

  await read('/v1/configs/tried', 'PUT', { isBad: true }, gateway);
  const findVictim = () => readers.find(({ config }) => config.value.isBad)?.id;
  await until(() => findVictim() !== undefined);
  await read(`/v1/services/tried/instances/${findVictim()}/heartbeat`, 'POST', { health: 'critical' });
  const path = '/v1/configs/tried/rollout';
  const readRollout = () => read<{ done: boolean; reason?: string }>(path, 'GET', undefined, gateway);
  await until(async () => (await readRollout()).done);
  assert.deepEqual(await read('/v1/configs/tried', 'GET', undefined, gateway), { isBad: false });
  assert.match((await readRollout()).reason ?? '', /critical/);
}

async function testRestore(): Promise<void> {
  await using watcher = connect({ endpoints: equipped.url, auth: SHOP });
  await watcher.services.register({ name: 'restored', id: 'one', ...INSTANCE, ttl: '5s' });
  // `musterd ctl watch` uses this client.
  const remote = connectEtcd({ endpoints: etcd.endpoints, credentials: SHOP });
  using _ = { [Symbol.dispose]: () => remote.close() };
  await remote.api.range({ key: utf8('a') });

  const [member] = etcd.members;
  assert.ok(member);
  await member.stop('SIGKILL');
  rmSync(member.dataDir, { recursive: true });
  cpSync(locateBackup(), member.dataDir, { recursive: true });
  await member.start();

  let seen = '';
  remote.api.watch({ key: utf8('lamp'), startRevision: 1 }, (response) => {
    if (response.type === 'events') seen = utf8Text(response.batch.events[0]?.kv.value ?? new Uint8Array());
    return true;
  });
  await until(async () => (await call('/v1/kv/a')).status === 401);
  await muster.kv.put('lamp', 'on again');
  await until(() => seen === 'on again');
  // This call has no token, so it needs the gateway's login.
  await until(async () => (await fetch(`${equipped.url}/v1/services/restored/instances/one`)).ok);
  assert.equal((await fetch(`${equipped.url}/readyz`)).status, 200);
}

describe(`an ordinary user in front of etcd ${ETCD_RELEASE}`, { skip: ETCD === undefined }, () => {
  before(startAll);
  after(async () => {
    await muster?.close();
    await Promise.all([bare?.stop('SIGKILL'), equipped?.stop('SIGKILL'), etcd?.close()]);
  });

  test('a gateway is healthy and ready, whether or not it lends a login', async () => {
    for (const { url } of [bare, equipped])
      for (const path of ['/health', '/readyz', '/livez'])
        assert.equal((await fetch(url + path)).status, 200, path);
  });

  test('sockets and streams work although the gateway is not root, and only with a login', async () => {
    await using watch = muster.watch({ key: 'watched' });
    await watch.ready;
    const stream = await call('/v1/watch?key=watched');
    assert.equal(stream.status, 200);
    await muster.kv.put('watched', 'seen');
    for await (const change of watch) if (change.type === 'put') break;
    for await (const text of stream.body?.pipeThrough(new TextDecoderStream()) ?? [])
      if (text.includes('seen')) break;
    const anonymous = await fetch(`${bare.url}/v1/watch?key=watched`);
    assert.match(await anonymous.text(), /USER_EMPTY|PERMISSION_DENIED/);
    // 3.4 tells anybody its status, so there the stream begins and then ends.
    assert.equal(anonymous.status, ETCD_RELEASE === '3.4' ? 200 : 401);
  });

  test('the SDK watches by event streams if a proxy blocks sockets', async (t) => {
    const proxy = createServer((request, response) => {
      const {
        url: path,
        method,
        headers: { upgrade, ...headers },
      } = request;
      if (upgrade) return void response.writeHead(400).end();
      const passed = httpRequest(bare.url, { path, method, headers }, (answer) => {
        pipeline(answer, response.writeHead(answer.statusCode ?? 502, answer.headers), () => {});
      });
      pipeline(request, passed, () => {});
    });
    t.after(() => proxy.close().closeAllConnections());
    const [port] = await freePorts(1);
    await once(proxy.listen(port, '127.0.0.1'), 'listening');
    const logger = { info() {}, warn() {} };
    await using client = connect({ endpoints: `http://127.0.0.1:${port}`, auth: SHOP, logger });
    await using watch = client.watch({ key: 'streamed' });
    await watch.ready;
    await muster.kv.put('streamed', 'seen');
    const changes = watch[Symbol.asyncIterator]();
    await until(async () => (await changes.next()).value?.type === 'put');
  });

  test('an instance is registered and discovered, and a lock is handed over', async () => {
    await using _ = await muster.services.register({ name: 'shop', id: 'one', ...INSTANCE });
    await using view = await muster.services.discover('shop');
    assert.deepEqual(
      view.instances.map(({ id }) => id),
      ['one'],
    );
    await using other = connect({ endpoints: bare.url, auth: SHOP });
    const holders = [muster, other].map((client, at) =>
      client.lock('invoice', () => client.kv.put('holder', `${at}`).then(() => at)),
    );
    assert.deepEqual(await Promise.all(holders), [0, 1]);
  });

  test('a gateway that is root tells the status and the members to whoever has a login', async () => {
    const { members } = await read<{ members: { leader: boolean }[] }>(
      '/v1/members',
      'GET',
      undefined,
      equipped,
    );
    assert.deepEqual(
      members.map(({ leader }) => leader),
      [true],
    );
    for (const path of ['/v1/status', '/v1/members/status', '/v1/auth/user'])
      await read(path, 'GET', undefined, equipped);
  });

  test('another gateway publishes a configuration, and rolls back a harmful one', testHarm);

  test('listings and transactions without values name the leases', testKeysOnly);

  test('writes with ?ttl= keep one lease', async () => {
    const leases = new Set<string | undefined>();
    for (const _ of [1, 2, 3]) {
      await read('/v1/kv/presence?ttl=24h', 'PUT', {});
      leases.add((await read<Items>('/v1/kv?prefix=presence')).items[0]?.lease);
    }
    assert.equal(leases.size, 1);
    assert.ok(!leases.has(undefined));
  });

  test("a former owner is told the lease of an instance's new one", async () => {
    await read('/v1/services/owned/instances/one', 'PUT', { ...INSTANCE, leaseId: 'a1' });
    const refusal = await call('/v1/services/owned/instances/one?leaseId=b2', 'DELETE');
    assert.match(await refusal.text(), /a1/);
  });

  test('a request that is too large for etcd, or even for its gRPC, is refused for good', async () => {
    for (const size of [1_600_000, 2_200_000]) {
      const txn = muster.kv.txn({ then: [{ put: { key: 'large', value: 'x'.repeat(size) } }] });
      await assert.rejects(txn, { code: 'REQUEST_TOO_LARGE', status: 413, retryable: false });
    }
  });

  test("a gateway refuses to start behind etcd's grpc-proxy", async (t) => {
    const [proxyPort, port] = await freePorts(2);
    const address = `127.0.0.1:${proxyPort}`;
    const proxy = new Child(ETCD as string, [
      'grpc-proxy',
      'start',
      `--endpoints=${etcd.endpoints}`,
      `--listen-addr=${address}`,
      `--advertise-client-url=${address}`,
    ]);
    t.after(() => proxy.stop('SIGKILL'));
    await proxy.ready(() => fetch(`http://${address}/metrics`).then((response) => response.text()));
    const gateway = new Child(process.execPath, [
      GATEWAY,
      `--endpoints=${address}`,
      `--listen-urls=http://127.0.0.1:${port}`,
    ]);
    t.after(() => gateway.stop('SIGKILL'));
    await until(() => /is etcd's grpc-proxy.*name the members behind it/.test(gateway.output));
    assert.equal(await gateway.exited, 'exit code 2');
  });

  test('after a restore, old tokens are refused, and all who have a password log in again', testRestore);
});

/**
 * The rules come from @grpc/grpc-js-xds 1.14.1, grpcio 1.86.1 and grpc-go 1.86.0, which were run against a trial server.
 * test/interop/adapters/xds.test.ts runs such clients against this one.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Limiter } from '@muster/admission';
import { Prng, utf8 } from '@muster/base';
import { GrpcCode, type RouteRule } from '@muster/contract';
import { type GrpcStatus, toGrpcStatus } from '@muster/etcd';
import { type Credentials, Registry } from '@muster/registry';
import { AdapterFallbacks } from '@muster/registry/fallbacks';
import { instanceKey, servicesPrefix } from '@muster/services';
import { stressTest } from '../../../../test/support/stress.ts';
import { login, permissionOf, withUsers } from '../../../member/test/auth-harness.ts';
import { SimCluster } from '../../../member/test/sim-cluster.ts';
import {
  listRoutes,
  localitiesIn,
  RESPONSE,
  type Request,
  requestBytes,
  summaryOf,
} from '../../test/xds-messages.ts';
import { ASSIGNMENT, CLUSTER, LISTENER, ROUTES } from './resources.ts';
import { AdsSession, NAMES_MAX, type SessionHost } from './session.ts';
import { parseTarget } from './target.ts';

const ORDERS = [servicesPrefix('default', 'orders'), `${servicesPrefix('default')}orders0`] as const;

/** A stream whose client does only what the test says. */
class Client {
  readonly frames: Buffer[] = [];
  readonly session: AdsSession;
  hasRoom = true;
  retained = 0;
  status: GrpcStatus | undefined;
  readonly #cluster: SimCluster;
  #names: string[] = [];
  #taken = 0;

  constructor(host: SessionHost, cluster: SimCluster, token?: string) {
    this.#cluster = cluster;
    this.session = new AdsSession(host, {
      options: { source: '10.9.9.9', ...(token && { token }) },
      send: (frame) => this.frames.push(frame) > 0 && this.hasRoom,
      end: (status) => this.#end(status),
      resumeInput() {},
      retain: (bytes) => (this.retained = bytes) >= 0,
    });
  }

  get last() {
    return RESPONSE.read((this.frames.at(-1) as Buffer).subarray(5));
  }

  findLast(type: string) {
    const responses = this.frames.map((frame) => RESPONSE.read(frame.subarray(5)));
    return responses.findLast(({ typeUrl }) => typeUrl === type) ?? assert.fail(`no ${type}`);
  }

  /** Returns the summaries of the responses since the last call. */
  async news(ms = 200): Promise<string[]> {
    await this.#cluster.run(ms);
    const frames = this.frames.slice(this.#taken);
    this.#taken = this.frames.length;
    return frames.map((frame) => summaryOf(RESPONSE.read(frame.subarray(5))));
  }

  send(request: Request): void {
    try {
      this.session.message(requestBytes(request));
    } catch (error) {
      this.#end(toGrpcStatus(error));
    }
  }

  ask(names: string[], types = [ASSIGNMENT]): Promise<string[]> {
    this.#names = names;
    for (const typeUrl of types) this.send({ typeUrl, resourceNames: names, node: { id: 'shop' } });
    return this.news();
  }

  answer(more: Request = {}): Promise<string[]> {
    const request = { typeUrl: ASSIGNMENT, resourceNames: this.#names, responseNonce: this.last.nonce };
    this.send({ ...request, ...more } as Request);
    return this.news();
  }

  #end(status: GrpcStatus | undefined): void {
    this.status = status;
    this.session.close();
  }
}

async function setup({ user, capacity = 10_000 }: { user?: Credentials; capacity?: number } = {}) {
  const cluster = new SimCluster(3, 1);
  const member = await cluster.elect();
  const { clock } = cluster;
  const context = { api: member.api, clock, prng: new Prng(1), log: { debug() {}, info() {}, warn() {} } };
  const logged: string[] = [];
  const observers: { readonly name: string; readonly seen: () => number; isLost?: boolean }[] = [];
  const registry = new Registry(context);
  registry.routing.follow(new AbortController().signal);
  const host: SessionHost = {
    services: registry.cache,
    clock,
    limiter: new Limiter({ clientCapacity: capacity }),
    warn: (fields, text) => logged.push(`${text} ${JSON.stringify(fields)}`),
    user,
    observers: {
      add({ ns, name }, { client, address }, seen = () => assert.fail()) {
        const observer: (typeof observers)[number] = { name: `${ns}/${name} ${client} ${address}`, seen };
        observers.push(observer);
        return (isLost) => (observer.isLost = isLost);
      },
    },
    targets: new Map(),
    stats: { streams: 0, nacks: 0 },
  };
  /** Resolves with the revision. A number stands for a port of 10.0.0.1. */
  const put = async (service: string, id: string, document: number | object) => {
    const fields = typeof document === 'number' ? { url: `http://10.0.0.1:${document}` } : document;
    const request = { key: instanceKey({ ns: 'default', service, id }), value: utf8(JSON.stringify(fields)) };
    return (await cluster.wait(member.api.put(request, { internal: true }))).header.revision as number;
  };
  const putRules = async (...routes: RouteRule[]) => {
    const written = registry.rules.put({ ns: 'default', service: 'orders' }, { routes }, {});
    return (await cluster.wait(written)).header.revision as number;
  };
  const others = cluster.members.filter((one) => one !== member);
  const loseQuorum = () => {
    for (const other of others) cluster.crash(other);
    return cluster.run(10_000);
  };
  const regainQuorum = () => {
    for (const other of others) cluster.start(other);
    return cluster.run(10_000);
  };
  const open = (token?: string) => new Client(host, cluster, token);
  return {
    registry,
    cluster,
    member,
    host,
    logged,
    observers,
    put,
    putRules,
    open,
    loseQuorum,
    regainQuorum,
  };
}

test('a target is a service, with or without a namespace, the suffix of DNS and a port', () => {
  const expected = {
    orders: 'default orders',
    'Orders.v1': 'default Orders.v1',
    'orders:50051': 'default orders',
    'orders.v1.muster': 'default orders.v1',
    'orders.muster.:80': 'default orders',
    'orders.muster.muster': 'default orders.muster',
    'orders.eu._ns.v2._ns.muster:1': 'eu.v2 orders',
    'orders.staging._ns.muster': 'staging orders',
    'orders.staging.ns.muster': 'staging orders',
    'orders.staging.ns': 'default orders.staging.ns',
    muster: 'default muster',
  };
  for (const [target, service] of Object.entries(expected))
    assert.equal(Object.values(parseTarget(target) ?? {}).join(' '), service, target);
  const wrong = [
    '',
    '*',
    '*.muster',
    'orders.*._ns.muster',
    'staging._ns.muster',
    'staging/orders',
    'a/b/c',
    '/a',
    'a b',
    'a:http',
    'a'.repeat(129),
    'a.b._tag.muster',
    'a.b.tag.muster',
  ];
  for (const target of wrong) assert.equal(parseTarget(target), undefined, target);
});

test('every response of listeners or clusters has all names, and an unknown service has no endpoints', async () => {
  const { put, open } = await setup();
  await put('orders', 'a', 1);
  const client = open();
  const all = [LISTENER, CLUSTER, ASSIGNMENT];
  assert.deepEqual(await client.ask(['orders'], all), [
    'Listener orders',
    'Cluster orders',
    'orders=10.0.0.1:1',
  ]);
  assert.deepEqual(await client.ask(['orders', 'new'], all), [
    'Listener orders new',
    'Cluster orders new',
    'new=',
  ]);
  await client.answer();
  await put('new', 'a', 2);
  assert.deepEqual(await client.news(), ['new=10.0.0.1:2']);
});

test('an empty list of names means none, and frees all that the stream held', async () => {
  const { host, put, open, observers } = await setup();
  const client = open();
  await client.ask(['orders'], [LISTENER, ASSIGNMENT]);
  assert.ok(client.retained > 0);
  await client.ask([], [LISTENER, ASSIGNMENT]);
  await put('orders', 'a', 1);
  assert.deepEqual(await client.news(), []);
  assert.deepEqual(
    [host.targets.size, host.limiter.used, client.retained, observers[0]?.isLost],
    [0, 0, 0, false],
  );
  // The cache has not followed the service meanwhile, and must not pass its old state off as news.
  assert.deepEqual(await open().ask(['orders']), ['orders=10.0.0.1:1']);
});

test('an assignment follows a host name, and falls back on a critical instance, or on a draining one in a deploy', async () => {
  const { registry, put, open } = await setup();
  let address = '10.0.0.5';
  registry.cache.useOverlays(
    new AdapterFallbacks(registry.context, registry, {
      probe: () => () => {},
      confirm: () => () => {},
      resolve: async () => [address],
    }),
  );
  await put('orders', 'a', { url: 'grpc://db.test:1' });
  const client = open();
  assert.deepEqual(await client.ask(['orders']), ['orders=10.0.0.5:1']);
  await client.answer();
  address = '10.0.0.6';
  assert.deepEqual(await client.news(11_000), ['orders=10.0.0.6:1']);
  for (const [id, fields, expected] of [
    ['a', { status: 'draining' }, 'orders='],
    ['b', { status: 'starting' }, 'orders=10.0.0.1:1'],
    ['b', { url: 'grpc://10.0.0.2:2', health: 'critical' }, 'orders=10.0.0.2:2'],
  ] as const) {
    await put('orders', id, { url: 'grpc://10.0.0.1:1', ...fields });
    assert.deepEqual(await client.answer(), [expected]);
  }
});

test('odd instances are merged or left out, and those without an IP address are logged', async () => {
  const { put, open, logged } = await setup();
  const documents = [
    { url: 'http://10.0.0.1:1', status: 'draining' },
    { url: 'http://10.0.0.1:1' },
    { address: '10.0.0.1', port: 1 },
    { url: 'grpc://[2001:db8::1]:2' },
    { url: 'http://localhost:3' },
    { url: 'http://orders.example:4' },
    { url: 'grpc://10.0.0.5' },
    { url: 'http://10.0.0.1:7', weight: 0 },
    { url: 'http://10.0.0.1:8', health: 'critical' },
    { url: 'http://10.0.0.1:9', status: 'draining' },
    { url: 7 },
  ];
  for (const [i, document] of documents.entries()) await put('orders', `i${i}`, document);
  const client = open();
  assert.deepEqual(await client.ask(['orders']), ['orders=10.0.0.1:1,2001:db8::1:2,127.0.0.1:3']);
  await put('orders', 'more', 10);
  await client.answer();
  assert.equal(logged.length, 1);
  assert.match(logged[0] as string, /leaves out instances.*"instances":\["i5","i6"/);
});

test('localities have distinct names, and they and their endpoints have whole weights of at least 1', async () => {
  const { put, open } = await setup();
  for (const [port, weight] of [0.5, 0.5, 3, 1e-9].entries())
    await put('orders', `i${port}`, { url: `http://10.0.0.1:${port + 1}`, weight });
  const client = open();
  await client.ask(['orders']);
  assert.deepEqual(localitiesIn(client.last.resources[0]?.value as Uint8Array), [
    { name: 'weight 0.5', weight: 250_000, endpoints: ['10.0.0.1:1', '10.0.0.1:2'], weights: [1667, 1667] },
    { name: 'weight 3', weight: 750_000, endpoints: ['10.0.0.1:3'], weights: [10_000] },
    { name: 'weight 1e-9', weight: 1, endpoints: ['10.0.0.1:4'], weights: [1] },
  ]);
  await put('orders', 'i2', { url: 'http://10.0.0.1:3', weight: 1 });
  await client.answer();
  assert.deepEqual(
    localitiesIn(client.last.resources[0]?.value as Uint8Array).flatMap(({ weights }) => weights),
    [5000, 5000, 10_000, 1],
  );
});

test('only grpc-java gets an endpoint that refuses connections in place of none', async () => {
  const { put, open, observers } = await setup();
  await put('orders', 'a', 1);
  const [java, other] = [open(), open()];
  java.send({ typeUrl: LISTENER, node: { userAgentName: 'gRPC Java' } });
  for (const client of [java, other]) await client.ask(['orders']);
  for (const document of [
    { url: 'http://10.0.0.1:1', status: 'maintenance' },
    { url: 'http://10.0.0.1:0' },
  ]) {
    const revision = await put('orders', 'a', document);
    assert.deepEqual([await java.answer(), await other.answer()], [['orders=127.0.0.1:0'], ['orders=']]);
    await java.answer();
    assert.equal(observers[0]?.seen(), revision);
    await put('orders', 'a', 1);
    assert.deepEqual(
      [await java.news(), await other.answer()],
      [['orders=10.0.0.1:1'], ['orders=10.0.0.1:1']],
    );
  }
});

test('all streams are sent the same frame, and a slow one only the newest', async () => {
  const { put, open } = await setup();
  const [quick, silent, full] = [open(), open(), open()];
  full.hasRoom = false;
  for (const client of [quick, silent, full]) await client.ask(['orders']);
  await full.answer();
  for (const port of [1, 2, 3]) {
    await quick.answer();
    await put('orders', 'a', port);
    assert.deepEqual(await quick.news(), [`orders=10.0.0.1:${port}`]);
  }
  assert.deepEqual([await silent.news(), await full.news()], [[], []]);
  full.session.room();
  assert.deepEqual(
    [await silent.answer(), await full.news()],
    [['orders=10.0.0.1:3'], ['orders=10.0.0.1:3']],
  );
  for (const client of [silent, full]) assert.equal(client.frames.at(-1), quick.frames.at(-1));
});

test('a client has seen what it has acknowledged, and all changes that need no response', async () => {
  const { put, open, observers, host, logged } = await setup();
  const first = await put('orders', 'a', 1);
  const client = open();
  await client.ask(['orders', 'orders.muster']);
  const seen = () => observers.map((one) => one.seen());
  assert.deepEqual([observers[0]?.name, seen()], ['default/orders shop 10.9.9.9', [0, 0]]);
  // grpcio answers only the last of the responses that it has read meanwhile.
  await client.answer();
  assert.deepEqual(seen(), [first, first]);
  await put('orders', 'a', { url: 'http://10.0.0.1:1', metadata: { a: 'b' } });
  const unrelated = await put('billing', 'a', 1);
  assert.deepEqual([await client.news(), seen()], [[], [unrelated, unrelated]]);
  await put('orders', 'b', 2);
  await client.news();
  await client.answer({ responseNonce: 'old' });
  assert.deepEqual(seen(), [unrelated, unrelated]);
  assert.deepEqual(await client.answer({ errorDetail: { message: 'too odd' } }), []);
  await client.answer();
  assert.deepEqual([seen(), host.stats], [[unrelated, unrelated], { streams: 1, nacks: 1 }]);
  assert.match(logged.join(), /rejected an update.*"client":"shop".*too odd/);
  const last = await put('orders', 'c', 3);
  await client.news();
  await client.answer();
  assert.deepEqual(seen(), [last, last]);
  client.session.close();
  assert.deepEqual(
    [observers.map((one) => one.isLost), host.stats.streams, host.targets.size],
    [[true, true], 0, 0],
  );
});

test('an invalid or forbidden name spoils no other, and holds up no drain', async () => {
  const { cluster, member, put, open, observers, logged } = await setup({ user: { user: 'ann' } });
  await withUsers(cluster, [['read', ...ORDERS]]);
  for (const service of ['orders', 'secret']) await put(service, 'a', 1);
  const client = open();
  assert.deepEqual(await client.ask(['secret'], [LISTENER, ASSIGNMENT]), ['Listener secret', 'secret!7']);
  assert.deepEqual([await client.news(10_000), client.status], [[], undefined]);
  assert.deepEqual(await client.ask(['secret', '*', 'orders']), ['*=', 'orders=10.0.0.1:1']);
  assert.deepEqual(observers.length, 1);
  assert.match(
    logged.join(),
    /cannot read secret: .*set --xds-user to.*names no service: write xds:\/\/\/orders/,
  );
  await client.answer();
  const root = await login(cluster, member, 'root');
  const permission = permissionOf('read', ...ORDERS);
  await cluster.wait(member.api.roleRevokePermission({ role: 'r', ...permission }, root));
  assert.deepEqual([await client.news(), observers[0]?.isLost], [['orders!7'], true]);
  await client.answer();
  await cluster.wait(member.api.roleGrantPermission({ name: 'r', permission }, root));
  assert.deepEqual(await client.news(3000), ['orders=10.0.0.1:1']);
});

test('a forbidden name has an empty assignment only for a client that cannot have endpoints', async () => {
  const { cluster, open } = await setup({ user: { user: 'ann' } });
  await withUsers(cluster);
  const [fresh, back, moved] = [open(), open(), open()];
  for (const client of [fresh, back]) await client.ask(['secret'], [LISTENER, CLUSTER]);
  assert.deepEqual(await fresh.ask(['secret']), ['secret=']);
  back.send({ typeUrl: ASSIGNMENT, resourceNames: ['secret'], versionInfo: 'old' });
  assert.deepEqual(await back.news(), ['secret!7']);
  await back.ask(['secret', 'other'], [LISTENER, CLUSTER]);
  assert.deepEqual(await back.answer({ versionInfo: 'old' }), ['other=']);
  // Versions belong to a server, so a client that comes from another one names none.
  assert.equal((await moved.ask(['secret'], [LISTENER, CLUSTER, ASSIGNMENT])).at(-1), 'secret!7');
});

test('a token replaces the configured user, and a stream without valid credentials is ended', async () => {
  const { cluster, member, put, open, logged } = await setup();
  await withUsers(cluster, [['read', ...ORDERS]]);
  await put('orders', 'a', 1);
  const { token = '' } = await login(cluster, member, 'ann');
  const [ann, nobody, forger] = [open(token), open(), open('forged')];
  assert.deepEqual(await ann.ask(['orders']), ['orders=10.0.0.1:1']);
  for (const client of [nobody, forger]) await client.ask(['orders'], [LISTENER, ASSIGNMENT]);
  await ann.answer();
  const root = await login(cluster, member, 'root');
  await cluster.wait(member.api.userChangePassword({ name: 'ann', password: 'new' }, root));
  await put('orders', 'b', 2);
  assert.deepEqual([await ann.news(3000), nobody.frames, forger.frames], [['orders!16'], [], []]);
  for (const { status } of [ann, nobody, forger]) assert.equal(status?.code, GrpcCode.UNAUTHENTICATED);
  assert.match(`${nobody.status?.message} ${forger.status?.message}`, /set --xds-user.*send a valid token/);
  assert.ok(!logged.join().includes(token));
});

test('without a quorum the last endpoints are served, and a stream that can be told nothing is ended', async () => {
  const { put, open, loseQuorum, regainQuorum } = await setup();
  await put('orders', 'a', 1);
  await open().ask(['orders', 'empty']);
  await loseQuorum();
  const [mixed, unknown, empty] = [open(), open(), open()];
  await unknown.ask(['unknown'], [LISTENER, ASSIGNMENT]);
  await unknown.news(700);
  assert.equal(unknown.status?.code, GrpcCode.UNAVAILABLE, 'within a second');
  await empty.ask(['empty'], [LISTENER, ASSIGNMENT]);
  const news = [...(await mixed.ask(['unknown', 'empty', 'orders'])), ...(await mixed.news(10_000))];
  assert.deepEqual([news.sort(), mixed.status], [['orders=10.0.0.1:1', 'unknown!14'], undefined]);
  for (const { frames, status } of [unknown, empty])
    assert.deepEqual([frames, status?.code], [[], GrpcCode.UNAVAILABLE]);
  await mixed.answer();
  await regainQuorum();
  assert.deepEqual((await mixed.news(3000)).sort(), ['empty=', 'unknown=']);
});

test('the names of a stream and the targets of an address are bounded', async () => {
  const { open, host } = await setup({ capacity: 2 });
  const [greedy, first, second] = [open(), open(), open()];
  await greedy.ask(Array.from({ length: NAMES_MAX + 1 }, (_, i) => `s${i}`));
  assert.deepEqual([greedy.status?.code, host.targets.size], [GrpcCode.RESOURCE_EXHAUSTED, 0]);
  await first.ask(['a', 'b']);
  assert.deepEqual(await second.ask(['a', 'c']), ['a=', 'c!14']);
  await second.answer();
  first.session.close();
  assert.deepEqual(await second.news(3000), ['c=']);
});

test('slow start raises a weight step by step, without a write', async () => {
  const { cluster, registry, open } = await setup();
  const register = (id: string, more: object) =>
    cluster.wait(
      registry.register({ ns: 'default', service: 'orders', id }, { permanent: true, ...more }, {}),
    );
  await register('warm', { url: 'http://10.0.0.1:1' });
  await register('cold', { url: 'http://10.0.0.1:2', warmup: '50s' });
  const client = open();
  await client.ask(['orders']);
  const parts = new Set<number>();
  for (let second = 0; second < 60; second++) {
    const localities = localitiesIn(client.last.resources[0]?.value as Uint8Array);
    const [cold, warm = cold] = localities.map(({ weight = 0 }) => weight);
    parts.add(Math.round((10 * (cold as number)) / (warm as number)));
    await client.answer();
    await cluster.run(800);
  }
  assert.deepEqual([...parts], [1, 2, 3, 4, 5, 6, 7, 8, 9, 10]);
});

const toTargets = (...services: string[]) => services.map((name) => `${name}.default._ns.muster`);

/** Asks for all clusters, as Envoy does first. */
function openEnvoy(client: Client, metadata: Record<string, string> = {}, versionInfo = ''): Client {
  const fields = Object.fromEntries(
    Object.entries(metadata).map(([key, stringValue]) => [key, { stringValue }]),
  );
  client.send({ typeUrl: CLUSTER, versionInfo, node: { userAgentName: 'envoy', metadata: { fields } } });
  return client;
}

test('Envoy gets a listener, routes, and a cluster for each service that speaks plain HTTP or gRPC', async () => {
  const { cluster, member, put, open, host } = await setup();
  await put('orders', 'a', 1);
  await put('stock', 'a', { url: 'grpc://10.0.0.1:2' });
  await put('orders.b._ns', 'a', 1);
  const key = instanceKey({ ns: 'b.default', service: 'orders', id: 'a' });
  await cluster.wait(member.api.put({ key, value: utf8('{"url":"http://10.0.0.1:9"}') }, { internal: true }));
  await put('db', 'a', { url: 'postgres://10.0.0.1:3' });
  await put('vault', 'a', { url: 'https://10.0.0.1:4' });
  const envoy = openEnvoy(open());
  assert.deepEqual(await envoy.news(), ['Cluster orders.muster stock.muster']);
  const [orders, stock] = toTargets('orders', 'stock') as [string, string];
  assert.deepEqual(await envoy.ask([orders, stock]), [`${orders}=10.0.0.1:1 ${stock}=10.0.0.1:2`]);
  await envoy.answer();
  for (let i = 0; i < 2; i++) {
    envoy.send({ typeUrl: LISTENER });
    envoy.send({ typeUrl: ROUTES, resourceNames: ['muster'] });
    assert.deepEqual(await envoy.news(), i === 0 ? ['Listener muster', 'RouteConfiguration muster'] : []);
  }
  // Envoy applies a changed cluster only when it has the assignment again.
  await put('orders', 'a', { url: 'grpc://10.0.0.1:1' });
  assert.deepEqual(await envoy.news(), ['Cluster orders.muster stock.muster', `${orders}=10.0.0.1:1`]);
  const elsewhere = openEnvoy(open(), { namespace: 'eu.v2' });
  assert.deepEqual(await elsewhere.news(), ['Cluster']);
  const [port, ns] = [openEnvoy(open(), { listen: 'me:80' }), openEnvoy(open(), { namespace: 'a/b' })];
  assert.match(`${port.status?.message} ${ns.status?.message}`, /metadata\.listen.*metadata\.namespace/);
  for (const { session } of [envoy, elsewhere]) session.close();
  await envoy.news(2000);
  assert.deepEqual([host.targets.size, host.limiter.used], [0, 0]);
});

test("Envoy's clusters come with their services, and go five minutes after them", async () => {
  const { cluster, member, put, open, observers } = await setup();
  const envoy = openEnvoy(open());
  assert.deepEqual(await envoy.news(), ['Cluster']);
  const revision = await put('orders', 'a', 1);
  assert.deepEqual(await envoy.news(1500), ['Cluster orders.muster']);
  await envoy.ask(toTargets('orders'));
  assert.equal(observers[0]?.seen(), 0);
  await envoy.answer();
  assert.equal(observers[0]?.seen(), revision);
  const key = instanceKey({ ns: 'default', service: 'orders', id: 'a' });
  await cluster.wait(member.api.deleteRange({ key }, { internal: true }));
  assert.deepEqual(await envoy.news(290_000), [`${toTargets('orders')}=`]);
  assert.deepEqual(await envoy.news(20_000), ['Cluster']);
});

stressTest('one answer of Envoy covers the changes of many services', async () => {
  const { put, open, observers } = await setup();
  const services = Array.from({ length: NAMES_MAX + 1 }, (_, i) => `s${i}`);
  for (const service of services) await put(service, 'a', 1);
  const envoy = openEnvoy(open());
  assert.equal((await envoy.news(10_000)).length, 1);
  assert.equal((await envoy.ask(toTargets(...services))).length, 1);
  await put('s0', 'a', 2);
  const revision = await put('s1', 'a', 2);
  assert.deepEqual(await envoy.news(), []);
  assert.equal((await envoy.answer()).length, 1);
  await envoy.answer();
  assert.deepEqual(new Set(observers.map(({ seen }) => seen())), new Set([revision]));
});

stressTest('Envoy gets only as many clusters as it can name in one request', async () => {
  const { put, open, logged } = await setup();
  for (let i = 0; i < 1400; i++) await put(`${i}`.padEnd(128, 's'), 'a', 1);
  const envoy = openEnvoy(open());
  const names = (await envoy.news(10_000)).join().split(' ').slice(1);
  const resourceNames = toTargets(...names.map((name) => name.replace('.muster', '')));
  assert.ok(names.length > 1000 && requestBytes({ resourceNames }).length < 200 * 1024, `${names.length}`);
  assert.equal(logged.filter((line) => /too many services.*namespaces/.test(line)).length, 1);
});

test('Envoy gets the clusters that its user may read, and no list in place of a refusal', async () => {
  const { cluster, member, put, open } = await setup({ user: { user: 'ann' } });
  await withUsers(cluster, [['read', ...ORDERS]]);
  for (const service of ['orders', 'secret']) await put(service, 'a', 1);
  const [envoy, forger] = [openEnvoy(open()), openEnvoy(open('forged'))];
  assert.deepEqual(await envoy.news(), ['Cluster orders.muster']);
  assert.deepEqual([forger.frames, forger.status?.code], [[], GrpcCode.UNAUTHENTICATED]);
  await envoy.ask(toTargets('orders'));
  await envoy.answer();
  const root = await login(cluster, member, 'root');
  await cluster.wait(
    member.api.roleRevokePermission({ role: 'r', ...permissionOf('read', ...ORDERS) }, root),
  );
  const late = await envoy.news(3000);
  assert.deepEqual([late, envoy.status], [[`${toTargets('orders')}!7`], undefined]);
  const refused = openEnvoy(open());
  assert.deepEqual([await refused.news(), refused.status?.code], [[], GrpcCode.PERMISSION_DENIED]);
  assert.match(refused.status?.message ?? '', /set --xds-user/);
});

test('an outage takes no cluster from Envoy, even if it comes from another member', async () => {
  const { put, open, loseQuorum, regainQuorum } = await setup();
  await put('orders', 'a', 1);
  const envoy = openEnvoy(open());
  await envoy.news();
  const { versionInfo } = envoy.last;
  await loseQuorum();
  assert.deepEqual(await envoy.news(400_000), []);
  const [fresh, back] = [openEnvoy(open()), openEnvoy(open(), {}, versionInfo)];
  const [ahead, unknown] = [openEnvoy(open(), {}, 'newer'), openEnvoy(open(), { namespace: 'unknown' })];
  await back.ask(toTargets('orders'));
  await ahead.ask(toTargets('orders', 'newer'));
  assert.deepEqual(await fresh.news(10_000), ['Cluster orders.muster']);
  for (const client of [back, ahead]) assert.doesNotMatch((await client.news()).join(), /Cluster/);
  assert.deepEqual([unknown.frames, unknown.status?.code], [[], GrpcCode.UNAVAILABLE]);
  await regainQuorum();
  assert.ok((await ahead.news(3000)).includes('Cluster orders.muster'));
});

const BETA = { headers: { 'x-beta': '1' }, to: [{ version: '2' }] };
const split = (weight: number) => ({
  to: [
    { version: '1', weight: 100 - weight },
    { version: '2', weight },
  ],
});
const at = (port: number, version: string, more = {}) => ({
  url: `http://10.0.0.1:${port}`,
  version,
  ...more,
});

test('shares are weights in localities that keep their names, and a target without instances gives way', async () => {
  const { put, putRules, open, observers } = await setup();
  for (const [port, version] of ['1', '2', '2', '3'].entries())
    await put('orders', `i${port}`, at(port + 1, version));
  const client = open();
  await client.ask(['orders']);
  await client.answer();
  for (const share of [5, 50]) {
    const revision = await putRules(split(share));
    await client.news();
    const [old, next] = [100 - share, share / 2];
    assert.deepEqual(localitiesIn(client.last.resources[0]?.value as Uint8Array), [
      { name: 'weight 1 in version=1', weight: old * 1e4, endpoints: ['10.0.0.1:1'], weights: [old * 1e6] },
      {
        name: 'weight 1 in version=2',
        weight: share * 1e4,
        endpoints: ['10.0.0.1:2', '10.0.0.1:3'],
        weights: [next * 1e6, next * 1e6],
      },
    ]);
    assert.ok((observers[0]?.seen() as number) < revision);
    await client.answer();
    assert.equal(observers[0]?.seen(), revision);
  }
  for (const [change, ports] of [
    [() => putRules(split(0)), [1]],
    [() => put('orders', 'i0', at(1, '1', { status: 'draining' })), [4]],
    [() => putRules(split(5)), [2, 3]],
    [() => put('orders', 'i0', at(1, '1', { url: 'http://unresolved.test:1' })), undefined],
    [() => putRules(), [2, 3, 4]],
  ] as const) {
    await change();
    assert.deepEqual(
      await client.answer(),
      ports ? [`orders=${ports.map((port) => `10.0.0.1:${port}`)}`] : [],
    );
  }
});

test('rules count as seen only when the server has read them, also if it is ahead with the instances', async (t) => {
  const { registry, put, open, observers } = await setup();
  const first = await put('orders', 'a', 1);
  const client = open();
  await client.ask(['orders']);
  t.mock.getter(registry.routing, 'revision', () => first);
  await put('orders', 'a', 2);
  await client.answer();
  await client.answer();
  assert.equal(observers[0]?.seen(), first);
});

test('a route with conditions has a cluster that outlasts it, and is seen once gRPC can apply it', async () => {
  const { put, putRules, open, observers } = await setup();
  await put('orders', 'a', at(1, '1'));
  await put('orders', 'b', at(2, '2'));
  await putRules(split(0));
  const client = open();
  await client.ask(['orders'], [LISTENER, CLUSTER, ASSIGNMENT]);
  await client.answer();
  const findSeen = () =>
    Math.min(...observers.filter(({ isLost }) => isLost === undefined).map(({ seen }) => seen()));
  const added = await putRules({ ...BETA, pathPrefix: '/shop.' }, split(0), BETA);
  assert.deepEqual(await client.news(), ['Listener orders']);
  const routes = listRoutes(client.last);
  const branch = routes[1]?.split(' ').at(-1) as string;
  assert.deepEqual(routes, ['-> orders', `/shop. x-beta=1 -> ${branch}`]);
  const answerListener = (more = {}) =>
    client.answer({ typeUrl: LISTENER, resourceNames: ['orders'], ...more });
  await answerListener();
  assert.ok(findSeen() < added);
  assert.deepEqual(await client.ask(['orders', branch], [CLUSTER, ASSIGNMENT]), [
    `Cluster orders ${branch}`,
    `${branch}=10.0.0.1:2`,
  ]);
  assert.ok(findSeen() < added);
  assert.deepEqual(await client.answer(), ['Listener orders']);
  assert.deepEqual(listRoutes(client.last), routes.toReversed());
  assert.ok(findSeen() < added);
  await answerListener();
  assert.equal(findSeen(), added);
  const fresh = open();
  await fresh.ask(['orders'], [LISTENER]);
  assert.deepEqual(listRoutes(fresh.last), routes.toReversed());

  const moved = await putRules(
    { ...BETA, pathPrefix: '/shop.', to: [{ version: '1' }, { version: '2' }] },
    split(0),
  );
  assert.deepEqual(await client.news(), [`${branch}=10.0.0.1:1,10.0.0.1:2`]);
  assert.ok(findSeen() < moved);
  await client.answer();
  const removed = await putRules(split(0));
  assert.deepEqual((await client.news()).sort(), [`${branch}=10.0.0.1:1`, 'Listener orders'].sort());
  const responseNonce = client.findLast(LISTENER).nonce;
  await client.answer({ responseNonce: client.findLast(ASSIGNMENT).nonce });
  await answerListener({ responseNonce, errorDetail: { message: 'too odd' } });
  assert.ok(findSeen() < removed);
  await answerListener({ responseNonce });
  assert.equal(findSeen(), removed);

  // grpc-go 1.83.2 may have dropped the cluster by now, although its request has not said so yet.
  await putRules({ ...BETA, pathPrefix: '/shop.' }, split(0));
  await client.news();
  assert.deepEqual(listRoutes(client.findLast(LISTENER)), routes);
  await client.answer({ responseNonce: client.findLast(ASSIGNMENT).nonce });
  assert.deepEqual(listRoutes(client.findLast(LISTENER)), routes.toReversed());
});

test('Envoy gets a route only when it has its endpoints, and keeps the cluster for five minutes', async () => {
  const { put, putRules, open, observers } = await setup();
  await put('orders', 'a', at(1, '1'));
  await put('orders', 'b', at(2, '2'));
  const envoy = openEnvoy(open());
  await envoy.news();
  const [orders] = toTargets('orders') as [string];
  await envoy.ask([orders]);
  await envoy.answer();
  const routes = { typeUrl: ROUTES, resourceNames: ['muster'] };
  envoy.send(routes);
  await envoy.news();
  const plain = listRoutes(envoy.last);
  const revision = await putRules(BETA);
  const [clusters = '', ...more] = await envoy.news();
  const cluster = /\w+~orders/.exec(clusters)?.[0] as string;
  const [branch] = toTargets(cluster) as [string];
  assert.deepEqual([await envoy.ask([orders, branch]), more], [[`${branch}=10.0.0.1:2`], []]);
  assert.deepEqual(await envoy.answer(), ['RouteConfiguration muster']);
  assert.ok(listRoutes(envoy.last).includes(`:authority=orders.muster x-beta=1 -> ${cluster}`));
  assert.ok((observers[0]?.seen() as number) < revision);
  await envoy.answer(routes);
  assert.equal(observers[0]?.seen(), revision);

  // One that comes back must not be sent routes without the branch first.
  const back = openEnvoy(open(), {}, envoy.findLast(CLUSTER).versionInfo);
  back.send(routes);
  assert.doesNotMatch(
    [...(await back.ask([orders, branch])), ...(await back.news(1000))].join(),
    /Route|Cluster/,
  );
  await back.answer();
  await back.answer();
  assert.deepEqual(back.findLast(ROUTES), envoy.findLast(ROUTES));

  await putRules();
  assert.doesNotMatch((await envoy.news(290_000)).join(), /Cluster/);
  assert.deepEqual(listRoutes(envoy.findLast(ROUTES)), plain);
  assert.deepEqual(await envoy.news(20_000), ['Cluster orders.muster']);
});

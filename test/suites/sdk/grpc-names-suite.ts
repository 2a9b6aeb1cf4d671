/** gRPC calls by the names of services: real servers and clients of grpc-js, and a real registry. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { after, afterEach, before, test } from 'node:test';
import {
  type ChannelCredentials,
  type ChannelOptions,
  type Client,
  credentials,
  experimental,
  makeGenericClientConstructor,
  Server,
  ServerCredentials,
  type ServiceDefinition,
  type ServiceError,
  status,
} from '@grpc/grpc-js';
import { type MusterEndpoint, registerResolver } from '@muster/grpc-resolver';
import { connect, type Client as Muster, type Registration } from '@muster/sdk';
import { CertificateAuthority } from '../../support/certificates.ts';
import { until } from '../../support/until.ts';
import { assertAllSeen, type StartCluster, type TestCluster } from './cluster.ts';

const text = {
  serialize: (value: string) => Buffer.from(value),
  deserialize: (bytes: Buffer) => String(bytes),
};
const unary = (path: string) => ({
  path,
  requestStream: false,
  responseStream: false,
  requestSerialize: text.serialize,
  requestDeserialize: text.deserialize,
  responseSerialize: text.serialize,
  responseDeserialize: text.deserialize,
});
const SERVICE: ServiceDefinition = {
  who: unary('/shop.Orders/Who'),
  slow: unary('/shop.Orders/Slow'),
  wait: unary('/shop.Orders/Wait'),
};
type Method = 'who' | 'slow' | 'wait';
type Answer = (error: null, value: string) => void;
const Orders = makeGenericClientConstructor(SERVICE, 'Orders');

let cluster: TestCluster;
let muster: Muster;
const toClose: (() => void)[] = [];

type Instance = {
  readonly server: Server;
  readonly registration: Registration;
  /** Ends the calls that wait. */
  readonly letGo: () => void;
  readonly waiting: Promise<unknown>;
};

async function instance(
  name: string,
  id: string,
  more: object = {},
  secret = ServerCredentials.createInsecure(),
): Promise<Instance> {
  const server = new Server();
  const events = new EventTarget();
  const waiting = once(events, 'waiting');
  server.addService(SERVICE, {
    who: (_call: unknown, done: Answer) => done(null, id),
    slow: (_call: unknown, done: Answer) => setTimeout(done, 50, null, id),
    wait: (_call: unknown, done: Answer) => {
      events.addEventListener('go', () => done(null, id));
      events.dispatchEvent(new Event('waiting'));
    },
  });
  const port = await new Promise<number>((resolve, reject) =>
    server.bindAsync('127.0.0.1:0', secret, (error, bound) => (error ? reject(error) : resolve(bound))),
  );
  toClose.push(() => server.forceShutdown());
  const url = `http://127.0.0.1:${port}`;
  const registration = await muster.services.register({ name, id, url, shutdown: false, ...more });
  return { server, registration, letGo: () => events.dispatchEvent(new Event('go')), waiting };
}

type Stub = Client &
  Record<Method, (value: string, done: (error: ServiceError | null, by: string) => void) => void>;

function client(
  target: string,
  options: ChannelOptions = {},
  secret: ChannelCredentials = credentials.createInsecure(),
) {
  const stub = new Orders(target, secret, options) as unknown as Stub;
  toClose.push(() => stub.close());
  const call = (method: Method) =>
    new Promise<string>((resolve, reject) =>
      stub[method]('you', (error, by) => (error ? reject(error) : resolve(by))),
    );
  return { who: () => call('who'), slow: () => call('slow'), wait: () => call('wait') };
}

/** Calls until those that answer are exactly these. None may fail. */
async function answering(who: () => Promise<string>, ids: readonly string[]): Promise<void> {
  for (;;) {
    const seen = new Set<string>();
    for (let i = 0; i < 20; i++) seen.add(await who());
    if (seen.size === ids.length && ids.every((id) => seen.has(id))) return;
  }
}

const PICK_FIRST = { 'grpc.service_config': JSON.stringify({ loadBalancingConfig: [{ pick_first: {} }] }) };

export function grpcNamesSuite(startCluster: StartCluster): void {
  before(async () => {
    cluster = await startCluster(1);
    muster = connect({ endpoints: cluster.endpoints });
    registerResolver(muster);
  });
  after(async () => {
    await muster?.close();
    await cluster?.close();
  });
  afterEach(() => {
    for (const close of toClose.splice(0)) close();
  });

  test('calls all instances round-robin, also one that comes, and leaves one that drains without a failed call', async () => {
    const instances = [await instance('orders', 'a'), await instance('orders', 'b')];
    const { who, wait } = client('muster:///orders');
    await answering(who, ['a', 'b']);
    instances.push(await instance('orders', 'c'));
    await answering(who, ['a', 'b', 'c']);
    const [a] = instances as [Instance];
    const long = [wait(), wait(), wait()];
    await a.waiting;
    await a.registration.drain();
    await answering(who, ['b', 'c']);
    for (const { letGo } of instances) letGo();
    assert.deepEqual((await Promise.all(long)).sort(), ['a', 'b', 'c']);
  });

  test('keeps calling instances that have expired but still serve', async () => {
    const instances = [await instance('lapsed', 'a'), await instance('lapsed', 'b')];
    await using view = await muster.services.discover('lapsed');
    const { who } = client('muster:///lapsed');
    await answering(who, ['a', 'b']);
    // Nobody renews these copies, and nobody restores them.
    for (const { id, url } of view.all) {
      const init = {
        method: 'PUT',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify({ url, ttl: 2 }),
      };
      await instances[id === 'a' ? 0 : 1]?.registration.close();
      assert.ok((await fetch(`${cluster.endpoints[0]}/v1/services/lapsed/instances/${id}2`, init)).ok);
    }
    await until(
      () => view.all.length === 0 && view.explain().instances.filter(({ called }) => called).length === 2,
    );
    await answering(who, ['a', 'b']);
  });

  test('fails no call while one instance after the other is replaced', async () => {
    const instances = [await instance('rolled', 'a'), await instance('rolled', 'b')];
    const { slow } = client('muster:///rolled');
    const outcomes = new Set<string>();
    const call = async () => outcomes.add(await slow().catch(String));
    let isOver = false;
    // A fixed number of callers cannot swamp a busy machine, as calls at a fixed rate would.
    const callers = Array.from({ length: 25 }, async () => {
      while (!isOver) await call();
    });
    try {
      for (const id of ['c', 'd', 'e', 'f']) {
        const old = instances.shift() as Instance;
        // Otherwise an instance could drain before the channel has connected to it.
        while (!outcomes.has(old.registration.id)) await call();
        instances.push(await instance('rolled', id));
        const report = await old.registration.drain({ waitForObservers: true });
        assertAllSeen(cluster, report);
        await new Promise((resolve) => old.server.tryShutdown(resolve));
      }
      while (!outcomes.has('e') || !outcomes.has('f')) await call();
    } finally {
      isOver = true;
      await Promise.all(callers);
    }
    assert.deepEqual([...outcomes].sort(), ['a', 'b', 'c', 'd', 'e', 'f']);
  });

  test('with pick_first stays with one, until that leaves', async () => {
    const instances = { a: await instance('first', 'a'), b: await instance('first', 'b') };
    const { who } = client('muster:///first', PICK_FIRST);
    const first = (await who()) as 'a' | 'b';
    await answering(who, [first]);
    await instances[first].registration.drain();
    await answering(who, [first === 'a' ? 'b' : 'a']);
  });

  for (const [policy, options] of Object.entries({ round_robin: {}, pick_first: PICK_FIRST })) {
    test(`says with ${policy} which names there are where nobody has this one, and calls who comes`, async () => {
      await instance('there', 'a');
      const name = `late-${policy}`;
      const { who } = client(`muster:///${name}`, options);
      const refused = (error: ServiceError) => {
        assert.equal(error.code, status.UNAVAILABLE);
        assert.match(error.details, new RegExp(`no instance of ${name} is registered; there are .*there`));
        return true;
      };
      await assert.rejects(who(), refused);
      const late = await instance(name, 'late');
      while ((await who().catch(() => '')) !== 'late');
      await late.registration.drain();
      late.server.forceShutdown();
      let error: ServiceError | undefined;
      while (!/is registered/.test(error?.details ?? ''))
        error = await who().then(
          () => undefined,
          (e) => e,
        );
      refused(error as ServiceError);
    });
  }

  test('with pick_first keeps its instance and its call under way when another instance leaves', async () => {
    const b = await instance('kept', 'b');
    const { who, wait } = client('muster:///kept', PICK_FIRST);
    const long = wait();
    await b.waiting;
    const a = await instance('kept', 'a');
    await instance('kept', 'c');
    await a.registration.drain({ waitForObservers: true });
    for (let i = 0; i < 20; i++) assert.equal(await who(), 'b');
    b.letGo();
    assert.equal(await long, 'b');
  });

  const nested = { outlier_detection: { child_policy: [{ pick_first: {} }] } };
  for (const [policy, config] of Object.entries({
    round_robin: { loadBalancingConfig: [{ round_robin: {} }] },
    weighted_round_robin: { loadBalancingConfig: [{ weighted_round_robin: {} }] },
    pick_first: { loadBalancingConfig: [{ pick_first: {} }] },
    nested_pick_first: { loadBalancingConfig: [nested] },
    no_policy: { methodConfig: [{ name: [{}], timeout: '50s' }] },
  })) {
    for (const rest of ['nobody', 'an unreachable one']) {
      test(`with ${policy} stops calling a running instance that leaves ${rest} behind`, async () => {
        const name = `left-${policy}-${rest.length}`;
        const { registration } = await instance(name, 'a');
        const { who } = client(`muster:///${name}`, { 'grpc.service_config': JSON.stringify(config) });
        assert.equal(await who(), 'a');
        if (rest !== 'nobody')
          await muster.services.register({ name, url: 'http://127.0.0.1:1', shutdown: false });
        await using view = await muster.services.discover(name);
        await registration.drain();
        while (view.all.some(({ id }) => id === 'a'))
          await new Promise<unknown>((done) => view.on('change', done));
        let failure: ServiceError | undefined;
        for (let i = 0; i < 500 && !failure; i++) await who().catch((error) => (failure = error));
        assert.equal(failure?.code, status.UNAVAILABLE);
        await instance(name, 'b');
        await until(async () => (await who().catch(() => '')) === 'b');
      });
    }
  }

  test('takes the name of the service for that of the certificate', async () => {
    const authority = new CertificateAuthority();
    const { cert, key } = authority.issue({ name: 'orders', addresses: [], hosts: ['safe'] });
    const [root, own, secret] = [authority.cert, cert, key].map((file) => readFileSync(file)) as [
      Buffer,
      Buffer,
      Buffer,
    ];
    const tls = ServerCredentials.createSsl(null, [{ cert_chain: own, private_key: secret }]);
    await instance('safe', 'a', {}, tls);
    assert.equal(await client('muster:///safe', {}, credentials.createSsl(root)).who(), 'a');
  });

  test('tells policies the weight and the zone, and leaves out who gets no calls', async () => {
    await instance('weighed', 'a', { weight: 3, zone: 'eu-1a' });
    await instance('weighed', 'b', { weight: 0 });
    const told = await new Promise<readonly experimental.Endpoint[]>((resolve, reject) => {
      const resolver = experimental.createResolver(
        { scheme: 'muster', authority: '', path: 'weighed' },
        (endpoints) => {
          if (endpoints.ok) resolve(endpoints.value);
          else reject(endpoints.error);
          return true;
        },
        {},
      );
      toClose.push(() => resolver.destroy());
      resolver.updateResolution();
    });
    const [{ id, weight, zone }, ...others] = told as [MusterEndpoint];
    assert.deepEqual([id, weight, zone, others], ['a', 3, 'eu-1a', []]);
  });

  test('reaches instances directly, and leaves other addresses to the proxy of the environment', async (t) => {
    const asked: unknown[] = [];
    const proxy = createServer().on('connect', ({ url }, socket) => {
      asked.push(url);
      socket.end('HTTP/1.1 502 Bad Gateway\r\n\r\n');
    });
    await once(proxy.listen(0, '127.0.0.1'), 'listening');
    toClose.push(() => proxy.close());
    const { port } = proxy.address() as AddressInfo;
    const { env } = process;
    t.after(() => (process.env = env));
    process.env = { grpc_proxy: `http://127.0.0.1:${port}` };
    await instance('billing', 'a');
    assert.equal(await client('muster:///billing').who(), 'a');
    assert.equal(await client('muster:///billing', { 'grpc.default_authority': 'shop' }).who(), 'a');
    await assert.rejects(client('outside.example:443').who(), { code: status.UNAVAILABLE });
    assert.deepEqual(new Set(asked), new Set(['outside.example:443']));
  });

  test('refuses an address that names no service', () => {
    const expected = /muster:\/\/orders: expected muster:\/\/\/orders, with the name of a service/;
    assert.throws(() => client('muster://orders'), expected);
    assert.throws(() => client('muster:///*'), /with the name of a service/);
  });

  test('goes on while the registry is away, and says who is away where it knows nobody', async () => {
    await instance('steady', 'a');
    const { who } = client('muster:///steady');
    assert.equal(await who(), 'a');
    const view = await muster.services.discover('steady');
    const stale = new Promise((resolve) => view.on('stale', resolve));
    await cluster.close();
    await stale;
    for (let i = 0; i < 50; i++) assert.equal(await who(), 'a');
    await assert.rejects(client('muster:///unheard').who(), {
      code: status.UNAVAILABLE,
      details: /the registry did not list the instances of unheard within 10000 ms: closed/,
    });
  });
}

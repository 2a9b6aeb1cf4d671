/** Envoy proxies calls by name with the bootstrap file of `musterd init envoy`, as docs/guide/xds.md says. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { createServer, type IncomingMessage, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { describe, test } from 'node:test';
import { promisify } from 'node:util';
import { Client, credentials } from '@grpc/grpc-js';
import { WebSocket, WebSocketServer } from 'ws';
import { addVersions, followRules } from '../../interop/adapters/rules.ts';
import { World } from '../../interop/adapters/world.ts';
import { serveGrpc } from '../../interop/adapters/xds-callers.ts';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { CertificateAuthority } from '../../support/certificates.ts';
import { Child } from '../../support/child.ts';
import { base64, post } from '../../support/etcd-json.ts';
import { type MusterMember, startMuster } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';
import { MUSTERD } from '../../support/programs.ts';
import { findEnvoy } from '../../support/python.ts';
import { callRest } from '../../support/reports.ts';
import { IS_STRESS, stressTest } from '../../support/stress.ts';
import { until } from '../../support/until.ts';
import { addUsers } from '../../support/users.ts';

const program = findEnvoy();
const SERVICES = IS_STRESS ? 1500 : 150;
const TXN_OPERATIONS = 100;
/** Round robin reaches each of a few instances in this many calls. */
const SAMPLE_CALLS = 8;

const toUrl = (port: number | undefined) => `http://127.0.0.1:${port}`;

async function startEnvoy(url: string, env: NodeJS.ProcessEnv = {}) {
  const [[port], cwd] = [await freePorts(1), temporaryDirectory('edge')];
  const init = [MUSTERD, 'init', 'envoy', url, `--listen=127.0.0.1:${port}`];
  await promisify(execFile)(process.execPath, init, { cwd, env: { ...process.env, ...env } });
  const flags = ['--config-path', 'envoy.yaml', '--concurrency', '1', '--disable-hot-restart', '-l', 'warn'];
  const child = new Child(program as string, flags, { cwd });
  /** Resolves with the body, or with `!` and the status. */
  const call = async (host = 'orders.muster', method = 'GET', headers = {}): Promise<string> => {
    const sent = request(toUrl(port), { method, headers: { host, ...headers } }).end();
    const [response] = (await once(sent, 'response')) as [IncomingMessage];
    const body = await text(response);
    return response.statusCode === 200 ? body : `! ${response.statusCode} ${body}`;
  };
  const repeat = async (count: number, method?: string, headers = {}): Promise<string[]> => {
    const answers: string[] = [];
    while (answers.length < count) answers.push(await call(undefined, method, headers));
    return answers;
  };
  // Only an empty or missing cluster counts as no instance. A refused connection has another text.
  const sees = async () =>
    (await repeat(SAMPLE_CALLS)).filter((one) => !/^! 503 (no healthy upstream)?$/.test(one));
  const stop = async () => void (await child.stop('SIGKILL'));
  return { name: 'Envoy', port, child, call, repeat, sees, [Symbol.asyncDispose]: stop };
}

/** Registers one permanent instance of each service. */
async function register(member: MusterMember, names: readonly string[], url: string, ns = 'default') {
  const value = base64(JSON.stringify({ url }));
  const puts = names.map((name) => ({
    requestPut: { key: base64(`/muster/${ns}/services/${name}/a`), value },
  }));
  while (puts.length > 0)
    await post(member.clientUrl, '/v3/kv/txn', { success: puts.splice(0, TXN_OPERATIONS) });
}

/** Answers requests with their host, and greets on WebSockets. */
async function serveHost() {
  const server = createServer(({ headers }, response) => response.end(headers.host)).listen(0, '127.0.0.1');
  new WebSocketServer({ server }).on('connection', (socket) => socket.send('hello'));
  await once(server, 'listening');
  const url = toUrl((server.address() as AddressInfo).port);
  return { url, [Symbol.dispose]: () => server.close().closeAllConnections() };
}

async function countRejections({ clientUrl }: MusterMember): Promise<number> {
  return Number(
    /^muster_xds_nacks_total (.*)/m.exec(await (await fetch(`${clientUrl}/metrics`)).text())?.[1],
  );
}

describe('Envoy', { skip: program === undefined }, () => {
  const flags = (port: number | undefined) => [`--listen-xds-urls=${toUrl(port)}`];

  test(`it follows one of ${SERVICES} services, and loses no call in a rolling restart`, async () => {
    await using world = await World.start({ flags });
    using other = await serveHost();
    const names = Array.from({ length: SERVICES - 1 }, (_, i) => `service-${i}`);
    await register(world.member, names, other.url);
    await using envoy = await startEnvoy(toUrl(world.port));
    await world.untilSeen([envoy], []);
    // Envoy listens only when it has all its clusters.
    for (const name of names) assert.equal(await envoy.call(`${name}.muster:80`), `${name}.muster`);
    await world.follow([envoy]);
    await world.rollingRestart([
      async () => {
        const answer = await envoy.call();
        if (answer.startsWith('!')) throw new Error(answer);
        return answer;
      },
    ]);
    assert.equal(await countRejections(world.member), 0);
  });

  test('it calls local instances if a rule leads to a dead cluster', async () => {
    await using world = await World.start({ flags, register: { ttl: '10m' } });
    await using envoy = await startEnvoy(toUrl(world.port));
    await world.outlastCluster([envoy], async () =>
      assert.deepEqual(new Set(await envoy.repeat(20)), new Set(['local'])),
    );
    assert.equal(await countRejections(world.member), 0);
  });

  stressTest('it fails over to another cluster without losing a call, and returns', async () => {
    await using world = await World.start({ flags, register: { ttl: '10m' } });
    await using envoy = await startEnvoy(toUrl(world.port));
    await world.failOver([envoy], async () =>
      assert.deepEqual(new Set(await envoy.repeat(20)), new Set(['edge'])),
    );
    assert.equal(await countRejections(world.member), 0);
  });

  stressTest(
    'it honours weights, holds up drains, avoids dead instances, and outlasts the registry',
    async () => {
      await using world = await World.start({ flags, register: { ttl: '10m' } });
      const [light, heavy] = [await world.add('light'), await world.add('heavy', { weight: 3 })];
      await using envoy = await startEnvoy(toUrl(world.ports[1]));
      await world.untilSeen([envoy], [light, heavy]);
      const count = (await envoy.repeat(100)).filter((id) => id === 'light').length;
      assert.ok(count >= 23 && count <= 27, `${count} of 100`);

      await heavy.registration.update({ status: 'draining' });
      const { observers, allSeen } = await heavy.registration.drain({
        waitForObservers: true,
        timeout: '10m',
      });
      assert.deepEqual([allSeen, observers.length], [true, 1]);
      assert.match(observers[0]?.client ?? '', /edge/);

      const dead = [await world.add('dead1'), await world.add('dead2')];
      await world.untilSeen([envoy], [light, ...dead]);
      for (const { kill } of dead) kill();
      // A GET may be sent again, also if it meets a connection that has just been closed.
      const answers = await Promise.all(Array.from({ length: 50 }, () => envoy.call()));
      assert.deepEqual(new Set([...answers, ...(await envoy.repeat(20, 'POST'))]), new Set(['light']));

      const member = world.cluster.members[1] as MusterMember;
      await member.stop('SIGKILL');
      assert.deepEqual(new Set(await envoy.repeat(SAMPLE_CALLS)), new Set(['light']));
      const later = await world.add('later');
      await member.start();
      await until(async () => {
        const answer = await envoy.call();
        answers.push(answer);
        return answer === later.id;
      });
      assert.deepEqual(new Set(answers), new Set(['light', 'later']));
    },
  );

  stressTest('it follows traffic rules, and loses no call while they change', async (t) => {
    await using world = await World.start({ flags });
    const instances = await addVersions(world);
    await using envoy = await startEnvoy(toUrl(world.ports[1]));
    await until(envoy.call);
    const call = async (count: number) =>
      (await Promise.all(Array.from({ length: 10 }, () => envoy.repeat(count / 10)))).flat();
    const callBeta = (count: number) => envoy.repeat(count, 'POST', { 'x-beta': '1' });
    await followRules(t, world, instances, [{ name: 'Envoy', call, callBeta }]);
    assert.equal(await countRejections(world.cluster.members[1] as MusterMember), 0);
  });

  stressTest('it keeps a session with its issuer, and the calls of one key together', async () => {
    const serve = async (id: string, host: string) => {
      const server = createServer(({ headers }, response) =>
        response.writeHead(200, { sid: 'own', 'set-cookie': 'sid=own' }).end(`${id} ${headers.sid ?? ''}`),
      );
      await once(server.listen(0, host), 'listening');
      const kill = () => server.close().closeAllConnections();
      return { port: (server.address() as AddressInfo).port, kill, stop: async () => kill() };
    };
    await using world = await World.start({ flags, serve, register: { ttl: '10m' } });
    const [issuer] = [await world.add('a'), await world.add('b'), await world.add('c')];
    await using envoy = await startEnvoy(toUrl(world.port));
    const ask = async (headers: object) => [...new Set(await envoy.repeat(20, 'GET', headers))];
    const openSession = async (affinity: object, key: object) => {
      const rules = { routes: [], affinity };
      await callRest(`${world.member.clientUrl}/v1/services/orders/rules`, undefined, 'PUT', rules);
      await until(async () => assert.match(String(await ask(key)), /^[abc] \w*$/));
      return until(async () => {
        const sent = request(toUrl(envoy.port), { headers: { host: 'orders.muster' } }).end();
        const [response] = (await once(sent, 'response')) as [IncomingMessage];
        assert.equal(await text(response), 'a ');
        return response.headers;
      });
    };
    const { sid } = await openSession({ header: 'sid' }, { sid: 'ann' });
    assert.notEqual(sid, 'own');
    assert.deepEqual(await ask({ sid }), ['a own']);
    const issued = await openSession({ cookie: 'sid' }, { cookie: 'sid=ann' });
    const cookie = issued['set-cookie']?.map((line) => line.split(';')[0]).join('; ');
    await world.add('heavy', { weight: 100 });
    await until(async () => (await envoy.call()) === 'heavy ');
    assert.deepEqual(await ask({ cookie }), ['a ']);
    issuer.kill();
    assert.doesNotMatch(String(await ask({ cookie })), /!/);
    assert.equal(await countRejections(world.member), 0);
  });

  test('it carries gRPC and WebSockets, ejects a failing instance, and reads a namespace over TLS', async (t) => {
    const [port] = await freePorts(1);
    const authority = new CertificateAuthority();
    const [server, client] = [authority.issue({ name: 'member' }), authority.issue({ name: 'root' })];
    const url = `https://127.0.0.1:${port}`;
    const tls = [
      `--cert-file=${server.cert}`,
      `--key-file=${server.key}`,
      `--trusted-ca-file=${authority.cert}`,
      '--client-cert-auth',
      '--bcrypt-cost=4',
    ];
    const cluster = await startMuster(1, { flags: [`--listen-xds-urls=${url}`, ...tls] });
    t.after(() => cluster.close());
    const member = cluster.members[0] as MusterMember;
    using web = await serveHost();
    await register(member, ['orders', 'stock'], web.url, 'eu.v2');
    await register(member, ['foreign'], web.url);
    const files = { MUSTER_CACERT: authority.cert, MUSTER_CERT: client.cert, MUSTER_KEY: client.key };
    await using envoy = await startEnvoy(url, { ...files, MUSTER_NAMESPACE: 'eu.v2' });
    await until(async () => (await envoy.call('stock.muster')) === 'stock.muster');
    assert.deepEqual([await envoy.call('foreign.muster'), await envoy.call('xds')], ['! 503 ', '! 404 ']);

    const proxied = request(toUrl(envoy.port), { path: 'http://orders.muster/' }).end();
    assert.equal(await text((await once(proxied, 'response'))[0]), 'orders.muster');
    const socket = new WebSocket(`ws://127.0.0.1:${envoy.port}`, { headers: { host: 'orders.muster' } });
    assert.equal(String((await once(socket, 'message'))[0]), 'hello');
    socket.terminate();

    const grpc = await serveGrpc('by gRPC', '127.0.0.1');
    t.after(grpc.kill);
    // A plain `musterd run` registers a server of gRPC with `http://`.
    for (const [service, scheme] of Object.entries({ stock: 'grpc', plain: 'http' })) {
      await register(member, [service], `${scheme}://127.0.0.1:${grpc.port}`, 'eu.v2');
      const options = { 'grpc.default_authority': `${service}.muster`, 'grpc.enable_http_proxy': 0 };
      const channel = new Client(`127.0.0.1:${envoy.port}`, credentials.createInsecure(), options);
      t.after(() => channel.close());
      const ask = (done: (error: Error | null, id?: string) => void) =>
        channel.makeUnaryRequest('/shop.Orders/Who', (sent: string) => Buffer.from(sent), String, '', done);
      assert.equal(await until(promisify(ask)), 'by gRPC');
    }

    const failing = createServer((_, response) => response.writeHead(503).end('busy')).listen(0, '127.0.0.1');
    t.after(() => failing.close().closeAllConnections());
    await once(failing, 'listening');
    const value = base64(JSON.stringify({ url: toUrl((failing.address() as AddressInfo).port) }));
    await post(member.clientUrl, '/v3/kv/put', { key: base64('/muster/eu.v2/services/orders/b'), value });
    await until(async () => (await envoy.call()) === '! 503 busy');
    await until(async () => (await envoy.repeat(SAMPLE_CALLS)).every((answer) => answer === 'orders.muster'));
    assert.equal(await countRejections(member), 0);

    // Envoy's own calls must not look forwarded, or its certificate would be no login.
    await addUsers(member.clientUrl);
    await using certified = await startEnvoy(url, files);
    await until(async () => (await certified.call('foreign.muster')) === 'foreign.muster');
  });
});

/** Traefik, npm's `consul` and Java's consul-client on Consul's API, configured as the guide has it. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, get } from 'node:http';
import type { AddressInfo } from 'node:net';
import { after, before, describe, type TestContext, test } from 'node:test';
import { connect as connectTls } from 'node:tls';
import { fileURLToPath } from 'node:url';
import Consul from 'consul';
import { request } from 'undici';
import { Child } from '../../support/child.ts';
import { condaProgram } from '../../support/conda.ts';
import { debianProgram } from '../../support/debian.ts';
import { startEtcd } from '../../support/etcd.ts';
import { base64, post } from '../../support/etcd-json.ts';
import { makeGateway } from '../../support/gateway.ts';
import { javaProgram } from '../../support/java.ts';
import { freePorts } from '../../support/ports.ts';
import { MUSTERD } from '../../support/programs.ts';
import { configOf } from '../../support/proxies.ts';
import { stressTimeLimit } from '../../support/stress.ts';
import { Link } from '../../support/sync.ts';
import { CONSUL_GUIDE, prepareTraefik } from '../../support/traefik.ts';
import { until } from '../../support/until.ts';
import { addUser, enableAuth } from '../../support/users.ts';
import { type Consumer, SERVER_IDLE_MS, World } from './world.ts';

const [traefikProgram, etcdProgram] = [condaProgram('traefik'), debianProgram('etcd')];
const javaWatcher = javaProgram('ConsulWatcher');
const TAGS = ['traefik.enable=true', 'traefik.http.routers.orders.rule=Host(`orders.example.com`)'];
/** The guide's tags, unlike `TAGS`, make Traefik retry. That would hide an outdated list from the other tests. */
const GUIDE_TAGS = [...readFileSync(CONSUL_GUIDE, 'utf8').matchAll(/^ {2}--tag '?([^\s']+)/gm)].map(
  ([, tag = '']) => tag,
);

async function startTraefik(consulPort: number) {
  const [port] = (await freePorts(1)) as [number];
  const cwd = prepareTraefik(port, consulPort);
  const child = new Child(traefikProgram as string, ['--configFile=traefik.yml'], { cwd });
  /** Resolves with the instance's answer, or with `undefined` if there is no route. */
  const ask = async (method: 'GET' | 'POST' = 'GET'): Promise<string | undefined> => {
    const { statusCode, body } = await request(`http://127.0.0.1:${port}`, {
      method,
      headers: { host: 'orders.example.com' },
    });
    const text = await body.text();
    assert.ok(statusCode === 200 || statusCode === 404, `${statusCode} ${text}`);
    return statusCode === 200 ? text : undefined;
  };
  await child.ready(() => ask(), 60_000);
  // Traefik takes the instances in turn, and there are never more than three.
  const sees = async () => {
    const ids = [];
    for (let i = 0; i < 6; i++) ids.push((await ask()) ?? []);
    return ids.flat();
  };
  return { name: 'Traefik', port, ask, sees, stop: () => child.stop('SIGKILL') };
}

/** Resolves with the fingerprint of the certificate that a server presents. */
async function readFingerprint(port: number): Promise<string> {
  const socket = connectTls({ host: '127.0.0.1', port, rejectUnauthorized: false });
  try {
    await once(socket, 'secureConnect', { signal: AbortSignal.timeout(30_000) });
    return socket.getPeerCertificate().fingerprint256;
  } finally {
    socket.destroy();
  }
}

/** A load balancer may give any request to any server. This one separates blocking queries from plain reads, and resolves with its port. */
async function startBalancer(t: TestContext, ports: { readonly blocking: number; readonly plain: number }) {
  const server = createServer(({ url: path = '' }, response) => {
    const port = path.includes('index=') ? ports.blocking : ports.plain;
    const forwarded = get({ host: '127.0.0.1', port, path }, (answer) =>
      answer.pipe(response.writeHead(answer.statusCode as number, answer.headers)),
    );
    forwarded.on('error', () => response.destroy());
    response.on('close', () => forwarded.destroy());
  });
  t.after(() => server.close().closeAllConnections());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}

/** Runs the guide's program, which prints the addresses at each change. */
function startWatcher(consulPort: number): Consumer & { readonly child: Child } {
  const program = configOf('js', [['8500', String(consulPort)]], CONSUL_GUIDE);
  const cwd = fileURLToPath(new URL('.', import.meta.url));
  const child = new Child(process.execPath, ['--input-type=module', '--eval', program], {
    cwd,
    env: { NO_COLOR: '1' },
  });
  return followOutput('npm consul', child);
}

function followOutput(name: string, child: Child) {
  const sees = async () => {
    const last = child.output.match(/^\[[\s\d.:,']*\]/gm)?.at(-1) ?? assert.fail(child.output);
    return last.match(/[\d.]+:\d+/g) ?? [];
  };
  return { name, sees, child };
}

describe('three members', { skip: !(traefikProgram && javaWatcher) && 'Traefik or Java is missing' }, () => {
  let world: World;
  let traefik: Awaited<ReturnType<typeof startTraefik>>;
  before(async () => {
    const flags = (port: number) => [`--listen-consul-urls=http://127.0.0.1:${port}`];
    world = await World.start({ flags, register: { tags: TAGS } });
    traefik = await startTraefik(world.port);
  });
  after(() => Promise.all([traefik?.stop(), world?.[Symbol.asyncDispose]()]));

  test('Traefik, npm consul and consul-client follow a service while the leader is killed', async (t) => {
    const watcher = startWatcher(world.port);
    const [program = '', ...args] = javaWatcher as string[];
    const java = followOutput(
      'consul-client',
      new Child(program, [...args, `http://127.0.0.1:${world.port}`]),
    );
    t.after(() => Promise.all([watcher, java].map(({ child }) => child.stop('SIGKILL'))));
    await world.follow([traefik, watcher, java]);
    assert.doesNotMatch(watcher.child.output, /[a-z]/, 'the watch has had an error');
  });

  test('Traefik routes to a program that musterd run has tagged', async () => {
    const program = `require('node:http').createServer((_, res) => res.end('run')).listen(process.env.PORT)`;
    const args = [
      MUSTERD,
      'run',
      'orders',
      ...TAGS.flatMap((tag) => ['--tag', tag]),
      '--',
      process.execPath,
      '-e',
      program,
    ];
    const child = new Child(process.execPath, args, { env: { MUSTER_ENDPOINTS: world.member.clientUrl } });
    try {
      await until(async () => (await traefik.ask()) === 'run');
    } finally {
      await child.stop();
    }
    await world.untilSeen([traefik], []);
  });

  // Traefik 3.7.1 reads the instances once after each answer to its watch (`loadConfiguration` in consul_catalog.go).
  test('Traefik misses no change if it watches at one server and reads at a slower one', async (t) => {
    const link = new Link(50);
    const [port, plain] = (await freePorts(2)) as [number, number];
    const flags = [`--listen-consul-urls=http://127.0.0.1:${plain}`];
    const gateway = makeGateway(port, [await link.expose(world.member.clientUrl)], flags);
    t.after(() => gateway.stop('SIGKILL').finally(() => link.close()));
    await gateway.start();
    const balanced = await startTraefik(await startBalancer(t, { blocking: world.port, plain }));
    t.after(balanced.stop);
    const staying = await world.add('staying');
    for (const id of ['first', 'second']) {
      const leaving = await world.add(id);
      await world.untilSeen([balanced], [staying, leaving]);
      await leaving.registration.close();
      await world.untilSeen([balanced], [staying]);
    }
    await staying.registration.close();
    await world.untilSeen([balanced, traefik], []);
  });

  // Without a default certificate, Traefik 3.7.1 generates a key before each switch of its routers (`UpdateConfigs` in tlsmanager.go).
  test("with the guide's files, Traefik applies a change without generating a certificate", async () => {
    const instance = await world.add('passing');
    await world.untilSeen([traefik], [instance]);
    const fingerprint = await readFingerprint(traefik.port);
    await instance.registration.close();
    await world.untilSeen([traefik], []);
    assert.equal(await readFingerprint(traefik.port), fingerprint);
  });

  test("with the guide's tags, Traefik gets past an instance that is listed but has stopped", async () => {
    const stopped = await world.add('stopped', { tags: GUIDE_TAGS });
    await stopped.stop();
    const running = await world.add('running', { tags: GUIDE_TAGS });
    await until(async () => (await traefik.ask()) === 'running');
    for (let i = 0; i < 6; i++) assert.equal(await traefik.ask('POST'), 'running');
    for (const { registration } of [stopped, running]) await registration.close();
    await world.untilSeen([traefik], []);
  });

  // By default Traefik 3.7.1 keeps an idle connection for 90 s (`forwardingTimeouts.idleConnTimeout`).
  test("with the guide's files, Traefik closes an idle connection before an instance would", async () => {
    stressTimeLimit(await world.measureIdleTimeout(traefik), SERVER_IDLE_MS);
  });

  test('a rolling restart fails no request through Traefik', () =>
    world.rollingRestart([async () => (await traefik.ask()) ?? assert.fail('no route')]));
});

test('npm consul reads through a gateway in front of etcd, with users and after etcd has stopped', {
  skip: etcdProgram === undefined && 'etcd is missing',
}, async (t) => {
  const etcd = await startEtcd(etcdProgram as string, ['--bcrypt-cost=4']);
  t.after(() => etcd.stop());
  const [port, consulPort] = (await freePorts(2)) as [number, number];
  const gateway = makeGateway(port, [etcd.url], [`--listen-consul-urls=http://127.0.0.1:${consulPort}`]);
  t.after(() => gateway.stop('SIGKILL'));
  await gateway.start();
  const consul = new Consul({ host: '127.0.0.1', port: consulPort });
  const ids = async (options: object) =>
    (await consul.health.service({ service: 'orders', ...options })).map(({ Service }) => Service.ID).join();
  const put = (id: string, service = 'orders') =>
    post(etcd.url, '/v3/kv/put', {
      key: base64(`/muster/default/services/${service}/${id}`),
      value: base64('{"url":"http://10.0.0.1"}'),
    });
  await put('a');
  for (const token of ['', '6a1253d2-1785-24fd-91c2-f8e78c745511', 'root:pw'])
    assert.equal(await ids({ token }), 'a', token);
  const { headers } = await fetch(`http://127.0.0.1:${consulPort}/v1/health/service/orders`);
  const [blocked] = await Promise.all([ids({ index: BigInt(`${headers.get('x-consul-index')}`) }), put('b')]);
  assert.equal(blocked, 'a,b');
  assert.equal(await ids({ filter: 'Service.Port == 80 and Service.ID != "a"' }), 'b');
  await assert.rejects(consul.kv.get('a'), /does not serve Consul's KV store/);
  await assert.rejects(consul.agent.service.register('billing'), /musterd run/);

  await addUser(etcd.url, 'ann', 'pw', { '/muster/default/services/o': 'READ' });
  await put('a', 'secret');
  await enableAuth(etcd.url, 'pw');
  for (const token of ['', 'root', 'root:wrong'])
    await assert.rejects(ids({ token, consistent: true }), /forbidden/);
  await until(async () => (await ids({ token: 'root:pw', consistent: true })) === 'a,b');
  const listed = () => consul.catalog.service.list({ token: 'ann:pw' });
  await until(async () => assert.deepEqual(await listed(), { orders: [] }));
  await etcd.stop();
  assert.deepEqual(await listed(), { orders: [] });
  assert.equal(await ids({ token: 'root:pw' }), 'a,b');
  await assert.rejects(
    ids({ token: 'root:pw', service: 'billing' }),
    /Muster cannot tell|service unavailable/,
  );
});

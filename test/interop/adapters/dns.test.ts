/** dig, HAProxy and Caddy find services as docs/guide/dns.md says. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, type TestContext, test } from 'node:test';
import { promisify } from 'node:util';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { Child } from '../../support/child.ts';
import { condaProgram } from '../../support/conda.ts';
import { debianProgram, skipWithout } from '../../support/debian.ts';
import { dnsPortIn } from '../../support/dns.ts';
import { startEtcd } from '../../support/etcd.ts';
import { putKey } from '../../support/etcd-json.ts';
import { makeGateway } from '../../support/gateway.ts';
import { goProgram } from '../../support/go.ts';
import { freePorts } from '../../support/ports.ts';
import { configOf } from '../../support/proxies.ts';
import { stressTimeLimit } from '../../support/stress.ts';
import { until } from '../../support/until.ts';
import { addUser, enableAuth } from '../../support/users.ts';
import { type Consumer, SERVER_IDLE_MS, World } from './world.ts';

const GUIDE = new URL('../../../docs/guide/dns.md', import.meta.url);
const HOST = '127.0.0.1';
const caddy = condaProgram('caddy');
const etcd = goProgram('etcd-3.7.5');

/** Resolves with the last field of each record in the answer, or with the response code if that is not NOERROR. */
async function dig(host: string, port: number, ...question: string[]): Promise<string[]> {
  const args = [`@${host}`, '-p', String(port), '+noall', '+comments', '+answer', ...question];
  const { stdout } = await promisify(execFile)(debianProgram('dig') as string, args);
  const status = /status: (\w+)/.exec(stdout)?.[1] ?? stdout;
  return status === 'NOERROR' ? (stdout.match(/(?<=^[^;\n].*\s)\S+$/gm) ?? []) : [status];
}

function digs({ port }: World): Consumer[] {
  const ask = async (...question: string[]) =>
    (await dig(HOST, port, ...question)).filter((one) => one !== 'NXDOMAIN');
  const targets = async () => {
    const names = await ask('+tcp', '_orders._tcp.muster', 'SRV');
    return (await Promise.all(names.map((name) => ask(name)))).flat();
  };
  return [
    { name: 'dig A', sees: () => ask('orders.muster') },
    { name: 'dig SRV', sees: targets },
  ];
}

type Proxy = Consumer & { call(): Promise<string> };

async function proxyOf(t: TestContext, name: string, child: Child, port: number | undefined): Promise<Proxy> {
  t.after(() => child.stop('SIGKILL'));
  const get = async () => {
    const response = await fetch(`http://127.0.0.1:${port}`);
    return { status: response.status, text: await response.text() };
  };
  await child.ready(get, 60_000);
  return {
    name,
    async call() {
      const { status, text } = await get();
      assert.equal(status, 200, name);
      return text;
    },
    async sees() {
      const responses = await Promise.all(Array.from({ length: 24 }, get));
      if (responses.every(({ status }) => status === 503)) return [];
      return responses.map(({ status, text }) => (status === 200 ? text : `HTTP ${status}`));
    },
  };
}

async function startProxies(t: TestContext, world: World): Promise<Proxy[]> {
  const directory = temporaryDirectory('dns');
  const [haproxyPort, caddyPort] = await freePorts(2);
  const servers = world.ports.map((port, i) => [`10.0.0.1${i + 1}:8600`, `${HOST}:${port}`] as const);
  const haproxyConfig = configOf(
    'haproxy',
    [...servers, ['bind :80', `bind 127.0.0.1:${haproxyPort}`]],
    GUIDE,
  );
  writeFileSync(join(directory, 'haproxy.cfg'), haproxyConfig);
  const site = configOf(
    'caddyfile',
    [
      ['127.0.0.1:8600', `${HOST}:${world.port}`],
      [':80 {', `:${caddyPort} {\n\tbind 127.0.0.1`],
    ],
    GUIDE,
  );
  writeFileSync(join(directory, 'Caddyfile'), `{\n\tadmin off\n}\n${site}`);
  const options = { cwd: directory, env: { XDG_CONFIG_HOME: directory, XDG_DATA_HOME: directory } };
  const haproxy = new Child(debianProgram('haproxy') as string, ['-db', '-f', 'haproxy.cfg'], options);
  return Promise.all([
    proxyOf(t, 'HAProxy', haproxy, haproxyPort),
    proxyOf(t, 'Caddy', new Child(caddy as string, ['run'], options), caddyPort),
  ]);
}

describe('DNS', { concurrency: true }, () => {
  const skip = skipWithout('dig', 'haproxy') || (caddy === undefined && 'needs caddy');
  const flags = (port: number) => [`--listen-dns=${HOST}:${port}`];

  test('dig, HAProxy and Caddy follow a service while the leader is killed', { skip }, async (t) => {
    await using world = await World.start({ flags });
    const consumers = [...digs(world), ...(await startProxies(t, world))];
    await world.follow(consumers);
    await world.outlastRegistry(consumers);
  });

  test('a rolling restart fails no request', { skip }, async (t) => {
    await using world = await World.start({ flags });
    const calls = (await startProxies(t, world)).map(({ call }) => call);
    await world.rollingRestart(calls);
  });

  // By default HAProxy 2.6 keeps idle connections for many seconds (`pool-purge-delay`), and Caddy 2 for 2 minutes (`keepalive`).
  test('HAProxy and Caddy close an idle connection before an instance would', { skip }, async (t) => {
    await using world = await World.start({ flags });
    for (const proxy of await startProxies(t, world))
      stressTimeLimit(await world.measureIdleTimeout(proxy), SERVER_IDLE_MS);
  });

  const lacks = skipWithout('dig') || (etcd === undefined && 'needs etcd');
  test('a gateway to etcd answers as --dns-user, also once etcd is gone', { skip: lacks }, async (t) => {
    const store = await startEtcd(etcd as string, ['--bcrypt-cost=4']);
    t.after(() => store.stop());
    const put = (service: string, host: string) =>
      putKey(store.url, `/muster/default/services/${service}/a`, JSON.stringify({ url: `http://${host}` }));
    await addUser(store.url, 'dns', 'dns-secret', { '/muster/default/services/orders/': 'READ' });
    const [port] = await freePorts(1);
    const gateway = makeGateway(
      port as number,
      [store.url],
      ['--listen-dns=127.0.0.1:0', '--dns-user=dns:dns-secret'],
    );
    t.after(() => gateway.stop('SIGKILL'));
    await gateway.start();
    const dnsPort = await until(() => dnsPortIn(gateway.log()));
    const answers = (name: string, expected: string) =>
      until(async () => assert.deepEqual(await dig('127.0.0.1', dnsPort, name), [expected]));

    await answers('orders.muster', 'NXDOMAIN');
    await Promise.all([put('orders', '10.0.0.1'), put('secret', '10.0.0.2')]);
    await answers('orders.muster', '10.0.0.1');
    await enableAuth(store.url, 'root-secret');
    await answers('secret.muster', 'REFUSED');
    await store.stop();
    await answers('other.muster', 'SERVFAIL');
    assert.deepEqual(await dig('127.0.0.1', dnsPort, 'orders.muster'), ['10.0.0.1']);
    const metrics = await (await fetch(`${gateway.url}/metrics`)).text();
    assert.match(metrics, /^muster_dns_responses_total\{transport="udp",rcode="REFUSED"\} [1-9]/m);
    assert.match(gateway.log(), /a DNS query was refused: check --dns-user/);
    assert.doesNotMatch(gateway.log(), /dns-secret/);
    assert.equal(await gateway.stop(), 'exit code 0');
  });
});

/** A real Redis is declared with the guide's file, and DNS follows it. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { Resolver } from 'node:dns/promises';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { describe, type TestContext, test } from 'node:test';
import { promisify } from 'node:util';
import { parse } from 'yaml';
import { Child } from '../../support/child.ts';
import { debianProgram, skipWithout } from '../../support/debian.ts';
import { dnsPortIn } from '../../support/dns.ts';
import { startEtcd } from '../../support/etcd.ts';
import { makeGateway } from '../../support/gateway.ts';
import { startMuster } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';
import { MUSTERCTL } from '../../support/programs.ts';
import { until } from '../../support/until.ts';
import { addUser, enableAuth } from '../../support/users.ts';

const GUIDE = readFileSync(new URL('../../../docs/guide/health-checks.md', import.meta.url), 'utf8');
const NETWORKS = '--health-check-networks=127.0.0.0/8';

async function redis(t: TestContext) {
  const [port] = await freePorts(1);
  let child: Child | undefined;
  t.after(() => child?.stop('SIGKILL'));
  const start = async () => {
    const flags = ['--port', `${port}`, '--bind', '127.0.0.1', '--save', ''];
    const started = (child = new Child(debianProgram('redis-server') as string, flags));
    await started.ready(async () => assert.match(started.output, /Ready to accept/));
  };
  await start();
  const [, block = ''] = /^```yaml\n(.*?)^```/ms.exec(GUIDE) ?? [];
  const file = block.replace('10.0.0.5', '127.0.0.1').replace('6379', `${port}`);
  return { port, file, start, stop: () => child?.stop() };
}

function ctl(endpoints: readonly string[], args: readonly string[], input = '') {
  const running = promisify(execFile)(MUSTERCTL, [`--endpoints=${endpoints.join()}`, ...args]);
  running.child.stdin?.end(input);
  return running;
}

/** Waits until DNS gives only this port for `redis`. */
function untilDns(dnsPort: number, port: number | undefined) {
  const resolver = new Resolver({ timeout: 1000, tries: 1 });
  resolver.setServers([`127.0.0.1:${dnsPort}`]);
  return until(async () => {
    const found = await resolver.resolveSrv('redis.muster').then(
      (records) => records.map((one) => one.port).join(),
      (error) => error.code,
    );
    return found === String(port);
  });
}

/** A lone critical instance stays in DNS as a fallback, so this registers another, and waits until only that one is left. */
async function untilReplaced(endpoints: readonly string[], dnsPort: number, ...flags: string[]) {
  const key = '/muster/default/services/redis/standby';
  await until(() => ctl(endpoints, [...flags, 'put', key, '{"url":"tcp://127.0.0.1:1"}']));
  await untilDns(dnsPort, 1);
  await ctl(endpoints, [...flags, 'del', key]);
}

/** Starts a server that passes only with a `Host` and a secret, behind a redirect. Resolves with its declaration. */
async function guarded(t: TestContext): Promise<string> {
  const server = createServer(({ url, headers }, response) => {
    if (url === '/health') response.writeHead(307, { location: `http://${headers.host}/health/` });
    else if (headers.host !== 'shop.example' || headers.authorization !== 'Bearer s3cret')
      response.writeHead(401);
    response.end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  const { check } = parse(/^check:.*?(?=^```)/ms.exec(GUIDE)?.[0] ?? '');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return JSON.stringify({ services: { shop: { a: { url, check } } } });
}

const isProber = (log: string) => /now runs the health checks(?![\s\S]*no longer runs)/.test(log);

describe('checks that the registry runs', { concurrency: true }, () => {
  const skip = skipWithout('redis-server');
  test('Redis loses its calls and passes again, also after the leader and the prober were killed', {
    skip,
  }, async (t) => {
    const server = await redis(t);
    const cluster = await startMuster(3, { flags: [NETWORKS, '--listen-dns=127.0.0.1:0'] });
    t.after(() => cluster.close());
    const { members, endpoints } = cluster;
    const dnsOf = (i: number) => dnsPortIn(members[i]?.log());
    const metrics = (url: string) => fetch(`${url}/metrics`).then((response) => response.text());
    const prober = async () => {
      const found = await until(async () => {
        const elected = (await Promise.all(endpoints.map(metrics))).map((text) =>
          /^muster_health_check_prober 1/m.test(text),
        );
        return elected.filter(Boolean).length === 1 && { index: elected.indexOf(true) };
      });
      return found.index;
    };
    await prober();
    const apply = (file: string, ...flags: string[]) =>
      ctl(endpoints, ['service', 'apply', '-', ...flags], file);
    assert.match((await apply(server.file)).stdout, /^redis, main, created.*\nsearch, s1, created/m);
    await untilDns(dnsOf(0), server.port);
    const show = async (service: string) => (await ctl(endpoints, ['service', 'show', service])).stdout;
    await until(async () =>
      /starting, critical.*10.0.0.6 is in no allowed.*--health-check-networks/.test(await show('search')),
    );

    // The store's own revision also moves when events are recorded.
    const readKeys = async () =>
      JSON.parse((await ctl(endpoints, ['get', '--prefix', '/muster/default/', '-w', 'json'])).stdout).kvs;
    const before = await readKeys();
    assert.match((await apply(server.file)).stdout, /^redis, main, unchanged, passing: TCP/m);
    await assert.rejects(apply(`${server.file.replace('1s', '2s')}  bad: []`), { code: 3 });
    assert.deepEqual(await readKeys(), before);

    const leader = await cluster.leader();
    await Promise.all([members[leader]?.stop('SIGKILL'), server.stop()]);
    await untilReplaced(endpoints, dnsOf((leader + 1) % 3));
    await members[leader]?.start();
    assert.match(await show('redis'), /up, critical, .*permanent, .*ECONNREFUSED/);

    const killed = await prober();
    await members[killed]?.stop('SIGKILL');
    await server.start();
    await until(async () => /up, passing/.test(await show('redis')));

    const { redis: own } = parse(server.file).services;
    const mistyped = JSON.stringify({ services: { redis: { spare: { ...own.main, port: 1 } } } });
    await assert.rejects(apply(mistyped, '--prune'), /redis: no instance of the file has passed its check/);
    assert.match(await show('redis'), /main/);
    const smaller = JSON.stringify({ services: { redis: { spare: own.main } } });
    assert.match((await apply(smaller)).stdout, /^redis, main, not in the file/m);
    await until(async () => /spare, unchanged, passing/.test((await apply(smaller)).stdout));
    assert.match((await apply(smaller, '--prune')).stdout, /^redis, main, removed, \n$/m);
    assert.match((await apply(smaller, '--prune', '--all')).stdout, /^search, s1, removed/m);
    await ctl(endpoints, ['service', 'drain', 'redis', 'spare']);
    assert.match((await apply(smaller)).stderr, /an operator has set redis\/spare to draining/);
  });

  const options = { skip: skipWithout('redis-server', 'etcd') };
  test('gateways in front of etcd with users elect a prober, which hands over', options, async (t) => {
    const server = await redis(t);
    const etcd = await startEtcd(debianProgram('etcd') as string, ['--bcrypt-cost=4']);
    t.after(() => etcd.stop());
    await addUser(etcd.url, 'ann', 'secret', { '/muster/default/': 'READWRITE' });
    await addUser(etcd.url, 'checks', 'secret', { '/muster/': 'READWRITE' });
    await enableAuth(etcd.url, 'secret');
    const as = (user: string, args: string[], input = '') =>
      ctl([etcd.url], [`--user=${user}:secret`, ...args], input);
    const [plainPort, ...ports] = await freePorts(4);
    const plain = makeGateway(plainPort as number, [etcd.url], ['--token-user=root:secret']);
    t.after(() => plain.stop('SIGKILL'));
    await plain.start();
    const apply = (user: string, file = server.file) =>
      ctl([plain.url], [`--user=${user}:secret`, 'service', 'apply', '-'], file);
    await assert.rejects(apply('ann'), /readwrite on the prefix \/muster\/_health\/checks\/default\//);
    assert.match((await apply('root')).stderr, /no server runs health checks.*--health-check-networks/);
    const shop = await guarded(t);
    await assert.rejects(
      apply('checks', shop),
      /readwrite on the prefix \/muster-secrets\/checks\/default\/shop\//,
    );
    await apply('root', shop);

    const user = '--health-check-user=checks:secret';
    const flags = [[user], [user, '--listen-dns=127.0.0.1:0', '--dns-user=ann:secret'], []];
    const gateways = ports.map((port, i) => makeGateway(port, [etcd.url], [NETWORKS, ...(flags[i] ?? [])]));
    for (const gateway of gateways) t.after(() => gateway.stop('SIGKILL'));
    const [first, second, refused] = gateways;
    await first?.start();
    await until(() => isProber(first?.log() ?? ''));
    await Promise.all([second?.start(), refused?.start()]);
    const dns = await until(() => dnsPortIn(second?.log()));
    await untilDns(dns, server.port);
    const readAll = async () => (await as('checks', ['get', '--prefix', '/muster/'])).stdout;
    await until(async () => /needs read on the prefix \/muster-secrets\/checks\//.test(await readAll()));
    await as('root', ['role', 'grant-permission', 'checks', 'read', '/muster-secrets/checks/', '--prefix']);
    await until(async () => /status 200 after 1 redirect/.test(await readAll()));
    assert.doesNotMatch((await readAll()) + first?.log(), /s3cret/);
    await first?.stop();
    await server.stop();
    await untilReplaced([etcd.url], dns, '--user=root:secret');
    assert.ok(isProber(second?.log() ?? ''));
    await untilDns(dns, server.port);
    await server.start();
    await until(async () => /^redis, main, unchanged, passing/m.test((await apply('root')).stdout));
    await until(() => /set --health-check-user/.test(refused?.log() ?? ''));
  });
});

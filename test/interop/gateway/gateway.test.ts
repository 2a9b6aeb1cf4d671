/** The stand-alone gateway as a process: with users, over TLS, without its cluster, and when it is told to stop. */
import assert from 'node:assert/strict';
import { on, once } from 'node:events';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { utf8 } from '@muster/base';
import { WATCH_PROTOCOL } from '@muster/contract';
import { connectEtcd } from '@muster/etcd-client';
import { Agent, fetch as tlsFetch } from 'undici';
import { WebSocket } from 'ws';
import { CertificateAuthority } from '../../support/certificates.ts';
import { Child } from '../../support/child.ts';
import { debianProgram, skipWithout } from '../../support/debian.ts';
import { startEtcd } from '../../support/etcd.ts';
import { startEtcdCluster } from '../../support/etcd-cluster.ts';
import { ETCD } from '../../support/etcd-releases.ts';
import { makeGateway } from '../../support/gateway.ts';
import { startMuster } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';
import { GATEWAY } from '../../support/programs.ts';
import { until } from '../../support/until.ts';
import { addUser } from '../../support/users.ts';

const options = {
  skip: ETCD === undefined,
  timeout: 60_000,
} as const;

test('with users: its own for who brings no token, the caller otherwise', options, async () => {
  const etcd = await startEtcd(ETCD as string, ['--bcrypt-cost=4']);
  const [portOwn, portOpen, portUnsafe, portRoot] = await freePorts(4);
  const lendsRoot = makeGateway(portRoot as number, [etcd.url], ['--user=root:r']);
  const own = makeGateway(portOwn as number, [etcd.url], ['--user=root:r', '--allow-anonymous-admin']);
  const unsafe = makeGateway(portUnsafe as number, [etcd.url], ['--user=writer:w']);
  const open = makeGateway(portOpen as number, [etcd.url]);
  const setup = connectEtcd({ endpoints: [etcd.url] });
  try {
    await Promise.all([own.start(), open.start(), unsafe.start(), lendsRoot.start()]);
    await setup.api.userAdd({ name: 'root', password: 'r' });
    await setup.api.roleAdd({ name: 'root' });
    await setup.api.userGrantRole({ user: 'root', role: 'root' });
    await addUser(etcd.url, 'writer', 'w', { a: 'WRITE' });
    await setup.api.authEnable();
    const put = (url: string, headers: Record<string, string> = {}) =>
      fetch(`${url}/v3/kv/put`, { method: 'POST', headers, body: '{"key":"YQ==","value":"YQ=="}' });
    assert.equal((await put(own.url)).status, 200);
    for (const path of ['/health', '/readyz']) assert.equal((await fetch(open.url + path)).status, 200, path);
    const refused = await put(open.url);
    assert.equal(refused.status, 400);
    assert.equal(((await refused.json()) as { message: string }).message, 'etcdserver: user name is empty');
    const authenticate = await fetch(`${open.url}/v3/auth/authenticate`, {
      method: 'POST',
      body: '{"name":"root","password":"r"}',
    });
    const { token } = (await authenticate.json()) as { token: string };
    assert.equal((await put(open.url, { authorization: token })).status, 200);
    assert.equal((await put(own.url, { authorization: 'nonsense' })).status, 401);
    for (const { url, log } of [unsafe, lendsRoot]) {
      await until(() => assert.rejects(put(url)));
      await until(() => assert.match(log(), /--allow-anonymous-admin/));
    }
  } finally {
    setup.close();
    await Promise.all([own.stop(), open.stop(), unsafe.stop(), lendsRoot.stop()]);
    await etcd.stop();
  }
});

test(
  'a key with a ttl keeps its lease, and no lease is ended that an etcd cannot look at',
  options,
  async () => {
    const etcd = await startEtcd(ETCD as string);
    const [port] = await freePorts(1);
    const gateway = makeGateway(port as number, [etcd.url]);
    const remote = connectEtcd({ endpoints: [etcd.url] });
    const { api } = remote;
    const put = async (ttl: number) => {
      const { status } = await fetch(`${gateway.url}/v1/kv/k?ttl=${ttl}`, { method: 'PUT', body: 'v' });
      assert.ok(status < 300, String(status));
    };
    try {
      await gateway.start();
      for (const _ of [1, 2, 3]) await put(60);
      const { leases } = await api.leaseLeases();
      assert.equal(leases.length, 1);
      await assert.rejects(api.leaseRevokeUnused({ id: leases[0] as bigint }), { code: 'UNIMPLEMENTED' });
      await put(90);
      assert.equal((await api.leaseLeases()).leases.length, 2);
    } finally {
      await remote.close();
      await gateway.stop();
      await etcd.stop();
    }
  },
);

test('without its cluster: unhealthy, then healthy again; stopped in order', options, async () => {
  const etcd = await startEtcdCluster(ETCD as string, 1);
  const [member] = etcd.members;
  const [port] = await freePorts(1);
  const gateway = makeGateway(port as number, etcd.endpoints, ['--dial-timeout=300ms']);
  await gateway.start();
  try {
    assert.deepEqual(await (await fetch(`${gateway.url}/health`)).json(), { health: 'true', reason: '' });
    // The gauge shows the gateway's last poll, and on a busy machine the first one misses the short dial timeout.
    const scrape = async () => (await fetch(`${gateway.url}/metrics`)).text();
    while (!/^muster_gateway_cluster_reachable 1$/m.test(await scrape()));
    assert.doesNotMatch(await scrape(), /etcd_server_has_leader/);
    await member?.stop();
    const health = await fetch(`${gateway.url}/health`);
    assert.equal(health.status, 503);
    const read = await fetch(`${gateway.url}/v1/kv/a`);
    assert.equal(read.status, 503);
    assert.equal(((await read.json()) as { code: string }).code, 'UNAVAILABLE');
    await member?.start();
    while ((await fetch(`${gateway.url}/health`)).status !== 200);
    const socket = new WebSocket(`${gateway.url.replace('http', 'ws')}/v1/watch`, WATCH_PROTOCOL);
    await once(socket, 'open');
    const goaway = new Promise<string>((resolve) => {
      socket.on('message', (data) => {
        if (String(data).includes('goaway')) resolve(String(data));
      });
    });
    const stopped = gateway.stop('SIGTERM');
    assert.match(await goaway, /"reason":"shutdown"/);
    socket.close();
    assert.equal(await stopped, 'exit code 0');
  } finally {
    await gateway.stop('SIGKILL');
    await etcd.close();
  }
});

test('a gateway with few sockets does not put off its restart for seconds', options, async (t) => {
  const etcd = await startEtcd(ETCD as string);
  const [port] = await freePorts(1);
  const gateway = makeGateway(port as number, [etcd.url], []);
  t.after(() => gateway.stop('SIGKILL').then(() => etcd.stop()));
  await gateway.start();
  const url = `${gateway.url.replace('http', 'ws')}/v1/watch`;
  const sockets = Array.from({ length: 10 }, () => new WebSocket(url, WATCH_PROTOCOL));
  await Promise.all(sockets.map((socket) => once(socket, 'open')));
  const delays: number[] = [];
  const closed = sockets.map((socket) => {
    socket.on('message', (data) => delays.push(JSON.parse(String(data)).afterMs));
    return once(socket, 'close');
  });
  await Promise.all([gateway.stop('SIGTERM'), ...closed]);
  assert.equal(delays.filter((afterMs) => afterMs <= 510).length, 10, String(delays));
});

test('over TLS on its own port; flags that do not fit are refused', options, async () => {
  const etcd = await startEtcd(ETCD as string);
  const ca = new CertificateAuthority();
  const server = ca.issue({ name: 'gateway' });
  const client = ca.issue({ name: 'client', usage: 'clientAuth' });
  const [port] = await freePorts(1);
  const url = `https://127.0.0.1:${port}`;
  const flags = [`--endpoints=${etcd.url}`, `--listen-urls=${url}`];
  const files = [`--cert-file=${server.cert}`, `--key-file=${server.key}`, `--trusted-ca-file=${ca.cert}`];
  const gateway = new Child(process.execPath, [GATEWAY, ...flags, ...files, '--client-cert-auth']);
  const [trusted, own] = [
    readFileSync(ca.cert),
    { cert: readFileSync(client.cert), key: readFileSync(client.key) },
  ];
  const withCertificate = new Agent({ allowH2: false, connect: { ca: trusted, ...own } });
  const without = new Agent({ allowH2: false, connect: { ca: trusted } });
  try {
    await gateway.ready(async () => {
      const { status } = await tlsFetch(`${url}/health`, { dispatcher: withCertificate });
      assert.equal(status, 200);
    });
    await assert.rejects(tlsFetch(`${url}/health`, { dispatcher: without }));
    const bare = new Child(process.execPath, [GATEWAY, ...flags]);
    assert.equal(await bare.exited, 'exit code 2');
    assert.match(bare.output, /https URLs require --cert-file and --key-file/);
    const half = new Child(process.execPath, [GATEWAY, ...flags, `--cert=${client.cert}`]);
    assert.equal(await half.exited, 'exit code 2');
    assert.match(half.output, /--cert and --key must be given together/);
  } finally {
    await Promise.all([withCertificate.close(), without.close()]);
    await gateway.stop();
    await etcd.stop();
  }
});

test('--trusted-ca-file alone requires client certificates, as on a member', async (t) => {
  const ca = new CertificateAuthority();
  const { cert, key } = ca.issue({ name: 'both' });
  const [port, absent] = await freePorts(2);
  const url = `https://127.0.0.1:${port}`;
  const flags = [`--endpoints=127.0.0.1:${absent}`, '--dial-timeout=1ms', `--listen-urls=${url}`];
  const files = [`--cert-file=${cert}`, `--key-file=${key}`, `--trusted-ca-file=${ca.cert}`];
  const gateway = new Child(process.execPath, [GATEWAY, ...flags, ...files]);
  t.after(() => gateway.stop());
  const ask = async (identity: object) => {
    const dispatcher = new Agent({ allowH2: false, connect: { ca: readFileSync(ca.cert), ...identity } });
    await tlsFetch(`${url}/version`, { dispatcher }).finally(() => dispatcher.destroy());
  };
  await gateway.ready(() => ask({ cert: readFileSync(cert), key: readFileSync(key) }));
  await assert.rejects(ask({}));
});

test('a certificate that --client-crl-file revokes is refused, as at a member', async (t) => {
  const ca = new CertificateAuthority();
  const [good, revoked] = [ca.issue({ name: 'good' }), ca.issue({ name: 'revoked' })];
  const [port, absent] = await freePorts(2);
  const url = `https://127.0.0.1:${port}`;
  const flags = [
    ...[GATEWAY, `--endpoints=127.0.0.1:${absent}`, '--dial-timeout=1ms', `--listen-urls=${url}`],
    ...[`--cert-file=${good.cert}`, `--key-file=${good.key}`, `--client-crl-file=${ca.revoke(revoked.cert)}`],
  ];
  const gateway = new Child(process.execPath, [...flags, `--trusted-ca-file=${ca.cert}`]);
  t.after(() => gateway.stop());
  const ask = async ({ cert, key }: typeof good) => {
    const connect = { ca: readFileSync(ca.cert), cert: readFileSync(cert), key: readFileSync(key) };
    const dispatcher = new Agent({ allowH2: false, connect });
    await tlsFetch(`${url}/version`, { dispatcher }).finally(() => dispatcher.destroy());
  };
  await gateway.ready(() => ask(good));
  await assert.rejects(ask(revoked));
  const unchecked = new Child(process.execPath, flags);
  t.after(() => unchecked.stop());
  assert.equal(await unchecked.exited, 'exit code 2');
  assert.match(unchecked.output, /--client-crl-file requires --trusted-ca-file/);
});

test('a deletion is not skipped if an old etcd is compacted at exactly its revision', {
  skip: skipWithout('etcd'),
}, async (t) => {
  const etcd = await startEtcd(debianProgram('etcd') as string);
  const [port] = await freePorts(1);
  const gateway = makeGateway(port as number, [etcd.url]);
  const remote = connectEtcd({ endpoints: [etcd.url] });
  t.after(async () => {
    remote.close();
    await gateway.stop();
    await etcd.stop();
  });
  await gateway.start();
  const [key, other] = [utf8('app/a'), utf8('other')];
  await remote.api.put({ key, value: key });
  const listing = `${gateway.url}/v1/kv?prefix=app/`;
  const { cursor } = (await (await fetch(listing)).json()) as { cursor: string };
  const { header } = await remote.api.deleteRange({ key });
  await remote.api.put({ key: other, value: other });
  await remote.api.compact({ revision: header.revision as number, physical: true });
  const poll = await fetch(`${listing}&since=${cursor}&wait=2s`);
  assert.equal(poll.status, 410);
  const { cursor: newest } = (await (await fetch(listing)).json()) as { cursor: string };
  await remote.api.put({ key, value: key });
  assert.equal((await fetch(`${listing}&since=${newest}&wait=2s`)).status, 200);
});

test("one client's watch from a future revision does not hold up the progress of another", async (t) => {
  const cluster = await startMuster(1);
  const gateway = makeGateway((await freePorts(1))[0] as number, cluster.endpoints);
  t.after(() => Promise.all([gateway.stop(), cluster.close()]));
  await gateway.start();
  const put = () => fetch(`${gateway.url}/v1/kv/a`, { method: 'PUT', body: 'v' });
  const watch = async (start_revision: number) => {
    const socket = new WebSocket(`${gateway.url.replace('http', 'ws')}/v3/watch`);
    t.after(() => socket.terminate());
    const messages = on(socket, 'message');
    const next = async () => JSON.parse((await messages.next()).value?.[0]).result;
    await once(socket, 'open');
    socket.send(JSON.stringify({ create_request: { key: btoa('a'), start_revision } }));
    return { socket, next, revision: Number((await next()).header.revision) };
  };
  const present = await watch(0);
  const future = await watch(present.revision + 2);
  await watch(1e12);
  present.socket.send('{"progress_request":{}}');
  assert.equal((await present.next()).watch_id, '-1');
  await put();
  await put();
  assert.equal((await future.next()).events[0].kv.mod_revision, String(present.revision + 2));
});

/** The callers of one cluster reach the instances of another through its edge proxy. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { createServer, get } from 'node:http';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { promisify } from 'node:util';
import * as grpc from '@grpc/grpc-js';
import { registerResolver } from '@muster/grpc-resolver';
import { NAMES_ALONE_MAX } from '../../../packages/sdk/src/core/limits.ts';
import { addInstance, register } from '../../support/musterd-proxy.ts';
import { MUSTERD } from '../../support/programs.ts';
import { until } from '../../support/until.ts';
import { call, echo, openSocket, setUpStage } from '../../system/proxy/stage.ts';

const us = setUpStage(['--upstream', 'hosted']);
const eu = setUpStage(['--allow-host', 'edge.example.com']);

/** Writes what an importer with `--via` would. */
function importService(service: string, into = us, from = eu, cluster = 'eu') {
  const instance = {
    url: `http://127.0.0.1:${from.proxy.port}`,
    status: 'up',
    permanent: true,
    origin: cluster,
    cluster,
  };
  return into.muster.kv.put(`/muster/default/services/${service}/a@${cluster}`, JSON.stringify(instance));
}

const answerWith = (name: string) => createServer((_, response) => response.end(name));

async function serveInBoth(service: string, local = answerWith('us'), remote = answerWith('eu')) {
  await addInstance(eu.muster, service, remote);
  await importService(service);
  return addInstance(us.muster, service, local);
}

const WAYS = {
  fetch: async (host: string) => (await us.muster.fetch(`http://${host}/`)).text(),
  agent: async (host: string) => text((await once(get({ host, agent: us.muster.agent }), 'response'))[0]),
  proxy: async (host: string) => (await us.call('HTTP/1.1', host)).body,
};

for (const [way, ask] of Object.entries(WAYS))
  test(`${way}: a name asks for one cluster, and a call survives the death of the local instances`, async () => {
    const servers = [answerWith('us'), answerWith('us'), answerWith('us')] as const;
    const locals = [await serveInBoth(way, servers[0])];
    for (const server of servers.slice(1)) locals.push(await addInstance(us.muster, way, server));
    assert.equal(await ask(`${way}.eu.cluster.muster`), 'eu');
    assert.equal(await ask(`${way}.local.cluster.muster`), 'us');
    for (const [i, server] of servers.entries())
      server.removeAllListeners('request').on('request', () => locals[i]?.kill());
    assert.equal(await ask(`${way}.muster`), 'eu');
    assert.match(await ask(`${way}.local.cluster.muster`).catch(() => 'CONNECT'), /CONNECT/);
  });

test('views and commands show remote instances as the fallback', async () => {
  const { registration, port } = await serveInBoth('shown');
  const env = { MUSTER_ENDPOINTS: us.endpoint };
  const run = async (...args: string[]) =>
    (await promisify(execFile)(process.execPath, [MUSTERD, ...args], { env })).stdout;
  assert.match(await run('url', 'shown'), new RegExp(`:${port}`));
  assert.match(await run('ctl', 'service', 'show', 'shown'), /a@eu, .*, eu\n/);
  assert.match(await run('ctl', 'service', 'explain', 'shown'), /a@eu, no, .*in the cluster eu/);
  const view = await us.muster.services.discover('shown');
  const listClusters = () => [...view.instances, view.pick()].map(({ cluster = 'us' }) => cluster);
  assert.deepEqual(listClusters(), ['us', 'us']);
  await registration.drain();
  await until(() => view.all.length === 1);
  assert.deepEqual(listClusters(), ['eu', 'eu']);
});

test('the Host of a reverse proxy passes both proxies, whatever it names', async () => {
  await addInstance(eu.muster, 'hosted', createServer(echo));
  await importService('hosted');
  const ask = (host: string) => call('HTTP/1.1', us.proxy.findUpstream('hosted'), host);
  await until(async () => (await ask('localhost')).status === 200);
  for (const host of ['shop.example.com', 'web.muster', 'web.localhost:3000'])
    assert.equal(JSON.parse((await ask(host)).body).headers?.host, host);
});

test('an upgrade passes both proxies', async () => {
  const head = 'connection: upgrade\r\nupgrade: chat\r\n\r\n';
  await serveInBoth(
    'chat',
    undefined,
    createServer().on('upgrade', (_, socket) => socket.write(`HTTP/1.1 101 OK\r\n${head}from eu`)),
  );
  const { socket, receive } = openSocket(us.proxy.port);
  socket.write(`GET / HTTP/1.1\r\nhost: chat.eu.cluster.localhost\r\n${head}`);
  await receive(/from eu/);
  socket.destroy();
});

test('gRPC fails over and returns, through the resolver and the proxy', async (t) => {
  const [encode, decode] = [(text: string) => Buffer.from(text), (bytes: Buffer) => String(bytes)];
  const start = async ({ muster }: typeof us, name: string) => {
    const server = new grpc.Server();
    const answer: grpc.handleUnaryCall<string, string> = (_, done) => done(null, name);
    server.register('/Shop/find', answer, encode, decode, 'unary');
    const port = await promisify(server.bindAsync).call(
      server,
      '127.0.0.1:0',
      grpc.ServerCredentials.createInsecure(),
    );
    t.after(() => server.forceShutdown());
    await register(muster, 'shop.v1', `grpc://127.0.0.1:${port}`);
    return server;
  };
  const [local] = await Promise.all([start(us, 'us'), start(eu, 'eu'), importService('shop.v1')]);
  registerResolver(us.muster);
  const insecure = grpc.credentials.createInsecure();
  const clients = [
    new grpc.Client('muster:///shop.v1', insecure),
    new grpc.Client(`127.0.0.1:${us.proxy.port}`, insecure, {
      'grpc.enable_http_proxy': 0,
      'grpc.default_authority': 'shop.v1.muster',
    }),
    new grpc.Client('muster:///shop.v1.eu.cluster.muster', insecure),
    // This is how a client of `xds:///shop.v1` calls the edge.
    new grpc.Client(`127.0.0.1:${eu.proxy.port}`, insecure, {
      'grpc.enable_http_proxy': 0,
      'grpc.default_authority': 'shop.v1',
    }),
  ];
  t.after(() => clients.map((client) => client.close()));
  const ask = (client: grpc.Client) =>
    new Promise((resolve) =>
      client.makeUnaryRequest('/Shop/find', encode, decode, 'x', (error, answer) => resolve(error ?? answer)),
    );
  const expect = (answers: string) =>
    until(async () => {
      for (let i = 0; i < 10; i++) assert.equal((await Promise.all(clients.map(ask))).join(), answers);
      return true;
    });
  await expect('us,us,eu,eu');
  local.forceShutdown();
  await expect('eu,eu,eu,eu');
  await start(us, 'us');
  await expect('us,us,eu,eu');
});

test('the edge serves only its own names and its own namespace', async () => {
  await addInstance(eu.muster, 'guarded', answerWith('eu'));
  const named = { 'muster-service': 'default/guarded@edge' };
  for (const [host, headers, status] of [
    ['edge.example.com', named, 200],
    ['127.0.0.1', { ...named, origin: 'https://shop.example.com' }, 200],
    ['other.example.com', named, 403],
    ['other.example.com', { ...named, 'content-type': 'application/grpc' }, 403],
    ['127.0.0.1', { origin: 'https://example.com', 'access-control-request-headers': 'muster-service' }, 403],
    ['127.0.0.1', { 'muster-service': 'staging/guarded@edge' }, 503],
    ['guarded.muster', { 'muster-service': 'default/other@edge' }, 200],
  ] as const)
    assert.equal(
      (await eu.call('HTTP/1.1', host, { headers })).status,
      status,
      JSON.stringify([host, headers]),
    );
});

test('no request bounces between the clusters, also when the edge follows all services in one view', async () => {
  for (const [service, others] of [
    ['early', 0],
    ['late', NAMES_ALONE_MAX],
  ] as const) {
    await Promise.all([importService(service), importService(service, eu, us, 'us')]);
    await addInstance(us.muster, service, answerWith('us'));
    for (let i = 0; i < others; i++) await eu.call('HTTP/1.1', `other-${i}.muster`);
    for (const zone of ['muster', 'localhost']) {
      const { status, body } = await us.call('HTTP/1.1', `${service}.eu.cluster.${zone}`);
      assert.deepEqual([status, JSON.parse(body).code], [503, 'NO_INSTANCE']);
    }
  }
});

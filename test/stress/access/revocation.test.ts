/** Who gets calls after a login has been revoked, pruned or refused. Each test has services of its own, so they run side by side. */
import assert from 'node:assert/strict';
import { Resolver } from 'node:dns/promises';
import { once } from 'node:events';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { promisify } from 'node:util';
import * as grpc from '@grpc/grpc-js';
import { utf8 } from '@muster/base';
import { connectEtcd } from '@muster/etcd-client';
import { registerResolver } from '@muster/grpc-resolver';
import { connect } from '@muster/sdk';
import {
  forceDeregisterInstance,
  listInstances,
  overrideInstance,
  putInstance,
  send,
} from '@muster/sdk/admin';
import { NAMES_ALONE_MAX } from '../../../packages/sdk/src/core/limits.ts';
import { Confirmer } from '../../../packages/sdk/src/node/registration/confirmer.ts';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { runMusterd } from '../../support/doctor.ts';
import { makeGateway } from '../../support/gateway.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';
import { until } from '../../support/until.ts';

type Client = ReturnType<typeof connect>;

const cwd = temporaryDirectory('revocation');
const toPath = (path: string) => join(cwd, 'muster-cluster', path);
const toFile = (user: string, file: string) => toPath(`${user === 'admin' ? '' : 'clients/'}${user}/${file}`);
const readTls = (user: string) => ({
  ca: readFileSync(toPath('admin/ca.pem')),
  cert: readFileSync(toFile(user, 'client.pem')),
  key: readFileSync(toFile(user, 'client-key.pem')),
});
const listVariables = (user: string) => ({
  MUSTER_ENDPOINTS: cluster?.endpoints.join() ?? '',
  MUSTER_CACERT: toPath('admin/ca.pem'),
  MUSTER_CERT: toFile(user, 'client.pem'),
  MUSTER_KEY: toFile(user, 'client-key.pem'),
});
const logger = { info() {}, warn() {} };
const resolver = new Resolver();
const services: Record<string, object | undefined> = {
  shop: { calls: ['*'] },
  leaked: { lanes: ['eva'] },
  rotated: {},
  pruned: {},
  till: { calls: ['stock'] },
  portal: { calls: ['*'] },
};

let cluster: MusterCluster;
let gateway: ReturnType<typeof makeGateway>;
let gatewayUrl: string;
let admin: Client;

const logIn = (user: string, options: Parameters<typeof connect>[0] = {}) =>
  connect({ endpoints: cluster.endpoints, tls: readTls(user), logger, ...options });

async function musterd(line: string): Promise<string> {
  const { status, stdout, stderr } = await runMusterd(line.split(' '), listVariables('admin'), cwd);
  assert.equal(status, 0, stderr);
  return stdout;
}

function applyAccess(changes: typeof services) {
  writeFileSync(join(cwd, 'access.yaml'), JSON.stringify({ services: Object.assign(services, changes) }));
  return musterd('ctl access apply access.yaml --replace-all');
}

/** Resolves with the URL of a server that answers with `body`. It confirms to be the instance `SERVICE/ID`, so that callers would keep it. */
async function serve(body: string, instance?: string): Promise<string> {
  const server = createServer((_, response) => response.end(body));
  if (instance) new Confirmer(`default/${instance}`, {}, server).setState('lost');
  await once(server.listen(0, '127.0.0.1').unref(), 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

async function register(client: Client, service: string, id: string, fields: object = { ttl: '1h' }) {
  return send(client, putInstance({ service, id }, { url: await serve(id, `${service}/${id}`), ...fields }));
}

/** To a caller, the deletion of a key is an expiry. */
const expire = (service: string, id: string) => admin.kv.delete(`/muster/default/services/${service}/${id}`);
const list = async (service: string) => (await send(admin, listInstances({ service }))).body.instances;
const countInDns = async (service: string) =>
  (await resolver.resolveSrv(`_${service}._tcp.muster`).catch(() => [])).length;

/** Resolves with the body of the answer, or with the code of the error. */
const call = (client: Client, service: string): Promise<string> =>
  client.fetch(`http://${service}.muster/`).then(
    (response) => response.text(),
    (error) => error.code ?? error.cause.code,
  );

const awaitAnswer = (client: Client, service: string, expected: string) =>
  until(async () => assert.equal(await call(client, service), expected));

/** A member begins to follow expiries about a second after its start, and does not learn of earlier ones. */
const awaitExpiriesFollowed = () =>
  until(async () => {
    await register(admin, 'first', 'a');
    await expire('first', 'a');
    assert.equal(await countInDns('first'), 1);
  });

before(async () => {
  await musterd('init cluster --hosts 127.0.0.1');
  const [dnsPort, plainPort, tlsPort] = await freePorts(3);
  const tls = [
    `--cert-file=${toPath('127.0.0.1/member.pem')}`,
    `--key-file=${toPath('127.0.0.1/member-key.pem')}`,
    `--trusted-ca-file=${toPath('admin/ca.pem')}`,
    '--client-cert-auth',
  ];
  const own = [
    '--admin-user=admin',
    '--client-cert-optional',
    '--allow-lanes',
    `--listen-dns=127.0.0.1:${dnsPort}`,
    '--dns-user=shop',
  ];
  cluster = await startMuster(1, { flags: [...tls, ...own], clientScheme: 'https' });
  resolver.setServers([`127.0.0.1:${dnsPort}`]);
  writeFileSync(toPath('admin/env'), `export MUSTER_ENDPOINTS=${cluster.endpoints}\n`);
  admin = logIn('admin');
  await until(() => applyAccess({}));
  await musterd('cert issue access.yaml');

  gatewayUrl = `https://127.0.0.1:${tlsPort}`;
  gateway = makeGateway(plainPort as number, cluster.endpoints, [
    ...tls,
    `--listen-urls=http://127.0.0.1:${plainPort},${gatewayUrl}`,
    `--cacert=${toPath('admin/ca.pem')}`,
    `--token-cert=${toFile('admin', 'client.pem')}`,
    `--token-key=${toFile('admin', 'client-key.pem')}`,
  ]);
  await gateway.start();
  await awaitExpiriesFollowed();
});

after(() => Promise.all([admin?.close(), cluster?.close(), gateway?.stop('SIGKILL')]));

describe('with users on', { concurrency: true }, () => {
  test('a revoked key loses the calls to all that it has registered, in whatever way', async (t) => {
    const service = 'leaked';
    await using holder = logIn(service);
    await using throughGateway = logIn(service, { endpoints: gatewayUrl });
    const etcd = connectEtcd({ endpoints: cluster.endpoints, tls: readTls(service) });
    t.after(() => etcd.close());

    await register(admin, service, 'good');
    const [{ loginId } = assert.fail()] = await list(service);
    await register(holder, service, 'long');
    await register(holder, service, 'expired');
    await register(holder, service, 'permanent', { permanent: true });
    await register(holder, service, 'lane', { lane: 'eva', ttl: '1h' });
    await register(throughGateway, service, 'gateway');
    await send(admin, overrideInstance({ service, id: 'permanent' }, { status: 'up' }));

    // The direct writes claim another login.
    const toPut = async (id: string) => ({
      key: utf8(`/muster/default/services/${service}/${id}`),
      value: utf8(JSON.stringify({ url: await serve(id, `${service}/${id}`), loginId })),
    });
    await etcd.api.put(await toPut('direct'));
    await register(admin, service, 'moved');
    const put = { ...(await toPut('moved')), ignoreLease: true };
    const txn = { compare: [], success: [{ type: 'put', put } as const], failure: [] };
    await etcd.api.txn({ compare: [], success: [{ type: 'txn', txn }], failure: [] });

    const cacheFile = join(cwd, 'shop.json');
    await using shop = logIn('shop', { cacheFile });
    const view = await shop.services.discover(service);
    const listCallable = (from: typeof view) =>
      from.explain().instances.flatMap(({ instance }) => (instance.status === 'up' ? instance.id : []));
    await expire(service, 'expired');
    await until(() => readFileSync(cacheFile, 'utf8').includes('suspect'));
    cpSync(cacheFile, `${cacheFile}.old`);
    assert.equal(listCallable(view).length, 8);

    await musterd(`cert revoke ${service}`);
    await until(() => assert.deepEqual(listCallable(view), ['good']));
    assert.equal(await call(shop, service), 'good');
    await until(async () => assert.equal(await countInDns(service), 1));
    assert.deepEqual(
      (await list(service)).map(({ id, status }) => `${id} ${status}`),
      ['direct down', 'good up', 'permanent down'],
    );

    await using restarted = logIn('shop', { cacheFile: `${cacheFile}.old` });
    const restored = await restarted.services.discover(service);
    await until(() => !restored.stale);
    assert.deepEqual(listCallable(restored), ['good']);
  });

  test('an owner that has its new key loses no call when the old key is revoked', async () => {
    const service = 'rotated';
    Object.assign(process.env, listVariables(service));
    await using owner = connect({ logger });
    // A gateway learns of a revocation later than a member does.
    process.env.MUSTER_ENDPOINTS = gatewayUrl;
    await using ownerAtGateway = connect({ logger });
    for (const name of Object.keys(listVariables(service))) delete process.env[name];
    await using shop = logIn('shop');
    await owner.services.register({ name: service, id: 'a', url: await serve('served') });
    await ownerAtGateway.services.register({ name: service, id: 'c', url: await serve('served') });

    const declaration = putInstance({ service, id: 'b' }, { permanent: true });
    const { modRevision } = (await send(owner, declaration)).body;
    assert.equal((await send(owner, declaration)).body.modRevision, modRevision);
    const [{ loginId } = assert.fail()] = await list(service);

    // This leaves an idle connection with the old key, as the other owner has.
    await send(ownerAtGateway, listInstances({ service }));
    await musterd(`cert renew ${service} --new-key`);
    await using renewed = logIn(service);
    await send(renewed, declaration);

    const answers = new Set([await call(shop, service)]);
    await musterd(`cert revoke ${service} --superseded`);
    await until(async () => {
      answers.add(await call(shop, service));
      return (await admin.kv.get(`/muster/~logins/default/${service}/${loginId}`))?.value === '';
    });
    assert.deepEqual([...answers], ['served']);
    assert.deepEqual(
      (await list(service)).map(({ id, status }) => `${id} ${status}`),
      ['a up', 'b up', 'c up'],
    );
  });

  test('an operator sees and ends the calls to an instance that is not listed', async () => {
    const service = 'stray';
    await using shop = logIn('shop');
    for (const id of ['a', 'b']) await register(admin, service, id);
    await register(admin, service, 'listed');
    const view = await shop.services.discover(service);
    const listKept = () =>
      view.explain().instances.flatMap(({ instance }) => (instance.suspect ? instance.id : []));
    await awaitAnswer(shop, service, 'a');
    for (const id of ['a', 'b']) await expire(service, id);

    await until(async () => {
      await awaitAnswer(shop, service, 'a');
      assert.match(await musterd(`ctl service status ${service}`), /^a\W+unlisted.* at http:..127/m);
    });
    await awaitAnswer(shop, service, 'a');
    assert.match(await musterd('ctl service status'), /stray\W+degraded.*not listed/);
    assert.equal(await countInDns(service), 3);

    await assert.rejects(send(shop, forceDeregisterInstance({ service, id: 'a' })), { status: 403 });
    await musterd(`ctl service deregister ${service} a`);
    await until(() => assert.deepEqual(listKept(), ['b']));
    for (const id of ['b', 'listed']) await send(admin, forceDeregisterInstance({ service, id }));
    await awaitAnswer(shop, service, 'NO_INSTANCE');
    await until(async () => assert.equal(await countInDns(service), 0));

    // The id counts again once it has registered again.
    await register(admin, service, 'a');
    await awaitAnswer(shop, service, 'a');
    await expire(service, 'a');
    await until(() => assert.deepEqual(listKept(), ['a']));
  });

  describe('a new access file', { concurrency: false }, () => {
    test('ends the calls to a pruned service, although its instance had expired before', async () => {
      const service = 'pruned';
      await using owner = logIn(service);
      await using shop = logIn('shop');
      await register(owner, service, 'a');
      assert.equal(await call(shop, service), 'a');
      await expire(service, 'a');
      await until(async () => assert.equal(await countInDns(service), 1));

      await applyAccess({ pruned: undefined });
      await awaitAnswer(shop, service, 'NO_INSTANCE');
      await until(async () => assert.equal(await countInDns(service), 0));
    });

    test('ends the calls of a caller that has lost a name, until it gets the name back', async () => {
      const cacheFile = join(cwd, 'till.json');
      const isSaved = (file: string) => readFileSync(file, 'utf8').includes('"url"');
      await using till = logIn('till', { cacheFile });
      for (const id of ['a', 'expired']) await register(admin, 'stock', id);
      await awaitAnswer(till, 'stock', 'a');
      await expire('stock', 'expired');
      await until(() => isSaved(cacheFile));
      cpSync(cacheFile, `${cacheFile}.old`);

      // This caller has so many names that further ones share the view of all services.
      await using portal = logIn('portal');
      await Promise.all(Array.from({ length: NAMES_ALONE_MAX }, (_, i) => call(portal, `other-${i}`)));
      await register(admin, 'news', 'a');
      for (const service of ['stock', 'news']) await awaitAnswer(portal, service, 'a');

      await applyAccess({ till: {}, portal: { calls: ['news'] } });
      await awaitAnswer(till, 'stock', 'PERMISSION_DENIED');
      await until(() => !isSaved(cacheFile));
      await awaitAnswer(portal, 'stock', 'PERMISSION_DENIED');
      assert.equal(await call(portal, 'news'), 'a');

      await using restarted = logIn('till', { cacheFile: `${cacheFile}.old` });
      await awaitAnswer(restarted, 'stock', 'PERMISSION_DENIED');
      await until(() => !isSaved(`${cacheFile}.old`));

      await applyAccess({ till: { calls: ['stock'] } });
      await awaitAnswer(till, 'stock', 'a');
    });

    test('ends the calls of a gRPC channel that has lost a name, until it gets the name back', async (t) => {
      const server = new grpc.Server();
      t.after(() => server.forceShutdown());
      const answer: grpc.handleUnaryCall<string, string> = (_, done) => done(null, 'found');
      server.register('/Prices/find', answer, Buffer.from, String, 'unary');
      const port = await promisify(server.bindAsync).call(
        server,
        '127.0.0.1:0',
        grpc.ServerCredentials.createInsecure(),
      );
      await admin.services.register({
        name: 'prices',
        url: `http://127.0.0.1:${port}`,
        ttl: '10m',
        shutdown: false,
      });

      await applyAccess({ till: { calls: ['prices'] } });
      await using till = logIn('till');
      registerResolver(till);
      const channel = new grpc.Client('muster:///prices', grpc.credentials.createInsecure());
      t.after(() => channel.close());
      const find = () =>
        new Promise<string>((resolve) =>
          channel.makeUnaryRequest<string, string>('/Prices/find', Buffer.from, String, 'x', (error, found) =>
            resolve(`${error?.message ?? found}`),
          ),
        );
      assert.equal(await find(), 'found');

      await applyAccess({ till: {} });
      await until(async () => assert.match(await find(), /UNAVAILABLE.*permission/is));
      await applyAccess({ till: { calls: ['prices'] } });
      await until(async () => assert.equal(await find(), 'found'));
    });
  });
});

test('`revoke --others` ends what a key from a copy of the folder has registered, and spares the present keys', async () => {
  cpSync(toPath(''), join(cwd, 'copy'), { recursive: true });
  await musterd('cert renew admin --new-key --dir copy');
  const readCopy = (file: string) => readFileSync(join(cwd, 'copy/admin', file));
  await using leaver = logIn('admin', {
    tls: { ca: readCopy('ca.pem'), cert: readCopy('client.pem'), key: readCopy('client-key.pem') },
  });
  await register(admin, 'copied', 'good');
  await register(leaver, 'copied', 'planted');

  assert.match(await musterd('cert revoke --others'), /^Revoked: 1 keys/);
  await until(async () =>
    assert.deepEqual(
      (await list('copied')).map(({ id }) => id),
      ['good'],
    ),
  );
});

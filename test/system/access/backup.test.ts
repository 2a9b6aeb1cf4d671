/** What a backup and the network give to somebody without a key, at a member and at a gateway that serves certificates. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { utf8 } from '@muster/base';
import { IMPERSONATE_METADATA } from '@muster/contract';
import { connectEtcd, type RemoteEtcd } from '@muster/etcd-client';
import { createGatewayClient } from '../../../packages/daemon/src/gateway-port.ts';
import { signToken } from '../../../packages/gateway/src/tokens/token-format.ts';
import { overHttp } from '../../suites/conformance/scoped-tokens/protocols.ts';
import { addUser, call, logIn, prepare } from '../../suites/conformance/scoped-tokens/suite.ts';
import { CertificateAuthority } from '../../support/certificates.ts';
import { makeGateway } from '../../support/gateway.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';
import { until } from '../../support/until.ts';

const READ = 'GET /v1/entry?key=flags/a';
const authority = new CertificateAuthority();
let muster: MusterCluster;
let gateway: ReturnType<typeof makeGateway>;
let remote: RemoteEtcd;
let [store, root, backup] = ['', '', ''];

before(async () => {
  const [plain, secure, gatewayPlain = 0, gatewaySecure] = await freePorts(4);
  const [server, own, admin] = [
    authority.issue({ name: 'server' }),
    authority.issue({ name: 'gateway' }),
    authority.issue({ name: 'admin' }),
  ];
  const tls = [
    `--cert-file=${server.cert}`,
    `--key-file=${server.key}`,
    `--trusted-ca-file=${authority.cert}`,
  ];
  tls.push('--client-cert-auth', '--client-cert-optional');
  store = `http://127.0.0.1:${plain}`;
  const urls = [
    `--listen-client-urls=${store},https://127.0.0.1:${secure}`,
    `--advertise-client-urls=${store}`,
  ];
  muster = await startMuster(1, { flags: ['--bcrypt-cost=4', ...urls, ...tls] });
  await prepare(store);
  for (const name of ['gateway', 'admin']) await addUser(store, name);
  await addUser(store, 'reader', ['flags/']);
  const url = `https://127.0.0.1:${gatewaySecure}`;
  gateway = makeGateway(
    gatewayPlain,
    [`https://127.0.0.1:${secure}`],
    [
      `--listen-urls=http://127.0.0.1:${gatewayPlain},${url}`,
      `--cacert=${authority.cert}`,
      `--token-cert=${own.cert}`,
      `--token-key=${own.key}`,
      ...tls,
    ],
  );
  await gateway.start();
  const client = {
    ca: readFileSync(authority.cert),
    cert: readFileSync(admin.cert),
    key: readFileSync(admin.key),
  };
  assert.match(await overHttp(url, 'GET /v1/services/orders/instances', {}, client), /shown/);
  root = await logIn(store, 'root');
  remote = connectEtcd({ endpoints: [store] });
  for await (const { blob } of remote.api.snapshot({ token: root }))
    backup += Buffer.from(blob).toString('latin1');
});
after(() => Promise.all([remote?.close(), gateway?.stop('SIGKILL'), muster?.close()]));

test('no password hash in a backup signs a token', async () => {
  const { epoch } = await call(store, root, 'GET /v1/status');
  const iat = Math.floor(Date.now() / 1000);
  const claims = { iss: 'member', sub: 'root', prefixes: ['flags/'], iat, exp: iat + 600 };
  for (const hash of backup.match(/\$2a\$04\$.{53}/g) ?? assert.fail('expected hashes in the backup')) {
    // Root was added at auth revision 2. This member has no file with a secret, which must not count as an empty secret.
    for (const secret of [[], [''], [null]]) {
      const token = await signToken(claims, JSON.stringify([...secret, hash, epoch, 2, 'root']));
      for (const url of [store, gateway.url]) assert.equal((await call(url, token, READ)).status, 401);
    }
  }
});

test('a gateway adds no user and no role for the certificates that it serves', async () => {
  assert.deepEqual((await remote.api.userList({ token: root })).users, [
    'admin',
    'gateway',
    'reader',
    'root',
  ]);
  assert.deepEqual((await remote.api.roleList({ token: root })).roles, ['reader', 'root']);
});

test("a gateway's peer port answers a member, and not the holder of a backup", async () => {
  const [entry] =
    /\{"address":"127\.0\.0\.1:\d+".*?\}/.exec(backup) ?? assert.fail('expected a gateway in the backup');
  await assert.rejects(createGatewayClient()(JSON.parse(entry), utf8('{}')), /socket hang up/);
  await until(async () =>
    assert.doesNotMatch(String((await call(store, root, 'GET /v1/calls')).unknown), /gateway|undefined/),
  );
});

test('only the role root impersonates, and a gateway lends its own certificate to nobody', async () => {
  const read = (key: string, options: object) => remote.api.range({ key: utf8(key) }, options);
  await read('flags/a', { token: root, impersonate: 'reader' });
  const denied = { code: 'PERMISSION_DENIED' };
  for (const impersonate of ['reader', 'nobody', ''])
    await assert.rejects(read('flags', { token: root, impersonate }), denied);
  await assert.rejects(read('flags', { token: await logIn(store, 'reader'), impersonate: 'root' }), denied);
  await assert.rejects(read('flags', { impersonate: 'root' }), { code: 'USER_EMPTY' });
  const { token: scoped } = await remote.api.createToken(
    { prefixes: ['flags/'], ttlSeconds: 60 },
    { token: root },
  );
  await assert.rejects(read('flags', { token: scoped, impersonate: 'root' }), denied);
  // This arrives if a proxy drops the metadata.
  await assert.rejects(read('flags', { token: IMPERSONATE_METADATA + root }), { code: 'INVALID_AUTH_TOKEN' });
  for (const headers of [{}, { [IMPERSONATE_METADATA]: 'root', authorization: IMPERSONATE_METADATA }])
    assert.match(await overHttp(gateway.url, READ, headers), /^failed 401/);
});

test('members without a shared secret issue no token, and name the flag', async () => {
  await remote.api.memberAdd({ peerUrls: ['http://127.0.0.1:9'], isLearner: true }, { token: root });
  for (const url of [store, gateway.url]) {
    const { detail } = await call(url, root, ['POST /v1/auth/tokens', { prefixes: ['flags/'] }]);
    assert.match(detail, /--token-secret-file/);
  }
});

/** Certificates and OIDC tokens through a gateway in front of etcd, which knows neither. */
import assert from 'node:assert/strict';
import { createHash, createPublicKey } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { after, describe, test } from 'node:test';
import { testIdentities } from '../../suites/conformance/identities.ts';
import { overHttp } from '../../suites/conformance/scoped-tokens/protocols.ts';
import { applyAccess } from '../../support/access.ts';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { CertificateAuthority } from '../../support/certificates.ts';
import { Child } from '../../support/child.ts';
import { runMusterd } from '../../support/doctor.ts';
import { type EtcdProcess, startEtcd } from '../../support/etcd.ts';
import { makeGateway } from '../../support/gateway.ts';
import { goProgram } from '../../support/go.ts';
import { freePorts } from '../../support/ports.ts';
import { createTokenSecretFlag } from '../../support/token-secret.ts';
import { until } from '../../support/until.ts';
import { addUsers, PASSWORD } from '../../support/users.ts';

const program = goProgram('etcd-3.7.5');

describe('identities in front of etcd 3.7.5', { skip: program === undefined }, () => {
  let etcd: EtcdProcess;
  let gateway: ReturnType<typeof makeGateway>;
  testIdentities(async ({ url, flags }) => {
    etcd = await startEtcd(program as string, ['--bcrypt-cost=4']);
    const [port] = (await freePorts(1)) as [number];
    const urls = `--listen-urls=http://127.0.0.1:${port},${url}`;
    gateway = makeGateway(
      port,
      [etcd.url],
      ['--token-user=root:pw', createTokenSecretFlag(), urls, ...flags],
    );
    await gateway.start();
    return { store: etcd.url, hasGrpc: false, registry: `http://127.0.0.1:${port}` };
  });
  after(() => Promise.all([gateway?.stop('SIGKILL'), etcd?.stop()]));
});

test('a gateway serves with a --cert that names no user, and a --token-cert that does', {
  skip: program === undefined,
}, async (t) => {
  const authority = new CertificateAuthority();
  const [server, root] = [authority.issue({ name: 'server' }), authority.issue({ name: 'root' })];
  const tls = [
    `--cert-file=${server.cert}`,
    `--key-file=${server.key}`,
    `--trusted-ca-file=${authority.cert}`,
    '--client-cert-auth',
  ];
  const [store, secureStore, port = 0, securePort] = await freePorts(4);
  const [plain, secure, url] = [
    `http://127.0.0.1:${store}`,
    `https://127.0.0.1:${secureStore}`,
    `https://127.0.0.1:${securePort}`,
  ];
  const etcd = new Child(program as string, [
    `--data-dir=${temporaryDirectory('etcd')}`,
    `--listen-client-urls=${plain},${secure}`,
    `--advertise-client-urls=${plain}`,
    '--listen-peer-urls=http://127.0.0.1:0',
    '--bcrypt-cost=4',
    ...tls,
  ]);
  t.after(() => etcd.stop('SIGKILL'));
  await until(async () => (await fetch(`${plain}/health`)).ok);
  await addUsers(plain);
  const gateway = makeGateway(
    port,
    [secure],
    [
      `--listen-urls=http://127.0.0.1:${port},${url}`,
      ...[`--cacert=${authority.cert}`, `--cert=${server.cert}`, `--key=${server.key}`],
      ...[`--token-cert=${root.cert}`, `--token-key=${root.key}`, createTokenSecretFlag(), ...tls],
    ],
  );
  t.after(() => gateway.stop('SIGKILL'));
  await gateway.start();
  const client = {
    ca: readFileSync(authority.cert),
    cert: readFileSync(root.cert),
    key: readFileSync(root.key),
  };
  assert.doesNotMatch(await overHttp(url, 'GET /v1/services', {}, client), /^failed/);
  assert.match(await overHttp(gateway.url, 'GET /v1/services', {}), /^failed 403/);
});

test("a gateway logs in again when etcd's tokens end, follows revoked roles, and without root serves certificates as before", {
  skip: program === undefined,
}, async (t) => {
  const authority = new CertificateAuthority();
  const own = authority.issue({ name: 'server' });
  // Each change of users ends all of these tokens.
  const etcd = await startEtcd(program as string, [
    '--bcrypt-cost=4',
    `--auth-token=jwt,priv-key=${own.key},sign-method=HS256`,
  ]);
  t.after(() => etcd.stop());
  await addUsers(etcd.url, 'READ', 'public/');
  const apply = (services: object) =>
    applyAccess(etcd.url, { services }, `--user=root:${PASSWORD}`, '--replace-all');
  await apply({ orders: { calls: ['payments'] } });
  const tls = [
    `--cert-file=${own.cert}`,
    `--key-file=${own.key}`,
    `--trusted-ca-file=${authority.cert}`,
    '--client-cert-auth',
  ];
  const { cert, key } = authority.issue({ name: 'orders' });
  const client = { ca: readFileSync(authority.cert), cert: readFileSync(cert), key: readFileSync(key) };
  const start = async (tokenUser: string, ...flags: string[]) => {
    const [plain, port] = (await freePorts(2)) as [number, number];
    const url = `https://127.0.0.1:${port}`;
    const users = [`--user=shop:${PASSWORD}`, `--token-user=${tokenUser}:${PASSWORD}`];
    const gateway = makeGateway(
      plain,
      [etcd.url],
      [`--listen-urls=http://127.0.0.1:${plain},${url}`, createTokenSecretFlag(), ...users, ...tls, ...flags],
    );
    t.after(() => gateway.stop('SIGKILL'));
    await gateway.start();
    return (path: string) => overHttp(url, `GET /v1/${path}`, {}, client);
  };
  const ownList = `--client-crl-file=${authority.revoke(authority.issue({ name: 'gone' }).cert)}`;
  const [asRoot, withoutRoot] = await Promise.all([
    start('root'),
    start('shop', ownList),
    assert.rejects(start('shop'), /which keys are revoked/),
  ]);
  const PAYMENTS = 'services/payments/instances';
  assert.doesNotMatch(await asRoot(PAYMENTS), /^failed/);
  assert.match(await withoutRoot(PAYMENTS), /^failed 403/);
  assert.doesNotMatch(await withoutRoot('kv?prefix=public/'), /^failed/);
  await apply({ orders: { calls: ['payments'] }, other: {} });
  assert.doesNotMatch(await asRoot('watch?service=payments&snapshot=true'), /problem|^failed/);
  assert.doesNotMatch(await asRoot(PAYMENTS), /^failed/);
  await apply({});
  await until(async () => assert.match(await asRoot(PAYMENTS), /^failed 40[13]/));
  const publicKey = createPublicKey(client.key).export({ type: 'spki', format: 'der' });
  const fingerprint = createHash('sha256').update(publicKey).digest('hex');
  for (const line of ['add muster-revoked', `grant-permission muster-revoked read ${fingerprint}`])
    await runMusterd(['ctl', `--user=root:${PASSWORD}`, 'role', ...line.split(' ')], {
      MUSTER_ENDPOINTS: etcd.url,
    });
  await until(() => assert.rejects(asRoot(PAYMENTS)));
});

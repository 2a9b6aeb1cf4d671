/** Settings that give a login away are refused, unless a flag says that they are meant. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { after, type TestContext, test } from 'node:test';
import { connectEtcd } from '@muster/etcd-client';
import { connect } from '@muster/sdk';
import { CertificateAuthority } from '../../support/certificates.ts';
import { Child } from '../../support/child.ts';
import { post } from '../../support/etcd-json.ts';
import { startMuster } from '../../support/muster.ts';
import { awaitOutput } from '../../support/musterd-proxy.ts';
import { OTHER_HOST_ENV, toOtherHost } from '../../support/other-host.ts';
import { freePorts } from '../../support/ports.ts';
import { MUSTERD } from '../../support/programs.ts';
import { stressTest } from '../../support/stress.ts';
import { until } from '../../support/until.ts';
import { addUser, addUsers, PASSWORD } from '../../support/users.ts';

const FLAG = '--allow-cleartext-password';
const ROOT = `root:${PASSWORD}`;
const cluster = await startMuster(1, { flags: ['--bcrypt-cost=4', '--host-whitelist=*'] });
after(() => cluster.close());
const [near, far] = [String(cluster.endpoints), toOtherHost(cluster.endpoints)];
await post(near, '/v3/kv/put', { key: btoa('mirrored') });
await addUser(near, 'writer', PASSWORD, { 'notes/': 'WRITE' });
await post(near, '/v3/auth/user/add', { name: 'certified', options: { no_password: true } });
await addUsers(near);
const { token } = (await post(near, '/v3/auth/authenticate', { name: 'root', password: PASSWORD })) as {
  token: string;
};

function start(t: TestContext, line: string, env = {}): Child {
  const child = new Child(process.execPath, [MUSTERD, ...line.split(' ')], {
    env: { MUSTER_ENDPOINTS: far, ...OTHER_HOST_ENV, ...env },
  });
  t.after(() => child.stop('SIGKILL'));
  return child;
}

async function run(...args: Parameters<typeof start>): Promise<string> {
  const child = start(...args);
  await once(child.process, 'close', { signal: AbortSignal.timeout(60_000) });
  return `${await child.exited}: ${child.output}`;
}

async function startGateway(t: TestContext, flags: string) {
  const url = `http://127.0.0.1:${await freePorts(1)}`;
  const child = start(t, `gateway --listen-urls=${url} ${flags}`);
  await awaitOutput(child, /ready to serve/);
  return { url, child };
}

const listUsers = (url: string) => post(url, '/v3/auth/user/list', {});

test('the SDK takes a password only for TLS or this machine', async () => {
  const auth = { name: 'ann', password: PASSWORD };
  for (const endpoints of [far, '192.0.2.1:2379', 'https://a.example,HTTP://localhost.example'])
    assert.throws(() => connect({ endpoints, auth }), /allowCleartextPassword/);
  await connect({ endpoints: 'https://a.example,localhost:1,[::1]:1,0.0.0.0:1', auth }).close();
  await connect({ endpoints: far, auth, allowCleartextPassword: true }).close();
});

test('ctl sends a password to another host without TLS only with the flag', async (t) => {
  assert.match(await run(t, `ctl get a --user=${ROOT}`), RegExp(`^exit code [1-9].*${FLAG}`, 's'));
  assert.match(await run(t, `ctl get a --user=${ROOT} ${FLAG}`), /^exit code 0/);
});

test('the SDK takes a token only for TLS or this machine', async () => {
  for (const auth of [{ token }, { token: () => token }]) {
    assert.throws(() => connect({ endpoints: far, auth }), /allowCleartextPassword/);
    await connect({ endpoints: near, auth }).close();
    await connect({ endpoints: far, auth, allowCleartextPassword: true }).close();
  }
});

test('commands send a token to another host without TLS only with the flag', async (t) => {
  const env = { MUSTER_TOKEN: token };
  for (const line of ['ctl get a', 'ctl service list', 'proxy --listen=0', 'login'])
    assert.match(await run(t, line, env), RegExp(`^exit code [1-9].*${FLAG}`, 's'), line);
  assert.match(await run(t, `ctl get a ${FLAG}`, env), /^exit code 0/);
});

test("a gateway without a login tells etcd's version, and passes no token on without TLS", async (t) => {
  const { url } = await startGateway(t, `--endpoints=${far}`);
  const readVersion = async (server: string) =>
    ((await (await fetch(`${server}/version`)).json()) as { etcdserver: string }).etcdserver;
  await until(async () => assert.equal(await readVersion(url), await readVersion(near)));

  const response = await fetch(`${url}/v1/kv/mirrored`, { headers: { authorization: `Bearer ${token}` } });
  assert.match(await response.text(), RegExp(FLAG));
});

test('a gateway does not start with a --user who can write', async (t) => {
  const line = `gateway --listen-urls=http://127.0.0.1:0 --endpoints=${near} --user=writer:${PASSWORD}`;
  assert.match(await run(t, line), /^exit code 2.*can write.*--allow-anonymous-admin/s);
});

test('a gateway admits certificates only while it can learn of revoked keys', async (t) => {
  const authority = new CertificateAuthority();
  const { cert, key } = authority.issue({ name: 'gateway' });
  const tls = `--cert-file=${cert} --key-file=${key} --trusted-ca-file=${authority.cert}`;
  const line = `gateway --listen-urls=https://127.0.0.1:0 --endpoints=${near} ${tls}`;
  assert.match(await run(t, line), /^exit code 2.*which keys are revoked/s);

  const root = connectEtcd({ endpoints: [near], credentials: { token } });
  t.after(() => root.close());
  await root.api.userAdd({ name: 'gateway', password: PASSWORD });
  const child = start(t, `${line} --token-user=gateway:${PASSWORD}`);
  await awaitOutput(child, /ready to serve/);
  await root.api.userDelete({ name: 'gateway' });
  await awaitOutput(child, /which keys are revoked/);
});

test('user passwd refuses a user who cannot have a password', () => {
  const args = [
    MUSTERD,
    'ctl',
    `--endpoints=${near}`,
    `--user=${ROOT}`,
    'user',
    'passwd',
    'certified',
    '--interactive=false',
  ];
  const { status, stderr } = spawnSync(process.execPath, args, { input: 'new\n', timeout: 60_000 });
  assert.match(`${status} ${stderr}`, /^[1-9].*created without a password/s);
});

stressTest('the other commands refuse a password without TLS too, and take the variable', async (t) => {
  const logins = ['ctl service list', 'sync status'].map((line) => `${line} --user=${ROOT}`);
  for (const line of [
    ...logins,
    'ctl user add ann:secret',
    `ctl make-mirror --endpoints=${near} --user=${ROOT} --dest-user=${ROOT} ${far}`,
    `run orders --user=${ROOT} -- true`,
    `sync cluster --name=eu --from=${far} --from-user=${ROOT}`,
    `gateway --endpoints=${far} --token-user=${ROOT}`,
    `gateway --endpoints=${far} --user=${ROOT}`,
  ])
    assert.match(await run(t, line), RegExp(`^exit code [1-9].*${FLAG}`, 's'), line);
  for (const line of logins) {
    assert.match(await run(t, `${line} ${FLAG}`), /^exit code 0/);
    assert.match(await run(t, line, { MUSTER_ALLOW_CLEARTEXT_PASSWORD: 'true' }), /^exit code 0/);
  }
});

stressTest("a gateway passes a client's password on without TLS only with the flag", async (t) => {
  const logIn = async (flags: string) => {
    const { url } = await startGateway(t, flags);
    return post(url, '/v3/auth/authenticate', { name: 'root', password: PASSWORD });
  };
  await assert.rejects(logIn(`--endpoints=${far}`), RegExp(FLAG));
  await logIn(`--endpoints=${far} ${FLAG}`);
});

test("a gateway ends when its certificate becomes an administrator's, and does not start again", async (t) => {
  const authority = new CertificateAuthority();
  const { cert, key } = authority.issue({ name: 'ann' });
  const files = [`--cert-file=${cert}`, `--key-file=${key}`, `--trusted-ca-file=${authority.cert}`];
  const secure = await startMuster(1, {
    flags: [...files, '--client-cert-auth', '--bcrypt-cost=4'],
    clientScheme: 'https',
  });
  t.after(() => secure.close());
  const tls = { ca: readFileSync(authority.cert), cert: readFileSync(cert), key: readFileSync(key) };
  const root = connectEtcd({
    endpoints: secure.endpoints,
    tls,
    credentials: { name: 'root', password: PASSWORD },
  });
  t.after(() => root.close());
  for (const name of ['root', 'ann']) await root.api.userAdd({ name, password: PASSWORD });
  await root.api.userGrantRole({ user: 'root', role: 'root' });
  await root.api.authEnable();
  const flags = `--endpoints=${secure.endpoints} --cacert=${authority.cert} --cert=${cert} --key=${key}`;
  const { url, child } = await startGateway(t, flags);
  await assert.rejects(listUsers(url), /permission denied/);
  await root.api.userGrantRole({ user: 'ann', role: 'root' });
  await until(() => assert.rejects(listUsers(url)));
  assert.equal(await child.exited, 'exit code 2');
  const again = await run(t, `gateway --listen-urls=${url} ${flags}`);
  assert.match(again, /^exit code 2.*--allow-anonymous-admin/s);
  assert.doesNotMatch(again, /ready to serve/);

  await root.api.userRevokeRole({ name: 'ann', role: 'root' });
  await root.api.roleAdd({ name: 'notes' });
  const permission = { type: 'readwrite', key: Buffer.from('a'), rangeEnd: Buffer.from('b') } as const;
  await root.api.roleGrantPermission({ name: 'notes', permission });
  await root.api.userGrantRole({ user: 'ann', role: 'notes' });
  assert.match(await run(t, `gateway --listen-urls=${url} ${flags}`), /^exit code 2.*can write/s);
});

stressTest('a gateway that starts before its cluster lends root to no call', async (t) => {
  await cluster.members[0]?.stop('SIGKILL');
  const { url, child } = await startGateway(t, `--endpoints=${near} --user=${ROOT}`);
  const started = cluster.members[0]?.start();
  let served = 0;
  await until(async () => {
    await listUsers(url).then(
      () => served++,
      () => {},
    );
    return served > 0 || child.output.includes('--allow-anonymous-admin');
  });
  await started;
  assert.equal(served, 0);
});

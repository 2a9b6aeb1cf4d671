/** Expiry and revocation at a member and at gateways. `test/system/docs/operating.test.ts` restores and replaces members. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { connect as connectHttp2 } from 'node:http2';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { connect as connectTls } from 'node:tls';
import { WATCH_PROTOCOL } from '@muster/contract';
import { connectEtcd } from '@muster/etcd-client';
import { connect } from '@muster/sdk';
import { WebSocket } from 'ws';
import { overHttp } from '../../suites/conformance/scoped-tokens/protocols.ts';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { CertificateAuthority } from '../../support/certificates.ts';
import { runDoctor, runMusterd } from '../../support/doctor.ts';
import { makeGateway } from '../../support/gateway.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';
import { IS_STRESS, stressTest } from '../../support/stress.ts';
import { until } from '../../support/until.ts';

const cwd = temporaryDirectory('certificates');
const toPath = (path: string) => join(cwd, 'muster-cluster', path);
const TLS_FLAGS = [
  `--cert-file=${toPath('127.0.0.1/member.pem')}`,
  `--key-file=${toPath('127.0.0.1/member-key.pem')}`,
  `--trusted-ca-file=${toPath('admin/ca.pem')}`,
  '--client-cert-auth',
];
const readTls = (folder: string) => ({
  ca: readFileSync(toPath('admin/ca.pem')),
  cert: readFileSync(toPath(`${folder}/client.pem`)),
  key: readFileSync(toPath(`${folder}/client-key.pem`)),
});
const listVariables = (folder: string, endpoints = urls.slice(0, 1)) => ({
  MUSTER_ENDPOINTS: endpoints.join(),
  MUSTER_CACERT: toPath('admin/ca.pem'),
  MUSTER_CERT: toPath(`${folder}/client.pem`),
  MUSTER_KEY: toPath(`${folder}/client-key.pem`),
});
const get = (url: string, path: string, tls: ReturnType<typeof readTls>) =>
  overHttp(url, `GET ${path}`, {}, { ...tls });

async function musterd(line: string): Promise<string> {
  const { status, stdout, stderr } = await runMusterd(line.split(' '), listVariables('admin'), cwd);
  assert.equal(status, 0, stderr);
  return stdout;
}

async function findProblems(check: string, ...flags: string[]): Promise<string> {
  const { findings } = await runDoctor(listVariables('admin', urls.slice(0, 2)), ...flags);
  return findings.flatMap((finding) => (finding.check === check ? finding.problem : [])).join('\n');
}

let cluster: MusterCluster;
let admin: ReturnType<typeof connectEtcd>;
const gateways: ReturnType<typeof makeGateway>[] = [];
/** The member, a gateway at which certificates log in, and a gateway at which they only admit a client. */
let urls = ['', '', ''] as [string, string, string];

before(async () => {
  await musterd('init cluster --hosts 127.0.0.1');
  const own = ['--admin-user=admin', '--client-cert-optional', '--bcrypt-cost=4'];
  cluster = await startMuster(1, { flags: [...TLS_FLAGS, ...own], clientScheme: 'https' });
  const { endpoints } = cluster;
  const ports = await freePorts(4);
  urls = [endpoints.join(), `https://127.0.0.1:${ports[2]}`, `https://127.0.0.1:${ports[3]}`];
  writeFileSync(toPath('admin/env'), `export MUSTER_ENDPOINTS=${endpoints}\n`);
  admin = connectEtcd({ endpoints, tls: readTls('admin') });
  await until(() => admin.api.userChangePassword({ name: 'root', password: 'pw' }));
  await admin.api.userAdd({ name: 'guest', password: 'pw' });
  writeFileSync(join(cwd, 'access.yaml'), 'services: { orders: { keys: [a] }, gone: {} }');
  await Promise.all([musterd('ctl access apply access.yaml'), musterd('cert issue orders --days 1')]);
  for (const [i, user] of ['--token-user=root:pw', '--user=guest:pw'].entries()) {
    const listen = `--listen-urls=http://127.0.0.1:${ports[i]},${urls[i + 1]}`;
    gateways.push(
      makeGateway(ports[i] as number, endpoints, [
        ...TLS_FLAGS,
        listen,
        user,
        `--cacert=${toPath('admin/ca.pem')}`,
      ]),
    );
  }
  await Promise.all(gateways.map((gateway) => gateway.start()));
});

after(() =>
  Promise.all([admin?.close(), cluster?.close(), ...gateways.map((gateway) => gateway.stop('SIGKILL'))]),
);

test("doctor has checked the clients' certificates also if no client has shown one", async () => {
  const { MUSTER_CACERT } = listVariables('admin');
  const flags = [...TLS_FLAGS, '--client-cert-optional'];
  const fresh = await startMuster(1, { flags, clientScheme: 'https' });
  const report = runDoctor({ MUSTER_CACERT, MUSTER_ENDPOINTS: fresh.endpoints.join() });
  assert.ok((await report.finally(fresh.close)).passed.includes('certificates'));
});

test('metrics and doctor name a certificate that expires, until a renewed one is shown', async () => {
  const old = readTls('clients/orders');
  await get(urls[1], '/version', old);
  await until(async () =>
    assert.match(await findProblems('certificates'), /^The certificate of the client orders expires at \S+$/),
  );
  const readDays = async (url: string, labels: string) => {
    const series = new RegExp(
      `^muster_certificate_expiry_timestamp_seconds.port="client",${labels}. (.*)`,
      'm',
    );
    const seconds = Number(series.exec(await get(url, '/metrics', readTls('admin')))?.[1]);
    return Math.round((seconds - Date.now() / 1000) / 86_400);
  };
  await musterd('cert renew orders');
  const orders = 'kind="(?:recent_)?client",subject="orders"';
  for (const url of urls.slice(0, 2)) {
    assert.doesNotMatch(await get(url, '/metrics', old), /subject="(orders|admin)"/);
    assert.equal(await readDays(url, 'kind="own",subject="CN=127.0.0.1"'), 365);
    assert.equal(await readDays(url, 'kind="authority",subject=".*"'), 3650);
    await until(async () => assert.equal(await readDays(url, orders), 1));
    await get(url, '/version', readTls('clients/orders'));
    await until(async () => assert.equal(await readDays(url, orders), 365));
  }
});

test('the SDK warns of its own certificate', async () => {
  const inDays = (days: number) => new Date(Date.now() + days * 86_400_000);
  const [authority, warnings] = [new CertificateAuthority(), [] as string[]];
  for (const days of [100, 20]) {
    const { cert, key } = authority.issue({
      name: `in-${days}`,
      validFrom: inDays(-300),
      validTo: inDays(days),
    });
    const logger = { info() {}, warn: (text: string) => void warnings.push(text) };
    await connect({
      endpoints: urls[0],
      tls: { cert: readFileSync(cert), key: readFileSync(key) },
      logger,
    }).close();
  }
  assert.match(warnings.join('\n'), /^Muster: the certificate CN=in-20 expires at .*$/);
});

stressTest('doctor compares the users with the access file', async () => {
  writeFileSync(join(cwd, 'access.yaml'), 'services: { orders: { keys: [a] }, added: {} }');
  assert.match(
    await findProblems('users', `--access-file=${join(cwd, 'access.yaml')}`),
    /^.* added must be created.*\n.* gone must be removed.*\nThe user guest is not in .*$/,
  );
  await admin.api.userGrantRole({ user: 'orders', role: 'root' });
  assert.match(
    await findProblems('users', `--access-file=${join(cwd, 'access.yaml')}`),
    /orders may do everything/,
  );
  await admin.api.userRevokeRole({ name: 'orders', role: 'root' });
});

test('a revocation ends all connections of a key for good, and the service goes on with its new key', async () => {
  const leaked = readTls('clients/orders');
  Object.assign(process.env, listVariables('clients/orders'));
  await using service = connect();
  await service.kv.put('a', 'before');
  const open = new Set<unknown>();
  const follow = async (connection: NodeJS.EventEmitter, event: string) => {
    open.add(connection.on('error', () => {}).on('close', () => open.delete(connection)));
    await once(connection, event);
  };
  const sessions = new Map<string, Buffer>();
  const dial = (url: string) => {
    const socket = connectTls({
      ...leaked,
      host: '127.0.0.1',
      port: Number(new URL(url).port),
      session: sessions.get(url),
    });
    socket.write('GET /version HTTP/1.1\r\nHost: localhost\r\n\r\n');
    return socket.on('session', (session) => sessions.set(url, session)).resume();
  };
  for (const url of urls) {
    await follow(dial(url), 'data');
    await follow(new WebSocket(`${url}/v1/watch`, WATCH_PROTOCOL, leaked), 'open');
  }
  const grpc = {
    ':method': 'POST',
    ':path': '/etcdserverpb.Watch/Watch',
    'content-type': 'application/grpc',
  };
  await follow(
    connectHttp2(urls[0], leaked)
      .on('error', () => {})
      .request(grpc)
      .resume(),
    'ready',
  );
  // The leaked certificate is no longer the one in the folder.
  if (IS_STRESS) await musterd('cert renew orders');
  assert.equal(open.size, 7);
  await musterd('cert revoke orders');
  await until(() => open.size === 0);
  const checkRefused = async () => {
    for (const url of urls) {
      const socket = dial(url).on('error', () => {});
      await until(() => socket.closed || socket.bytesRead > 0);
      assert.equal(socket.bytesRead, 0);
      assert.match(await get(url, '/version', readTls('clients/orders')), /etcdserver/);
    }
  };
  await checkRefused();
  await service.kv.put('a', 'after');
  if (!IS_STRESS) return;
  // The store loses the revocation, as it does in a restore.
  await admin.api.roleDelete({ role: 'muster-revoked' });
  await Promise.all([...cluster.members, ...gateways].map((server) => server.stop('SIGKILL')));
  await cluster.members[0]?.start();
  await until(async () => (await admin.api.roleGet({ role: 'muster-revoked' })).permissions.length === 1);
  await Promise.all(gateways.map((gateway) => gateway.start()));
  await checkRefused();
});

test('somebody who has left gets no new key, and nothing renews theirs', async () => {
  await musterd('cert issue ann');
  const former = readTls('clients/ann');
  assert.match(await musterd('cert revoke ann'), /^Deleted: .*musterd cert issue ann\n.*Revoked/s);
  assert.ok(!existsSync(toPath('clients/ann')));
  await until(() => assert.rejects(get(urls[0], '/version', former)));

  const renewal = await runMusterd(['cert', 'renew', 'ann'], listVariables('admin'), cwd);
  assert.match(renewal.stderr, /nothing was renewed: ann is none of/);
});

stressTest('the SDK shows a renewed certificate although its connection stays', async () => {
  await musterd('cert renew orders --days 1');
  await using service = connect();
  await service.watch('a').ready;
  assert.match(await findProblems('certificates'), /client orders expires/);
  await musterd('cert renew orders');
  await until(async () => assert.equal(await findProblems('certificates'), ''));
});

stressTest("the administrator's own key can be revoked, and a gateway that has it says so", async () => {
  const leaked = readTls('admin');
  const flags = Object.entries({ cacert: leaked.ca, 'token-cert': leaked.cert, 'token-key': leaked.key }).map(
    ([flag, pem]) => {
      writeFileSync(join(cwd, flag), pem);
      return `--${flag}=${join(cwd, flag)}`;
    },
  );
  const gateway = makeGateway(Number(await freePorts(1)), cluster.endpoints, flags);
  gateways.push(gateway);
  await gateway.start();
  assert.match(await musterd('cert revoke admin'), /keys of admin.*\n {2}[\da-f]{64}\n.*cert rotate/s);
  await until(() => assert.match(gateway.log(), /does not answer to --token-cert/));
  await until(() => assert.rejects(get(urls[0], '/version', leaked)));
  await musterd('ctl user list');
});

stressTest('revoking a host also replaces the secret of scoped tokens', async () => {
  const readSecret = (folder: string) => readFileSync(toPath(`${folder}/token-secret`), 'utf8');
  const leaked = readSecret('127.0.0.1');
  await musterd('cert revoke 127.0.0.1');
  assert.notEqual(readSecret('127.0.0.1'), leaked);
  assert.equal(readSecret('127.0.0.1'), readSecret('admin'));
});

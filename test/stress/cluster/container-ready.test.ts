/** `musterd container ready`, the image's health check, beside a member with the same variables. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { type TestContext, test } from 'node:test';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { CertificateAuthority } from '../../support/certificates.ts';
import { Child } from '../../support/child.ts';
import { startMuster } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';
import { MUSTERD } from '../../support/programs.ts';

/** Starts a container, and returns a function that runs its health check. */
async function start(t: TestContext, scheme: string, variables: NodeJS.ProcessEnv) {
  const [port, peerPort] = await freePorts(2);
  const env = {
    ETCD_DATA_DIR: temporaryDirectory('ready'),
    ETCD_LISTEN_CLIENT_URLS: `${scheme}://0.0.0.0:${port}`,
    ETCD_ADVERTISE_CLIENT_URLS: `${scheme}://127.0.0.1:${port}`,
    ETCD_LISTEN_PEER_URLS: `http://127.0.0.1:${peerPort}`,
    ...variables,
  };
  const child = new Child(process.execPath, [MUSTERD, 'container'], { env });
  t.after(() => child.stop('SIGKILL'));
  await child.ready(async () => assert.match(child.output, /ready to serve/), 60_000);
  return (more: NodeJS.ProcessEnv = {}) => {
    const options = { env: { ...env, ...more }, encoding: 'utf8' } as const;
    const { status, stderr } = spawnSync(process.execPath, [MUSTERD, 'container', 'ready'], options);
    return { status, stderr };
  };
}

test('a certificate for servers only fails the check with a remedy, which works', async (t) => {
  const authority = new CertificateAuthority();
  const server = authority.issue({ name: 'server', usage: 'serverAuth' });
  const client = authority.issue({ name: 'client', usage: 'clientAuth' });
  const check = await start(t, 'https', {
    ETCD_CERT_FILE: server.cert,
    ETCD_KEY_FILE: server.key,
    ETCD_TRUSTED_CA_FILE: authority.cert,
  });
  const { status, stderr } = check();
  assert.equal(status, 1);
  assert.match(stderr, /^not ready: .*MUSTER_CERT and MUSTER_KEY.*--listen-metrics-urls/);
  assert.deepEqual(check({ MUSTER_CERT: client.cert, MUSTER_KEY: client.key }), { status: 0, stderr: '' });
});

test('the check passes if --host-whitelist lacks the loopback address', async (t) => {
  const check = await start(t, 'http', { ETCD_HOST_WHITELIST: 'registry.example' });
  assert.deepEqual(check(), { status: 0, stderr: '' });
});

const OWN_PIDS = ['--user', '--map-root-user', '--pid', '--fork', '--mount-proc'];

test("the check finds a gateway and its flags in the container's first process", {
  skip: spawnSync('unshare', [...OWN_PIDS, 'true']).status !== 0 && 'it takes user namespaces',
}, async (t) => {
  const cluster = await startMuster(1);
  t.after(() => cluster.close());
  const [port] = await freePorts(1);
  const command = [process.execPath, MUSTERD, 'container'];
  const flags = [
    `--endpoints=${cluster.endpoints}`,
    `--listen-urls=http://0.0.0.0:${port}`,
    '--host-whitelist=registry.example',
    '--dial-timeout=1s',
  ];
  const child = new Child('unshare', [...OWN_PIDS, ...command, 'gateway', ...flags]);
  t.after(() => child.stop('SIGKILL'));
  await child.ready(async () => assert.match(child.output, /ready to serve/), 60_000);
  const { pid } = child.process;
  const inside = [
    `--target=${pid}`,
    '--user',
    '--mount',
    `--pid=/proc/${pid}/ns/pid_for_children`,
    '--preserve-credentials',
  ];
  const check = () => spawnSync('nsenter', [...inside, ...command, 'ready'], { encoding: 'utf8' });
  assert.partialDeepStrictEqual(check(), { status: 0, stderr: '' });
  await cluster.close();
  const { status, stderr } = check();
  assert.equal(status, 1);
  assert.match(stderr, new RegExp(`^not ready: http://127.0.0.1:${port}/readyz `));
});

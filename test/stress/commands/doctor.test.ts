/** Each fault is planted in a cluster that is otherwise sound, and `musterd doctor` must find it and nothing else. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { describe, it, type TestContext } from 'node:test';
import { utf8 } from '@muster/base';
import { connectEtcd } from '@muster/etcd-client';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { CertificateAuthority, type KeyPair } from '../../support/certificates.ts';
import { Child } from '../../support/child.ts';
import { skipWithout } from '../../support/debian.ts';
import {
  advanceClock,
  assertFindings,
  assertSkipped,
  PATIENT,
  runDoctor,
  runMusterd,
} from '../../support/doctor.ts';
import { makeGateway } from '../../support/gateway.ts';
import { makeMember, startMuster } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';
import { MUSTERD } from '../../support/programs.ts';
import { until } from '../../support/until.ts';

const inDays = (days: number) => new Date(Date.now() + days * 86_400_000);
const EXPIRED = { validFrom: inDays(-90), validTo: inDays(-1) };
const NAMELESS = { addresses: [], hosts: [] };
const [clients, peers] = [new CertificateAuthority('clients'), new CertificateAuthority('peers')];
const root = clients.issue({ name: 'root', ...NAMELESS });
const asUser = ({ cert, key }: KeyPair) => ({ MUSTER_CERT: cert, MUSTER_KEY: key });
const toFlags = (prefix: string, { cert, key }: KeyPair) => [
  `--${prefix}cert-file=${cert}`,
  `--${prefix}key-file=${key}`,
];

type Faults = {
  readonly size?: number;
  /** These replace the flags of a sound member. */
  readonly flags?: (clientUrl: string) => readonly string[];
  readonly peerScheme?: 'http' | 'https';
  readonly under?: readonly string[];
  readonly withoutUsers?: true;
  readonly withoutBackups?: true;
};

async function startCluster(t: TestContext, faults: Faults = {}) {
  const { size = 1, peerScheme = 'https', withoutBackups } = faults;
  const [ports, directory] = [await freePorts(3 * size), temporaryDirectory('doctor')];
  const all = Array.from({ length: size }, (_, i) => ({
    name: `m${i + 1}`,
    clientUrl: `https://127.0.0.1:${ports[3 * i]}`,
    peerUrl: `${peerScheme}://127.0.0.1:${ports[3 * i + 1]}`,
    metricsUrl: `http://127.0.0.1:${ports[3 * i + 2]}`,
  }));
  const members = all.map((one) =>
    makeMember({
      ...one,
      dataDir: join(directory, one.name),
      initialCluster: all.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(','),
      env: {},
      under: faults.under ?? [],
      flags: [
        ...toFlags('', clients.issue({ name: one.name })),
        ...[
          '--client-cert-auth',
          `--trusted-ca-file=${clients.cert}`,
          `--listen-metrics-urls=${one.metricsUrl}`,
        ],
        ...(peerScheme === 'https'
          ? [...toFlags('peer-', peers.issue({ name: one.name })), `--peer-trusted-ca-file=${peers.cert}`]
          : []),
        '--auto-compaction-retention=1h',
        ...(withoutBackups ? [] : [`--backup-dir=${join(directory, `${one.name}-backups`)}`]),
        ...(faults.flags?.(one.clientUrl) ?? []),
      ],
    }),
  );
  t.after(() => Promise.all(members.map((member) => member.stop('SIGKILL'))));
  await Promise.all(members.map((member) => member.start()));
  const readMetrics = async (i: number) => (await fetch(`${all[i]?.metricsUrl}/metrics`)).text();
  const endpoints = all.map(({ clientUrl }) => clientUrl);
  const tls = { cert: readFileSync(root.cert), key: readFileSync(root.key), insecureSkipVerify: true };
  const client = connectEtcd({ endpoints, tls });
  t.after(() => client.close());
  const { api } = client;
  if (!faults.withoutUsers) {
    for (const name of ['root', 'shop']) await api.userAdd({ name, password: 'secret' });
    await api.roleAdd({ name: 'root' });
    await api.userGrantRole({ user: 'root', role: 'root' });
    await api.authEnable();
  }
  if (!withoutBackups)
    for (const i of all.keys())
      await until(async () => /^muster_last_backup_timestamp_seconds [1-9]/m.test(await readMetrics(i)));
  const env = { MUSTER_ENDPOINTS: endpoints.join(','), MUSTER_CACERT: clients.cert, ...asUser(root) };
  const register = (path: string, document: object) =>
    api.put({ key: utf8(`/muster/${path}`), value: utf8(JSON.stringify(document)) });
  return { members, api, env, readMetrics, register };
}

async function listen(t: TestContext, host = '127.0.0.1') {
  const server = createServer((socket) => socket.on('error', () => {}).resume()).listen(0, host);
  t.after(() => server.close());
  await once(server, 'listening');
  return { server, port: (server.address() as AddressInfo).port };
}

/** The name of a case, its faults, and the finding. */
const PLANTED: readonly (readonly [string, Faults, RegExp])[] = [
  [
    'an expired certificate, which fails the handshake',
    { flags: () => toFlags('', clients.issue({ name: 'm', ...EXPIRED })) },
    /^certificates: The certificate of https:\S+ expired at .* --cert-file/,
  ],
  [
    'a certificate for another host, which fails it too',
    { flags: () => toFlags('', clients.issue({ name: '127.0.0.1', addresses: ['10.0.0.9'], hosts: [] })) },
    /^certificates: .* is not for 127\.0\.0\.1, but for IP Address:10\.0\.0\.9\. .* --cert-file/,
  ],
  [
    "a peer's certificate that expires soon",
    { flags: () => toFlags('peer-', peers.issue({ name: 'm', validTo: inDays(3) })) },
    /^certificates: The certificate of https:\S+ expires at .* --peer-cert-file/,
  ],
  [
    "a peer's certificate for another host",
    { flags: () => toFlags('peer-', peers.issue({ name: 'm', addresses: [], hosts: ['other'] })) },
    /^certificates: .* but for DNS:other\. .* --peer-cert-file/,
  ],
  [
    'a peer port without TLS',
    { peerScheme: 'http' },
    /^peer-ports: http:\S+ admits peers without a certificate/,
  ],
  [
    'a peer port that asks for no certificate',
    { flags: () => ['--peer-trusted-ca-file='] },
    /^peer-ports: https:\S+ admits peers without a certificate.* --peer-client-cert-auth/,
  ],
  [
    "a peer port that admits a client's certificate",
    { flags: () => [`--peer-trusted-ca-file=${clients.cert}`] },
    /^peer-ports: https:\S+ admits the client's certificate/,
  ],
  ['users that are off', { withoutUsers: true }, /^users: Users are off.* auth enable/],
  [
    'that nothing compacts',
    { flags: () => ['--auto-compaction-retention=0'] },
    /^compaction: Nothing compacts the store, .* --auto-compaction-retention/,
  ],
];

describe('musterd doctor', { concurrency: 3 }, () => {
  it('passes a sound cluster without writing, and finds members that hang, are down, or lack a leader', async (t) => {
    const { members, api, env, readMetrics } = await startCluster(t, { size: 3 });
    const readIndex = async () => (await api.range({ key: utf8('a') })).header.revision;
    const before = await readIndex();
    const sound = await runDoctor(env);
    assertFindings(sound);
    assert.deepEqual([sound.skipped, sound.passed.length], [[], 10]);
    assert.equal(await readIndex(), before);

    const pages = await Promise.all([0, 1, 2].map(readMetrics));
    const leader = pages.findIndex((page) => page.includes('\netcd_server_is_leader 1'));
    const [first, second] = members.filter((_, i) => i !== leader);
    first?.process?.kill('SIGSTOP');
    // The others are found from one endpoint.
    const hung = await runDoctor(
      { ...env, MUSTER_ENDPOINTS: members[leader]?.clientUrl },
      '--command-timeout=6s',
    );
    assertFindings(
      hung,
      new RegExp(`^members: ${first?.name} at \\S+ is unreachable: no answer.* member remove \\w+$`),
    );
    for (const check of ['alarms', 'certificates', 'peer-ports', 'disks']) assertSkipped(hung, check, /./);

    await Promise.all([first?.stop('SIGKILL'), second?.stop('SIGKILL')]);
    await until(async () => (await readMetrics(leader)).includes('\netcd_server_has_leader 0'));
    const down = /^members: m\d at \S+ is unreachable: connect ECONNREFUSED/;
    const leaderless = await runDoctor(env, '--command-timeout=5s');
    assertFindings(leaderless, down, down, /^members: There is no leader at m\d\./);
    // A member names its clients without a quorum, so a slow one hides no certificate that expires.
    assert.doesNotMatch(JSON.stringify(leaderless.skipped), /names its clients/);

    await members[leader]?.stop('SIGKILL');
    const none = await runDoctor(env);
    assert.deepEqual([none.status, none.passed], [2, []]);
  });

  for (const [name, faults, finding] of PLANTED)
    it(`finds ${name}`, async (t) =>
      assertFindings(await runDoctor((await startCluster(t, faults)).env), finding));

  it('finds what is wrong with its own certificate and authority', async (t) => {
    const { env } = await startCluster(t);
    const cases = [
      [
        asUser(clients.issue({ name: 'root', ...EXPIRED })),
        /^certificates: The certificate of \S+pem expired/,
      ],
      [
        asUser(peers.issue({ name: 'root', usage: 'serverAuth' })),
        /^certificates: https:\S+ refuses the certificate/,
      ],
      [asUser({ cert: '', key: '' }), /^certificates: \S+ admits no client without a certificate/],
      [{ MUSTER_CACERT: peers.cert }, /^certificates: .* from "CN=clients" is not trusted here/],
    ] as const;
    await Promise.all(
      cases.map(async ([own, finding]) => {
        const report = await runDoctor({ ...env, ...own });
        assertFindings(report, finding);
        assert.deepEqual(report.passed, []);
      }),
    );
  });

  it('finds an authority that expires soon, once for all that it has signed', async (t) => {
    const signer = new CertificateAuthority('signer', { by: clients, validTo: inDays(3) });
    const [own, member] = ['root', 'm'].map((name) => {
      const pair = signer.issue({ name });
      writeFileSync(pair.cert, readFileSync(signer.cert), { flag: 'a' });
      return pair;
    }) as [KeyPair, KeyPair];
    const { env } = await startCluster(t, { flags: () => toFlags('', member) });
    assertFindings(
      await runDoctor({ ...env, ...asUser(own) }),
      /^certificates: The authority "CN=signer" expires/,
    );
    assertFindings(await runDoctor(env, '--min-validity=48h'));
  });

  it('finds a missing backup, which its remedy mends, an old one, and an alarm', async (t) => {
    const { api, env } = await startCluster(t, { withoutBackups: true });
    assertFindings(
      await runDoctor(env),
      /^backups: No backup is known\. .* --backup-dir.* snapshot save FILE$/,
    );
    await runMusterd(['ctl', 'snapshot', 'save', join(temporaryDirectory('doctor'), 'backup.db')], env);
    const later = await runDoctor({ ...env, ...advanceClock(1.5) });
    assertFindings(later, /^backups: The newest backup is from 2\d{3}-/);
    await api.alarm({ action: 'activate', memberId: (await api.status()).header.memberId, alarm: 'nospace' });
    assertFindings(await runDoctor(env), /^alarms: m1 has the alarm NOSPACE\. .* alarm disarm$/);
  });

  it('finds a disk whose writes take 30 ms', { skip: skipWithout('strace') }, async (t) => {
    const calls = 'pwrite64,pwritev';
    const delay = ['-e', `trace=${calls}`, '-e', `inject=${calls}:delay_exit=30000`];
    const { api, env } = await startCluster(t, {
      under: ['strace', '-D', '-f', '--seccomp-bpf', '-o', '/dev/null', ...delay],
    });
    for (let i = 0; i < 25; i++) await api.put({ key: utf8('a'), value: utf8('b') });
    const report = await runDoctor(env, '--max-sync-duration=16ms');
    assertFindings(report, /^disks: \d+ of \d+ syncs of the log of m1 took over 16 ms.* --wal-dir/);
  });

  it('finds instances that do not connect, and says what a login does not permit', async (t) => {
    const { env, register } = await startCluster(t);
    const [{ port }, [closed]] = await Promise.all([listen(t), freePorts(1)]);
    await register('default/services/orders/up', { address: '127.0.0.1', port });
    await register('default/services/orders/starting', {
      address: '127.0.0.1',
      port: closed,
      status: 'starting',
    });
    await register('staging/services/orders/gone', { url: `http://127.0.0.1:${closed}/api` });
    const finding =
      /^instances: The instance gone of staging\/orders .* 127\.0\.0\.1:\d+ \(ECONNREFUSED\)\. Register/;
    assertFindings(await runDoctor(env), finding);

    const shop = await runDoctor({ ...env, MUSTER_USER: 'shop:secret' });
    assertFindings(shop);
    assertSkipped(shop, 'instances', /permission denied/);
    const refused = await runDoctor(env, '--user=shop:wrong');
    assert.deepEqual([refused.status, refused.findings], [2, []]);
    assert.match(refused.stderr, /could not be examined: .*authentication failed/);
  });

  it('reports imported instances by their origin, and an origin without an importer', async (t) => {
    const { env, register } = await startCluster(t);
    const [closed] = await freePorts(1);
    for (const service of ['orders', 'stock'])
      await register(`default/services/${service}/a@eu`, { url: `http://127.0.0.1:${closed}`, origin: 'eu' });
    for (const key of ['eu', 'eu.running', 'us'])
      await register(`~sync/default/${key}`, { source: 'cluster', state: 'synced', since: new Date() });
    assertFindings(
      await runDoctor(env),
      /^instances: The instance a@eu of orders .* 1 more from eu\. Mend it in its origin/,
      /^instances: The instances from us .* no importer is running, .* sync remove us/,
    );
  });

  it('finds loopback and wildcard addresses in a cluster that serves a network', async (t) => {
    // Nothing is sent to that address, because a login for TLS is not used without it.
    const flags = (url: string) => [`--advertise-client-urls=${url},http://192.0.2.1:2379`];
    const { env, register } = await startCluster(t, { flags });
    await register('default/services/orders/a', { url: 'http://localhost:8080' });
    await register('default/services/orders/b', { address: '::1', port: 8080 });
    await register('default/services/payments/c', { address: '0.0.0.0', port: 8080 });
    assertFindings(
      await runDoctor(env),
      /^instances: The instance a of orders .* cannot reach: localhost:8080\. So have 1 more/,
      /^instances: The instance c of payments .* cannot reach: 0\.0\.0\.0:8080\. .* --address/,
    );
  });

  it('tries a sample of very many addresses, and says so', async (t) => {
    const { api, env } = await startCluster(t);
    const { server, port } = await listen(t, '0.0.0.0');
    let connections = 0;
    server.on('connection', () => connections++);
    for (let third = 0; third < 30; third++) {
      const success = Array.from({ length: 100 }, (_, i) => {
        const value = utf8(JSON.stringify({ address: `127.1.${third}.${i + 1}`, port }));
        return {
          type: 'put',
          put: { key: utf8(`/muster/default/services/s${third}/i${i}`), value },
        } as const;
      });
      await api.txn({ compare: [], success, failure: [] });
    }
    const report = await runDoctor(env);
    assertFindings(report);
    assertSkipped(report, 'instances', /sample of 1000 of the 3000 addresses/);
    await until(() => connections === 1000);
  });

  it('prints remedies for people, and says that it cannot see through a gateway', async (t) => {
    const cluster = await startMuster(1);
    const gateway = makeGateway((await freePorts(1))[0] as number, cluster.endpoints);
    t.after(() => Promise.all([gateway.stop('SIGKILL'), cluster.close()]));
    const plain = await runMusterd(['doctor', ...PATIENT], { ETCDCTL_ENDPOINTS: cluster.endpoints[0] });
    assert.match(plain.stdout, /^FOUND +users +Users are off.*\n +remedy: +\S/m);
    assert.match(plain.stdout, /^not checked +certificates +No URL has TLS\.$/m);
    assert.match(plain.stdout, /^Findings: 3\. Checks passed: 6 of 10\.\n$/m);
    assert.deepEqual([plain.status, plain.stderr], [1, '']);

    await gateway.start();
    const report = await runDoctor({ MUSTER_ENDPOINTS: gateway.url });
    assert.deepEqual([report.status, report.findings, report.passed], [2, [], []]);
    assert.match(report.stderr, /is a gateway: name the members/);
  });

  it("asks of a project's registry only what development needs", async (t) => {
    const cwd = temporaryDirectory('doctor');
    const env = { XDG_CACHE_HOME: cwd, MUSTER_ENDPOINTS: '' };
    writeFileSync(join(cwd, 'package.json'), '{}');
    const registry = new Child(process.execPath, [MUSTERD, '--local-proxy=0', '--ephemeral'], { cwd, env });
    t.after(() => registry.stop());
    await until(() => registry.output.includes('To stop:'));
    const { status, stdout } = await runMusterd(['doctor', ...PATIENT], env, cwd);
    assert.match(stdout, /^ok +members$.*^not checked +users +A registry for development.*^Findings: 0\./ms);
    assert.equal(status, 0);
  });

  it('keeps the status 1 for findings', async () => {
    for (const args of [['--bogus'], ['host:2379'], ['--cacert=/none'], ['-w', 'table']])
      assert.equal((await runMusterd(['doctor', ...args], {})).status, 2, args[0]);
  });
});

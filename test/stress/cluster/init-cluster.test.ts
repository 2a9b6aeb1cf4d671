/** The folder of `musterd init cluster`, without root. `test/system/docs/operating.test.ts` installs it on hosts. */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { globSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { connectEtcd } from '@muster/etcd-client';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { skipWithout } from '../../support/debian.ts';
import { readEnvFile } from '../../support/env-file.ts';
import { startOf } from '../../support/member-config.ts';
import { startMuster } from '../../support/muster.ts';
import { MUSTERD } from '../../support/programs.ts';
import { until } from '../../support/until.ts';

const cwd = temporaryDirectory("it's a folder");
const folder = join(cwd, 'muster-cluster');
const HOSTS = ['10.0.0.11', 'b.example.com', 'fd00::3'];
const read = (path: string) => readFileSync(join(folder, path), 'utf8');

function musterd(line: string, env: NodeJS.ProcessEnv = {}): string {
  const options = { cwd, encoding: 'utf8', env } as const;
  const { status, stdout, stderr } = spawnSync(process.execPath, [MUSTERD, ...line.split(' ')], options);
  return `${status} ${stdout}${stderr}`;
}

test('hosts may be addresses and names, and each gets settings that a member takes', () => {
  assert.match(musterd('init cluster --hosts 10.0.0.11,B.example.com,[fd00:0::3]'), /^0 Written/);
  assert.deepEqual(readdirSync(folder).sort(), [...HOSTS, 'admin'].sort());
  for (const host of HOSTS) {
    const env = readEnvFile(join(folder, host, 'etcd.env'));
    const secretFile = String(env.MUSTER_TOKEN_SECRET_FILE).replace('/etc/muster', join(folder, host));
    const config = startOf([], { ...env, MUSTER_TOKEN_SECRET_FILE: secretFile });
    assert.equal(config.tokenSecret, read('admin/token-secret').trim());
    assert.equal(statSync(secretFile).mode & 0o777, 0o600);
    assert.deepEqual([...config.initialCluster.keys()], HOSTS);
    assert.deepEqual(config.initialCluster.get(host), config.advertisePeerUrls);
    assert.deepEqual([config.adminUser, config.autoCompaction.mode], ['admin', 'periodic']);
    assert.equal(config.historyYieldsToQuota, true);
  }
  const keys = globSync('**/*-key.pem', { cwd: folder });
  for (const key of keys) assert.equal(statSync(join(folder, key)).mode & 0o777, 0o600);
  assert.deepEqual(keys.filter((key) => key.includes('ca-')).sort(), [
    'admin/ca-key.pem',
    'admin/peer-ca-key.pem',
  ]);
  const sourced = execFileSync('sh', ['-c', '. muster-cluster/admin/env; cat "$MUSTER_CERT"'], { cwd });
  assert.equal(String(sourced), read('admin/client.pem'));
});

test('OpenSSL accepts each certificate for its purpose, and for no other', {
  skip: skipWithout('openssl'),
}, () => {
  const isValid = (file: string, authority: string, purpose: string, ...more: string[]) => {
    const args = [
      'verify',
      '-x509_strict',
      `-CAfile=admin/${authority}.pem`,
      `-purpose=${purpose}`,
      ...more,
      file,
    ];
    return spawnSync('openssl', args, { cwd: folder }).status === 0;
  };
  for (const host of HOSTS) {
    const name = host.endsWith('.com') ? `-verify_hostname=${host}` : `-verify_ip=${host}`;
    assert.ok(isValid(`${host}/member.pem`, 'ca', 'sslserver', name));
    assert.ok(isValid(`${host}/peer.pem`, 'peer-ca', 'sslserver', name));
    assert.ok(isValid(`${host}/peer.pem`, 'peer-ca', 'sslclient'));
    assert.ok(!isValid(`${host}/member.pem`, 'ca', 'sslclient'));
    assert.ok(!isValid(`${host}/peer.pem`, 'ca', 'sslclient'));
  }
  assert.ok(isValid('admin/client.pem', 'ca', 'sslclient'));
  assert.ok(!isValid('admin/client.pem', 'ca', 'sslserver'));
  assert.ok(!isValid('admin/client.pem', 'peer-ca', 'sslclient'));
});

test('a renewal keeps the name and the key, and ends with the authority at the latest', () => {
  assert.match(
    musterd('cert issue staging/orders --days 1'),
    /^0 .*\nexport MUSTER_ENDPOINTS=.*\[fd00::3\]:2379/,
  );
  const readBoth = () => ['clients/staging+orders/client.pem', 'admin/client.pem'].map(read);
  const [former = '', admin] = readBoth();
  assert.match(musterd('cert renew staging/orders --days 9999'), /^0 Renewed/);
  const [renewed = '', untouched] = readBoth();
  const certificate = new X509Certificate(renewed);
  assert.equal(certificate.subject, 'CN=staging/orders');
  assert.ok(certificate.publicKey.equals(new X509Certificate(former).publicKey));
  assert.equal(certificate.validTo, new X509Certificate(read('admin/ca.pem')).validTo);
  assert.equal(untouched, admin);
});

test('an access file gives each of 40 services a folder with its own key, and people none', () => {
  const names = Array.from({ length: 39 }, (_, i) => `service-${i}`);
  const services = Object.fromEntries([...names, 'staging/orders'].map((name) => [name, {}]));
  writeFileSync(join(cwd, 'access.json'), JSON.stringify({ services, users: { ann: { role: 'admin' } } }));
  const former = read('clients/staging+orders/client.pem');
  assert.match(musterd('cert issue access.json'), /^0 # Written: .* for 40 services/);
  const keys = globSync('clients/*/*key*', { cwd: folder });
  assert.deepEqual([keys.length, new Set(keys.map(read)).size], [40, 40]);
  for (const name of names)
    assert.equal(new X509Certificate(read(`clients/${name}/client.pem`)).subject, `CN=${name}`);
  assert.equal(read('clients/staging+orders/client.pem'), former);
});

test('a mistake is explained, and changes nothing', () => {
  const list = () => globSync('**/{*,.*}', { cwd }).map((path) => [path, statSync(join(cwd, path)).ino]);
  const before = list();
  for (const [line, expected] of Object.entries({
    'init cluster --hosts a,b,c': /^1 nothing was written: muster-cluster would be overwritten/,
    'init cluster --out new': /^2 expected: musterd init cluster --hosts/,
    'init cluster --out new --hosts a,https://b:2379': /^2 .*without a scheme or a port/,
    'init cluster --out new --hosts a,10.0.0.256': /^2 .*IP address or DNS name/,
    'init cluster --out new --hosts a,b,A': /^2 a is named twice/,
    'init cluster --out new --hosts a,admin': /^2 admin is the name of another folder/,
    'init cluster --host a':
      /^2 unknown flag: --host, did you mean --hosts\?\nRun 'musterd init cluster --help'/,
    'cert issue': /^2 an argument is missing\nUsage: musterd cert issue NAME/,
    'cluster add a b': /^2 unexpected argument b\nUsage: musterd cluster add HOST/,
    'cluster rep a': /^2 unknown command "rep" for "musterd cluster"/,
    'cert issue admin': /^1 nothing was written.*musterd cert renew admin/,
    'cert issue ../../up': /^2 .*expected a name such as orders/,
    'cert issue a --dir new': /^1 .*pass --dir/,
    'cert issue none.yaml': /^1 nothing was written: the access file/,
    'cert revoke ordrs': /^2 nothing was revoked.*has issued keys to admin, .*cert rotate/s,
    'cert rotate now': /^2 .*expected trust, issue or retire/,
    'cert rotate retire': /^2 nothing was changed.*rotate trust/,
    'cert renew admin ordrs': /^2 nothing was renewed: ordrs is none of/,
  }))
    assert.match(musterd(line), expected);
  assert.deepEqual(list(), before);
});

test('with --admin-user no client is served before users are on, also after they were turned off', async (t) => {
  const file = (path: string) => join(folder, path);
  const flags = [
    `--cert-file=${file('10.0.0.11/member.pem')}`,
    `--key-file=${file('10.0.0.11/member-key.pem')}`,
    `--trusted-ca-file=${file('admin/ca.pem')}`,
    '--client-cert-auth',
    '--admin-user=admin',
  ];
  const cluster = await startMuster(1, { flags, clientScheme: 'https' });
  t.after(() => cluster.close());
  const as = (user: string) => ({
    MUSTER_ENDPOINTS: cluster.endpoints.join(),
    MUSTER_CACERT: file('admin/ca.pem'),
    MUSTER_CERT: file(`${user}/client.pem`),
    MUSTER_KEY: file(`${user}/client-key.pem`),
  });
  await until(() => musterd('ctl user list', as('admin')) === '0 admin\nroot\n');
  assert.match(musterd('ctl --user=root:x get a', as('admin')), /^[^0]/);
  assert.match(musterd('ctl auth disable', as('admin')), /^0/);
  assert.match(musterd('ctl put a b', as('clients/staging+orders')), /^0 OK/);
  await cluster.members[0]?.stop();
  const client = connectEtcd({
    endpoints: cluster.endpoints,
    tls: {
      ca: read('admin/ca.pem'),
      cert: read('clients/staging+orders/client.pem'),
      key: read('clients/staging+orders/client-key.pem'),
    },
  });
  t.after(() => client.close());
  const started = cluster.members[0]?.start();
  const put = () =>
    client.api.put({ key: Buffer.from('a'), value: Buffer.from('c') }).catch((error) => error);
  await until(async () => (await put()).code === 'PERMISSION_DENIED');
  await started;
  assert.equal(musterd('ctl get a', as('admin')), '0 a\nb\n');
  const admin = connectEtcd({
    endpoints: cluster.endpoints,
    tls: { ca: read('admin/ca.pem'), cert: read('admin/client.pem'), key: read('admin/client-key.pem') },
  });
  t.after(() => admin.close());
  const { token } = await admin.api.createToken({ prefixes: ['a'], ttlSeconds: 600 });
  assert.equal((await client.api.range({ key: Buffer.from('a') }, { token })).kvs.length, 1);
  assert.throws(() => startOf(['--admin-user=admin'], {}), /needs --client-cert-auth/);
});

test('a new authority is only trusted until the members have it, also by a certificate that is issued meanwhile', () => {
  const former = read('admin/ca.pem');
  assert.match(musterd('cert rotate trust'), /^0 Step 1 of 3/);
  const bundle = read('admin/ca.pem');
  assert.ok(bundle.startsWith(former));
  assert.match(new X509Certificate(bundle.slice(former.length)).subject, / ca 2$/);

  assert.match(musterd('cert rotate trust'), /^0 Step 1 of 3/);
  assert.match(musterd('cert issue late'), /^0/);
  for (const path of globSync('**/ca.pem', { cwd: folder })) assert.equal(read(path), bundle);
  assert.ok(new X509Certificate(read('clients/late/client.pem')).checkIssued(new X509Certificate(former)));
  assert.match(
    musterd('cert rotate retire'),
    /^2 nothing was changed: first run `musterd cert rotate issue`/,
  );
});

/** The last release's examples of `musterd ctl` and of logins. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { after, test } from 'node:test';
import { connect } from '@muster/sdk';
import { decodeJwt, decodeProtectedHeader } from 'jose';
import { CertificateAuthority } from '../../../support/certificates.ts';
import { post } from '../../../support/etcd-json.ts';
import { startMuster } from '../../../support/muster.ts';
import { listen } from '../../../support/musterd-proxy.ts';
import { startIssuer } from '../../../support/token-issuer.ts';
import { PASSWORD } from '../../../support/users.ts';
import { Examples } from './examples.ts';
import { PLAIN_SERVER, Terminal } from './terminal.ts';

const CLI = 'docs/reference/cli.md';
const ACCESS = 'docs/reference/access.md';
const examples = new Examples(import.meta.filename);
const authority = new CertificateAuthority();
const [serverPair, clientPair] = [authority.issue({ name: 'm1' }), authority.issue({ name: 'orders' })];

// The examples turn this member's authentication on, so the tests depend on their order.
const terminal = new Terminal();
const signing = examples.take(ACCESS, 'ETCD_AUTH_TOKEN=jwt', { '/etc/muster': terminal.cwd });
const plain = await startMuster(1, {
  env: { ETCD_AUTH_TOKEN: await terminal.run(`${signing} echo "$ETCD_AUTH_TOKEN"`) },
});
const secured = await startMuster(1, {
  clientScheme: 'https',
  flags: [
    `--cert-file=${serverPair.cert}`,
    `--key-file=${serverPair.key}`,
    `--trusted-ca-file=${authority.cert}`,
    '--client-cert-auth',
  ],
});
const [plainUrl, securedUrl] = [String(plain.endpoints), String(secured.endpoints)];
terminal.env.MUSTER_ENDPOINTS = plainUrl;
after(() => Promise.all([plain.close(), secured.close()]));

/** Writes the authority's certificate, and the client's with its key, under the names that an example has for them. */
function writeCertificates(into: Terminal, ca: string, cert: string, key: string): void {
  const [caText, certText, keyText] = [authority.cert, clientPair.cert, clientPair.key].map((path) =>
    readFileSync(path, 'utf8'),
  ) as [string, string, string];
  into.write({ [ca]: caText, [cert]: certText, [key]: keyText });
}

const listSecured = (service: string): Promise<string> =>
  terminal.run(
    `musterd ctl --endpoints ${securedUrl} --cacert ${authority.cert} --cert ${clientPair.cert} --key ${clientPair.key} service pick ${service}`,
  );

async function logInAsRoot(): Promise<string> {
  const answer = await post(plainUrl, '/v3/auth/authenticate', { name: 'root', password: PASSWORD });
  return (answer as { token: string }).token;
}

test('the alias and its completion work in bash', async () => {
  const lines = examples.take(CLI, 'alias musterctl');
  const output = await terminal.run(
    `shopt -s expand_aliases\n${lines}musterctl put a b\ncomplete -p musterctl`,
  );
  assert.match(output, /^OK\ncomplete .*-F \S+ musterctl$/);
});

test('services are listed, picked and drained', async () => {
  await using first = connect({ endpoints: plainUrl });
  await using second = connect({ endpoints: plainUrl });
  for (const id of ['o1', 'o2', 'o3']) {
    const { port } = await listen(createServer());
    await first.services.register({ name: 'orders', id, address: '127.0.0.1', port, shutdown: false });
  }
  await Promise.all([first, second].map(({ services }) => services.discover('orders')));

  await terminal.replay(examples.take(CLI, 'service drain', { '10.0.0.7:8080': '127.0.0.1:…' }));
  assert.match(await terminal.run('musterd ctl service list'), /^orders, 3, 3, 0$/m);
});

test('a configuration is changed, compared and rolled back', async () => {
  terminal.write({ 'prod.yaml': 'limits: { rate: 500 }\n' });
  await terminal.run(`musterd ctl config set orders '{"limits":{"rate":200}}'`);
  await terminal.replay(examples.take(CLI, 'config rollback'));
});

test('authentication is turned on by hand, and tokens are signed', async () => {
  await terminal.run(examples.take(ACCESS, 'auth enable'), `${PASSWORD}\n${PASSWORD}\n`);
  await assert.rejects(terminal.run('musterd ctl get a'), /user name is empty/);

  const token = await logInAsRoot();
  assert.equal(decodeProtectedHeader(token).alg, 'ES256');
  const minutesLeft = (Number(decodeJwt(token).exp) - Date.now() / 1000) / 60;
  assert(minutesLeft > 8 && minutesLeft < 11, `${minutesLeft} minutes`);
});

test('flags and variables name a cluster and a login', async () => {
  writeCertificates(terminal, 'ca.crt', 'client.crt', 'client.key');
  terminal.env.token = await logInAsRoot();
  const session = examples.take(CLI, 'ETCDCTL_TOKEN', { 'https://10.0.0.1:2379': securedUrl });
  const [members = '', ...users] = await terminal.replay(session);
  assert(members.includes(securedUrl), members);
  assert.deepEqual(users, ['root', 'root']);
});

test('an access file is tried, and then applied', async (t) => {
  const page = 'docs/operating/access.md';
  const issuer = await startIssuer();
  t.after(() => issuer.close());
  const root = new Terminal({ MUSTER_ENDPOINTS: plainUrl, MUSTER_USER: 'root', MUSTER_PASSWORD: PASSWORD });
  root.write({
    'access.yaml': examples.take(page, 'pipeline:', { 'https://login.example.com': issuer.url }),
  });
  const [dryRun = '', apply = ''] = examples.take(page, '--dry-run').split('\n');

  assert.match(await root.run(dryRun), /pipeline/);
  assert.equal(await root.run('musterd ctl user list'), 'root');
  await root.run(apply);
  assert.match(await root.run('musterd ctl user list'), /^pipeline$/m);
});

test('`musterd run` takes a secured registry from variables', async () => {
  await using project = new Terminal();
  project.write({ 'server.js': PLAIN_SERVER });
  writeCertificates(project, 'ca.pem', 'client.pem', 'client-key.pem');
  const here = { 'https://10.0.0.11:2379': securedUrl, 'npx musterd': 'exec musterd' };
  const program = project.start(examples.take('apps/musterd/README.md', 'MUSTER_CACERT', here));

  await program.ready(() => listSecured('orders'));
  await program.stop();
  await assert.rejects(listSecured('orders'));
});

test("the SDK takes a secured registry from a unit's variables", async () => {
  await using host = new Terminal();
  host.linkPackages();
  writeCertificates(host, 'ca.pem', 'client.pem', 'client-key.pem');
  host.write({
    'server.js': `import { createServer } from 'node:http';
      import { connect } from '@muster/sdk';
      await connect().services.register({ name: 'unit', server: createServer().listen(0) });`,
  });
  const unit = examples.take('docs/operating/programs.md', 'ExecStart=', {
    ...Object.fromEntries([11, 12, 13].map((last) => [`https://10.0.0.${last}:2379`, securedUrl])),
    '/etc/orders': host.cwd,
    '/opt/orders': host.cwd,
    '/usr/bin/node': process.execPath,
  });
  // The shell takes systemd's part, without changing the user.
  const settings = unit.match(/(?<=^(?:Environment|ExecStart)=).*/gm) ?? [];
  await host.start(settings.join(' ')).ready(() => listSecured('unit'));
});

test('no example is left out', () => examples.assertAllTaken());

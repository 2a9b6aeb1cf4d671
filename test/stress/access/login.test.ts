/** `run`, `url` and `ctl` with a registry that wants TLS, a client's certificate and a login. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { fileURLToPath } from 'node:url';
import { utf8 } from '@muster/base';
import { connectEtcd } from '../../../packages/etcd-client/src/remote-etcd.ts';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { CertificateAuthority } from '../../support/certificates.ts';
import { Child } from '../../support/child.ts';
import { type MusterMember, makeMember } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';
import { MUSTERD } from '../../support/programs.ts';

const SDK = fileURLToPath(new URL('../../../packages/sdk/src/node/index.ts', import.meta.url));
/** Asks with what `musterd run` handed down. */
const PROGRAM = `
import { createServer } from 'node:http';
import { connect } from ${JSON.stringify(SDK)};
console.log('the program runs');
const muster = connect();
createServer(async (_, answer) => {
  const orders = await muster.services.discover('orders');
  answer.end('orders: ' + orders.instances.length);
}).listen(process.env.PORT);
`;

const START_MS = 60_000;

const cwd = temporaryDirectory('login');
const authority = new CertificateAuthority();
const children: Child[] = [];
let member: MusterMember;
/** Whom everybody trusts, and the certificate that the member wants to see. */
let tls: Record<string, string>;

before(async () => {
  const own = authority.issue({ name: 'member' });
  const client = authority.issue({ name: 'client' });
  tls = { MUSTER_CACERT: authority.cert, MUSTER_CERT: client.cert, MUSTER_KEY: client.key };
  const [port, peerPort] = await freePorts(2);
  const peerUrl = `http://127.0.0.1:${peerPort}`;
  member = makeMember({
    name: 'm1',
    clientUrl: `https://127.0.0.1:${port}`,
    peerUrl,
    dataDir: join(cwd, 'data'),
    initialCluster: `m1=${peerUrl}`,
    flags: [
      `--cert-file=${own.cert}`,
      `--key-file=${own.key}`,
      `--trusted-ca-file=${authority.cert}`,
      '--client-cert-auth',
      '--bcrypt-cost=4',
    ],
    env: {},
  });
  await member.start();
  writeFileSync(join(cwd, 'program.mjs'), PROGRAM);
  writeFileSync(join(cwd, 'password'), 'ann-secret\n');
  await addUsers();
});
after(async () => {
  await Promise.all(children.map((child) => child.stop('SIGKILL')));
  await member?.stop('SIGKILL');
});

/** Root, ann who may register orders, and bob who may do nothing. */
async function addUsers(): Promise<void> {
  const [ca = '', cert = '', key = ''] = Object.values(tls).map((path) => readFileSync(path, 'utf8'));
  const remote = connectEtcd({ endpoints: [member.clientUrl], tls: { ca, cert, key } });
  const { api } = remote;
  for (const name of ['root', 'ann', 'bob']) await api.userAdd({ name, password: `${name}-secret` });
  for (const role of ['root', 'orders']) await api.roleAdd({ name: role });
  const prefix = '/muster/default/services/orders';
  const range = { key: utf8(`${prefix}/`), rangeEnd: utf8(`${prefix}0`) };
  await api.roleGrantPermission({ name: 'orders', permission: { type: 'readwrite', ...range } });
  await api.userGrantRole({ user: 'root', role: 'root' });
  await api.userGrantRole({ user: 'ann', role: 'orders' });
  await api.authEnable();
  remote.close();
}

function start(line: string, env: Record<string, string>): Child {
  const named = { MUSTER_ENDPOINTS: `${member.clientUrl}, `, ...env };
  const args = line.split(' ').map((word) => (word === 'node' ? process.execPath : word));
  const child = new Child(process.execPath, [MUSTERD, ...args], { cwd, env: named });
  children.push(child);
  return child;
}

async function musterd(line: string, env: Record<string, string>) {
  const child = start(line, env);
  return { how: await child.exited, output: child.output };
}

function showCertificate(name: string) {
  const { cert, key } = authority.issue({ name });
  return { MUSTER_CERT: cert, MUSTER_KEY: key };
}

const ANN = { MUSTER_USER: 'ann', MUSTER_PASSWORD: 'ann-secret' };
const RUN = 'run orders -- node program.mjs';

describe('a registry with users', () => {
  it('runs, and finds, a program whose own connect() needs no arguments', async () => {
    const program = start(RUN, { ...tls, MUSTER_USER: 'ann', MUSTER_PASSWORD_FILE: 'password' });
    await program.ready(async () => assert.match(program.output, /^musterd: .* is registered at/m), START_MS);
    const { how, output } = await musterd('url orders --user ann', { ...tls, MUSTER_PASSWORD: 'ann-secret' });
    assert.equal(how, 'exit code 0', output);
    assert.equal(await (await fetch(output.trim())).text(), 'orders: 1');
    assert.equal(await program.stop('SIGTERM'), 'SIGTERM');
    assert.equal(
      (await musterd('url orders', { ...tls, ...ANN })).output,
      `no instance of orders is registered in the namespace default at ${member.clientUrl}\n`,
    );
  });

  it('says which login is missing or wrong before the program is started', async () => {
    const refusals = [
      [showCertificate(''), /wants a login: set MUSTER_USER and MUSTER_PASSWORD .*--user/],
      [showCertificate('bob'), /services: \{ bob: \{ calls: \[orders\] \} \}/],
      [{}, /names "client", who is no user: log in/],
      [
        { MUSTER_USER: 'ann', MUSTER_PASSWORD: 'guess' },
        /does not know user ann with this password: check MUSTER_USER/,
      ],
      [{ MUSTER_TOKEN: 'stale.1' }, /refuses this token.*MUSTER_TOKEN/],
      [
        { MUSTER_USER: 'bob:bob-secret' },
        /user bob has no role with the permission (read|readwrite) on \/muster\/default\/services\/orders\/.*grant-permission ROLE \1 /,
      ],
      [{ MUSTER_USER: 'ann' }, /^user ann has no password: set MUSTER_PASSWORD or MUSTER_PASSWORD_FILE$/m],
      [{ MUSTER_PASSWORD: 'x' }, /without a user name: set MUSTER_USER/],
    ] as const;
    for (const [i, [login, expected]] of refusals.entries()) {
      const { how, output } = await musterd(i % 2 === 0 ? RUN : 'url orders', { ...tls, ...login });
      assert.match(how, /^exit code [12]$/);
      assert.match(output, expected);
      assert.doesNotMatch(output, /the program runs/);
    }
  });

  it('says which certificate is missing', async () => {
    const { MUSTER_CACERT, ...own } = tls as { MUSTER_CACERT: string };
    assert.match((await musterd('url orders', { ...own, ...ANN })).output, /not trusted .*MUSTER_CACERT/);
    assert.match(
      (await musterd(`url orders --cacert ${MUSTER_CACERT}`, ANN)).output,
      /may want a certificate of its clients: set MUSTER_CERT/,
    );
  });

  it('gives musterctl the same login, or the token of one, unless it is told another', async () => {
    const key = '/muster/default/services/orders/x';
    assert.equal((await musterd(`ctl put ${key} 1`, { ...tls, ...ANN })).output, 'OK\n');
    const token = await tokenOf('ann', 'ann-secret');
    assert.equal((await musterd(`ctl get ${key}`, { ...tls, MUSTER_TOKEN: token })).output, `${key}\n1\n`);
    assert.match(
      (await musterd(`ctl get ${key} --user bob:bob-secret`, { ...tls, ...ANN })).output,
      /permission denied/,
    );
    assert.equal(
      (await musterd(`ctl del ${key}`, { ...tls, MUSTER_USER: 'ann', MUSTER_PASSWORD_FILE: 'password' }))
        .output,
      '1\n',
    );
  });
});

/** As a program gets it that logs in by itself. */
async function tokenOf(name: string, password: string): Promise<string> {
  const [ca, cert, key] = Object.values(tls).map((path) => readFileSync(path));
  const headers = { 'content-type': 'application/json' };
  const login = request(`${member.clientUrl}/v1/auth/login`, { method: 'POST', headers, ca, cert, key });
  login.end(JSON.stringify({ name, password }));
  const [answer] = (await once(login, 'response')) as [IncomingMessage];
  return JSON.parse(Buffer.concat(await answer.toArray()).toString()).token;
}

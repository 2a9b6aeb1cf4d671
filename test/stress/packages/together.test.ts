/** The packed server, gateway, command line and SDK together. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { before, it } from 'node:test';
import { promisify } from 'node:util';
import { NAMES } from '../../../apps/dev/src/release/published.ts';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { CertificateAuthority } from '../../support/certificates.ts';
import { Child } from '../../support/child.ts';
import { projectWith } from '../../support/npm.ts';
import { packed, plainEnv } from '../../support/packed.ts';
import { freePorts } from '../../support/ports.ts';

const PROGRAM = `
import { once } from 'node:events';
import { createServer } from 'node:http';
import { connect } from '${NAMES.sdk}';

const server = createServer((_, response) => response.end('tea')).listen(0, '127.0.0.1');
await once(server, 'listening');
const muster = connect();
await muster.services.register({ name: 'orders', url: 'http://127.0.0.1:' + server.address().port });
const answer = await (await muster.fetch('http://orders.muster/')).text();
for await (const change of muster.watch({ key: 'answer' })) {
  if (change.type === 'synced') await muster.lock('writer', () => muster.kv.put('answer', answer));
  else if (change.entry.value === answer) break;
}
await muster.close();
server.close();
console.log(answer);
`;

const authority = new CertificateAuthority();
const { cert, key } = authority.issue({ name: 'member' });
let project = '';

before(async () => {
  project = await projectWith(await packed(NAMES.musterd), await packed(NAMES.sdk));
  writeFileSync(join(project, 'program.js'), PROGRAM);
});

it('serves the SDK over mutual TLS and through a gateway, and keeps its data', async (t) => {
  const musterd = join(project, 'node_modules/musterd/dist/musterd.js');
  const [clientPort, peerPort, gatewayPort] = await freePorts(3);
  const member = `https://127.0.0.1:${clientPort}`;
  const gateway = `http://127.0.0.1:${gatewayPort}`;
  const run = async (endpoint: string, ...args: string[]) => {
    const tls = endpoint === member && {
      MUSTER_CACERT: authority.cert,
      MUSTER_CERT: cert,
      MUSTER_KEY: key,
    };
    const env = { ...plainEnv(), ...tls, MUSTER_ENDPOINTS: endpoint, ETCDCTL_COMMAND_TIMEOUT: '40s' };
    const { stdout, stderr } = await promisify(execFile)(process.execPath, args, {
      cwd: project,
      env,
      timeout: 60_000,
    });
    assert.doesNotMatch(stderr, /\(node:\d+\)/, 'Node has no warning');
    return stdout;
  };
  const start = async (...args: string[]) => {
    const child = new Child(process.execPath, [musterd, ...args], { env: plainEnv() });
    t.after(() => child.stop('SIGKILL'));
    await child.ready(async () => assert.match(child.output, /ready to serve client requests/), 60_000);
    return child;
  };
  const stop = async (child: Child) => {
    assert.equal(await child.stop(), 'exit code 0', child.output);
    assert.doesNotMatch(child.output, /\(node:\d+\)|"level":"(error|fatal)"/);
  };
  const flags = [
    `--data-dir=${temporaryDirectory('data')}`,
    `--listen-client-urls=${member}`,
    `--advertise-client-urls=${member}`,
    `--listen-peer-urls=http://127.0.0.1:${peerPort}`,
    `--cert-file=${cert}`,
    `--key-file=${key}`,
    `--trusted-ca-file=${authority.cert}`,
  ];
  const startMember = () => start('server', ...flags);

  const first = await startMember();
  assert.equal(await run(member, 'program.js'), 'tea\n');
  // Passwords and the data file need the native modules.
  assert.equal(await run(member, musterd, 'ctl', 'user', 'add', 'ann:secret'), 'User ann created\n');
  await stop(first);

  const second = await startMember();
  assert.equal(await run(member, musterd, 'ctl', 'get', 'answer'), 'answer\ntea\n');
  assert.equal(await run(member, musterd, 'ctl', 'del', 'answer'), '1\n');
  const upstream = [`--endpoints=${member}`, `--cacert=${authority.cert}`, `--cert=${cert}`, `--key=${key}`];
  const front = await start('gateway', `--listen-urls=${gateway}`, ...upstream);
  assert.equal(await run(gateway, 'program.js'), 'tea\n');
  await stop(front);
  await stop(second);
});

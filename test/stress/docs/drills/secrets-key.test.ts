/** The guide to the key of the secrets, on real systemd: from 1.0.0-rc.3 through a rotation to a restore, while programs read a secret. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { NAMES } from '../../../../apps/dev/src/release/published.ts';
import { temporaryDirectory } from '../../../support/at-exit.ts';
import { packed } from '../../../support/packed.ts';
import { until } from '../../../support/until.ts';
import { skipWithoutHosts } from '../../../system/docs/hosts.ts';
import {
  awaitOutput,
  follow,
  followSection,
  hosts,
  INSTALLATION,
  MEMBERS,
  readSteps,
  refuse,
  run,
  write,
} from '../../../system/docs/operator.ts';
import { installRelease } from '../../cluster/upgrade/releases.ts';

const ADDRESSES = ['10.0.0.11', '10.0.0.12', '10.0.0.13'];
const PASSWORD = 'swordfish-4711';
const ACCESS = 'services:\n  orders: { config: [db] }\n';

/** Again and again, a program starts without a cache, and every member is asked by itself. Only a member that is away may fail to answer. */
const READER = `import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { get } from 'node:https';
import { text } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { connect } from '@muster/sdk';
const [ca, cert, key] = ['CACERT', 'CERT', 'KEY'].map((name) => readFileSync(process.env['MUSTER_' + name]));
const report = { starts: 0, answers: 0, failures: [] };
async function start() {
  await using muster = connect();
  const { value } = await muster.config('db');
  if (value.PASSWORD === '${PASSWORD}') report.starts++;
  else report.failures.push(JSON.stringify(value));
}
function ask(url) {
  const options = { ca, cert, key, signal: AbortSignal.timeout(5000) };
  get(url + '/v1/configs/db', options, async (response) => {
    const body = await text(response).catch(() => undefined);
    if (body?.includes('${PASSWORD}')) report.answers++;
    else if (body !== undefined && response.statusCode < 500) report.failures.push(url + ' ' + body);
  }).on('error', () => {});
}
createServer((_, response) => response.end(JSON.stringify(report))).listen(7000);
setInterval(() => process.env.MUSTER_ENDPOINTS.split(',').forEach(ask), 300);
for (;;) await Promise.all([start().catch((error) => report.failures.push(String(error))), delay(700)]);
`;

type Report = { readonly starts: number; readonly answers: number; readonly failures: readonly string[] };

const readReport = async (): Promise<Report> =>
  JSON.parse((await hosts.run('apps', 'curl -s localhost:7000')).output);

/** Waits for further reads, and fails if any read so far has failed. */
async function checkReaders(): Promise<Report> {
  const earlier = await until(readReport);
  const report = await until(async () => {
    const now = await readReport();
    return now.starts > earlier.starts && now.answers > earlier.answers + 3 && now;
  });
  assert.deepEqual(report.failures, []);
  return report;
}

/** Runs a section's commands. Those that name the first host run for each of `addresses`. */
async function followOn(section: string, addresses = ADDRESSES, afterEach = async () => {}): Promise<void> {
  const pages = ['secrets-key.md', 'upgrading.md'];
  const steps = pages.flatMap(readSteps).filter((step) => step.section === section);
  const isPerHost = ({ command }: { command: string }) => command.includes('10.0.0.11');
  assert.ok(steps.length > 0, section);

  for (const step of steps) if (!isPerHost(step)) await follow(step);
  for (const address of addresses) {
    const move = (text: string) => text.replaceAll('10.0.0.11', address);
    for (const step of steps.filter(isPerHost))
      await follow({ ...step, command: move(step.command), expected: step.expected.map(move) });
    await afterEach();
  }
}

/** Installs the cluster by the guide, publishes the secret, registers a check with it as a header, and starts the readers. */
async function installWithSecret(): Promise<void> {
  await write('admin', 'access.yaml', ACCESS);
  for (const step of readSteps('cluster.md'))
    if (step.part === INSTALLATION && !/doctor|clients/.test(step.command)) await follow(step);

  await run('admin', `echo PASSWORD=${PASSWORD} | musterd ctl config set db --format env --secret`, '...');
  const instance = {
    url: 'http://10.0.0.21:7000',
    permanent: true,
    check: { http: '/', headers: { key: PASSWORD } },
  };
  const curl =
    "curl -sf --cacert $MUSTER_CACERT --cert $MUSTER_CERT --key $MUSTER_KEY -H 'content-type: application/json'";
  await run(
    'admin',
    `${curl} -X PUT -d '${JSON.stringify(instance)}' https://10.0.0.11:2379/v1/services/db/instances/a`,
    '...',
  );

  await run('admin', 'scp -r muster-cluster/clients/orders 10.0.0.21:');
  await run('apps', 'sudo npm install --prefix . /mnt/muster-sdk-*.tgz', '...');
  await write('apps', 'reader.mjs', READER);
  const endpoints = await run('admin', 'echo $MUSTER_ENDPOINTS', '...');
  const login = 'MUSTER_CACERT=orders/ca.pem MUSTER_CERT=orders/client.pem MUSTER_KEY=orders/client-key.pem';
  await run('apps', `MUSTER_ENDPOINTS=${endpoints} ${login} node reader.mjs >reader.log 2>&1 &`);
  await checkReaders();
}

const saveBackup = (file: string) =>
  run('admin', `MUSTER_ENDPOINTS=https://10.0.0.11:2379 musterd ctl snapshot save ${file}`, '...');

const countFilesWithPassword = async (host: string, paths: string) =>
  Number(await run(host, `sudo sh -c 'grep -rl ${PASSWORD} ${paths}' | wc -l`, '...'));

async function replaceMember(address: string): Promise<void> {
  await run('admin', `musterd cluster replace ${address}`, '...');
  await run('admin', `scp -r muster-cluster/${address} ${address}:`);
  await run('admin', `ssh ${address} sudo sh ${address}/install.sh`, '...', `${address} is serving.`);
}

async function bootHosts(earlier?: string): Promise<void> {
  await hosts.boot([await packed(NAMES.musterd), await packed(NAMES.sdk)], earlier);
  await run('admin', 'cp /mnt/musterd-*.tgz .');
}

async function packEarlierRelease(): Promise<string> {
  const folder = join((await installRelease('28890b87')).musterd, '../..');
  const cwd = temporaryDirectory('earlier');
  const name = execFileSync('npm', ['pack', folder, '--ignore-scripts', '--silent'], {
    cwd,
    encoding: 'utf8',
  });
  return join(cwd, name.trim());
}

describe('an upgrade from 1.0.0-rc.3', { skip: skipWithoutHosts() }, () => {
  before(async () => {
    await bootHosts(await packEarlierRelease());
    await run('admin', 'cp /mnt/earlier.tgz musterd-*.tgz');
    await installWithSecret();
  });
  after(() => hosts.close());

  test('keeps the secrets readable, and encrypts them when the last member has the key', async () => {
    await saveBackup('clear.db');
    assert.equal(await countFilesWithPassword('admin', 'clear.db'), 1);

    await run('admin', 'cp /mnt/musterd-*.tgz . && sudo npm install --global ./musterd-*.tgz', '...');
    let upgraded = 0;
    await followOn('Upgrading from 1.0.0-rc.3', ADDRESSES, async () => {
      await checkReaders();
      if (++upgraded === 2)
        await refuse(
          'admin',
          'musterd cluster rotate-secrets-key',
          /member 10.0.0.13: it runs an earlier release/,
        );
    });

    await followOn('Removing the clear text', []);
    await saveBackup('new.db');
    assert.equal(await countFilesWithPassword('admin', 'new.db'), 0);
    await checkReaders();
  });

  test('leaves no clear text on a host whose member is replaced', async (t) => {
    for (const [at, host] of MEMBERS.entries()) {
      assert.ok((await countFilesWithPassword(host, '/var/lib/muster')) > 0);
      await replaceMember(ADDRESSES[at] as string);
      await run(host, "sudo sh -c 'rm -r /var/lib/muster.* /var/backups/muster/*'");
      assert.equal(await countFilesWithPassword(host, '/var/lib/muster* /var/backups'), 0);
    }
    t.diagnostic(JSON.stringify(await checkReaders()));
  });
});

describe('a cluster of this release', { skip: skipWithoutHosts() }, () => {
  before(async () => {
    await bootHosts();
    await installWithSecret();
    await saveBackup('backup.db');
  });
  after(() => hosts.close());

  test('retires a key only when the member that was down has the new one', async () => {
    await run('admin', 'cp -r muster-cluster/10.0.0.11 outdated');
    await run('member3', 'sudo systemctl stop muster');
    await followOn('Rotating the key', ADDRESSES.slice(0, 2));
    await refuse(
      'admin',
      'musterd cluster rotate-secrets-key',
      /No key was retired.*member 10.0.0.13: it does not answer/s,
    );

    await run('member3', 'sudo systemctl start muster');
    await awaitOutput('admin', "musterd doctor | grep -c 'newest secrets keys differ'", '1');
    await checkReaders();
    await run(
      'admin',
      'scp -r muster-cluster/10.0.0.13 10.0.0.13: && ssh 10.0.0.13 sudo sh 10.0.0.13/install.sh',
      '...',
    );

    await followOn('Retiring the old key');
    for (const host of MEMBERS) await run(host, 'sudo grep -c . /etc/muster/secrets-key', '1');
    await run('admin', 'scp -r outdated 10.0.0.11:');
    await refuse('member1', 'sudo sh outdated/install.sh', /this folder lacks the secrets key/);
    await checkReaders();
  });

  test('gives the key to a new member', async () => {
    await run('member3', 'sudo systemctl stop muster && sudo rm -r /var/lib/muster /etc/muster/secrets-key');
    await followSection('cluster.md', 'Replacing a member');
    await run(
      'admin',
      'MUSTER_ENDPOINTS=https://10.0.0.13:2379 musterd ctl config get db | grep -c swordfish',
      '1',
    );
    await checkReaders();
  });

  test("restores an older backup only with the administrator's keys", async (t) => {
    const restore =
      'ssh 10.0.0.11 sudo musterd cluster restore - --token a --access-file access.yaml --discard-newer';
    await run('admin', 'openssl rand -hex 32 >wrong && scp wrong access.yaml 10.0.0.11:');
    for (const flags of ['', '--secrets-key-file wrong'])
      await refuse(
        'admin',
        `${restore} ${flags} <backup.db`,
        /The secrets key does not fit.*Nothing was restored/s,
      );
    await checkReaders();

    await followOn('Restoring an older backup');
    const report = await checkReaders();
    for (const host of MEMBERS)
      assert.equal(await countFilesWithPassword(host, '/var/lib/muster* /var/backups'), 0);
    await awaitOutput('admin', 'musterd doctor | grep -c "^ok  *configs"', '1');
    t.diagnostic(JSON.stringify(report));
  });
});

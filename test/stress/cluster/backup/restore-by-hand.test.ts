/** `musterd ctl snapshot restore` without any flag that it does not need, followed by a start. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { existsSync, renameSync, rmSync } from 'node:fs';
import { before, test } from 'node:test';
import { promisify } from 'node:util';
import { connect } from '@muster/sdk';
import { configs, send } from '@muster/sdk/admin';
import { asRoot } from '../../../suites/conformance/scoped-tokens/suite.ts';
import { applyAccess } from '../../../support/access.ts';
import { temporaryDirectory } from '../../../support/at-exit.ts';
import { createCommands, writeFiles } from '../../../support/config-commands.ts';
import { runDoctor } from '../../../support/doctor.ts';
import { type MusterMember, makeMember, startMuster } from '../../../support/muster.ts';
import { freePorts } from '../../../support/ports.ts';
import { MUSTERCTL } from '../../../support/programs.ts';
import { until } from '../../../support/until.ts';
import { enableAuth } from '../../../support/users.ts';

const ctl = async (...args: string[]) =>
  (await promisify(execFile)(MUSTERCTL, ['--dial-timeout=60s', '--command-timeout=60s', ...args])).stdout;

const ask = ({ clientUrl }: MusterMember, ...args: string[]) => ctl(`--endpoints=${clientUrl}`, ...args);

/** Members that keep their data in the default directories, and the function that restores one of them. */
async function planCluster(size: number) {
  const urls = (await freePorts(2 * size)).map((port) => `http://127.0.0.1:${port}`);
  const plans = Array.from({ length: size }, (_, i) => ({
    name: `m${i}`,
    clientUrl: urls[i] as string,
    peerUrl: urls[size + i] as string,
  }));
  const initialCluster = plans.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join();
  const members = plans.map((plan) =>
    makeMember({ ...plan, initialCluster, dataDir: '', flags: [], env: {} }),
  );
  const restore = ({ name, peerUrl }: MusterMember, ...more: string[]) =>
    ctl(
      'snapshot',
      'restore',
      backup,
      `--name=${name}`,
      `--initial-cluster=${initialCluster}`,
      `--initial-advertise-peer-urls=${peerUrl}`,
      ...more,
    );
  process.chdir(temporaryDirectory('restored'));
  return { members, restore };
}

const backup = `${temporaryDirectory('backup')}/backup.db`;

before(async () => {
  const { members, close } = await startMuster(1);
  try {
    await ask(members[0] as MusterMember, 'put', 'key', 'value');
    await ask(members[0] as MusterMember, 'snapshot', 'save', backup);
  } finally {
    await close();
  }
});

test('a member finds the data that was restored under its name', async (t) => {
  const { members, restore } = await planCluster(1);
  const member = members[0] as MusterMember;
  t.after(() => member.stop('SIGKILL'));
  assert.match(await restore(member), /musterd server.* --name=m0 --data-dir=\/\S+\/m0\.muster\n/);

  renameSync('m0.muster', 'm0.etcd');
  await assert.rejects(member.start(), /start with --data-dir=m0\.etcd/);
  renameSync('m0.etcd', 'm0.muster');

  await member.start();
  assert.equal(await ask(member, 'get', 'key'), 'key\nvalue\n');
});

const takeFence = async (member: MusterMember) =>
  Number(await ask(member, 'lock', 'invoice', '--', 'printenv', 'MUSTER_LOCK_FENCE'));

test('fences grow across two restores of one backup, which the members make one by one', async (t) => {
  const { members, restore } = await planCluster(2);
  const stopAll = () => Promise.all(members.map((member) => member.stop('SIGKILL')));
  t.after(stopAll);
  const fences = [1_000_000_000];
  for (let round = 0; round < 2; round++) {
    for (const member of members) await restore(member);
    await Promise.all(members.map((member) => member.start()));
    for (const member of members) fences.push(await takeFence(member));
    await stopAll();
    for (const { name } of members) rmSync(`${name}.muster`, { recursive: true });
  }
  assert.ok(fences.every(Number.isSafeInteger));
  assert.deepEqual(
    fences,
    [...new Set(fences)].sort((a, b) => a - b),
  );
});

test('a restore revives no removed admin, and tells first of the password that readers have', async (t) => {
  const cluster = await startMuster(1, { flags: ['--bcrypt-cost=4'] });
  t.after(() => cluster.close());
  const member = cluster.members[0] as MusterMember;
  const { name, dataDir, peerUrl, clientUrl } = member;
  await enableAuth(clientUrl, 'pw');
  await asRoot(clientUrl, 'auth/user/add', { name: 'bob', password: 'pw' });
  await applyAccess(clientUrl, { users: { bob: { role: 'admin' } } }, '--user=root:pw');

  const logger = { info() {}, warn() {} };
  await using muster = connect({ endpoints: clientUrl, auth: { name: 'root', password: 'pw' }, logger });
  const publish = (name: string, text: string, secret: boolean) =>
    send(muster, configs.set({ name }, { text, secret }, { now: true, wait: '40s' }));
  await publish('shop', '{"rate":1}', false);
  await publish('shop-db', '{"password":"old"}', true);
  await muster.config(['shop', 'shop-db']);

  const folder = writeFiles({ 'access.yaml': 'users: { ann: { role: viewer } }' });
  const root = createCommands([clientUrl], '--user=root:pw');
  await root.run(['snapshot', 'save', `${folder}/backup.db`]);
  await publish('shop-db', '{"password":"new"}', true);
  await member.stop('SIGKILL');
  rmSync(dataDir, { recursive: true });

  const peers = [`--initial-cluster=${name}=${peerUrl}`, `--initial-advertise-peer-urls=${peerUrl}`];
  const restore = [
    'snapshot',
    'restore',
    `${folder}/backup.db`,
    `--name=${name}`,
    `--data-dir=${dataDir}`,
    ...peers,
  ];
  const refused = await root.run(restore);
  assert.match(`${refused.status} ${refused.stderr}`, /^1 .*--access-file FILE.*--keep-users/s);
  assert.equal(existsSync(dataDir), false);

  const restored = await root.run([...restore, `--access-file=${folder}/access.yaml`]);
  assert.match(restored.stderr, /^Warning: these secrets go back .*: shop-db\.\n.*config set NAME/s);
  await member.start();
  const put = await createCommands([clientUrl], '--user=bob:pw').run(['put', 'key', 'value']);
  assert.match(put.stderr, /authentication failed/);

  await until(async () => (await send(muster, configs.readers({ name: 'shop' }))).body.counts.ahead === 1);
  const { findings } = await runDoctor({ MUSTER_ENDPOINTS: clientUrl, MUSTER_USER: 'root:pw' });
  assert.match(
    findings[0]?.problem ?? '',
    /readers of shop-db .* New instances start with the older password/,
  );
  assert.match(findings[0]?.remedy ?? '', /config set shop-db --namespace default --secret --file FILE$/);
  assert.equal(findings.filter(({ check }) => check === 'configs').length, 1);
});

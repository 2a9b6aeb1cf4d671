/** What protects a survivor's data, without root. `test/stress/docs/drills` runs the commands under systemd. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { copyFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { backupStatus, editBackup } from '@muster/disk';
import { prepareBackup, refuseNewerFiles } from '../../../../apps/musterd/src/installer/cluster/backup.ts';
import { refuseSplit } from '../../../../apps/musterd/src/installer/cluster/host.ts';
import { findRestoredIdentity } from '../../../../apps/musterd/src/project/restored-data.ts';
import { temporaryDirectory } from '../../../support/at-exit.ts';
import { Child } from '../../../support/child.ts';
import { runDoctor, runMusterd } from '../../../support/doctor.ts';
import { startMuster } from '../../../support/muster.ts';
import { portsInARow } from '../../../support/ports.ts';
import { MUSTERD } from '../../../support/programs.ts';
import { until } from '../../../support/until.ts';

test('no member is recovered while another runs, although its settings do not list that one', async (t) => {
  const cluster = await startMuster(4);
  t.after(() => cluster.close());
  const [own, addedLater, ...lost] = cluster.members;
  assert.ok(own && addedLater);
  const env = { ETCD_NAME: own.name, ETCD_LISTEN_METRICS_URLS: own.clientUrl };

  await Promise.all(lost.map((member) => member.stop('SIGKILL')));
  await until(() => assert.rejects(refuseSplit(env), /another member still runs/));

  await addedLater.stop('SIGKILL');
  await until(() => refuseSplit(env));
});

test('plain musterd refuses to pass over a restored backup, and says how to serve it', async (t) => {
  const cluster = await startMuster(1);
  t.after(() => cluster.close());
  const [url] = cluster.endpoints as [string];
  const cwd = temporaryDirectory('project');
  await fetch(`${url}/v1/kv/key`, { method: 'PUT', body: 'saved' });
  for (const verb of ['save', 'restore'])
    assert.equal(
      (await runMusterd(['ctl', 'snapshot', verb, 'backup.db'], { MUSTER_ENDPOINTS: url }, cwd)).status,
      0,
    );

  const port = await portsInARow(2);
  const flags = [`--port=${port}`, '--local-proxy=0'];
  const refused = spawnSync(process.execPath, [MUSTERD, ...flags], {
    cwd,
    encoding: 'utf8',
    timeout: 50_000,
  });
  assert.equal(refused.status, 1);
  const [, remedy = ''] = /serve the backup with musterd (.*), or/.exec(refused.stderr) ?? [];

  const served = new Child(process.execPath, [MUSTERD, ...flags, ...remedy.split(' ')], { cwd });
  t.after(() => served.stop());
  await served.ready(async () => assert.match(served.output, /^To stop:/m), 60_000);
  assert.equal(await (await fetch(`http://127.0.0.1:${port}/v1/kv/key`)).text(), 'saved');
  await served.stop();

  // From now on the folder is a member's like any other.
  assert.equal(findRestoredIdentity(cwd), undefined);
});

test('two of three members are lost after a user was removed', async (t) => {
  const cluster = await startMuster(3);
  t.after(() => cluster.close());
  const [survivor, ...lost] = cluster.members;
  assert.ok(survivor);
  const env = { MUSTER_ENDPOINTS: survivor.clientUrl };
  const scratch = temporaryDirectory('restore');
  const accessFile = join(scratch, 'access.yaml');
  const prepare = (name: string) => prepareBackup(join(scratch, name), scratch, accessFile);
  const ctl = async (line: string) => {
    const { status, stderr } = await runMusterd(['ctl', ...line.split(' ')], env, scratch);
    assert.equal(status, 0, stderr);
    return stderr;
  };

  writeFileSync(accessFile, 'users: { ann: { role: admin } }');
  await ctl('access apply access.yaml');
  await ctl('user add bob --no-password');
  await ctl('snapshot save old.db');
  for (const name of ['first.db', 'second.db']) copyFileSync(join(scratch, 'old.db'), join(scratch, name));
  writeFileSync(accessFile, 'services: { orders: {} }');
  await ctl('access apply access.yaml --replace-all');
  await fetch(`${survivor.clientUrl}/v3/maintenance/alarm`, {
    method: 'POST',
    body: '{"action":"ACTIVATE","memberID":"1","alarm":"NOSPACE"}',
  });

  const readMetrics = async () => (await fetch(`${survivor.clientUrl}/metrics`)).text();
  assert.match(await readMetrics(), /^muster_alarms 1$/m);
  await Promise.all(lost.map((member) => member.stop('SIGKILL')));
  await until(async () => (await readMetrics()).includes('\netcd_server_has_leader 0'));

  await t.test('snapshot save says that the member has no leader', async () => {
    assert.match(await ctl('snapshot save new.db'), /has no leader.*cluster recover/s);
  });

  await t.test('doctor advises only what works without a majority', async () => {
    const { findings } = await runDoctor(env, `--access-file=${accessFile}`);
    const remedies = findings.map(({ remedy }) => remedy).join('\n');
    assert.match(
      remedies,
      new RegExp(`keep the data of ${survivor.name}: run 'sudo musterd cluster recover'`),
    );
    assert.doesNotMatch(remedies, /member remove|alarm disarm|access apply|restore/);
  });

  await t.test('the access file changes a backup in the same way on each host', async () => {
    const { lines } = await prepare('first.db');
    assert.match(lines.join('\n'), /was saved 0 h \d min ago.*by hand, and stay: bob\./s);
    await prepare('second.db');
    assert.deepEqual(backupStatus(join(scratch, 'first.db')), backupStatus(join(scratch, 'second.db')));
    await editBackup(join(scratch, 'first.db'), scratch, async ({ auth }) =>
      assert.deepEqual(
        auth.users().map(({ name }) => name),
        ['bob', 'orders'],
      ),
    );
  });

  await t.test('only a backup that lacks nothing may replace the files', async () => {
    await survivor.stop('SIGKILL');
    const files = { ETCD_DATA_DIR: survivor.dataDir };
    const { info } = await prepare('new.db');
    await refuseNewerFiles(info, files, scratch);
    await assert.rejects(
      refuseNewerFiles({ ...info, revision: info.revision - 1 }, files, scratch),
      /newer data/,
    );
    // The events about a change of users raise the revision too, unless the store is full.
    const old = { ...(await prepare('old.db')).info, revision: info.revision };
    await assert.rejects(refuseNewerFiles(old, files, scratch), /newer users or roles/);
  });
});

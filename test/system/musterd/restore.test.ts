/** What protects a survivor's data, without root. `test/stress/drills` runs the commands under systemd. */
import assert from 'node:assert/strict';
import { copyFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { backupStatus, editBackup } from '@muster/disk';
import { prepareBackup, refuseNewerFiles } from '../../../apps/musterd/src/installer/cluster/backup.ts';
import { refuseSplit } from '../../../apps/musterd/src/installer/cluster/host.ts';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { runDoctor, runMusterd } from '../../support/doctor.ts';
import { startMuster } from '../../support/muster.ts';
import { until } from '../../support/until.ts';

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
  await ctl('access apply access.yaml --prune');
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
    await assert.rejects(
      refuseNewerFiles((await prepare('old.db')).info, files, scratch),
      /newer users or roles/,
    );
  });
});

/** The guides to a new authority and to a lost majority, on real systemd. No call may fail, and no acknowledged write be lost. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { until } from '../../../support/until.ts';
import { skipWithoutHosts } from '../../../system/docs/hosts.ts';
import { awaitProgress, readLoad, runUnderLoad } from '../../../system/docs/load.ts';
import {
  awaitOutput,
  checkServices,
  follow,
  followSection,
  hosts,
  installCluster,
  readSteps,
  refuse,
  run,
} from '../../../system/docs/operator.ts';

/** Counts the members that admit a certificate which somebody has issued from a copy of the cluster's folder. */
const COUNT_ADMITTING =
  "curl -ks --cert copy/admin/client.pem --key copy/admin/client-key.pem 'https://10.0.0.[11-13]:2379/livez' | grep -c ok";

async function replaceAuthority(): Promise<void> {
  await run('admin', 'cp -r muster-cluster copy && musterd cert renew admin --new-key --dir copy', '...');
  await run('admin', COUNT_ADMITTING, '3');
  const asLeaver = 'MUSTER_CERT=copy/admin/client.pem MUSTER_KEY=copy/admin/client-key.pem';
  const key = '/muster/default/services/payments/planted';
  await run('admin', `${asLeaver} musterd ctl put ${key} '{"url":"http://10.0.0.21:8002"}'`, 'OK');

  for (const step of readSteps('new-authority.md')) {
    await follow(step);
    if (step.command.endsWith('rotate trust'))
      await refuse('admin', 'musterd cert rotate issue', /do not trust the new authority yet/);
    if (step.command.endsWith('rotate issue'))
      await refuse('admin', 'musterd cert rotate retire', /do not show a new certificate yet/);
  }

  await awaitOutput('admin', COUNT_ADMITTING, '0');
  await awaitOutput('admin', `musterd ctl get ${key} | grep -c '"status":"down"'`, '1');
  await run('admin', `musterd ctl del ${key}`, '1');
  await run('member1', 'sudo journalctl -u muster | grep -c "member started"', '2');
  await run('admin', 'scp -r copy/10.0.0.11 10.0.0.11:outdated');
  await refuse('member1', 'sudo sh outdated/install.sh', /an authority that was replaced/);
}

/** The host goes silent, and nothing of its member is left. */
async function loseHost(host: string): Promise<void> {
  await run(
    host,
    'sudo ip link set eth0 down; sudo systemctl kill -s KILL muster; sudo systemctl stop muster',
    '...',
  );
  await run(host, 'sudo rm -r /var/lib/muster /etc/muster /etc/etcd.env');
}

async function loseTwoMembers(): Promise<void> {
  await run('admin', 'musterd ctl user add ann --no-password', '...');
  await run('admin', 'MUSTER_ENDPOINTS=https://10.0.0.11:2379 musterd ctl snapshot save old.db', '...');
  await run('admin', 'musterd ctl user delete ann', '...');

  // Two members that fail together can take writes with them that no guide could bring back.
  await loseHost('member3');
  await awaitProgress();
  await loseHost('member2');
  await awaitOutput(
    'member1',
    'curl -s localhost:2381/metrics | grep ^etcd_server_has_leader',
    'etcd_server_has_leader 0',
  );

  const { calls } = await readLoad();
  await until(async () => (await readLoad()).calls > calls + 100);

  const { output: advice } = await hosts.run('admin', 'musterd doctor --access-file access.yaml');
  assert.match(advice, /keep the data of 10.0.0.11: run 'sudo musterd cluster recover'/);
  assert.doesNotMatch(advice, /member remove/);
  await refuse(
    'admin',
    'ssh 10.0.0.11 sudo musterd cluster restore - --token a --keep-users <old.db',
    /has newer data/,
  );

  await followSection('lost-majority.md', 'Recovering from the survivor');
  await awaitProgress();
  for (const host of ['member2', 'member3']) await run(host, 'sudo ip link set eth0 up');
  await followSection('lost-majority.md', 'Back to three members');
  // A member that has just joined may not name its clients to doctor yet, which then leaves that check out.
  await until(() => run('admin', 'musterd doctor', '...', 'Findings: 0. Checks passed: 10 of 10.'));

  await refuse('admin', 'musterd ctl user get ann', /not found/);
  await run('admin', 'musterd ctl member list | grep -c "started.*false"', '3');
  await run('member1', 'sudo systemctl show-environment | grep ETCD; true');
}

describe('drills', { skip: skipWithoutHosts() }, () => {
  before(installCluster);
  after(() => hosts.close());

  const drills = { 'a new authority': replaceAuthority, 'the loss of two members': loseTwoMembers };
  for (const [name, drill] of Object.entries(drills))
    test(name, async (t) => {
      const { failures, calls, acknowledged } = await runUnderLoad(drill);
      t.diagnostic(`${calls} calls, ${acknowledged.length} acknowledged writes`);
      assert.deepEqual(failures, []);
      await checkServices();
    });
});

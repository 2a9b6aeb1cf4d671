/** The commands of `musterctl` that run for long, while their cluster restarts or is restored. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, type TestContext, test } from 'node:test';
import { parseInitialCluster, restoreBackup } from '@muster/disk';
import { connect } from '@muster/sdk';
import { temporaryDirectory } from '../support/at-exit.ts';
import { Child } from '../support/child.ts';
import { type MusterMember, startMuster } from '../support/muster.ts';
import { MUSTERCTL } from '../support/programs.ts';

const WAIT_MS = 40_000;
const says = (child: Child, text: RegExp) =>
  child.ready(async () => assert.match(child.output, text), WAIT_MS);

async function cluster(t: TestContext) {
  const { members, endpoints, close } = await startMuster(1);
  const muster = connect({ endpoints, logger: { info() {}, warn() {} } });
  t.after(() => muster.close().then(close));
  const ctl = (...args: string[]) => {
    const child = new Child(MUSTERCTL, [`--endpoints=${endpoints}`, ...args]);
    t.after(() => child.stop('SIGKILL'));
    return child;
  };
  return { member: members[0] as MusterMember, muster, ctl };
}

describe('musterctl', { concurrency: true, timeout: 120_000 }, () => {
  test('import and make-mirror outlast restarts under writes, but not a wipe', async (t) => {
    const [source, target] = await Promise.all([cluster(t), cluster(t)]);
    await source.muster.kv.put('a/first', '');
    const importer = source.ctl('import', '--prefix=a/', target.member.clientUrl);
    const mirror = source.ctl(
      'make-mirror',
      '--prefix=a/',
      '--dest-prefix=b/',
      '--command-timeout=1m',
      target.member.clientUrl,
    );
    const arrives = async (key: string) => {
      await importer.ready(async () => assert.ok(await target.muster.kv.get(`a/${key}`)), WAIT_MS);
      await mirror.ready(async () => assert.ok(await target.muster.kv.get(`b/${key}`)), WAIT_MS);
    };
    await says(importer, /verified/);
    await arrives('first');

    // This lease keeps the import asking the source.
    await source.muster.kv.put('a/short', '', { lease: await source.muster.leases.grant('6s') });
    await arrives('short');
    // The import hears of the next key when it can no longer ask for its lease.
    importer.process.kill('SIGSTOP');
    await source.muster.kv.put('a/leased', '', { ttl: '10m' });
    await mirror.ready(async () => assert.ok(await target.muster.kv.get('b/leased')));
    await source.member.stop('SIGKILL');
    importer.process.kill('SIGCONT');
    await says(importer, /waiting for the source/);
    await source.member.start();
    await arrives('leased');

    await target.member.stop('SIGKILL');
    await source.muster.kv.put('a/later', '', { ttl: '10m' });
    for (const child of [importer, mirror]) await says(child, /waiting for the destination/);
    await target.member.start();
    await arrives('later');
    assert.doesNotMatch(importer.output, /conflict/);

    await target.member.stop('SIGKILL');
    rmSync(target.member.dataDir, { recursive: true });
    await target.member.start();
    await source.muster.kv.put('a/last', '');
    for (const child of [importer, mirror]) {
      assert.equal(await child.exited, 'exit code 1');
      await says(child, /the destination was wiped or restored/);
    }
  });

  test('elect ends when a restore brings the former leader back', async (t) => {
    const { member, muster, ctl } = await cluster(t);
    const former = await muster.lock('chair', { ttl: '10m' });
    const leader = ctl('elect', 'chair', 'me');
    await leader.ready(async () => assert.equal((await muster.kv.list('chair/')).items.length, 2), WAIT_MS);
    const snapshot = join(temporaryDirectory('outages'), 's.db');
    assert.equal(await ctl('snapshot', 'save', snapshot).exited, 'exit code 0');
    await former.release();
    await says(leader, /\nme\n/);
    await member.stop();
    const { name, peerUrl, dataDir } = member;
    rmSync(dataDir, { recursive: true });
    const initialCluster = parseInitialCluster(`${name}=${peerUrl}`);
    await restoreBackup({
      snapshot,
      name,
      dataDir,
      initialCluster,
      initialClusterToken: 'etcd-cluster',
      initialAdvertisePeerUrls: [peerUrl],
    });
    await member.start();
    await says(leader, /session expired/);
  });
});

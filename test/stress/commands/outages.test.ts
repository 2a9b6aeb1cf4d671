/** The commands of `musterctl` that run for long, while their cluster restarts or is restored. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, type TestContext, test } from 'node:test';
import { parseInitialCluster, restoreBackup } from '@muster/disk';
import { connect } from '@muster/sdk';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { Child } from '../../support/child.ts';
import { type MusterMember, startMuster } from '../../support/muster.ts';
import { MUSTERCTL } from '../../support/programs.ts';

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

describe('musterctl', { concurrency: true }, () => {
  test('make-mirror outlasts restarts under writes, but not a wipe', async (t) => {
    const [source, target] = await Promise.all([cluster(t), cluster(t)]);
    await source.muster.kv.put('a/first', '');
    const mirror = source.ctl(
      'make-mirror',
      '--prefix=a/',
      '--dest-prefix=b/',
      '--command-timeout=1m',
      target.member.clientUrl,
    );
    const arrives = (key: string) =>
      mirror.ready(async () => assert.ok(await target.muster.kv.get(`b/${key}`)), WAIT_MS);
    await arrives('first');

    await source.member.stop('SIGKILL');
    await source.member.start();
    await source.muster.kv.put('a/second', '');
    await arrives('second');

    await target.member.stop('SIGKILL');
    await source.muster.kv.put('a/later', '');
    await says(mirror, /waiting for the destination/);
    await target.member.start();
    await arrives('later');

    await target.member.stop('SIGKILL');
    rmSync(target.member.dataDir, { recursive: true });
    await target.member.start();
    await source.muster.kv.put('a/last', '');
    await says(mirror, /the destination was wiped or restored/);
    assert.equal(await mirror.exited, 'exit code 1');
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

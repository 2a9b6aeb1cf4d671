/** Two restores of one backup with the same flags begin alike and then diverge, so their members must never mix. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { appendFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { parseInitialCluster, restoreBackup } from '@muster/disk';
import { connectEtcd } from '@muster/etcd-client';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { type MusterMember, startMuster } from '../../support/muster.ts';

const put = async ({ clientUrl }: MusterMember, body: string) =>
  assert.ok((await fetch(`${clientUrl}/v1/kv/k`, { method: 'PUT', body })).ok);
const get = async ({ clientUrl }: MusterMember) => (await fetch(`${clientUrl}/v1/kv/k`)).text();

/** Returns three running members that were restored from a backup, and have then stored `first`. */
async function restoredCluster(t: TestContext) {
  const cluster = await startMuster(3);
  t.after(() => cluster.close());
  const members = cluster.members as [MusterMember, MusterMember, MusterMember];
  const snapshot = join(temporaryDirectory('restored-twice'), 's.db');
  const remote = connectEtcd({ endpoints: cluster.endpoints });
  t.after(() => remote.close());
  for await (const { blob } of remote.api.snapshot()) appendFileSync(snapshot, blob);
  const initialCluster = parseInitialCluster(members.map((one) => `${one.name}=${one.peerUrl}`).join());
  const restore = async (member: MusterMember) => {
    const { name, dataDir, peerUrl } = member;
    await member.stop('SIGKILL');
    rmSync(dataDir, { recursive: true });
    const flags = { initialCluster, initialClusterToken: 'restored', initialAdvertisePeerUrls: [peerUrl] };
    await restoreBackup({ snapshot, name, dataDir, ...flags });
  };
  await Promise.all(members.map(restore));
  await Promise.all(members.slice(0, 2).map((member) => member.start()));
  await put(members[0], 'first');
  await members[2].start();
  assert.equal(await get(members[2]), 'first', 'a member may start long after the others');
  return { members, restore };
}

test('a member of an earlier restore of the same backup is refused', async (t) => {
  const { members, restore } = await restoredCluster(t);
  const [a, b, missed] = members;
  await missed.stop('SIGKILL');
  await Promise.all([a, b].map(restore));
  await Promise.all([a.start(), b.start()]);
  await put(a, 'second');
  assert.equal(await get(b), 'second');
  const served = missed.start().then(() => assert.fail('it serves the history of the first restore'));
  const refused = async () => {
    while (!/has the data of store/.test(a.log()))
      await once(a.process?.stderr as NodeJS.EventEmitter, 'data');
  };
  await Promise.race([served, refused()]);
  assert.deepEqual([await get(a), await get(b)], ['second', 'second']);
});

test('a member that is restored again stops and names the remedy', async (t) => {
  const { members, restore } = await restoredCluster(t);
  const [a, , again] = members;
  await restore(again);
  await assert.rejects(again.start());
  assert.match(again.log(), /already been bootstrapped.*restored from a backup.*new --initial-cluster-token/);
  assert.equal(await get(a), 'first');
});

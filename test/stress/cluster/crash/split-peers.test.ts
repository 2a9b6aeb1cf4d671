/** A mistaken `--force-new-cluster` on one member must not end the others. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync, watch } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { putKey, readAll } from '../../../support/etcd-json.ts';
import { type MusterMember, makeMember, startMuster } from '../../../support/muster.ts';

const DISPROVED = /was that member started with --force-new-cluster/g;

async function untilDisproved(member: MusterMember, times: number): Promise<void> {
  const { stderr } = member.process ?? {};
  assert.ok(stderr);
  while ((member.log().match(DISPROVED)?.length ?? 0) < times) await once(stderr, 'data');
}

async function untilSaved({ dataDir }: MusterMember): Promise<void> {
  const watcher = watch(dataDir).unref();
  while (!existsSync(join(dataDir, 'STRAYS'))) await once(watcher, 'change');
  watcher.close();
}

test('members that know a split peer start again beside it, one after the other', async (t) => {
  const cluster = await startMuster(3);
  const [original, first, second] = cluster.members as [MusterMember, MusterMember, MusterMember];
  const initialCluster = cluster.members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join();
  const split = makeMember({ ...original, initialCluster, flags: ['--force-new-cluster'], env: {} });
  t.after(() => split.stop('SIGKILL').then(cluster.close));
  await original.stop();
  await putKey(first.clientUrl, 'split/1', 'x');
  await split.start();
  await Promise.all([untilDisproved(first, 1), untilDisproved(second, 1)]);
  await Promise.all([untilSaved(first), untilSaved(second)]);
  await Promise.all([first.stop(), second.stop()]);

  // Alone, the first one has no majority with which it could disprove the report again.
  await Promise.all([first.start(), untilDisproved(first, 2).then(second.start)]);
  await putKey(second.clientUrl, 'split/2', 'x');
  assert.equal((await readAll(first.clientUrl, 'split/')).size, 2);
});

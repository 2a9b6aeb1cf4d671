/** Tests that a restored store leaves the revisions of the lost one behind: see `StoreEpoch`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '@muster/base';
import type { WatchResponse } from '@muster/kv';
import { findUnusedRevision } from '../src/maintenance/epoch.ts';
import { put, SimCluster, type SimMember } from './sim-cluster.ts';
import { restoreEmptyBackup } from './sim-restore.ts';

const NOW_MS = Date.UTC(2027, 0);
const DAY_MS = 24 * 3600_000;

function restoreAll(seed: number): SimCluster {
  const cluster = new SimCluster(3, `restored revisions ${seed}`);
  for (const m of cluster.members) restoreEmptyBackup(cluster, m, true);
  return cluster;
}

/** Each member's wall clock is a day ahead of the one before. */
const start = (cluster: SimCluster, m: SimMember) =>
  cluster.start(m, { unixMs: () => NOW_MS + Number(m.id) * DAY_MS + cluster.clock.nowMs() });

const write = async (m: SimMember, key: string) => Number((await put(m, key, 'x')).header.revision);

for (let seed = 1; seed <= 10; seed++) {
  test(`members with different clocks agree on an unused revision before any write, seed ${seed}`, async () => {
    const cluster = restoreAll(seed);
    const [late, ...early] = cluster.members as [SimMember, SimMember, SimMember];
    for (const m of early) start(cluster, m);
    const first = await cluster.wait(Promise.all(early.map((m) => write(m, 'lock'))));
    assert.ok(Math.min(...first) > findUnusedRevision(1, NOW_MS));

    start(cluster, late);
    const revision = await cluster.wait(write(late, 'lock'));
    assert.equal(revision, Math.max(...first) + 1);

    for (const m of cluster.members) cluster.crash(m);
    for (const m of cluster.members) start(cluster, m);
    assert.equal(await cluster.wait(write(late, 'lock')), revision + 1);
    await cluster.run(500);
    assert.equal(new Set(cluster.members.map((m) => m.member?.machine.storeHash())).size, 1);
  });
}

test('a watcher of the lost store that returns before the first election is told to read again', async () => {
  const cluster = restoreAll(0);
  for (const m of cluster.members) start(cluster, m);
  const responses: WatchResponse[] = [];
  cluster.members[0]?.api.watch(
    { key: utf8('key'), startRevision: 500 },
    (response) => responses.push(response) > 0,
  );
  await cluster.run(10_000, () => responses.length === 2);
  const last = responses.at(-1);
  assert.ok(last?.type === 'canceled' && last.compactRevision > 500);
});

test('a survivor that goes on alone skips the revisions that it has missed, and keeps its history', async () => {
  const cluster = new SimCluster(3, 'lagging survivor');
  const [survivor, other] = cluster.members as [SimMember, SimMember];
  await cluster.wait(write(survivor, 'key'));
  await cluster.run(500);
  cluster.crash(survivor);
  const missed = await cluster.wait(write(other, 'lock'));
  for (const m of cluster.members) cluster.crash(m);
  cluster.start(survivor, { forceNewCluster: true, unixMs: () => NOW_MS });
  await cluster.elect();
  const revision = await cluster.wait(write(survivor, 'key'));
  assert.ok(revision > missed);

  const revisions: number[] = [];
  survivor.api.watch({ key: utf8('key'), startRevision: 1 }, (response) => {
    if (response.type === 'events') revisions.push(...response.batch.events.map(({ kv }) => kv.modRevision));
    return true;
  });
  await cluster.run(1000);
  assert.deepEqual(revisions, [2, revision]);
});

test('the revision grows and stays safe, whatever the clock says', () => {
  const restored = findUnusedRevision(1, NOW_MS) + 5;
  assert.equal(findUnusedRevision(restored, NOW_MS + 1000), restored - 5 + 100_000);
  for (const unixMs of [0, NOW_MS - DAY_MS, Date.UTC(9999, 0)])
    assert.equal(findUnusedRevision(restored, unixMs), restored + 1_000_000_000);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '@muster/base';
import { expectMarks } from '@muster/base/testing';
import { put, SimCluster, type SimMember } from './sim-cluster.ts';

const epochOf = (m: SimMember) => m.member?.machine.epoch;
const read = (m: SimMember) => m.api.range({ key: utf8('a') });
const snapshotOf = ({ disk }: SimMember) => ({
  engine: disk.engine.crashCopy(),
  log: structuredClone(disk.log),
});

/** Founds a cluster of three; its epoch is the one of every member's first answer. */
async function founded(seed: number): Promise<{ cluster: SimCluster; epoch: string }> {
  const cluster = new SimCluster(3, seed);
  const answers = await cluster.wait(Promise.all(cluster.members.map(read)));
  const epochs = new Set(answers.map(({ header }) => header.epoch));
  assert.equal(epochs.size, 1, 'every member names the store alike');
  assert.deepEqual(new Set(answers.map(({ header }) => header.revision)), new Set([1]));
  return { cluster, epoch: [...epochs][0] as string };
}

test('two stores founded with the same flags have different epochs, and each keeps its own', async () => {
  const { cluster, epoch } = await founded(1);
  const other = await founded(2);
  assert.match(epoch, /^[0-9a-f]{16}$/);
  assert.notEqual(other.epoch, epoch);
  const [one] = cluster.members as [SimMember];
  assert.equal((await cluster.wait(put(one, 'a', '1'))).header.revision, 2, 'it uses up no revision');
  for (const m of cluster.members) cluster.crash(m);
  for (const m of cluster.members) cluster.start(m);
  const again = await cluster.wait(Promise.all(cluster.members.map(read)));
  assert.deepEqual(new Set(again.map(({ header }) => header.epoch)), new Set([epoch]));
});

test('a member that gets a snapshot has the epoch of the others', async () => {
  const cluster = new SimCluster(1, 3, { logEntriesMax: 20, logCatchUpEntries: 5 });
  const first = await cluster.elect();
  for (let i = 0; i < 60; i++) await cluster.wait(put(first, `k${i}`, 'v'));
  const added = await cluster.wait(first.api.memberAdd({ peerUrls: ['http://127.0.0.1:9999'] }));
  const second = cluster.join(added.member.id, first);
  const { header } = await cluster.wait(read(second));
  assert.equal(header.epoch, epochOf(first));
  assert.equal(second.member?.counters.snapshotsReceived, 1);
});

test('one that goes on alone begins another store: acknowledged writes may be missing', async () => {
  const { cluster, epoch } = await founded(4);
  for (const m of cluster.members) cluster.crash(m);
  const [alone] = cluster.members as [SimMember];
  cluster.start(alone, { forceNewCluster: true });
  await cluster.elect();
  const { header } = await cluster.wait(read(alone));
  assert.match(header.epoch ?? '', /^[0-9a-f]{16}$/);
  assert.notEqual(header.epoch, epoch);
});

test('a copy that was put back begins another store if its member leads, and hears the rest if it follows', async (t) => {
  expectMarks(t, 'member: copy-of-a-store-settled');
  const { cluster, epoch } = await founded(6);
  const settled: bigint[] = [];
  const restart = (copies: readonly SimMember[]) => {
    for (const m of cluster.members) cluster.crash(m);
    for (const m of cluster.members) {
      cluster.start(m, copies.includes(m) ? { isCopy: true, onCopySettled: () => settled.push(m.id) } : {});
    }
    return cluster.wait(Promise.all(cluster.members.map(read)));
  };
  const all = await restart(cluster.members);
  const [next] = new Set(all.map(({ header }) => header.epoch));
  assert.notEqual(next, epoch);
  assert.deepEqual(new Set(all.map(({ header }) => header.epoch)), new Set([next]));
  assert.equal(settled.length, 3);
  const leader = await cluster.elect();
  const follower = cluster.members.find((m) => m !== leader) as SimMember;
  cluster.crash(follower);
  cluster.start(follower, { isCopy: true, onCopySettled: () => settled.push(follower.id) });
  assert.equal((await cluster.wait(read(follower))).header.epoch, next, 'the others have all there is');
  assert.equal(settled.length, 4);
  const hashes = cluster.members.map((m) => m.member?.machine.storeHash());
  assert.equal(new Set(hashes).size, 1);
});

for (const [name, limits] of [
  ['in its log', {}],
  ['no longer in its log', { logEntriesMax: 20, logCatchUpEntries: 5 }],
] as const) {
  test(`a newer copy stops beside a majority of older ones, if the writes they lack are ${name}`, async () => {
    const cluster = new SimCluster(3, 7, limits);
    const restart = async (members: readonly SimMember[], isCopy: boolean) => {
      for (const m of cluster.members) cluster.crash(m);
      for (const m of members) cluster.start(m, { isCopy });
      return cluster.elect();
    };
    await cluster.wait(put(await cluster.elect(), 'a', 'common'));
    await cluster.run(2000);
    const [newer, ...older] = cluster.members as [SimMember, ...SimMember[]];
    const saved = older.map(snapshotOf);
    // The writes that get lost have the term that the older copies would use next.
    await restart(cluster.members, false);
    for (let i = 0; i < 60; i++) await cluster.wait(put(newer, 'a', 'lost'));
    await cluster.run(2000);
    for (const m of cluster.members) cluster.crash(m);
    for (const [i, m] of older.entries()) Object.assign(m.disk, saved[i]);
    await cluster.wait(put(await restart(older, true), 'a', 'acknowledged'));

    cluster.start(newer, { isCopy: true });
    let wasRead = false;
    read(newer).then(
      () => (wasRead = true),
      () => {},
    );
    await assert.rejects(cluster.run(3000), /were restored without this one/);
    assert.equal(wasRead, false);
  });
}

for (const [name, wasMoved] of [
  [', although it is no copy itself', false],
  [', also if the term has leapt since the copy was made', true],
] as const) {
  test(`a leader that needed the vote of a copy begins another store${name}`, async () => {
    const { cluster } = await founded(8);
    await cluster.run(2000);
    const [survivor, copy] = cluster.members as [SimMember, SimMember];
    const saved = snapshotOf(copy);
    if (wasMoved) {
      for (const m of cluster.members) cluster.crash(m);
      await cluster.run(1000);
      for (const m of cluster.members) cluster.start(m, { isCopy: true });
    }
    await cluster.wait(put(survivor, 'a', 'newer than the copy'));
    const { epoch } = (await cluster.wait(read(survivor))).header;
    await cluster.wait(new Promise((flushed) => survivor.disk.engine.flush(flushed)));
    for (const m of cluster.members) cluster.crash(m);
    // The last heartbeats of the former leader must not reach the copy.
    await cluster.run(1000);
    Object.assign(copy.disk, saved);
    cluster.start(survivor);
    cluster.start(copy, { isCopy: true });
    assert.equal(await cluster.elect(), survivor);
    const { header } = await cluster.wait(read(survivor));
    assert.notEqual(header.epoch, epoch);
    cluster.crash(survivor);
    cluster.start(survivor);
    await cluster.elect();
    assert.equal((await cluster.wait(read(survivor))).header.epoch, header.epoch, 'once is enough');
  });
}

test('a new epoch ends the watches that require a leader at a member that kept running', async () => {
  const cluster = new SimCluster(3, 9);
  const survivor = await cluster.elect();
  await cluster.wait(read(survivor));
  await cluster.run(500);
  const reasons: string[] = [];
  const watch = () =>
    survivor.api.watch(
      { key: utf8('a') },
      (response) => response.type !== 'canceled' || reasons.push(response.reason) > 0,
      { requireLeader: true },
    );
  watch();
  const { machine, proposer } = survivor.member ?? assert.fail();
  proposer.proposeAsLeader({ type: 'storeEpoch', epoch: 5n, instead: machine.epochs[0] as bigint }, () => {});
  await cluster.run(500);
  assert.deepEqual(reasons, ['etcdserver: no leader']);
  watch();
  await cluster.run(2000);
  assert.equal(reasons.length, 1, 'a watch of the new epoch stays');
});

test('a snapshot of a new epoch ends all watches before they get events of the other history', async () => {
  const cluster = new SimCluster(3, 10, { logEntriesMax: 20, logCatchUpEntries: 5 });
  await cluster.wait(put(await cluster.elect(), 'a', 'common'));
  await cluster.run(2000);
  const [survivor, ...restored] = cluster.members as [SimMember, SimMember, SimMember];
  const saved = restored.map(snapshotOf);
  const seen: string[] = [];
  survivor.api.watch({ key: utf8('a') }, (response) => {
    if (response.type === 'events') seen.push(`${response.batch.events.length} events`);
    if (response.type === 'canceled') seen.push(response.reason);
    return true;
  });
  await cluster.wait(put(survivor, 'a', 'lost'));
  for (const m of restored) cluster.network.cut(m.id, survivor.id);
  for (const m of restored) cluster.crash(m);
  await cluster.run(3000);
  for (const [i, m] of restored.entries()) {
    Object.assign(m.disk, saved[i]);
    cluster.start(m, { isCopy: true });
  }
  for (let i = 0; i < 60; i++) await cluster.wait(put(restored[0], 'a', 'new'));
  await cluster.run(2000);
  // The next leader probes at the end of its log, which says nothing about the entries that differ.
  for (const m of restored) cluster.crash(m);
  for (const m of restored) cluster.start(m);
  await cluster.wait(put(restored[0], 'a', 'new'));
  cluster.network.heal();
  await cluster.run(3000);
  assert.equal(survivor.member?.counters.snapshotsReceived, 1);
  assert.deepEqual(seen, ['1 events', 'the cursor belongs to another store epoch']);
});

test('a majority that goes back in time unnoticed does not use a term again, so the other member stops', async () => {
  const cluster = new SimCluster(3, 11);
  const restart = async (members: readonly SimMember[]) => {
    for (const m of cluster.members) cluster.crash(m);
    await cluster.run(1000);
    for (const m of members) cluster.start(m);
    return cluster.elect();
  };
  await cluster.wait(put(await cluster.elect(), 'a', 'common'));
  await cluster.run(2000);
  const [newer, ...older] = cluster.members as [SimMember, ...SimMember[]];
  const saved = older.map(snapshotOf);
  await cluster.wait(put(await restart(cluster.members), 'a', 'lost'));
  await cluster.run(2000);
  for (const m of cluster.members) cluster.crash(m);
  for (const [i, m] of older.entries()) Object.assign(m.disk, saved[i]);
  await cluster.wait(put(await restart(older), 'a', 'acknowledged'));
  await cluster.run(2000);
  cluster.start(newer);
  await assert.rejects(cluster.run(5000), /have lost acknowledged writes/);
});

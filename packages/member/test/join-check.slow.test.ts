/** Tests which members may take part with an empty log: see `JoinCheck`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '@muster/base';
import { expectMarks, ManualClock } from '@muster/base/testing';
import type { NodeId } from '@muster/raft';
import { JoinCheck } from '../src/membership/join-check.ts';
import { encodeAnswer } from '../src/requests/member-call-codec.ts';
import { put, SimCluster, type SimMember } from './sim-cluster.ts';
import { restoreEmptyBackup } from './sim-restore.ts';
import { standIn } from './stand-in.ts';

test('one that joins goes by the members that there are, not by those of when it asked', async () => {
  const cluster = new SimCluster(3, 61);
  cluster.strict = false;
  for (const m of cluster.members) {
    cluster.crash(m);
    cluster.start(m);
  }
  await cluster.elect();
  await cluster.run(500);
  const via = cluster.leader as SimMember;
  const { member } = await cluster.wait(via.api.memberAdd({ peerUrls: ['http://d:1'] }));
  const joiner = cluster.join(member.id, via);
  for (const { id } of cluster.members) if (id !== joiner.id) cluster.network.cut(id, joiner.id);
  for (const m of cluster.members.filter((each) => each !== via && each !== joiner)) {
    await cluster.wait(via.api.memberRemove({ id: m.id }));
    assert.ok(await cluster.run(5000, () => m.removed));
  }
  await cluster.run(5000, () => via.member?.soft.leader === 0n);
  cluster.network.heal();
  assert.ok(await cluster.run(5000, () => cluster.leader === via), 'the two that are left are enough');
  await cluster.wait(put(via, 'a', '1'));
  const { kvs } = await cluster.wait(joiner.api.range({ key: utf8('a') }));
  assert.equal(kvs.length, 1);
});

test('one that begins with an empty log gives those that it does not reach an election timeout to be reached', (t) => {
  expectMarks(t, 'member: new-member-gives-others-time');
  const clock = new ManualClock();
  const connected = new Set<NodeId>([2n]);
  let admitted = 0;
  const initialMembers = [1n, 2n, 3n].map((id) => ({
    id,
    name: '',
    peerUrls: [],
    clientUrls: [],
    isLearner: false,
  }));
  const transport = {
    send: () => true,
    connectedForMs: (peer: NodeId) => (connected.has(peer) ? 1 : undefined),
  };
  const joinCheck = new JoinCheck(
    standIn({ clock, transport, initialMembers }, { firstRequestId: () => 7, wake: () => admitted++ }),
  );
  const unknown = encodeAnswer({ type: 'isKnown', known: false, index: 0, voters: [1n, 2n, 3n] });
  joinCheck.ask();
  joinCheck.onResponse(2n, 7, unknown);
  clock.advance(999);
  joinCheck.ask();
  assert.equal(admitted, 0, 'a majority has answered, and one may still know better');
  connected.add(3n);
  clock.advance(5000);
  joinCheck.ask(3n);
  assert.equal(admitted, 0, 'it is there now, and will be heard');
  joinCheck.onResponse(3n, 7, unknown);
  assert.equal(admitted, 1);
  assert.ok(joinCheck.admitted);
});

for (let seed = 1; seed <= 20; seed++) {
  test(`a member that lost its data and one that never ran do not begin anew together, seed ${seed}`, async () => {
    const cluster = new SimCluster(3, `admission ${seed}`);
    const [kept, lost, late] = cluster.members as [SimMember, SimMember, SimMember];
    cluster.crash(late);
    late.disk.wipe();
    await cluster.elect();
    await cluster.run(500);
    await cluster.wait(put(kept, 'acknowledged', 'x'));
    for (const m of [kept, lost]) cluster.crash(m);
    lost.disk.wipe();
    const fatal: string[] = [];
    cluster.onFatal = (m, error) => {
      cluster.clock.defer(() => cluster.crash(m));
      fatal.push(`${m.id}: ${error.message}`);
    };
    const order = cluster.prng.chance(0.5) ? [late, lost, kept] : [lost, kept, late];
    for (const m of order) {
      cluster.start(m);
      await cluster.run(cluster.prng.int(0, 40));
    }
    await cluster.run(5000);
    assert.match(fatal.join(), new RegExp(`^${lost.id}: .*already been bootstrapped`));
    const { kvs } = await cluster.wait(kept.api.range({ key: utf8('acknowledged') }));
    assert.equal(kvs.length, 1, 'what was acknowledged is there');
  });
}

function restore(cluster: SimCluster, m: SimMember): void {
  restoreEmptyBackup(cluster, m);
  cluster.start(m);
}

for (let seed = 1; seed <= 10; seed++) {
  test(`a member of an earlier restore that connects before the first election is ignored, seed ${seed}`, async () => {
    const cluster = new SimCluster(3, `restored twice ${seed}`);
    const [a, b, missed] = cluster.members as [SimMember, SimMember, SimMember];
    for (const m of cluster.members) cluster.crash(m);
    for (const m of cluster.members) restore(cluster, m);
    await cluster.wait(put(a, 'first', 'x'));
    await cluster.run(500);
    for (const m of cluster.members) cluster.crash(m);
    for (const m of [a, b]) restore(cluster, m);
    assert.ok(await cluster.run(5000, () => [a, b].every((m) => m.member?.joinCheck.admitted)));
    cluster.start(missed);
    // It stops if the new leader reaches it with entries that contradict those that it has committed.
    assert.ok(missed.transport);
    const deliverToMissed = missed.transport.deliver.bind(missed.transport);
    missed.transport.deliver = (event) => {
      try {
        deliverToMissed(event);
      } catch (error) {
        assert.match(String(error), /were restored without this one/);
        cluster.crash(missed);
      }
    };
    // The real transport delivers nothing from another store once the receiver has an epoch of its own.
    for (const { member, transport } of [a, b]) {
      assert.ok(member && transport);
      const deliver = transport.deliver.bind(transport);
      transport.deliver = (event) => {
        const { epoch } = member.machine;
        const isForeign = epoch !== undefined && epoch !== missed.member?.machine.epoch;
        if (!(isForeign && 'from' in event && event.from === missed.id)) deliver(event);
      };
    }
    assert.ok(await cluster.run(20_000, () => [a, b].every((m) => m.member?.machine.epoch !== undefined)));
    for (const m of [a, b])
      assert.deepEqual((await cluster.wait(m.api.range({ key: utf8('first') }))).kvs, []);
  });
}

const ALL_FOUNDERS = { awaitsAllFounders: true };

/** Crashes all members, and empties the disks of those given. */
function loseDisks(cluster: SimCluster, lost: readonly SimMember[]): void {
  for (const m of cluster.members) cluster.crash(m);
  for (const m of lost) m.disk.wipe();
}

for (const forceNewCluster of [false, true]) {
  test(`two members that lost their disks wait for the third${forceNewCluster ? ', even if forced' : ''}`, async () => {
    const cluster = new SimCluster(3, 'lost disks');
    const [kept, ...lost] = cluster.members as [SimMember, SimMember, SimMember];
    await cluster.wait(put(kept, 'acknowledged', 'x'));
    await cluster.run(500);
    loseDisks(cluster, lost);
    for (const m of lost) cluster.start(m, { ...ALL_FOUNDERS, forceNewCluster });
    assert.equal(await cluster.run(20_000, () => cluster.leader !== undefined), false);
    assert.match(cluster.logs.join('\n'), /waits for all members of --initial-cluster/);

    const fatal: string[] = [];
    cluster.onFatal = (m, { message }) => {
      cluster.clock.defer(() => cluster.crash(m));
      fatal.push(message);
    };
    cluster.start(kept, ALL_FOUNDERS);
    assert.ok(await cluster.run(5000, () => fatal.length === 2));
    for (const message of fatal) assert.match(message, /musterd cluster recover/);

    cluster.crash(kept);
    cluster.start(kept, { ...ALL_FOUNDERS, forceNewCluster: true });
    await cluster.elect();
    assert.equal((await cluster.wait(kept.api.range({ key: utf8('acknowledged') }))).kvs.length, 1);
  });
}

test('founders that wait for each other serve once the last has started', async () => {
  const cluster = new SimCluster(3, 'late founder');
  loseDisks(cluster, cluster.members);
  for (const m of cluster.members) {
    assert.equal(await cluster.run(3000, () => cluster.leader !== undefined), false);
    cluster.start(m, ALL_FOUNDERS);
  }
  for (const m of cluster.members) await cluster.wait(put(m, 'key', 'x'));
});

for (let seed = 1; seed <= 10; seed++) {
  test(`two empty founders follow the one member that was restored, seed ${seed}`, async () => {
    const cluster = new SimCluster(3, `one restored ${seed}`);
    const [restored, ...empty] = cluster.members as [SimMember, SimMember, SimMember];
    loseDisks(cluster, empty);
    restore(cluster, restored);
    const [restoredAs] = restored.member?.machine.epochs ?? [];
    for (const m of empty) cluster.start(m, ALL_FOUNDERS);
    for (const m of cluster.members) {
      await cluster.wait(put(m, 'key', 'x'));
      assert.equal(m.member?.machine.epochs.at(-1), restoredAs);
    }
  });
}

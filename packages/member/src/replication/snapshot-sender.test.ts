import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expectMarks, ManualClock } from '@muster/base/testing';
import { EMPTY_CONF_STATE, type NodeId } from '@muster/raft';
import { standIn } from '../../test/stand-in.ts';
import type { SnapshotStore } from '../host/ports.ts';
import { encodeRaftMeta } from './raft-meta.ts';
import { SnapshotSender } from './snapshot-sender.ts';

const meta = { index: 50, term: 3, confState: { ...EMPTY_CONF_STATE, voters: [1n] } };
const withRoom = { lacksRoom: (_to: NodeId, _bytes: number, done: (lacks: boolean) => void) => done(false) };

test('peers that ask while a snapshot is made share it; one that fails is told of later each time', (t) => {
  expectMarks(t, 'member: peers-share-a-snapshot', 'member: snapshot-not-sent');
  const clock = new ManualClock();
  const made: Parameters<SnapshotStore['create']>[0][] = [];
  const sent: [to: NodeId, name: string, index: number][] = [];
  const reports: [to: NodeId, ok: boolean][] = [];
  const member = standIn(
    {
      snapshots: {
        create: (done) => void made.push(done),
        prune: () => {},
      },
      transport: {
        sendSnapshot(to, { snapshot }, name, done) {
          sent.push([to, name, snapshot.index]);
          done(to === 3n ? new Error('not connected') : undefined);
        },
      },
      clock,
    },
    { raft: { reportSnapshot: (to, ok) => reports.push([to, ok]) } },
  );
  const sender = new SnapshotSender(member);
  const message = { type: 'snapshot', from: 1n, term: 3, snapshot: { ...meta, index: 40 } } as const;
  for (const to of [2n, 3n]) sender.send({ ...message, to });
  assert.deepEqual([made.length, sender.holdIndex()], [1, 0]);
  made[0]?.(undefined, { name: 'one', raftMeta: encodeRaftMeta(meta) });
  assert.deepEqual(sent, [
    [2n, 'one', 50],
    [3n, 'one', 50],
  ]);
  assert.deepEqual(reports, [[2n, true]]);
  clock.advance(10_000);
  assert.deepEqual(reports, [
    [2n, true],
    [3n, false],
  ]);
  assert.deepEqual([member.counters.snapshotsSent, member.counters.snapshotsFailed], [1, 1]);
});

test('a snapshot is removed when its last transfer ends, also if that fails', () => {
  const pruned: string[] = [];
  const ends = new Map<NodeId, (error?: Error) => void>();
  let made = 0;
  const member = standIn(
    {
      snapshots: {
        create: (done) => done(undefined, { name: `${++made}.snap`, raftMeta: encodeRaftMeta(meta) }),
        prune: (last) => void pruned.push(last),
      },
      transport: { sendSnapshot: (to, _message, _name, done) => void ends.set(to, done) },
      clock: new ManualClock(),
    },
    { raft: { reportSnapshot() {} }, memberCalls: withRoom },
  );
  const sender = new SnapshotSender(member);
  const send = (to: NodeId) => sender.send({ type: 'snapshot', from: 1n, to, term: 3, snapshot: meta });
  send(2n);
  send(3n);
  ends.get(3n)?.(new Error('its disk is full'));
  assert.deepEqual([made, pruned, sender.holdIndex()], [1, [], 50]);
  ends.get(2n)?.();
  send(3n);
  ends.get(3n)?.(new Error('its disk is full'));
  assert.deepEqual(pruned, ['1.snap', '2.snap']);
  assert.equal(sender.holdIndex(), Number.POSITIVE_INFINITY);
});

test('a leader without room for a snapshot lets another member lead, but only once', () => {
  let transfers = 0;
  const member = standIn(
    {
      snapshots: { create: (done) => done(new Error('the disk is full'), undefined as never) },
      clock: new ManualClock(),
    },
    { leadership: { stepDown: () => void transfers++ }, memberCalls: withRoom },
  );
  const sender = new SnapshotSender(member);
  const afterEach = Array.from({ length: 7 }, () => {
    sender.send({ type: 'snapshot', from: 1n, to: 2n, term: 3, snapshot: meta });
    return transfers;
  });
  assert.deepEqual(afterEach, [0, 0, 1, 1, 1, 1, 1]);
});

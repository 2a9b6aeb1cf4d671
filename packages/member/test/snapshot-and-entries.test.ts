import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '@muster/base';
import { expectMarks } from '@muster/base/testing';
import type { Member } from '../src/index.ts';
import { decodeRaftMeta, RAFT_META_KEY } from '../src/replication/raft-meta.ts';
import { put, SimCluster, type SimMember } from './sim-cluster.ts';

test('entries that come in one iteration with a snapshot are written to the log behind it', async (t) => {
  expectMarks(t, 'member: entries-come-with-a-snapshot', 'member: write-not-retried-after-a-snapshot');
  const cluster = new SimCluster(3, 31);
  const leader = await cluster.elect();
  const away = cluster.live().find((m) => m !== leader) as SimMember;
  for (const m of cluster.members) cluster.network.cut(away.id, m.id);
  for (let i = 0; i < 10; i++) await cluster.wait(put(leader, `a${i}`, 'x'));
  const snapshot = leader.disk.engine.crashCopy();
  const { index, term } = decodeRaftMeta(snapshot.get('meta', RAFT_META_KEY) as Uint8Array);
  for (let i = 0; i < 10; i++) await cluster.wait(put(leader, `b${i}`, 'x'));
  const entries = leader.disk.contents().entries.filter((entry) => entry.index > index);
  const last = entries.at(-1)?.index as number;
  assert.ok(last > index);

  cluster.deliverSnapshot(leader, away, snapshot);
  const message = { type: 'append', from: leader.id, to: away.id, prevIndex: index, prevTerm: term } as const;
  const append = { ...message, term: (leader.member as Member).soft.term, entries, commit: last };
  away.transport?.deliver({ type: 'message', from: leader.id, message: { type: 'raft', message: append } });
  await cluster.run(500);

  assert.equal(away.disk.contents().entries.at(-1)?.index, last, 'what was acknowledged is on disk');
  assert.equal(away.member?.applied, last);
  cluster.crash(away);
  cluster.start(away);
  cluster.network.heal();
  await cluster.run(500);
  const { kvs } = (away.member as Member).machine.range({ key: utf8('b9') });
  assert.equal(kvs.length, 1, 'it is there after a crash');
});

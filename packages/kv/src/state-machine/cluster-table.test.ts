import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { expectMarks } from '@muster/base/testing';
import { KvError } from '@muster/contract';
import { decodeCommand, encodeCommand } from '../commands/command-codec.ts';
import { MemoryEngine } from '../testing/memory-engine.ts';
import { ClusterTable, type MemberChange } from './cluster-table.ts';

const outcome = (table: ClusterTable, change: MemberChange): string => {
  const before = table.members();
  try {
    table.change(change);
    return 'done';
  } catch (error) {
    assert.ok(error instanceof KvError);
    assert.deepEqual(table.members(), before, 'a change that is refused changes nothing');
    return error.code;
  }
};

const add = (id: bigint, url: string, isLearner = false): MemberChange => ({
  type: 'memberAdd',
  id,
  peerUrls: [url],
  isLearner,
  learnersMax: 1,
});

describe('changes of the members', () => {
  it('are refused if the voters are no longer those that they were checked against', () => {
    const table = new ClusterTable(new MemoryEngine());
    for (const id of [1n, 2n, 3n]) table.change(add(id, `http://h:${id}`, id === 3n));
    for (const [type, id, ifVoters, expected] of [
      ['memberPromote', 3n, [1n], 'UNHEALTHY_CLUSTER'],
      ['memberPromote', 3n, [1n, 2n], 'done'],
      ['memberRemove', 1n, [1n, 2n], 'UNHEALTHY_CLUSTER'],
      ['memberRemove', 1n, [1n, 2n, 3n], 'done'],
    ] as const) {
      const { command } = decodeCommand(encodeCommand({ member: 1n, sequence: 1 }, { type, id, ifVoters }));
      assert.equal(outcome(table, command as MemberChange), expected);
    }
  });

  it('are checked in the order of etcd, and survive a restart', (t) => {
    expectMarks(t, 'kv: last-voter-stays', 'kv: removed-id-does-not-come-back');
    const engine = new MemoryEngine();
    const table = new ClusterTable(engine);
    assert.equal(outcome(table, add(1n, 'http://a:1')), 'done');
    assert.equal(outcome(table, add(1n, 'http://a:1')), 'MEMBER_EXISTS', 'the same URL within one second');
    assert.equal(outcome(table, add(2n, 'http://a:1')), 'PEER_URL_EXISTS');
    assert.equal(outcome(table, add(2n, 'http://b:1', true)), 'done');
    assert.equal(outcome(table, add(3n, 'http://c:1', true)), 'TOO_MANY_LEARNERS');
    assert.equal(outcome(table, { type: 'memberPromote', id: 1n }), 'MEMBER_NOT_LEARNER');
    assert.equal(outcome(table, { type: 'memberPromote', id: 9n }), 'MEMBER_NOT_FOUND');
    assert.equal(
      outcome(table, { type: 'memberRemove', id: 1n }),
      'MEMBER_NOT_ENOUGH_STARTED',
      'the last voter',
    );
    assert.equal(outcome(table, { type: 'memberPromote', id: 2n }), 'done');
    assert.equal(
      outcome(table, { type: 'memberUpdate', id: 2n, peerUrls: ['http://a:1'] }),
      'PEER_URL_EXISTS',
    );
    assert.equal(
      outcome(table, { type: 'memberUpdate', id: 2n, peerUrls: ['http://b:1', 'http://b:2'] }),
      'done',
    );
    assert.equal(outcome(table, { type: 'memberRemove', id: 1n }), 'done');
    assert.equal(outcome(table, { type: 'memberRemove', id: 1n }), 'MEMBER_NOT_FOUND');
    assert.equal(
      outcome(table, { type: 'memberUpdate', id: 1n, peerUrls: ['http://d:1'] }),
      'MEMBER_NOT_FOUND',
    );
    assert.equal(outcome(table, add(1n, 'http://a:1')), 'MEMBER_NOT_FOUND', 'its id never comes back');
    assert.equal(outcome(table, add(4n, 'http://a:1')), 'done', 'its URL may');
    engine.commit(1);
    for (const each of [table, new ClusterTable(engine)]) {
      assert.deepEqual(
        each.members().map((m) => [m.id, m.peerUrls, m.isLearner]),
        [
          [2n, ['http://b:1', 'http://b:2'], false],
          [4n, ['http://a:1'], false],
        ],
      );
      assert.deepEqual(each.removedIds(), [1n]);
    }
  });
});

it('a member beyond the hundredth is refused, whatever --max-learners allows', () => {
  const table = new ClusterTable(new MemoryEngine());
  const join = (id: bigint, isLearner: boolean) =>
    outcome(table, { type: 'memberAdd', id, peerUrls: [`http://h:${id}`], isLearner, learnersMax: 500 });
  for (let id = 1n; id <= 100n; id++) assert.equal(join(id, id > 1n), 'done');
  assert.deepEqual([join(101n, true), join(101n, false)], ['BAD_REQUEST', 'BAD_REQUEST']);
  table.change({ type: 'memberRemove', id: 100n });
  assert.equal(join(101n, true), 'done');
});

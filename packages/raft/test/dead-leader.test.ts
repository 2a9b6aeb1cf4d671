/** A dead process resets its connections: the survivors elect without waiting for a timeout. */
import { strict as assert } from 'node:assert';
import { describe, test } from 'node:test';
import { expectMarks } from '@muster/base/testing';
import { bytes, entry } from './lone.ts';
import { ledBy, without } from './sim-group.ts';

describe("a leader's process is known dead", () => {
  test('of three, the survivors elect without one tick', () => {
    for (const dead of [1n, 2n, 3n]) {
      const group = ledBy(dead, [1n, 2n, 3n]);
      group.crash(dead);
      for (const m of group.up) m.running.leaderGone(dead);
      group.settle();
      const leader = group.leader();
      assert.ok(leader && leader.id !== dead, `after the death of ${dead}`);
      assert.equal(leader.term, 2);
    }
  });

  test('it does not matter who hears of it first: a pre-vote that comes too early is answered later', (t) => {
    expectMarks(t, 'raft: kept-pre-vote-answered');
    for (const order of [
      [2n, 3n],
      [3n, 2n],
    ]) {
      const group = ledBy(1n, [1n, 2n, 3n]);
      group.crash(1n);
      for (const id of order) {
        group.node(id).leaderGone(1n);
        group.settle();
      }
      assert.equal(group.leader()?.id, 2n, `order ${order}`);
    }
  });

  test('when the first in line lacks entries, the one that refuses it stands at once', (t) => {
    expectMarks(t, 'raft: survivor-with-the-newer-log-stands', 'raft: vote-refused-to-an-older-log');
    const group = ledBy(1n, [1n, 2n, 3n]);
    group.node(1n).propose([bytes('x')]);
    group.settle(without(2n));
    group.crash(1n);
    group.node(3n).leaderGone(1n);
    group.node(2n).leaderGone(1n);
    group.settle();
    assert.equal(group.leader()?.id, 3n);
  });

  test('of five, the survivors elect without one tick, and one only', () => {
    const group = ledBy(1n, [1n, 2n, 3n, 4n, 5n]);
    group.crash(1n);
    for (const m of group.up) m.running.leaderGone(1n);
    group.settle();
    assert.deepEqual([group.leader()?.id, group.leader()?.term], [2n, 2]);
  });

  test('when the first in line is dead too, the next one stands within few ticks', (t) => {
    expectMarks(t, 'raft: dead-leader-counts-as-a-refusal', 'raft: later-survivor-waits-by-its-rank');
    const group = ledBy(1n, [1n, 2n, 3n, 4n, 5n]);
    for (const id of [1n, 2n]) group.crash(id);
    for (const m of group.up) m.running.leaderGone(1n);
    let ticks = 0;
    for (; !group.leader(); ticks++) {
      for (const m of group.up) group.tick(m.id);
      group.settle();
    }
    assert.ok(ticks <= 4, `${ticks} ticks`);
  });

  test('a pre-vote that is lost is tried again after few ticks, as often as it takes', (t) => {
    expectMarks(t, 'raft: first-survivor-stands-at-once');
    const group = ledBy(1n, [1n, 2n, 3n]);
    group.crash(1n);
    group.node(2n).leaderGone(1n);
    let asked = 0;
    for (let i = 0; i < 20; i++) {
      group.tick(2n);
      group.settle((m) => {
        if (m.type === 'preVote') asked++;
        return m.type !== 'preVote';
      });
    }
    assert.ok(asked >= 2 * 5, `${asked} requests in 20 ticks`);
    group.node(3n).leaderGone(1n);
    for (let i = 0; i < 4; i++) {
      group.tick(2n);
      group.settle();
    }
    assert.equal(group.leader()?.id, 2n);
  });

  test('a dead leader that is back and needed may vote: of two, the other one alone cannot', (t) => {
    expectMarks(t, 'raft: election-lost');
    const group = ledBy(1n, [1n, 2n]);
    group.node(1n).propose([bytes('x')]);
    group.settle((m) => m.type !== 'appendResponse');
    group.crash(1n);
    group.member(1n).hardState = { term: 1, vote: 1n, commit: 1 };
    group.member(1n).disk.reset(0, 0);
    group.member(1n).disk.append([entry(1, 1, '')]);
    group.node(2n).leaderGone(1n);
    group.settle();
    group.start(1n);
    for (let i = 0; i < 30 && !group.leader(); i++) {
      group.tick(2n);
      group.settle();
    }
    assert.equal(group.leader()?.id, 2n);
  });

  test('a false alarm of one member changes nothing', (t) => {
    expectMarks(t, 'raft: leader-thought-dead-is-heard');
    const group = ledBy(1n, [1n, 2n, 3n]);
    group.node(2n).leaderGone(1n);
    group.settle();
    group.tick(1n);
    group.settle();
    assert.deepEqual([group.leader()?.id, group.leader()?.term, group.node(2n).leader], [1n, 1, 1n]);
  });

  test('news of another death is none', () => {
    const group = ledBy(1n, [1n, 2n, 3n]);
    group.node(2n).leaderGone(3n);
    assert.deepEqual([group.node(2n).role, group.node(2n).leader], ['follower', 1n]);
  });
});

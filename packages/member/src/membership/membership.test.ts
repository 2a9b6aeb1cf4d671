import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expectMarks, ManualClock } from '@muster/base/testing';
import type { Engine, StateMachine } from '@muster/kv';
import { standIn } from '../../test/stand-in.ts';
import type { PeerTransport } from '../host/ports.ts';
import { Membership } from './membership.ts';

/** A member that knows who was `removed`, and whose engine answers when `answers` are called. */
function knowing(removed: readonly bigint[], self = { isLearner: false }) {
  const clock = new ManualClock();
  const answers: ((error?: Error) => void)[] = [];
  const told: bigint[][] = [];
  const engine: Partial<Engine> = { flush: (done) => void answers.push(done) };
  const transport: Partial<PeerTransport> = {
    setPeers: (_peers, cluster) => void told.push([...cluster.removed]),
  };
  const machine: Partial<StateMachine> = {
    members: () => [{ id: 1n, name: 'm1', peerUrls: [], clientUrls: [], ...self }],
    cluster: { removedIds: () => [...removed] } as StateMachine['cluster'],
  };
  const onRemoved = () => assert.fail('it is a member');
  const membership = new Membership(standIn({ clock, transport, onRemoved }, { machine, engine }));
  return { membership, clock, answers, told };
}

test('who was removed stays announced, in whatever order the engine answers', () => {
  const removed = [2n];
  const { membership, answers, told } = knowing(removed);
  membership.refresh();
  removed.push(3n);
  membership.refresh();
  while (answers.length > 0) answers.pop()?.();
  assert.deepEqual(told.at(-1), [2n, 3n]);
});

test('who was removed while the disk was full is told once there is room', (t) => {
  expectMarks(t, 'member: removal-is-announced-later');
  const { membership, clock, answers, told } = knowing([2n]);
  membership.refresh();
  answers.pop()?.(new Error('no space left on device'));
  assert.deepEqual(told.at(-1), []);
  clock.advance(1000);
  answers.pop()?.();
  assert.deepEqual(told.at(-1), [2n]);
});

test('a learner tells nobody that it was removed before it votes: the voters may still need that one', () => {
  const self = { isLearner: true };
  const { membership, answers, told } = knowing([2n], self);
  membership.refresh();
  answers.pop()?.();
  assert.deepEqual(told.at(-1), []);
  self.isLearner = false;
  membership.refresh();
  answers.pop()?.();
  assert.deepEqual(told.at(-1), [2n]);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expectMarks, ManualClock } from '@muster/base/testing';
import { standIn } from '../../test/stand-in.ts';
import { LeadershipTransfer } from './leadership-transfer.ts';

test('a transfer whose target goes away is over at once, not when its time is', (t) => {
  expectMarks(t, 'member: successor-went-away');
  const clock = new ManualClock();
  const raft = { id: 1n, leader: 1n, transferLeadership: () => ({ accepted: true }) as const };
  const up = new Set([2n, 3n]);
  const leadership = new LeadershipTransfer(
    standIn({ clock }, { raft, isConnected: (peer: bigint) => up.has(peer) }),
  );
  const outcomes: boolean[] = [];
  leadership.transfer(2n, 5000, (leads) => outcomes.push(leads));
  up.delete(3n);
  leadership.onChange();
  assert.deepEqual(outcomes, []);
  up.delete(2n);
  leadership.onChange();
  assert.deepEqual(outcomes, [false]);
  clock.advance(5000);
  assert.deepEqual(outcomes, [false]);
});

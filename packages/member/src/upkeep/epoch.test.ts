import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Command, StateMachine } from '@muster/kv';
import { StoreEpoch } from './epoch.ts';

test('answers wait for the epoch, but not for ever where the log takes nothing', () => {
  const machine: { epoch?: string; epochs: bigint[] } = { epochs: [] };
  const proposed: { command: Command; done: (error: unknown) => void }[] = [];
  const epoch = new StoreEpoch({
    machine: () => machine as Partial<StateMachine> as StateMachine,
    leads: () => true,
    hasLeader: () => true,
    oldestPeer: () => 2,
    random: () => 5n,
    propose: (command, done) => proposed.push({ command, done }),
    isCopy: false,
    onCopySettled: () => assert.fail('there is no copy'),
  });
  epoch.run();
  epoch.run();
  assert.deepEqual(
    proposed.map(({ command }) => command),
    [{ type: 'storeEpoch', epoch: 5n }],
  );
  proposed[0]?.done(new Error('the disk is full'));
  epoch.run();
  assert.deepEqual([proposed.length, epoch.settled], [1, false], 'the next heartbeat tries again');
  for (let i = 0; i < 60; i++) {
    epoch.tick();
    proposed.at(-1)?.done(new Error('the disk is full'));
  }
  assert.equal(epoch.settled, true);
  const before = proposed.length;
  epoch.tick();
  assert.equal(proposed.length, before + 1, 'it is still wanted');
  machine.epoch = 'a';
  proposed.at(-1)?.done(undefined);
  epoch.tick();
  assert.equal(proposed.length, before + 1);
});

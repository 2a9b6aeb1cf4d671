import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '@muster/base';
import { KvError } from '@muster/contract';
import type { Command } from '@muster/kv';
import { standIn } from '../../test/stand-in.ts';
import { StoreEpoch } from './epoch.ts';

test('answers wait for the epoch, but not for ever where the log takes nothing', () => {
  const machine: { epoch?: string; epochs: bigint[] } = { epochs: [] };
  const proposed: { command: Command; done: (error: KvError | undefined) => void }[] = [];
  const epoch = new StoreEpoch(
    standIn(
      {
        prng: Object.assign(new Prng(1), { uint64: () => 5n }),
        onCopySettled: () => assert.fail('there is no copy'),
      },
      {
        machine,
        soft: { role: 'leader', leader: 1n, term: 1 },
        meta: { term: 0 },
        proposer: { proposeAsLeader: (command, done) => proposed.push({ command, done }) },
      },
    ),
  );
  epoch.run();
  epoch.run();
  assert.deepEqual(
    proposed.map(({ command }) => command),
    [{ type: 'storeEpoch', epoch: 5n }],
  );
  proposed[0]?.done(new KvError('DISK_FULL'));
  epoch.run();
  assert.deepEqual([proposed.length, epoch.settled], [1, false], 'the next heartbeat tries again');
  for (let i = 0; i < 60; i++) {
    epoch.tick();
    proposed.at(-1)?.done(new KvError('DISK_FULL'));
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

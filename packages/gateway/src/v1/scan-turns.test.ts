import assert from 'node:assert/strict';
import { test } from 'node:test';
import { deferred, ManualClock, utf8 } from '@muster/base';
import { ScanTurns } from './scan-turns.ts';

test('scans of many services share the turns of their address, and leave those of another address free', async () => {
  const turns = new ScanTurns(new ManualClock(), 10_000);
  const released = deferred<void>();
  const begun: string[] = [];
  const scan = (address: string, service: number) =>
    turns.run({ key: utf8(`${service}/`) }, { caller: { address, connection: {}, over: false } }, () => {
      begun.push(address);
      return released.promise;
    });
  const all = [...Array.from({ length: 100 }, (_, i) => scan('10.0.0.1', i)), scan('10.0.0.2', 0)];
  assert.deepEqual(begun, [...Array(64).fill('10.0.0.1'), '10.0.0.2']);
  released.resolve();
  await Promise.all(all);
  assert.equal(begun.length, 101);
});

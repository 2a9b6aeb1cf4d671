import assert from 'node:assert/strict';
import { queryObjects } from 'node:v8';
import { ManualClock } from '@muster/base/testing';
import { stressTest } from '../../../../test/support/stress.ts';
import { settle } from '../../test/fake-transport.ts';
import { LocalQueue } from './local-queue.ts';

stressTest(
  'calls that give up are not kept while the first one waits, and the others keep their order',
  async () => {
    const clock = new ManualClock();
    const queue = new LocalQueue(clock);
    const waitUntilFirst = (waitMs: number) =>
      queue.waitUntilFirst('job', waitMs, new AbortController().signal);
    const first = await waitUntilFirst(1);
    const second = waitUntilFirst(60_000);
    const before = queryObjects(Promise, { format: 'count' });
    for (let i = 0; i < 1_000; i++) {
      const late = waitUntilFirst(1);
      clock.advance(1);
      assert.equal(await late, undefined);
    }
    await settle();
    const kept = queryObjects(Promise, { format: 'count' }) - before;
    assert.ok(kept < 100, `${kept} promises were kept`);

    let isThirdIn = false;
    void waitUntilFirst(60_000).then((leave) => (isThirdIn = leave !== undefined));
    first?.();
    const leave = await second;
    await settle();
    assert.equal(isThirdIn, false);
    leave?.();
    await settle();
    assert.equal(isThirdIn, true);
  },
);

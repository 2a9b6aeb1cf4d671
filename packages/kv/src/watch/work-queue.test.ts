import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FairQueue } from '@muster/admission';
import type { Watcher } from './watcher.ts';
import { WorkQueue } from './work-queue.ts';

test('watchers that have ended do not pile up while another address has work', (t) => {
  const push = t.mock.method(FairQueue.prototype, 'push');
  const watcherOf = (address: string) => ({ work: 'none', client: { address, connection: 1 } }) as Watcher;
  const queue = new WorkQueue();
  const lagging = watcherOf('a');
  queue.add(lagging);
  for (let turn = 0; turn < 50; turn++) {
    for (let i = 0; i < 100; i++) {
      const ended = watcherOf('b');
      queue.add(ended);
      queue.delete(ended);
    }
    assert.equal(queue.shift(), lagging);
    queue.add(lagging);
  }
  const listed = (push.mock.calls.at(-1)?.this as FairQueue<Watcher> | undefined)?.size ?? 0;
  assert.ok(listed > 0 && listed < 2000, `${listed} watchers are listed`);
  assert.equal(queue.shift(), lagging);
  assert.equal(queue.shift(), undefined);
});

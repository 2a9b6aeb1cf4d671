import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock, type Steps } from '@muster/base';
import { Pace } from './pace.ts';

test('the snapshot of a closed feed is dropped in the next turn, however many others wait before it', async () => {
  let nowMs = 0;
  const deferred: (() => void)[] = [];
  const clock = Object.assign(new ManualClock(), { nowMs: () => nowMs, defer: deferred.push.bind(deferred) });
  const pace = new Pace(clock);
  function* endless(): Steps<void> {
    for (; ; nowMs++) yield;
  }
  const feeds = Array.from({ length: 100 }, (_, connection) => ({ connection, aborted: false }));
  const ended: number[] = [];
  for (const feed of feeds) void pace.run(feed, endless())?.then(() => ended.push(feed.connection));
  for (const feed of feeds.slice(98)) feed.aborted = true;
  deferred.shift()?.();
  await Promise.resolve();
  assert.deepEqual(ended, [98, 99]);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { WatchHandle } from '../api/etcd-api.ts';
import { pendingWatch } from './pending-watch.ts';

function made() {
  const calls: string[] = [];
  const handle: WatchHandle = {
    cancel: () => void calls.push('cancel'),
    resume: () => void calls.push('resume'),
    requestProgress: () => void calls.push('progress'),
    nextRevision: 7,
  };
  let begin: () => void = () => {};
  const late = pendingWatch(
    new Promise((resolve) => {
      begin = () =>
        resolve(() => {
          calls.push('start');
          return handle;
        });
    }),
  );
  return { calls, late, begin };
}

test('a watch that begins late does then what it was asked before', async () => {
  const { calls, late, begin } = made();
  late.requestProgress();
  late.resume();
  assert.equal(late.nextRevision, 0);
  begin();
  await new Promise((resolve) => setImmediate(resolve));
  assert.equal(late.nextRevision, 7);
  late.resume();
  late.requestProgress();
  late.cancel();
  assert.deepEqual(calls, ['start', 'progress', 'resume', 'progress', 'cancel']);
});

test('one that is canceled before it begins never does', async () => {
  const { calls, late, begin } = made();
  late.cancel();
  begin();
  await new Promise((resolve) => setImmediate(resolve));
  assert.deepEqual(calls, []);
});

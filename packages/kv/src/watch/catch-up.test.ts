import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8, utf8Text } from '@muster/base';
import { expectMarks } from '@muster/base/testing';
import { shown, World } from '../../test/watch-world.ts';

test('the ring shows no previous value that compaction has taken', (t) => {
  expectMarks(t, 'kv: ring-knows-more-than-history');
  const world = new World();
  world.put('a', '1');
  const w = world.watch({ key: 'a', prevKv: true });
  world.settle();
  w.full = true;
  for (const value of ['2', '3', '4']) world.put('a', value);
  world.store.compact(4);
  w.full = false;
  w.handle.resume();
  world.settle();
  const events = w.responses.flatMap((response) => (response.type === 'events' ? response.batch.events : []));
  assert.deepEqual(
    events.map(({ kv, prevKv }) => [kv.modRevision, prevKv && utf8Text(prevKv.value)]),
    [
      [3, '1'],
      [4, undefined],
      [5, '3'],
    ],
  );
});

test('a watch that ends itself where it is told that it is there gets nothing more', (t) => {
  expectMarks(t, 'kv: sink-ends-its-own-watch');
  const world = new World();
  world.put('a');
  const seen: string[] = [];
  const handle = world.hub.watch({ key: utf8('a'), startRevision: 2 }, (response) => {
    seen.push(shown(response));
    handle.cancel();
    return true;
  });
  world.settle();
  world.put('a');
  assert.deepEqual([seen, world.hub.stats().watchers], [['created@2'], 0]);
});

test('a watch from a revision that nobody watched is told what history has', (t) => {
  expectMarks(t, 'kv: watch-refilled-from-history');
  const world = new World();
  for (const value of ['1', '2']) world.put('a', value);
  const { responses } = world.watch({ key: 'a', startRevision: 2 });
  world.settle();
  const events = responses.flatMap((response) => (response.type === 'events' ? response.batch.events : []));
  assert.deepEqual(
    events.map(({ kv }) => utf8Text(kv.value)),
    ['1', '2'],
  );
});

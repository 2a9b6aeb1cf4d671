import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Gatherer } from './gatherer.ts';

test('the requests of an iteration go on together, and a later one waits for the next', async () => {
  const deferred: (() => void)[] = [];
  const gatherer = new Gatherer({ defer: (run: () => void) => void deferred.push(run) } as never);
  const gone: string[] = [];
  const join = (name: string) => gatherer.join().then(() => gone.push(name));

  const first = [join('a'), join('b')];
  deferred.shift()?.();
  const later = join('c');
  await Promise.all(first);
  assert.deepEqual(gone, ['a', 'b']);

  deferred.shift()?.();
  await later;
  assert.deepEqual([gone, deferred], [['a', 'b', 'c'], []]);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { InFlightSet } from './in-flight-set.ts';

test('each removal takes only its own entry, however often and whenever it is called', () => {
  const set = new InFlightSet<string>();
  const removals = ['a', 'b', 'a', 'c'].map((value) => set.add(value));
  const seen: string[] = [];
  for (const value of set) {
    seen.push(value);
    removals[2]?.();
  }
  assert.deepEqual(seen, ['a', 'b', 'c']);

  set.clear();
  set.add('d');
  for (const remove of removals) remove();
  assert.deepEqual([set.size, ...set], [1, 'd']);
});

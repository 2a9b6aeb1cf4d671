import assert from 'node:assert/strict';
import { test } from 'node:test';
import { addRecent, setRecent } from './recent.ts';

test('the entry that was written longest ago is dropped', () => {
  const map = new Map<string, number>();
  const set = new Set<string>();
  for (const [i, key] of [...'abac'].entries()) {
    setRecent(map, key, i, 2);
    addRecent(set, key, 2);
  }
  assert.deepEqual(Object.fromEntries(map), { a: 2, c: 3 });
  assert.deepEqual([...set], ['a', 'c']);
});

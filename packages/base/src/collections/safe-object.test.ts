import assert from 'node:assert/strict';
import { test } from 'node:test';
import { objectOf } from './safe-object.ts';

test('objectOf has the members of Object.fromEntries, in its order', () => {
  const entries = ['b', '1073741823', '7', '__proto__', '1st', 'b', '0'].map((name, i) => [name, i] as const);
  assert.deepEqual(Object.entries(objectOf(entries)), Object.entries(Object.fromEntries(entries)));
  assert.deepEqual(objectOf([['7', 1]]), { 7: 1 });
});

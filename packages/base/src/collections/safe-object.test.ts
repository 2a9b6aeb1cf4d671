import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createObject } from './safe-object.ts';

test('createObject has the members of Object.fromEntries, in its order', () => {
  const entries = ['b', '1073741823', '7', '__proto__', '1st', 'b', '0'].map((name, i) => [name, i] as const);
  assert.deepEqual(Object.entries(createObject(entries)), Object.entries(Object.fromEntries(entries)));
  assert.deepEqual(createObject([['7', 1]]), { 7: 1 });
});

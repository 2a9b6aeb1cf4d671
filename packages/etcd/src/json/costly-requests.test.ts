import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseFirst } from './parse.ts';
import { putFromJson } from './requests.ts';

test('very many values are refused, as a list of numbers and inside a quoted integer', () => {
  const numbers = Buffer.from(`{"x":[${'1.0,'.repeat(100_001)}1]}`);
  assert.throws(() => parseFirst(numbers), /more than 100000 values/);
  assert.throws(() => putFromJson({ lease: `[${'[],'.repeat(100_001)}1]` }), /more than 100000 values/);
});

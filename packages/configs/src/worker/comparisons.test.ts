import assert from 'node:assert/strict';
import { test } from 'node:test';
import { compare, findOrigins } from './comparisons.ts';

const writeFields = (count: number, value: unknown) =>
  JSON.stringify(Object.fromEntries(Array.from({ length: count }, (_, at) => [`k${at}`, value])));

test('differences and origins beyond 10,000 are counted', () => {
  const { differences, more } = compare([], [writeFields(10_007, 1)], { shows: 'values' });
  assert.deepEqual([differences.length, more], [10_000, 7]);

  const origins = findOrigins([writeFields(10_007, 1), '{"own":1}'], { isHidden: false });
  assert.deepEqual([origins.values.length, origins.more], [10_000, 8]);
});

test('a field that is too large for the room does not displace the fields after it', () => {
  const after = [JSON.stringify({ large: 'x'.repeat(100), small: 1 })];
  assert.deepEqual(compare([], after, { shows: 'values', room: { rows: 5, chars: 50 } }), {
    differences: [{ path: 'small', change: 'added', after: '1' }],
    more: 1,
  });
});

test('what is cut tells nothing about the size of hidden values', () => {
  const after = [JSON.stringify({ password: 'x'.repeat(100) })];
  assert.deepEqual(compare([], after, { shows: 'kinds', room: { rows: 5, chars: 50 } }), {
    differences: [{ path: '(hidden)', change: 'added' }],
  });
});

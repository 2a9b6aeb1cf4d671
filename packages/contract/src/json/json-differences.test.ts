import assert from 'node:assert/strict';
import { test } from 'node:test';
import { jsonDifferences } from './json-differences.ts';

test('numbers are compared and shown as they were written', () => {
  const before = '{"id":12345678901234567890,"text":"1 \\" 2","list":[1e400,-0.5]}';
  const after = '{"id":12345678901234567891,"text":"1 \\" 2","list":[2e400,-0.5]}';
  assert.deepEqual(jsonDifferences(before, after), [
    { path: 'id', before: '12345678901234567890', after: '12345678901234567891' },
    { path: 'list.0', before: '1e400', after: '2e400' },
  ]);
  assert.deepEqual(jsonDifferences('1', '"1"'), [{ path: '', before: '1', after: '"1"' }]);
});

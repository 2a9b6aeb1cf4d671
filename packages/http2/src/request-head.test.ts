import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bytesOfEach } from '../../../test/support/garbage.ts';
import { parseRequestHead } from './request-head.ts';

test('a header whose name is a number takes no more memory than another', () => {
  const headers = [
    [':method', 'GET'],
    [':scheme', 'http'],
    [':path', '/'],
    ['1000', 'a'],
  ] as const;
  const fields = headers.map(([name, value]) => ({ name, value, isNameValid: true, isValueValid: true }));
  assert.equal(parseRequestHead(fields)?.headers[1000], 'a');
  assert.ok(bytesOfEach(() => parseRequestHead(fields)) < 4000);
});

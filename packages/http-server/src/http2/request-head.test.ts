import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bytesOfEach } from '../../../../test/support/garbage.ts';
import { requestHeadOf } from './request-head.ts';

test('a header whose name is a number takes no more memory than another', () => {
  const headers = [
    [':method', 'GET'],
    [':scheme', 'http'],
    [':path', '/'],
    ['1000', 'a'],
  ] as const;
  const fields = headers.map(([name, value]) => ({ name, value, isNameValid: true, isValueValid: true }));
  assert.equal(requestHeadOf(fields)?.headers[1000], 'a');
  assert.ok(bytesOfEach(() => requestHeadOf(fields)) < 4000);
});

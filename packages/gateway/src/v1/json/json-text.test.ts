import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '@muster/base';
import { repeatedName } from '@muster/contract';
import { collectionWorkOf } from '../../../../../test/support/collection-work.ts';
import { JsonMembers } from './json-text.ts';

test('a long path is not paid for again by each json member below it', () => {
  const junk = `{"${'a'.repeat(20_000)}":[${Array(1000).fill('{"json":1}')}]}`;
  const body = utf8(`{"other":${junk},"ops":[{},{"put":{"json":1e400}}]}`);
  const members = new JsonMembers(body);
  const { keyChars } = collectionWorkOf(() => assert.equal(members.at('/ops/1/put/json'), '1e400'));
  assert.ok(keyChars <= body.length, `${keyChars} characters in keys for a body of ${body.length}`);
});

test('the longest allowed name is still hashed when the search for repeats keeps it in quotes', () => {
  const { longestKey } = collectionWorkOf(() => repeatedName(`{"${'n'.repeat(16_383)}":1}`));
  assert.ok(longestKey <= 16_383, `${longestKey}`);
});

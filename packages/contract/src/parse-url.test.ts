import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseUrl } from './parse-url.ts';

test('a host that is longer than any name in DNS makes no URL, however the URL is spelt', () => {
  const host = `${'a.'.repeat(150)}example`;
  for (const before of ['http://', 'HTTP:', ' http:/\t\\/', 'http://ann:secret@', 'grpc://a@b@'])
    assert.equal(parseUrl(`${before}${host}/`), undefined, before);
  assert.equal(parseUrl(`http://${'ü.'.repeat(30)}.example`), undefined);
});

test('the other parts of a URL may be long', () => {
  const long = 'a'.repeat(500);
  const longest = `${'a.'.repeat(123)}example.:65535`;
  for (const rest of [
    longest,
    `ann:${long}@b`,
    `b/${long}`,
    `b?${long}`,
    `b#${long}`,
    `${'ü'.repeat(56)}.example`,
  ])
    assert.ok(parseUrl(`http://${rest}`), rest);
});

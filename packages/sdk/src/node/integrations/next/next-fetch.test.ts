import assert from 'node:assert/strict';
import { test } from 'node:test';
import { flattenRequest } from './next-fetch.ts';

const ORDERS = 'http://orders.muster/a?b';

test('options override the fields of a Request, and keep those of Next.js', async () => {
  const request = new Request(ORDERS, { method: 'PUT', body: 'tea', redirect: 'manual' });
  const init = { method: 'POST', dispatcher: {}, next: { tags: ['orders'] } };
  const [url, options] = flattenRequest(request, init, {});
  assert.equal(url.href, ORDERS);
  assert.deepEqual({ ...options, ...init }, options);
  const rebuilt = new Request(url, options);
  assert.deepEqual([rebuilt.redirect, await rebuilt.text()], ['manual', 'tea']);
});

test('only a call by name with a key gets a fragment, which does not show the key', () => {
  const given = new URL(ORDERS);
  const getHash = (url: string | URL, affinity?: string) => flattenRequest(url, {}, { affinity })[0].hash;
  assert.equal(getHash(given, 'alice'), getHash(ORDERS, 'alice'));
  assert.notEqual(getHash(given, 'alice'), getHash(given, 'bob'));
  assert.doesNotMatch(getHash(given, 'alice'), /alice/);
  assert.deepEqual([given.hash, getHash(given), getHash('http://example.com/', 'alice')], ['', '', '']);
});

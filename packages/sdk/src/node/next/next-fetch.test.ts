import assert from 'node:assert/strict';
import { test } from 'node:test';
import { forNextFetch } from './next-fetch.ts';

const ORDERS = 'http://orders.muster/a?b';

test('options override the fields of a Request, and keep those of Next.js', async () => {
  const request = new Request(ORDERS, { method: 'PUT', body: 'tea', redirect: 'manual' });
  const init = { method: 'POST', dispatcher: {}, next: { tags: ['orders'] } };
  const [url, options] = forNextFetch(request, init, {});
  assert.equal(url.href, ORDERS);
  assert.deepEqual({ ...options, ...init }, options);
  const rebuilt = new Request(url, options);
  assert.deepEqual([rebuilt.redirect, await rebuilt.text()], ['manual', 'tea']);
});

test('only a call by name with a key gets a fragment, which does not show the key', () => {
  const given = new URL(ORDERS);
  const hashOf = (url: string | URL, affinity?: string) => forNextFetch(url, {}, { affinity })[0].hash;
  assert.equal(hashOf(given, 'alice'), hashOf(ORDERS, 'alice'));
  assert.notEqual(hashOf(given, 'alice'), hashOf(given, 'bob'));
  assert.doesNotMatch(hashOf(given, 'alice'), /alice/);
  assert.deepEqual([given.hash, hashOf(given), hashOf('http://example.com/', 'alice')], ['', '', '']);
});

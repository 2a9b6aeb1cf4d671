import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import { Endpoints } from './endpoints.ts';

test('dead endpoints are not drawn again while another has not been tried', () => {
  const urls = Array.from({ length: 7 }, (_, i) => `http://m${i}`);
  const clock = new ManualClock();
  const endpoints = new Endpoints(urls, clock, new Prng(1));
  const tried = urls.map(() => {
    const url = endpoints.pick();
    endpoints.failed(url);
    // The socket's backoff can be longer than a cooldown.
    clock.advance(5_000);
    return url;
  });
  assert.equal(tried[0], urls[0]);
  assert.deepEqual(tried.toSorted(), urls);
});

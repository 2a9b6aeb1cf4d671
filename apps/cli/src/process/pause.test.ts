import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pause } from './pause.ts';

test('a pause of more than 25 days, as between renewals of a very long lease, does not end at once', async () => {
  const stop = new AbortController();
  const long = pause(2 ** 32, stop.signal).then(() => 'long');
  assert.equal(await Promise.race([long, pause(5, stop.signal).then(() => 'short')]), 'short');
  stop.abort();
  await long;
});

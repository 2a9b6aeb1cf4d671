import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testGateway } from '../../test/gateway-harness.ts';
import type { RatePolicy } from '../rate/rate-policy.ts';
import { GENERATION_IDS, RecentAttempts } from './duplicate-attempts.ts';

test('the copy of a write is not told that it had no effect, even beyond the rate limit', async () => {
  let left = 3;
  const take = () => ({ ok: left-- > 0, by: 'address', max: 3, left: 0, resetMs: 1000 });
  const { gateway } = testGateway({ rate: { take, windowMs: 1000 } as unknown as RatePolicy });
  const put = async (id: string) => {
    const init = { method: 'POST', body: 'v', headers: { 'x-attempt-id': id } };
    const response = await gateway.app.request('http://x/v1/put?key=k', init);
    return response.ok ? 'done' : ((await response.json()) as { code: string }).code;
  };
  const [longest, tooLong] = ['a'.repeat(36), 'a'.repeat(37)];
  assert.deepEqual([await put(tooLong), await put(tooLong)], ['BAD_REQUEST', 'BAD_REQUEST']);
  assert.deepEqual(
    [await put(longest), await put(longest), await put('other')],
    ['done', 'DUPLICATE_ATTEMPT', 'RATE_LIMITED'],
  );
});

test('a flood of ids pushes out its own, but neither its latest nor those of a quiet address', () => {
  const attempts = new RecentAttempts();
  attempts.add('quiet', '10.0.0.1');
  const flood = 10 * GENERATION_IDS;
  for (let i = 0; i < flood; i++) attempts.add(`${i}`, `2001:db8::${(i % 1000).toString(16)}`);
  const isKnown = (id: unknown) => !attempts.add(`${id}`, '10.0.0.2');
  assert.deepEqual(['quiet', flood - GENERATION_IDS, 1000].map(isKnown), [true, true, false]);
});

test('ids from ever new addresses are forgotten too', () => {
  const attempts = new RecentAttempts();
  for (let i = 0; i < 2 * GENERATION_IDS; i++) attempts.add(`${i}`, `10.0.${i >> 8}.${i & 255}`);
  assert.deepEqual([attempts.add(`${GENERATION_IDS}`), attempts.add('0')], [false, true]);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LIMITS } from '@muster/admission';
import { ManualClock } from '@muster/base/testing';
import type { KvError } from '@muster/contract';
import { SubscriptionAdmission } from './subscription-admission.ts';

const { capacity, concurrency } = LIMITS.subscriptions;
const settle = () => new Promise(setImmediate);

test('subscriptions begin as others have begun, not for clients that have left, and the rest are told when', async () => {
  const clock = new ManualClock();
  const admission = new SubscriptionAdmission(clock);
  const begun: { readonly i: number; finish(): void }[] = [];
  const delays: unknown[] = [];
  const subscribe = (i: number) => {
    const client = { address: `10.0.${i >> 8}.${i & 255}`, connection: {}, aborted: i === concurrency };
    const { promise, resolve: finish } = Promise.withResolvers<void>();
    admission
      .run(client, () => {
        begun.push({ i, finish });
        return promise;
      })
      .catch((error: KvError) => error.code === 'CANCELED' || delays.push(error.extra?.retryAfterMs));
  };
  for (let i = 0; i <= capacity; i++) subscribe(i);
  await settle();
  assert.deepEqual([begun.length, delays], [concurrency, [250]]);

  clock.advance(400);
  begun[0]?.finish();
  await settle();
  assert.deepEqual(
    begun.slice(concurrency).map(({ i }) => i),
    [concurrency + 1],
  );
  for (let i = 1; i <= 3; i++) subscribe(capacity + i);
  await settle();
  assert.deepEqual(delays, [250, 400]);
});

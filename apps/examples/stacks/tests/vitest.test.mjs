import { startMuster } from '@muster/test';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { sumCounts } from './shop.js';

let muster;
beforeAll(async () => {
  muster = await startMuster();
  muster.client.install();
});
afterAll(() => muster.close());

test('shows the total of an order', async () => {
  await muster.standIn('orders', () => Response.json({ total: 42 }));
  expect(await sumCounts(7)).toBe(42);
});

test('reports a failure of the service', async () => {
  await muster.standIn('orders', () => new Response(null, { status: 500 }));
  await expect(sumCounts(7)).rejects.toThrow('orders answered 500');
});

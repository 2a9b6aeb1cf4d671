import { after, before, describe, test } from 'node:test';
import { type Console, checkView, NEEDS_CHROMIUM, startConsole } from './harness.ts';

describe('the console', NEEDS_CHROMIUM, () => {
  let world: Console;
  before(async () => {
    world = await startConsole(1);
  });
  after(() => world?.close());

  test('a user logs in and sees the services', async () => {
    await world.admin.call('PUT', '/v1/services/orders/instances/o1', { url: 'http://10.0.0.1/', ttl: '5m' });
    await world.admin.addUser('ann', { '/muster/': 'READ' });
    const page = await world.open('', { user: 'ann' });
    await page.getByRole('link', { name: 'orders' }).waitFor();
    await page.getByText('Live').waitFor();
    await checkView(page, 'overview');
  });
});

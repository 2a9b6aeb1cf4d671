/** `node test/tools/pictures/main.ts` takes the pictures in `docs/images`, of a shop whose programs really use the SDK. */
import { setTimeout } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import type { Page } from 'playwright-core';
import { openShop, SHOP } from '../../interop/console/busy-shop.ts';
import { startConsole } from '../../interop/console/harness.ts';
import { slowCaller } from '../../support/slow-caller.ts';

const world = await startConsole(1);
const { admin } = world;
const shop = await openShop(world, SHOP, (callee) => 4 * callee.length);
// The charts need a past.
await setTimeout(40_000);
await admin.call('PATCH', '/v1/services/mail/instances/mail-2', {
  status: 'maintenance',
  reason: 'a new kernel',
});
shop.delay('accounts-2', 900);
shop.breakVersion('orders', '2.2.0');
await setTimeout(30_000);
await shop.kill('payments');
await setTimeout(15_000);
const slow = await slowCaller(admin.endpoint, 'orders', 'nightly-report');

async function take(name: string, hash: string, height: number, prepare: (page: Page) => Promise<unknown>) {
  const page = await world.open(hash, { viewport: { width: 1280, height } });
  await prepare(page);
  await page.getByText('Live', { exact: true }).waitFor();
  await page.locator('.loading').first().waitFor({ state: 'detached' });
  await page.screenshot({
    path: fileURLToPath(new URL(`../../../docs/images/console-${name}.png`, import.meta.url)),
  });
  await page.close();
}

await take('overview', '', 640, (page) => page.getByText(/no instance has served since/).waitFor());
await take('map', '#/map', 800, (page) =>
  page.locator('svg').getByText('inventory', { exact: true }).last().waitFor(),
);
await admin.call('PATCH', '/v1/services/orders/instances/orders-3', {
  status: 'draining',
  reason: 'it answers with 500',
});
await take('drain', '#/services/orders', 860, (page) => page.getByText('2 of 3 callers').waitFor());

slow.close();
await shop.close();
await world.close();

/** The questions of somebody on call: what is failing, since when, and who changed what. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Locator } from 'playwright-core';
import { openShop, SHOP, type Shop } from '../../interop/console/busy-shop.ts';
import { checkView, NEEDS_CHROMIUM, startConsole } from '../../interop/console/harness.ts';
import { until } from '../../support/until.ts';

/** These names come first in the alphabet, so only their trouble can put `payments` and `orders` before them. */
const QUIET = Array.from({ length: 30 }, (_, index) => `batch-${index + 10}`);
const FORTY: Shop = {
  ...SHOP,
  ...Object.fromEntries(QUIET.map((name) => [name, [1]])),
  cron: [1, ...QUIET],
};
/** Servers count in slots of ten seconds. */
const SLOT_MS = 10_000;

const readTime = async (within: Locator) =>
  Date.parse(String(await within.locator('time').getAttribute('datetime')));

test('among 40 services, a dead one and a failing version lead the overview', NEEDS_CHROMIUM, async (t) => {
  const world = await startConsole(1);
  let shop: Awaited<ReturnType<typeof openShop>> | undefined;
  t.after(async () => {
    await shop?.close();
    await world.close();
  });
  for (const user of ['ann', 'bob']) await world.admin.addUser(user, { '/muster/': 'READWRITE' });
  shop = await openShop(world, FORTY, (callee) =>
    callee === 'orders' ? 20 : QUIET.includes(callee) ? 2_000 : 250,
  );

  const anns = await world.open('#/services/orders', { user: 'ann' });
  await anns.getByRole('region', { name: 'Errors' }).waitFor();
  await anns.getByRole('button', { name: 'Drain orders-1' }).click();
  await anns.getByLabel('Reason').fill('making room for 2.2.0');
  await anns.keyboard.press('Enter');
  await anns.getByText('Nobody calls orders-1 any more').waitFor();
  // The rates on an instance's page must not pass for its own.
  await anns.getByRole('link', { name: 'orders-1', exact: true }).click();
  await anns.getByRole('region', { name: 'Callers of the whole service' }).waitFor();
  await anns.close();

  const page = await world.open('', { user: 'bob' });
  const row = (name: string) =>
    page.getByRole('row').filter({ has: page.getByRole('link', { name, exact: true }) });
  await row('orders').getByText(/\d ms/).waitFor();
  await page.getByText('0 services need attention').waitFor();

  const began = Date.now();
  shop.breakVersion('orders', '2.2.0');
  await shop.kill('payments');
  await until(async () => {
    const [first, second] = await page
      .getByRole('row')
      .filter({ has: page.getByRole('link') })
      .allInnerTexts();
    return (
      /^payments.*Called by checkout/s.test(first ?? '') &&
      /^orders.*Version 2\.2\.0 has failed/s.test(second ?? '')
    );
  });
  t.diagnostic(`both led the overview after ${Date.now() - began} ms`);
  await page.getByText('40 services', { exact: true }).waitFor();
  await page.getByText('2 services need attention').waitFor();
  await until(async () => (await readTime(row('payments'))) >= began);
  await checkView(page, 'overview-incident');

  await row('orders').getByRole('link').click();
  const diagnosis = page
    .getByRole('alert')
    .filter({ hasText: /^Version 2\.2\.0 has failed .* of its calls since/ });
  assert.ok((await readTime(diagnosis)) >= began - SLOT_MS);
  const card = (name: string) => page.getByRole('region', { name, exact: true });
  await card('Recent events')
    .getByText(/orders-1 was set to draining by ann .*making room for 2\.2\.0/)
    .waitFor();
  await card('Errors')
    .locator('.legend > div', { hasText: '2.1.4' })
    .getByText('0 %', { exact: true })
    .waitFor();
  await card('Errors').getByTitle('orders-1 was set to draining by ann').waitFor({ state: 'attached' });
  await card('Callers').getByRole('row', { name: 'checkout 2 clients' }).waitFor();
  await row('orders-3')
    .getByText(/^[1-9][\d.]*\s%$/)
    .waitFor();
  await checkView(page, 'service-failing');

  await page.evaluate(() => location.assign('#/map'));
  await page.getByRole('button', { name: 'orders 2.2.0 fails' }).waitFor();
  await page.goBack();

  await card('Deployment').getByRole('link', { name: '2.2.0' }).click();
  await page.getByRole('button', { name: 'Drain 2 instances' }).click();
  await page.getByRole('dialog').getByRole('row', { name: 'orders 2 1 of 3' }).waitFor();
  await page.keyboard.press('Enter');
  await card('Recent events')
    .getByText(/orders-4 was set to draining by bob/)
    .waitFor();

  await page.evaluate(() => location.assign('#/services/payments'));
  await page.getByRole('alert').getByText('Called by checkout, but no instance has served since').waitFor();
  await card('Recent events').getByText('payments/payments-2').first().waitFor();
  await checkView(page, 'service-dead');
});

/** Shifting the calls of real callers between two versions, by hand and with a rollout. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Rules, Traffic } from '@muster/contract';
import { openShop } from '../../interop/console/busy-shop.ts';
import { checkView, NEEDS_CHROMIUM, startConsole } from '../../interop/console/harness.ts';
import { until } from '../../support/until.ts';

const BETA = { headers: { 'x-beta': '1' }, to: [{ version: '2.2.0' }] };

test('the slider and the buttons of a rollout move the calls', NEEDS_CHROMIUM, async (t) => {
  const world = await startConsole(1, ['--allow-lanes']);
  const { admin } = world;
  let shop: Awaited<ReturnType<typeof openShop>> | undefined;
  t.after(async () => {
    await shop?.close();
    await world.close();
  });
  await admin.addUser('ann', { '/muster/': 'READWRITE' });
  await admin.addUser('bob', { '/muster/': 'READ', '/muster/default/': 'READWRITE' });
  shop = await openShop(world, { checkout: [2, 'orders'], orders: [4] }, () => 1);
  await admin.call('PUT', '/v1/services/orders/rules', { routes: [BETA] });
  await admin.call('PUT', '/v1/services/orders/instances/mine', {
    url: 'http://127.0.0.1:1',
    lane: 'alice',
    ttl: '5m',
  });

  const countCalls = async () => {
    const { rows } = await admin.call<Traffic>('GET', '/v1/services/orders/traffic?by=version');
    const count = (version: string) => rows.find((row) => row.version === version)?.calls ?? 0;
    return { canary: count('2.2.0'), all: count('2.1.4') + count('2.2.0') };
  };
  /** Resolves once 2.2.0 has got about this share of some consecutive calls. */
  const awaitShare = (share: number) =>
    until(async () => {
      const before = await countCalls();
      const after = await until(() => countCalls().then((now) => now.all >= before.all + 60 && now));
      return Math.abs((after.canary - before.canary) / (after.all - before.all) - share) < 0.1;
    });

  const page = await world.open('#/services/orders', { user: 'ann' });
  const card = page.getByRole('region', { name: 'Versions' });
  const dialog = page.getByRole('dialog');
  const click = (name: string) => card.getByRole('button', { name, exact: true }).first().click();
  const confirm = async (name: string) => {
    await dialog.getByRole('button', { name }).click();
    await dialog.waitFor({ state: 'detached' });
  };
  const slide = async (share: number) => {
    await card.getByRole('slider', { name: 'Share of 2.2.0' }).fill(String(share));
    await click('Apply');
    await confirm('Set the share');
    await card.getByRole('row', { name: `Share ${100 - share} % ${share} %` }).waitFor();
  };
  await card.getByRole('row', { name: 'Instances 2 of 2 2 of 2' }).waitFor();
  await page
    .getByRole('table', { name: 'Lanes' })
    .getByRole('row', { name: /alice .* mine.* no service/ })
    .waitFor();
  await slide(90);
  await awaitShare(0.9);
  assert.deepEqual((await admin.call<Rules>('GET', '/v1/services/orders/rules')).routes[0], BETA);
  await card.getByText('x-beta=1 → version=2.2.0').waitFor();

  const start = async () => {
    await click('Start a rollout');
    await dialog.getByLabel('Version', { exact: true }).fill('2.2.0');
    await dialog.getByLabel('Least duration').fill('1h');
    await confirm('Start');
    await card.getByText(/2\.2\.0 running at 5 %/).waitFor();
  };
  await start();
  await slide(30);
  await card.getByText(/2\.2\.0 running at 30 %/).waitFor();
  await card.getByRole('row', { name: /^p99 [\d.,]+ ms [\d.,]+ ms/ }).waitFor();
  await checkView(page, 'service-rollout');
  await click('Roll back');
  await dialog.getByLabel('Reason').fill('prices are wrong');
  await confirm('Roll back');
  await card.getByText('rolled back by hand: prices are wrong').waitFor();
  await awaitShare(0);

  await start();
  await click('Promote');
  await admin.call('PATCH', '/v1/services/orders/rollout', { state: 'rolled-back' });
  await card.getByText(/2\.2\.0 rolled back/).waitFor();
  await dialog.getByRole('button', { name: 'Promote' }).click();
  await dialog.getByText('The rollout has changed meanwhile').waitFor();
  await confirm('Cancel');

  await start();
  await click('Promote');
  await confirm('Promote');
  await awaitShare(1);

  // Bob may drain instances, but not change the rules.
  const bobs = await world.open('#/services/orders', { user: 'bob' });
  await bobs.getByRole('button', { name: 'Drain orders-1' }).waitFor();
  const bobsCard = bobs.getByRole('region', { name: 'Versions' });
  await bobsCard.getByText(/2\.2\.0 promoted/).waitFor();
  assert.equal(await bobsCard.locator('button, input').count(), 0);
});

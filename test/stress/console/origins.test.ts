/** Imported instances, and origins that are out of sync. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkView, NEEDS_CHROMIUM, startConsole } from '../../interop/console/harness.ts';
import { putImported, putOrigin } from '../../support/imported.ts';

test('the console tells local instances from their fallback', NEEDS_CHROMIUM, async (t) => {
  const world = await startConsole(1);
  t.after(() => world.close());
  const { admin } = world;
  const server = admin.endpoint;
  await admin.call('PUT', '/v1/services/billing/instances/a', { url: 'http://127.0.0.1:1', ttl: '1h' });
  await putImported(server, 'orders/orders-7d9f-x2k@kubernetes', 'http://127.0.0.1:2', { version: '1.0' });
  for (const path of ['orders/a@eu', 'orders/b@eu', 'stock/a@eu'])
    await putImported(server, path, 'http://127.0.0.1:3', { version: '2.0' });
  await admin.call('PUT', '/v1/services/orders/rules', { routes: [{ to: [{ version: 'absent' }] }] });
  await putOrigin(server, 'kubernetes');
  await putOrigin(server, 'eu', { state: 'unreachable', reason: 'no server answers: check --from' });

  const page = await world.open('#/services');
  const notice = page.getByRole('status').filter({ hasText: 'out of sync' });
  assert.match(
    String(await notice.textContent()),
    /eu cannot be reached.*check --from.*since \w+ \d.*stay.*musterd sync remove eu\./s,
  );
  const first = page.getByRole('table', { name: 'Services' }).getByRole('row').nth(1);
  assert.match(String(await first.textContent()), /stock.*on fallback.*0 of 0.*1 remote/s);
  await checkView(page, 'origins');

  await page.getByRole('table').getByRole('link', { name: 'orders', exact: true }).click();
  await page.getByRole('row', { name: /a@eu.*serving fallback/ }).waitFor();
  await page.getByRole('row', { name: 'Share 100 %' }).waitFor();
  await admin.call('PUT', '/v1/services/orders/rules', {
    routes: [{ to: [{ weight: 80 }, { cluster: 'eu', weight: 20 }] }],
  });
  await page.getByRole('row', { name: 'Share 20 % 80 %' }).waitFor();
  await notice.waitFor();
  await checkView(page, 'service-with-fallback');

  const dialog = page.getByRole('dialog');
  for (const [origin, button, preview] of [
    ['eu × 2', 'Drain 2 instances', '1 of 1'],
    ['kubernetes × 1', 'Drain 1 instance', 'only 2 remote'],
  ] as const) {
    await page.getByRole('link', { name: origin }).click();
    await page.getByRole('button', { name: button }).click();
    await dialog.getByText(preview).waitFor();
    await dialog.getByRole('button', { name: 'Cancel' }).click();
  }
  await page
    .getByRole('table')
    .getByRole('link', { name: 'orders-7d9f-x2k@kubernetes', exact: true })
    .click();
  await page.getByText('Imported from').waitFor();
  await page.getByRole('button', { name: 'Drain', exact: true }).click();
  await dialog.getByText('Its calls will go to another cluster.').waitFor();
  await dialog.getByRole('button', { name: 'Drain' }).click();
  await page.getByText('No known caller calls').waitFor();

  await page.goto(`${server}/ui/#/history`);
  await page.getByLabel('Type').selectOption('Origins of imports');
  await page.getByText('billing/a').waitFor({ state: 'detached' });
  await page.getByText('The origin kubernetes is in sync').waitFor();
  await page.close();

  await admin.addUser('ann', { '/muster/default/services/stock/': 'READ' });
  const narrow = await world.open('#/services', { user: 'ann' });
  await narrow.getByText('on fallback').waitFor();
  const refused = narrow.waitForResponse((one) => one.url().includes('/v1/sync') && one.status() === 403);
  await narrow.getByRole('link', { name: 'stock', exact: true }).click();
  await refused;
  await narrow.getByRole('row', { name: 'a@eu' }).waitFor();
  assert.doesNotMatch(
    String(await narrow.getByRole('main').textContent()),
    /may not read|Could not read|out of sync/,
  );
});

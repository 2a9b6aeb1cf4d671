/** The console, the command line and the metrics agree on what is wrong, and name nothing else. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { openShop, SHOP, type Shop } from '../../interop/console/busy-shop.ts';
import { checkView, NEEDS_CHROMIUM, startConsole } from '../../interop/console/harness.ts';
import { runMusterctl } from '../../suites/musterctl-routing-suite.ts';
import { until } from '../../support/until.ts';

const QUIET = ['authorizations', ...Array.from({ length: 18 }, (_, index) => `batch-${index + 10}`)];
const SERVICES: Shop = {
  ...SHOP,
  ...Object.fromEntries(QUIET.map((name) => [name, [1]])),
  cron: [1, ...QUIET.slice(0, 6)],
};
const INCIDENTS = ['accounts degraded', 'mail failing', 'orders failing', 'payments unavailable'];

test('among 30 services, the overview shows exactly the five incidents', NEEDS_CHROMIUM, async (t) => {
  const world = await startConsole(1);
  const { admin } = world;
  const shop = await openShop(world, SERVICES, (name) => (/orders|mail|accounts/.test(name) ? 100 : 1000));
  t.after(() => shop.close().then(world.close));
  for (const name of ['batch-10', 'batch-11']) shop.stopCalling(name);
  const page = await world.open('');
  const row = (name: string) =>
    page.getByRole('row').filter({ has: page.getByRole('link', { name, exact: true }) });
  const goTo = (hash: string) => page.evaluate((to) => location.assign(to), hash);
  const listMarked = () =>
    page
      .locator('tbody .badge:first-child:is([data-tone=bad], [data-tone=warn])')
      .evaluateAll((all) =>
        all
          .map((badge) => `${badge.closest('tr')?.querySelector('a')?.textContent} ${badge.textContent}`)
          .sort(),
      );
  const ctl = (line: string) => runMusterctl(admin.endpoint, line);
  await row('accounts').getByText('healthy').waitFor();

  await admin.call('DELETE', '/v1/services/batch-10/instances/batch-10-1');
  await admin.call('PATCH', '/v1/services/batch-11/instances/batch-11-1', { status: 'maintenance' });
  await admin.call('PUT', '/v1/services/ads/instances/a', {
    url: 'http://a.invalid',
    status: 'starting',
    ttl: '1h',
  });
  await shop.kill('payments');
  shop.breakVersion('orders', '2.2.0');
  shop.breakOperation('mail');
  shop.delay('accounts-2', 900);
  await until(async () => assert.deepEqual(await listMarked(), INCIDENTS));
  await page.getByText('4 services need attention').waitFor();
  await page.getByText('26 of them can be called').waitFor();
  await row('orders').getByText('Version 2.2.0 has failed').waitFor();
  await row('mail').getByText('Operation POST /refunds has failed').waitFor();
  await row('accounts')
    .getByText(/accounts-2 is called less because it takes \d{3,4} ms/)
    .waitFor();
  await row('batch-10').getByText('stopped').waitFor();
  await checkView(page, 'incidents');

  const listMatches = (text: string, pattern: RegExp) =>
    [...text.matchAll(pattern)].map(([, name, state]) => `${name} ${state}`).sort();
  await until(async () => {
    const metrics = await admin.call<string>('GET', '/metrics');
    assert.deepEqual(
      listMatches(metrics, /^muster_traffic_problem.*service="(.+)",state="(.+)"/gm),
      INCIDENTS,
    );
    assert.deepEqual(
      listMatches(await ctl('service status'), /^(\S+), (degraded|failing|unavailable)/gm),
      INCIDENTS,
    );
  });
  assert.match(await ctl('service status accounts'), /^accounts-2, avoided, .*it takes/m);
  assert.match(await ctl('service traffic mail --by operation'), /^mail, POST \/refunds, .*501×\d/m);

  await goTo('#/map');
  await page.locator('.edge[data-tone=bad]', { hasText: 'checkout calls orders' }).last().waitFor();
  await checkView(page, 'incidents-map');
  await goTo('#/services/accounts');
  await row('accounts-2').getByText('avoided').waitFor();
  await checkView(page, 'incidents-instance');
  shop.delay('accounts-2', 0);
  await goTo('#/services/mail');
  await page.getByRole('row', { name: /refunds.*501×\d/ }).waitFor();
  await checkView(page, 'incidents-operation');
  await goTo('#/services/orders');
  await page.getByRole('row', { name: /^Share of calls \d/ }).waitFor();
  await checkView(page, 'incidents-version');

  // Callers try a slow instance again only after a while.
  await goTo('#/services');
  await row('accounts').getByText('healthy').waitFor({ timeout: 120_000 });

  await world.cluster.close();
  await page.getByText('Failing calls may be missing here.').waitFor();
  await row('accounts').getByText('unknown').waitFor();
  assert.equal(await page.locator(':is(.totals, tbody) [data-tone=good]').count(), 0);
  await checkView(page, 'incidents-unreachable');
});

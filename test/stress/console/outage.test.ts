/** The console while members fail and return. The tests share one cluster, and each leaves all its members running. */
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test } from 'node:test';
import { servicesPrefix } from '@muster/services';
import type { Page } from 'playwright-core';
import {
  type Console,
  checkView,
  logIn,
  NEEDS_CHROMIUM,
  startConsole,
} from '../../interop/console/harness.ts';
import { until } from '../../support/until.ts';

let world: Console;
const stopped = new Set<number>();

const link = (page: Page, name: string) => page.getByRole('link', { name, exact: true });
const rowOf = (page: Page, name: string) => page.getByRole('row').filter({ has: link(page, name) });
const noQuorum = (page: Page) =>
  page.getByRole('alert').filter({ hasText: 'No quorum. This server reaches 1 of 3 voting members' });

const stop = (...indexes: number[]) => stopBy('SIGKILL', indexes);

async function stopBy(signal: 'SIGKILL' | 'SIGTERM', indexes: number[]): Promise<void> {
  for (const index of indexes) stopped.add(index);
  await Promise.all(indexes.map((index) => world.cluster.members[index]?.stop(signal)));
}

async function restart(...indexes: number[]): Promise<void> {
  for (const index of indexes) stopped.delete(index);
  await Promise.all(indexes.map((index) => world.cluster.members[index]?.start()));
}

/** Opens a view with a login, of which only the token is left. */
async function openReloaded(hash: string, user = 'root'): Promise<Page> {
  const page = await world.open(hash, { user });
  await page.getByRole('button', { name: `Log out ${user}` }).waitFor();
  await page.reload();
  await page.getByText('Live', { exact: true }).waitFor();
  return page;
}

async function waitForAllUp(page: Page): Promise<void> {
  for (const name of ['m1', 'm2', 'm3']) await rowOf(page, name).getByText('up', { exact: true }).waitFor();
  await page.getByText('Live', { exact: true }).waitFor();
}

describe('the console in an outage', NEEDS_CHROMIUM, () => {
  before(async () => {
    world = await startConsole(3);
    await world.admin.putAll([
      [`${servicesPrefix('default', 'orders')}i1`, '{"url":"http://10.0.0.1"}'],
      ['motto', 'keep calm'],
    ]);
  });
  afterEach(async () => {
    await Promise.all(world.browser.contexts().map((context) => context.close()));
    await restart(...stopped);
    for (const url of world.cluster.endpoints) await until(async () => (await fetch(`${url}/readyz`)).ok);
  });
  after(() => world?.close());

  test('without a majority, a new tab says so, and shows the members, the services and the keys', async () => {
    await stop(1, 2);
    const page = await world.open('');
    await noQuorum(page).filter({ hasText: 'Start m2 and m3 again' }).waitFor();
    await link(page, 'orders').waitFor();
    await checkView(page, 'no-quorum');

    await link(page, 'orders').click();
    await page.getByRole('button', { name: 'Drain i1' }).click();
    await page.getByRole('button', { name: 'Drain', exact: true }).click();
    await page.getByRole('dialog').getByText('needs a majority of the members').waitFor();
    await page.getByRole('button', { name: 'Cancel' }).click();

    await page.evaluate("location.hash = '#/keys?key=motto'");
    await page.getByText('keep calm').first().waitFor();
    await link(page, 'Config').click();
    await page.getByText('needs a majority of the members').waitFor();
    await link(page, 'Members').click();
    await rowOf(page, 'm2').getByText('down').waitFor();
    await noQuorum(page).waitFor();

    await restart(1, 2);
    await waitForAllUp(page);
    await link(page, 'Services').click();
    await link(page, 'orders').waitFor();
    assert.equal(await noQuorum(page).count(), 0);
  });

  test('Members shows no health that it cannot confirm', async () => {
    const page = await world.open('#/members');
    await waitForAllUp(page);
    await stop(0, 1, 2);
    for (const name of ['m1', 'm2', 'm3']) await rowOf(page, name).getByText('unknown').waitFor();
    assert.equal(await page.getByRole('table').getByText('leader').count(), 0);

    await restart(0, 1, 2);
    await waitForAllUp(page);
  });

  describe('with logins', () => {
    before(() => world.admin.addUser('team', { [servicesPrefix('default', 'orders')]: 'READ' }));

    test('without a majority, the login says why it fails, and a reloaded tab shows what its user may read', async () => {
      const reloaded = await openReloaded('', 'team');
      await link(reloaded, 'orders').waitFor();
      await stop(1, 2);
      await reloaded.reload();
      await noQuorum(reloaded).waitFor();
      await link(reloaded, 'orders').waitFor();

      const page = await world.open('');
      const warning = page.getByRole('dialog').getByText('Nobody can log in');
      await warning.waitFor();
      await restart(1, 2);
      await warning.waitFor({ state: 'detached' });
      await logIn(page, 'team');
      await link(page, 'orders').waitFor();
    });

    test('a reloaded tab keeps its login when the majority returns, which has forgotten the token', async () => {
      const page = await openReloaded('#/members');
      // A member that is killed just after the login would replay it from its log, and know the token again.
      await stopBy('SIGTERM', [1, 2]);
      await page.reload();
      await noQuorum(page).waitFor();

      // The others have a leader before this member hears of it.
      const first = world.cluster.members[0]?.process;
      first?.kill('SIGSTOP');
      const refused = page.waitForResponse((response) => response.status() === 401, { timeout: 60_000 });
      await Promise.all([restart(1, 2), refused]).finally(() => first?.kill('SIGCONT'));
      await waitForAllUp(page);
      assert.equal(await page.getByRole('dialog').count(), 0);
    });

    test('a tab keeps its login when it is reloaded from a member that has restarted', async () => {
      const page = await openReloaded('#/members');
      await page.goto('about:blank');
      await stop(0);
      await restart(0);
      await page.goBack();
      await waitForAllUp(page);
      assert.equal(await page.getByRole('dialog').count(), 0);
    });

    test('after a failover, the link to the API and Log out lead to a live member', async () => {
      const page = await openReloaded('#/services/orders');
      const live = world.cluster.endpoints.slice(1);
      await stop(0);
      await page.getByText('Live, 1 member down').waitFor();
      const docs = await link(page, 'API').getAttribute('href');
      assert.ok(
        live.some((url) => docs === `${url}/docs`),
        String(docs),
      );

      await page.getByRole('button', { name: 'Log out root' }).click();
      await page.waitForURL(({ href }) => live.some((url) => href === `${url}/ui/#/services/orders`));
      await logIn(page, 'root');
      await link(page, 'i1').waitFor();
    });

    test('Log out without any member clears the page, and says that the token is still valid', async () => {
      const page = await openReloaded('#/keys?key=motto');
      await page.getByText('keep calm').first().waitFor();
      await stop(0, 1, 2);
      await page.getByRole('button', { name: 'Log out root' }).click();
      await page.getByText('The token was not ended').waitFor();
      assert.equal(await page.getByText('keep calm').count(), 0);
      assert.equal(await page.evaluate(() => sessionStorage.length), 0);
    });
  });
});

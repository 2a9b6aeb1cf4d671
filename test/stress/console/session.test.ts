/** The console on a bad day: members go away, and users may do only a part. */
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { servicesPrefix } from '@muster/services';
import type { Page } from 'playwright-core';
import {
  ALIAS,
  type Console,
  checkView,
  logIn,
  NEEDS_CHROMIUM,
  startConsole,
} from '../../interop/console/harness.ts';
import { DASHBOARD } from '../../support/dashboard.ts';
import { makeGateway } from '../../support/gateway.ts';
import { startMuster } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';
import { until } from '../../support/until.ts';

let world: Console;

const register = (service: string, id: string) =>
  world.admin.putAll([[servicesPrefix('default', service) + id, '{"url":"http://10.0.0.1"}']]);
const link = (page: Page, name: string) => page.getByRole('link', { name, exact: true });

describe('the console', NEEDS_CHROMIUM, () => {
  before(async () => {
    world = await startConsole(3);
    for (const service of ['orders', 'team-a', 'team-b']) await register(service, 'i1');
  });
  after(() => world?.close());

  test('outlives the member that served it, and its actions go on working', async () => {
    const [first] = world.cluster.members;
    const page = await world.open('');
    const aliased = await world.open('#/services/orders', {
      server: first?.clientUrl.replace('127.0.0.1', ALIAS) ?? '',
    });
    for (const one of [page, aliased]) await one.getByText('Live').waitFor();
    // The page fetches the code of all views while its server is there.
    await page.waitForFunction(
      (count) =>
        performance.getEntriesByType('resource').filter(({ name }) => name.includes('/assets/')).length >=
        count,
      // The code of single sign-on is loaded only for that.
      readdirSync(join(DASHBOARD, 'assets')).length - 1,
    );
    await first?.stop('SIGKILL');
    await world.cluster.leader();
    await register('orders', 'i2');
    await page.getByText('Live, 1 member down').waitFor();
    await page.getByText('2 of 2', { exact: true }).waitFor();
    await checkView(page, 'overview-member-down');
    await link(page, 'orders').click();
    await page.getByRole('button', { name: 'Drain i2' }).click();
    await page.keyboard.press('Enter');
    await page.getByText('i2 may still get calls').waitFor();
    for (const name of await page
      .getByRole('navigation', { name: 'Views' })
      .getByRole('link')
      .allInnerTexts()) {
      if (name === 'API') continue;
      await page.getByRole('navigation', { name: 'Views' }).getByRole('link', { name }).click();
      // Until the link is marked, the heading is that of the previous view.
      await page.locator('nav [aria-current=page]').getByText(name, { exact: true }).waitFor();
      await page.getByRole('heading', { level: 1 }).waitFor();
    }
    assert.equal(new URL(page.url()).origin, first?.clientUrl);
    // The others refuse a page of that name, so it offers to load the view from one of them.
    await aliased.getByRole('link', { name: new URL(world.admin.endpoint).host }).click();
    await aliased.waitForURL(`${world.admin.endpoint}/ui/#/services/orders`);
    await link(aliased, 'i2').waitFor();
    await first?.start();
    await page.getByText('Live', { exact: true }).waitFor();
    await Promise.all([page.close(), aliased.close()]);
  });

  test('does not move to another registry that answers at an advertised address', async (t) => {
    const other = world.admin.endpoint;
    const tunnelled = await startMuster(1, {
      flags: [`--dashboard-dir=${DASHBOARD}`, `--advertise-client-urls=${other}`],
    });
    t.after(() => tunnelled.close());
    const [member] = tunnelled.members;
    const page = await world.open('', { server: member?.clientUrl ?? '' });
    await page.getByText('Live', { exact: true }).waitFor();
    const asked: string[] = [];
    page.on('request', (request) => request.url().startsWith(other) && asked.push(request.url()));
    await member?.stop('SIGKILL');
    // A second look shows that the first has not led to a move.
    await until(() => asked.length >= 2);
    await member?.start();
    await page.getByText('Live', { exact: true }).waitFor();
    await page.getByText('No service is registered').waitFor();
    assert.deepEqual(
      [...new Set(asked)].filter((url) => !/livez|readyz/.test(url)),
      [],
    );
    await page.close();
  });

  test('asks for a login once users are enabled, and offers a reader no action', async () => {
    const page = await world.open('#/services/orders');
    await page.getByRole('button', { name: 'Drain i1' }).waitFor();
    await world.admin.addUser('reader', { '/muster/': 'READ' });
    await logIn(page, 'reader', 'wrong');
    await page.getByRole('alert').getByText('authentication failed').waitFor();
    await checkView(page, 'login');
    await logIn(page, 'reader');
    await register('orders', 'i3');
    await link(page, 'i3').click();
    // The login survives a reload.
    await page.reload();
    await page.getByRole('region', { name: 'Registration' }).waitFor();
    await page.getByRole('region', { name: 'Recent events' }).getByText('registered').waitFor();
    assert.equal(await page.locator('main button').count(), 0);
    await checkView(page, 'instance-read-only');
    await page.getByRole('button', { name: 'Log out reader' }).click();
    await page.getByLabel('Password').waitFor();
    assert.equal(await page.getByText('10.0.0.1').count(), 0);
    await page.close();
  });

  test('sends a password to another host without TLS only if the person agrees', async () => {
    const page = await world.open('', { server: world.admin.endpoint.replace('127.0.0.1', ALIAS) });
    let logins = 0;
    page.on('request', (request) => request.url().endsWith('/auth/login') && logins++);
    await logIn(page, 'reader');
    await page.getByLabel('without TLS').check();
    await logIn(page, 'reader');
    await page.getByRole('button', { name: 'Log out reader' }).waitFor();
    assert.equal(logins, 1);
    await page.close();
  });

  test('shows a user the services of its permissions, with the actions that it may take', async () => {
    const root = servicesPrefix('default');
    await register('secret', 'i1');
    await world.admin.addUser('team', { [`${root}team-`]: 'READWRITE', [`${root}orders/`]: 'READ' });
    const page = await world.open('', { user: 'team' });
    await link(page, 'team-b').waitFor();
    assert.deepEqual(await page.getByRole('rowheader').allInnerTexts(), ['orders', 'team-a', 'team-b']);
    await page.getByRole('searchbox').fill('host=10.0.0.1 i1');
    await page.getByRole('table', { name: 'Instances' }).waitFor();
    assert.deepEqual(await page.locator('td:nth-child(2)').allInnerTexts(), ['orders', 'team-a', 'team-b']);
    await link(page, 'orders').click();
    await link(page, 'i1').waitFor();
    assert.equal(await page.getByRole('button', { name: 'Drain' }).count(), 0);
    await page.evaluate(() => location.assign('#/services/secret'));
    await page.getByText('You may not read the service secret').waitFor();
    await page.evaluate(() => location.assign('#/services/team-a'));
    await page.getByRole('button', { name: 'Drain i1' }).click();
    await page.getByRole('button', { name: 'Copy as curl' }).click();
    await page.getByText('Bearer $MUSTER_TOKEN').waitFor();
    // A new password ends the token. The person is asked again, and the action goes on.
    await world.admin.call('POST', '/v3/auth/user/changepw', { name: 'team', password: 'new' });
    await page.getByRole('button', { name: 'Drain', exact: true }).dispatchEvent('click');
    await page.getByText('Your session has ended').waitFor();
    await logIn(page, 'team', 'new');
    await page.getByRole('button', { name: 'Resume i1' }).waitFor();
    await page.close();
  });

  test('shows no value once a login has ended, and keeps what was typed for the next login', async () => {
    await world.admin.addUser('ann', { vault: 'READWRITE' });
    await world.admin.putAll([['vault', 'open sesame']]);
    const [reading, editing] = await Promise.all([
      world.open('#/keys?key=vault', { user: 'ann' }),
      world.open('#/keys?key=vault', { user: 'ann' }),
    ]);
    await reading.getByText('open sesame').first().waitFor();
    await editing.getByRole('button', { name: 'Edit' }).click();
    await editing.getByRole('textbox', { name: 'Value' }).fill('open barley');

    await world.admin.call('POST', '/v3/auth/user/changepw', { name: 'ann', password: 'new' });
    for (const page of [reading, editing]) await page.getByText('Your session has ended').waitFor();
    assert.doesNotMatch(await reading.content(), /sesame/);
    assert.doesNotMatch(await editing.locator('body').innerText(), /sesame/);
    assert.equal(await editing.locator('textarea').isVisible(), false);

    for (const page of [reading, editing]) await logIn(page, 'ann', 'new');
    await reading.getByText('open sesame').first().waitFor();
    assert.equal(await editing.getByRole('textbox', { name: 'Value' }).inputValue(), 'open barley');
    await Promise.all([reading.close(), editing.close()]);
  });

  test("words a refusal by the label of the form's field, and puts the cursor there", async () => {
    const versions = ['1', '2'].map((version) => {
      const instance = JSON.stringify({ url: 'http://10.0.0.1', version });
      return [`${servicesPrefix('forms', 'cart')}v${version}`, instance] as const;
    });
    await world.admin.putAll(versions);
    const page = await world.open('#/services/cart?ns=forms', { user: 'root' });
    const dialog = page.getByRole('dialog');
    const expectRefusal = async (label: string, text: string, expected: RegExp) => {
      const field = dialog.getByLabel(label, { exact: true });
      const before = await field.inputValue();
      await field.fill(text);
      await dialog.locator('[type=submit]').click();
      await dialog.getByRole('alert').filter({ hasText: label }).filter({ hasText: expected }).waitFor();
      await field.and(page.locator(':focus')).waitFor();
      await field.fill(before);
    };

    await page.getByRole('button', { name: 'Start a rollout' }).click();
    await expectRefusal('Steps, in per cent', '5, 0', /\(item 2\): expected more than 0\.$/);
    await expectRefusal('Steps, in per cent', '50, 5', /: expected rising shares/);
    await expectRefusal('Least duration of a step', 'soon', /: expected a duration/);
    await expectRefusal('Deadline of a step that waits', '0', /: expected a duration/);
    await expectRefusal('Accept changes of these operations', 'cart', /: expected operations such as/);
    await dialog.getByRole('button', { name: 'Cancel' }).click();

    await link(page, 'v1').click();
    await page.getByRole('button', { name: 'Weight' }).click();
    await expectRefusal("Weight, or nothing for the instance's own", '-1', /: expected .*0/);
    await page.close();
  });

  test('starts in the namespace that a user may read', async () => {
    await world.admin.addUser('prod', { [servicesPrefix('prod')]: 'READ' });
    const page = await world.open('', { user: 'prod' });
    await page.getByText('No service is registered').waitFor();
    assert.equal(await page.getByLabel('Namespace').inputValue(), 'prod');
    await page.close();
  });

  test('offers a login at a gateway whose own user may not act', async (t) => {
    const [port = 0] = await freePorts(1);
    const gateway = makeGateway(port, world.cluster.endpoints, ['--user=reader:secret']);
    t.after(() => gateway.stop('SIGKILL'));
    await gateway.start();
    const page = await world.open('#/services/team-b', { server: gateway.url });
    await page.getByText('Logged in as reader').waitFor();
    await page.getByRole('button', { name: 'Drain i1' }).waitFor({ state: 'detached' });
    await page.getByRole('button', { name: 'Switch user' }).click();
    await logIn(page, 'root');
    await page.getByRole('button', { name: 'Log out root' }).waitFor();
    await page.getByRole('button', { name: 'Drain i1' }).waitFor();
    await page.close();
  });

  test('ends its token on every member at Log out', async () => {
    const page = await world.open('#/services/orders', { user: 'reader' });
    await link(page, 'i1').waitFor();
    const stored = await page.evaluate<string>(
      'Object.values(sessionStorage).find((text) => /"token"/.test(text))',
    );
    const headers = { authorization: `Bearer ${JSON.parse(stored).token}` };
    const readStatus = async (url: string) => (await fetch(`${url}/v1/members`, { headers })).status;
    const { endpoints } = world.cluster;
    assert.deepEqual(await Promise.all(endpoints.map(readStatus)), [200, 200, 200]);
    await page.getByRole('button', { name: 'Log out reader' }).click();
    for (const url of endpoints) await until(async () => (await readStatus(url)) === 401);
    await page.close();
  });

  test('forgets the login and its limits once users are disabled', async () => {
    const page = await world.open('#/services/orders', { user: 'reader' });
    await link(page, 'i1').waitFor();
    await world.admin.call('POST', '/v3/auth/disable', {});
    await page.reload();
    await page.getByRole('button', { name: 'Drain i1' }).waitFor();
    assert.equal(await page.getByRole('button', { name: 'Log out' }).count(), 0);
    await page.close();
  });

  test('forgets a login that a wiped store does not know', async () => {
    const page = await world.open('#/services/orders');
    const ended = JSON.stringify({ name: 'gone', token: 'ended.1' });
    await page.evaluate(
      (session) => sessionStorage.setItem(`muster-session ${location.origin}`, session),
      ended,
    );
    await page.reload();
    await page.getByRole('button', { name: 'Drain i1' }).waitFor();
    assert.equal(await page.evaluate(() => sessionStorage.length), 0);
    await page.close();
  });

  test('says so when the cluster has no quorum, and keeps what it knew', async () => {
    const page = await world.open('');
    await link(page, 'orders').waitFor();
    await Promise.all(world.cluster.members.slice(1).map((member) => member.stop('SIGKILL')));
    await page
      .getByText(/No leader|Connection lost/)
      .first()
      .waitFor();
    await page.getByText('This may be out of date').first().waitFor();
    await link(page, 'orders').waitFor();
  });
});

/** The overview, the pages of services and instances, and their actions. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { createServer } from 'node:http';
import { after, before, describe, test } from 'node:test';
import { promisify } from 'node:util';
import type { Instance } from '@muster/contract';
import { connect } from '@muster/sdk';
import { servicesPrefix } from '@muster/services';
import type { Page } from 'playwright-core';
import { fleet, SICK } from '../../support/fleet.ts';
import { freePorts } from '../../support/ports.ts';
import { slowCaller } from '../../support/slow-caller.ts';
import { IS_STRESS, stressTest } from '../../support/stress.ts';
import { answer, type Console, checkView, NEEDS_CHROMIUM, startConsole } from './harness.ts';

const MARKUP = '<img src=x onerror=alert(1)>';

let world: Console;
let page: Page;

const at = (name: string) => `/v1/services/${name.replace('/', '/instances/')}`;
const register = (name: string, body: object = {}) =>
  world.admin.call<{ leaseId: string }>('PUT', at(name), { url: 'http://10.0.0.1:80', ttl: '10m', ...body });
const stored = (name: string) => world.admin.call<Instance>('GET', at(name));
const row = (name: string) =>
  page.getByRole('row').filter({ has: page.getByRole('link', { name, exact: true }) });
const card = (name: string) => page.getByRole('region', { name });
const button = (name: string) => page.getByRole('button', { name, exact: true });
const confirm = (name: string) => page.getByRole('dialog').getByRole('button', { name, exact: true }).click();
const goTo = (hash: string) => page.goto(`${world.cluster.endpoints[0]}/ui/${hash}`);
const runInShell = (command: string) => promisify(execFile)('sh', ['-c', command]);

async function copyAsCurl(): Promise<string> {
  await button('Copy as curl').click();
  await button('Copied').waitFor();
  return page.evaluate(() => navigator.clipboard.readText());
}

describe('the registry in the console', NEEDS_CHROMIUM, () => {
  before(async () => {
    world = await startConsole(1, ['--health-check-networks=127.0.0.1']);
    page = await world.open('', { permissions: ['clipboard-read', 'clipboard-write'] });
  });
  after(() => world?.close());

  test('an empty registry shows a command that fills it', async () => {
    await page.getByText('No service is registered').waitFor();
    await page.getByText('Live').waitFor();
    await checkView(page, 'overview-empty');
    await promisify(execFile)('sh', ['-c', String(await page.locator('.empty pre').textContent())]);
    await row('orders').getByText('1 of 1').waitFor();
    await world.admin.call('DELETE', at('orders/a'));
    await page.getByText('No service is registered').waitFor();
    await card('Recent events').getByText('deregistered').waitFor();
  });

  test('the overview counts what can be called, and puts trouble first', async () => {
    await register('billing/b1');
    await register('orders/o1', { version: '2.1.0', zone: 'a' });
    await register('orders/o2', {
      version: '2.1.0',
      zone: 'b',
      health: 'critical',
      healthReason: 'its disk is full',
    });
    await row('orders').getByText('1 of 2').waitFor();
    assert.deepEqual(await page.getByRole('rowheader').allInnerTexts(), ['orders', 'billing']);
    await checkView(page, 'overview-3');
    await world.admin.putAll([[`${servicesPrefix('default', 'torn')}t1`, 'null']]);
    await row('torn').getByText('0 of 1').waitFor();
    assert.deepEqual(await page.getByRole('rowheader').allInnerTexts(), ['torn', 'orders', 'billing']);
    await world.admin.call('DELETE', at('torn/t1'));
  });

  test('nothing is green while the traffic cannot be read', async (t) => {
    await page.route('**/v1/traffic?*', (route) => route.fulfill({ status: 429, json: {} }));
    t.after(() => page.unrouteAll());
    await page.reload();
    await page.getByText('Failing calls may be missing here.').waitFor();
    assert.equal(await page.locator(':is(.totals, tbody) [data-tone=good]').count(), 0);
    await row('billing').getByText('unknown').waitFor();
    await page.getByText('≥ 1 service needs attention').waitFor();
  });

  test('a namespace is chosen, and stays in every link and action', async () => {
    await world.admin.call('PUT', `${at('orders/s1')}?ns=staging`, { url: 'http://10.1.0.1', ttl: '10m' });
    await page.reload();
    await page.getByLabel('Namespace').selectOption('staging');
    await row('orders').getByText('1 of 1').waitFor();
    await page.getByRole('link', { name: 'orders', exact: true }).click();
    await page.reload();
    await button('Drain s1').click();
    await page.getByText('This is the last instance of orders').waitFor();
    await confirm('Drain');
    await page.getByText('No other instance can be called').waitFor();
  });

  test('an instance shows why it is sick, and markup as text', async () => {
    const [port] = await freePorts(1);
    const check = { tcp: true, interval: '1s', failures: 1 };
    const metadata = { commit: '9f3c2ab', [MARKUP]: `</dd><script>alert(2)</script>` };
    await register('orders/o3', { url: `http://127.0.0.1:${port}`, version: '<b>3</b>', check, metadata });
    await goTo('#/services/orders');
    await row('o3')
      .getByText(/check: .*refused/i)
      .waitFor();
    await row('o2').getByText('The instance reports: its disk is full').waitFor();
    await card('Deployment').getByRole('link', { name: '2.1.0 × 2' }).click();
    await row('o3').waitFor({ state: 'detached' });
    await page.goBack();
    await row('o3').getByRole('link').click();
    await card('Health')
      .getByText(/refused/i)
      .waitFor();
    await card('Metadata').getByText(MARKUP).waitFor();
    await card('Metadata').getByText('<script>alert(2)</script>').waitFor();
    assert.equal(await page.locator('main :is(img, script, b)').count(), 0);
    await checkView(page, 'instance');
  });

  test('a drain shows live which callers have seen it', async (t) => {
    const muster = connect({ endpoints: world.admin.endpoint, clientName: 'checkout' });
    const slow = await slowCaller(world.admin.endpoint, 'orders', `reports ${MARKUP}`);
    t.after(slow.close);
    t.after(() => muster.close());
    await muster.services.discover('orders');
    await goTo('#/services/orders');
    await card('Callers').getByRole('row', { name: MARKUP }).getByText('1 client').waitFor();
    await page.getByText('Each client').click();
    await card('Callers').getByRole('row', { name: 'checkout 127.0.0.1' }).waitFor();
    await button('Drain o2').click();
    await checkView(page, 'drain-dialog');
    await confirm('Drain');
    const drain = card('Drain of o2');
    await drain.getByText('1 of 2 callers has seen').waitFor();
    await drain.getByRole('row', { name: 'reports' }).getByText('not yet').waitFor();
    await checkView(page, 'service');
    slow.acknowledge();
    await drain.getByText('Nobody calls o2 any more').waitFor();
    await button('Resume o2').click();
    await confirm('Resume');
    await drain.waitFor({ state: 'detached' });
    assert.equal((await stored('orders/o2')).override, undefined);
  });

  test('a drain is not finished while its callers cannot reach the other instances', async (t) => {
    const server = createServer((_, response) => response.end());
    const muster = connect({ endpoints: world.admin.endpoint });
    t.after(() => server.close().closeAllConnections());
    t.after(() => muster.close());
    t.after(() => world.admin.call('DELETE', at('cart/c2')));
    t.after(() => world.admin.call('DELETE', `${at('cart/c1')}/override`));
    const [closed] = await freePorts(1);
    await muster.services.register({
      name: 'cart',
      id: 'c1',
      server: server.listen(0, '127.0.0.1'),
      shutdown: false,
    });
    await register('cart/c2', { url: `http://127.0.0.1:${closed}` });
    for (let i = 0; i < 40; i++) await (await muster.fetch('http://cart.muster/')).text();

    await goTo('#/services/cart');
    await button('Drain c1').click();
    await confirm('Drain');
    await card('Drain of c1').getByText('1 caller still calls c1, because no other instance works').waitFor();
  });

  test('each version gets the share that was asked, until the shares are cleared', async (t) => {
    for (const version of ['1', '2']) {
      await register(`prices/p${version}`, { version });
      t.after(() => world.admin.call('DELETE', at(`prices/p${version}`)));
    }
    await goTo('#/services/prices');
    const versions = card('Versions');
    for (const [version, share] of [
      ['2', 20],
      ['1', 50],
      ['2', 20],
    ] as const) {
      await versions.getByLabel('Version to shift').selectOption(version);
      await versions.getByRole('slider').fill(String(share));
      await button('Apply').click();
      await confirm('Set the share');
      await versions.getByText(`version=${version} ${share} %`).waitFor();
      await versions.getByRole('row', { name: `Intended share ${100 - share} % ${share} %` }).waitFor();
    }

    await button('Clear the shares').click();
    await confirm('Clear the shares');
    await versions.getByRole('row', { name: 'Intended share 50 % 50 %' }).waitFor();
    assert.deepEqual(await world.admin.call('GET', '/v1/services/prices/rules'), { routes: [] });
  });

  test('a failed action says why and keeps what was typed, and its curl command works', async () => {
    await goTo('#/services/orders/o1');
    await button('Weight').click();
    const weight = page.getByRole('dialog').getByLabel('Weight');
    await weight.fill('-3');
    await weight.press('Enter');
    await page.getByRole('alert').getByText('weight').waitFor();
    assert.equal(await weight.inputValue(), '-3');
    await weight.fill('7');
    await runInShell(await copyAsCurl());
    await answer(page, true, () => page.keyboard.press('Escape'));
    await card('Registration').getByText('7 (set by an operator)').waitFor();
  });

  test("a curl command does not overwrite a colleague's change, whether it came before or after the copy", async () => {
    await register('copied/c1');
    await goTo('#/services/copied/c1');
    await button('Weight').click();
    await page.getByRole('dialog').getByLabel('Weight').fill('5');
    const command = await copyAsCurl();

    await world.admin.call('PATCH', at('copied/c1'), { weight: 9 });
    await assert.rejects(runInShell(command), { stdout: /PRECONDITION_FAILED/ });
    assert.equal((await stored('copied/c1')).weight, 9);

    await button('Copied').click();
    await page.getByRole('alert').getByText('Its weight was set to 9 meanwhile').waitFor();
    await answer(page, true, () => page.keyboard.press('Escape'));
    await world.admin.call('DELETE', `${at('copied/c1')}/override`);
    await world.admin.call('DELETE', at('copied/c1'));
    await goTo('#/services/orders/o1');
  });

  test('maintenance and removal work, and the events outlast the instance', async () => {
    await button('Maintenance').click();
    await page.getByLabel('Reason').fill('a new kernel');
    await confirm('Begin maintenance');
    await card('Health').getByText('a new kernel').waitFor();
    await card('Health').getByText('maintenance (set by an operator)').waitFor();
    await button('Remove').click();
    await confirm('Remove');
    await page.getByText('This instance is not registered').waitFor();
    await page.reload();
    await card('Recent events').getByText('a new kernel').waitFor();
  });

  test('the keyboard alone finds an instance by its address and drains it', async () => {
    await register('billing/b2', { url: 'http://10.0.0.9:8080' });
    await goTo('#/');
    await row('billing').waitFor();
    await page.keyboard.press('/');
    await page.keyboard.type('10.0.0.9:8080');
    await row('b2').waitFor();
    for (const key of ['Tab', 'Tab', 'Enter']) await page.keyboard.press(key);
    await button('Drain').waitFor();
    for (const key of ['Tab', 'Tab', 'Tab', 'Enter']) await page.keyboard.press(key);
    await page.getByRole('dialog', { name: 'Drain b2' }).waitFor();
    await page.keyboard.press('Enter');
    await page.getByText('No known caller calls b2').waitFor();
    assert.equal(await page.evaluate(() => document.activeElement?.textContent), 'Resume');
  });

  test('a zone is drained across services after a preview, and a failure of a part is reported', async () => {
    for (const name of ['cart/c1', 'cart/c2', 'mail/m1', 'mail/m2']) await register(name, { zone: 'west' });
    await register('cart/c3', { zone: 'west-2' });
    await world.admin.call('PATCH', at('mail/m2'), { status: 'maintenance' });
    await goTo('#/services?q=zone=west');
    await button('Drain 3 instances').waitFor();
    await checkView(page, 'search');
    await button('Drain 3 instances').click();
    const dialog = page.getByRole('dialog');
    await dialog.getByRole('row', { name: 'cart 2 1 of 3' }).waitFor();
    await dialog.getByText('No instance of mail would be left').waitFor();
    await page.getByLabel('Reason').fill('a power cut');
    await checkView(page, 'drain-zone');
    await world.admin.call('DELETE', at('cart/c1'));
    await confirm('Drain');
    await dialog.getByText(/1 of 3 failed.* c1: /).waitFor();
    await register('cart/c1', { zone: 'west' });
    await confirm('Drain');
    await dialog.waitFor({ state: 'detached' });
    const readOverrides = () =>
      Promise.all(
        ['cart/c1', 'mail/m1', 'mail/m2', 'cart/c3'].map(async (name) => (await stored(name)).override),
      );
    const drained = { status: 'draining', reason: 'a power cut' };
    assert.deepEqual(await readOverrides(), [drained, drained, { status: 'maintenance' }, undefined]);
    await button('Resume 3 instances').click();
    await confirm('Resume');
    await dialog.waitFor({ state: 'detached' });
    assert.deepEqual(await readOverrides(), [undefined, undefined, { status: 'maintenance' }, undefined]);
  });

  test('the services are shown even if traffic and events cannot be read', async (t) => {
    const blind = await world.open('#/');
    t.after(() => blind.close());
    await blind.route(/\/v1\/(.*traffic|events|calls)/, (route) => route.abort());
    await blind.reload();
    await blind.getByText('Could not read the events').waitFor();
    await blind.getByText('Failing calls may be missing').waitFor();
    await blind.getByRole('link', { name: 'cart', exact: true }).click();
    await blind.getByRole('button', { name: 'Drain c3' }).waitFor();
  });

  stressTest(
    'four windows side by side leave one of the six connections to a host for an action',
    async (t) => {
      const profile = await world.browser.newContext();
      t.after(() => profile.close());
      // With the default of 30 s, a blocked window could wait for the end of a long poll.
      profile.setDefaultTimeout(15_000);
      const open = async (hash: string) => {
        const window = await profile.newPage();
        await window.goto(`${world.cluster.endpoints[0]}/ui/${hash}`);
        await window.getByRole('region', { name: 'Recent events' }).locator('.empty, li').first().waitFor();
        return window;
      };
      const [overview] = [await open('#/'), await open('#/'), await open('#/')];
      const service = await open('#/services/billing');
      await service.getByRole('button', { name: 'Resume b2' }).click();
      await service.getByRole('dialog').getByRole('button', { name: 'Resume' }).click();
      await overview.getByRole('row', { name: 'billing' }).getByText('2 of 2').waitFor();
    },
  );

  const size = IS_STRESS ? 20_000 : 5_000;
  const all = size.toLocaleString('en');

  stressTest(`three clicks drain the one sick instance among ${all}, and nobody calls it`, async (t) => {
    await world.admin.call('DELETE', '/v1/kv?prefix=/muster/&all=true');
    await world.admin.putAll(fleet(size, { services: 1000 }));
    const muster = connect({ endpoints: world.admin.endpoint, clientName: 'checkout' });
    t.after(() => muster.close());
    await muster.services.discover(SICK.service);
    await goTo('#/');
    await page.getByText('1,000 of them can be called').waitFor();
    await page.getByText('1 service needs attention').waitFor();
    await checkView(page, 'overview-20000');
    assert.ok((await page.locator('*').count()) < 1000);
    await page.getByRole('searchbox').fill('zone=eu-a');
    await page.getByText('These are the first 1,000').waitFor();
    assert.equal(await page.getByRole('button', { name: 'Drain' }).count(), 0);
    await page.getByRole('searchbox').fill('');
    await page.getByRole('rowheader').first().getByRole('link').click();
    await page.getByRole('button', { name: 'Drain' }).first().click();
    await confirm('Drain');
    await page.getByText(`Nobody calls ${SICK.id} any more`).waitFor();
    await checkView(page, 'service-drained');
  });

  stressTest(`a single service of ${all} instances is paged, with the sick one first`, async () => {
    await world.admin.putAll(fleet(size, { ns: 'one', services: 1 }));
    await goTo('#/?ns=one');
    await page.getByRole('rowheader').first().getByRole('link').click();
    await page.getByText(`1 to 20 of ${all}`).waitFor();
    await page
      .getByRole('table', { name: 'Instances' })
      .getByRole('row')
      .nth(1)
      .getByText('critical')
      .waitFor();
    await button('Next').click();
    await page.getByText(`21 to 40 of ${all}`).waitFor();
  });
});

/** The map of calls and the history. The cases build on each other, and the last one enables authentication. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { type History, servicesPrefix } from '@muster/contract';
import { type Client, type ConnectOptions, connect } from '@muster/sdk';
import type { Page } from 'playwright-core';
import { until } from '../../../support/until.ts';
import { type Console, checkView, NEEDS_CHROMIUM, startConsole } from './harness.ts';

const MARKUP = '<img src=x onerror=alert(1)>';
const SILENT = { info() {}, warn() {} };

let world: Console;
const clients: Client[] = [];

type Program = ConnectOptions & { name?: string; calls: string[]; member?: number };

/** Starts a client of the real SDK, which registers `name` and follows what it `calls`. */
async function run({ name, calls, member = 0, ...options }: Program): Promise<Client> {
  const client = connect({
    endpoints: world.cluster.endpoints[member] as string,
    logger: SILENT,
    ...options,
  });
  const port = 8000 + clients.push(client);
  if (name)
    await client.services.register({
      name,
      id: `${name}-${port}`,
      url: `http://10.0.0.7:${port}`,
      ttl: '5m',
      shutdown: false,
    });
  await Promise.all(calls.map((called) => client.services.discover(called)));
  return client;
}

async function rowsOf(page: Page, label: string): Promise<string[]> {
  const rows = await page.getByRole('table', { name: label }).locator('tbody tr').allInnerTexts();
  return rows.map((row) => row.replace(/\s+/g, ' ').trim());
}

const hasRows = (page: Page, label: string, rows: readonly string[]) =>
  until(async () => assert.deepEqual(await rowsOf(page, label), rows));

const instance = (method: string, name: string, body?: object) =>
  world.admin.call(method, `/v1/services/${name.replace('/', '/instances/')}?ns=past`, body);

async function lastStep(): Promise<number> {
  return (await world.admin.call<History>('GET', '/v1/history?ns=past')).steps.at(-1)?.revision as number;
}

describe('the map and the history', NEEDS_CHROMIUM, () => {
  before(async () => {
    world = await startConsole(3);
  });
  after(async () => {
    await Promise.all(clients.map((client) => client.close()));
    await world?.close();
  });

  test('the map shows the callers of all members, and stays still while counts change', async () => {
    const page = await world.open('#/map');
    await page.getByText('No calls are known').waitFor();
    await Promise.all([
      run({ name: 'storefront', calls: ['orders', 'search'] }),
      run({ name: 'storefront', calls: ['orders', 'search'], member: 1 }),
      run({ name: 'orders', calls: ['payments', 'mail'], member: 2 }),
      run({ name: 'payments', calls: ['orders'], member: 2 }),
      run({ name: 'search', calls: ['search'] }),
      run({ calls: ['orders'], clientName: 'report.js on host-1, process 7' }),
      run({ calls: ['payments'], clientName: MARKUP }),
    ]);
    await hasRows(page, 'Calls', [
      'orders mail no instance 1',
      'report.js (program) orders 1 of 1 serving 1',
      'payments orders 1 of 1 serving 1',
      'storefront orders 1 of 1 serving 2',
      `${MARKUP} (program) payments 1 of 1 serving 1`,
      'orders payments 1 of 1 serving 1',
      'search search 1 of 1 serving 1',
      'storefront search 1 of 1 serving 2',
    ]);
    await checkView(page, 'map');
    const paths = () =>
      page.locator('.edge > path').evaluateAll((all) => all.map((one) => one.getAttribute('d')));
    const drawn = await until(async () => ((await paths()).length === 8 ? paths() : false));
    await run({ name: 'orders', calls: ['payments'] });
    await until(async () => (await rowsOf(page, 'Calls')).includes('orders payments 1 of 1 serving 2'));
    assert.deepEqual(await paths(), drawn);

    await page.getByRole('link', { name: 'Focus on search' }).press('Enter');
    await hasRows(page, 'Calls', ['search search 1 of 1 serving 1', 'storefront search 1 of 1 serving 2']);
    await page.getByRole('link', { name: 'storefront 2 of 2 serving' }).click();
    await page.waitForURL(/#\/services\/storefront$/);
    await page.close();
  });

  test('a map of 1,000 services draws a part, and says so', async () => {
    const names = Array.from({ length: 1000 }, (_, i) => `service-${i}`);
    await world.admin.putAll(
      names.map((name) => [`${servicesPrefix('large', name)}a`, '{"url":"http://10.0.0.1"}']),
    );
    const callers = await Promise.all(
      [0, 1, 2, 3].map((i) =>
        run({ namespace: 'large', name: names[i] as string, calls: names.slice(50 * i + 1, 50 * i + 51) }),
      ),
    );
    const page = await world.open('#/map?ns=large');
    await page.getByText('35 of 200 arrows are drawn').waitFor();
    await page.getByLabel('Service', { exact: true }).selectOption('service-199');
    await hasRows(page, 'Calls', ['service-3 service-199 1 of 1 serving 1']);
    await Promise.all([page, ...callers].map((one) => one.close()));
  });

  test('the history steps from change to change, and compares with now', async () => {
    const page = await world.open('#/history?ns=past');
    await page.getByText('No change is retained').waitFor();
    const fields = { url: 'http://10.0.0.7:8080', ttl: '5m', version: '1.4.0', zone: 'a' };
    await instance('PUT', 'orders/o1', fields);
    await instance('PUT', 'orders/o2', { ...fields, url: 'http://10.0.0.8:8080' });
    await instance('PUT', 'mail/m1', { ...fields, url: 'http://10.0.0.9:25' });
    const full = await lastStep();
    await world.admin.call('PUT', '/v1/kv/unrelated', '1');
    await instance('PATCH', 'orders/o1', { status: 'draining' });
    await instance('DELETE', 'orders/o1');
    await instance('PUT', 'mail/m1', {
      ...fields,
      url: 'http://10.0.0.9:25',
      version: '1.5.0',
      metadata: { note: MARKUP },
    });
    await page.getByRole('table', { name: 'What changed' }).getByText(MARKUP).waitFor();

    await page.getByRole('button', { name: 'Earlier' }).click();
    await hasRows(page, 'What changed', ['orders / o1 removed was draining · 10.0.0.7:8080 · 1.4.0 · a']);
    await page.keyboard.press('ArrowLeft');
    await hasRows(page, 'What changed', [
      'orders / o1 changed status up → draining override.status none → draining',
    ]);
    await checkView(page, 'history');
    await page.getByRole('slider').press('ArrowLeft');
    await page.reload();
    await page.getByText(`What changed at revision ${full}`).waitFor();
    await hasRows(page, 'Services as they were', [
      'mail 1 of 1 1 of 1 1 changed',
      'orders 2 of 2 1 of 1 1 removed',
    ]);

    await page
      .getByRole('table', { name: 'Services as they were' })
      .getByRole('link', { name: 'orders' })
      .click();
    await hasRows(page, 'Compared with now', ['orders / o1 removed was serving · 10.0.0.7:8080 · 1.4.0 · a']);
    await page.getByRole('slider').fill(String(full + 2));
    await hasRows(page, 'Instances as they were', [
      'o1 draining 10.0.0.7:8080 1.4.0 a 1',
      'o2 serving 10.0.0.8:8080 1.4.0 a 1',
    ]);
    await checkView(page, 'history-of-service');

    await world.admin.call('POST', '/v3/kv/compaction', { revision: full + 3 });
    await page.getByRole('link', { name: `Go to the oldest revision, ${full + 3}.` }).click();
    await hasRows(page, 'Instances as they were', ['o2 serving 10.0.0.8:8080 1.4.0 a 1']);
    for (const [query, title] of [
      [`revision=${full + 3}&epoch=wiped`, 'belongs to another store'],
      ['revision=999999', 'The store has no revision 999,999'],
      ['revision=-1', 'This is not a revision'],
    ] as const) {
      await page.evaluate((hash) => location.assign(location.pathname + hash), `#/history?ns=past&${query}`);
      await page.getByText(title).waitFor();
    }
    await page.close();
  });

  test('the instances of a large service come in pages', async () => {
    const ids = Array.from({ length: 120 }, (_, i) => `i${100 + i}`);
    await world.admin.putAll(
      ids.map((id) => [servicesPrefix('past', 'wide') + id, '{"url":"http://10.0.0.1"}']),
    );
    const page = await world.open('#/history?ns=past&service=wide');
    await page.getByText('20 more are counted').waitFor();
    await page.getByRole('link', { name: 'Next' }).click();
    await hasRows(
      page,
      'Instances as they were',
      ids.slice(25, 50).map((id) => `${id} serving 10.0.0.1 1`),
    );
    await page.close();
  });

  test('a user who may read a part sees that part, and learns of a member that is down', async () => {
    await Promise.all(clients.map((client) => client.close()));
    await world.admin.addUser('ann', { [servicesPrefix('default', 'search')]: 'READ' });
    const auth = { token: world.admin.token as string };
    await run({ name: 'storefront', calls: ['search', 'orders'], auth });
    await run({ name: 'search', calls: ['search', 'orders'], auth });
    const page = await world.open('#/map', { user: 'ann' });
    await hasRows(page, 'Calls', [
      'Unknown clients search 1 of 1 serving 1',
      'search search 1 of 1 serving 1',
    ]);
    const [, second] = world.cluster.members;
    await second?.stop();
    await page.getByText(`the clients of member ${second?.name}, which did not report`).waitFor();
    await page.getByRole('link', { name: 'History' }).click();
    await page.getByText('Choose a service').waitFor();
    await page.getByLabel('Service', { exact: true }).selectOption('search');
    await until(async () => (await rowsOf(page, 'Instances as they were')).length === 1);
    await page.close();
  });
});

/** The map of calls and the history. The cases build on each other, and the last one enables authentication. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { after, before, describe, test } from 'node:test';
import { type Client, type ConnectOptions, connect } from '@muster/sdk';
import { servicesPrefix } from '@muster/services';
import type { Page } from 'playwright-core';
import {
  type Console,
  checkView,
  DESKTOP,
  NEEDS_CHROMIUM,
  PHONE,
  startConsole,
} from '../../interop/console/harness.ts';
import { until } from '../../support/until.ts';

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

/** Waits for the rows of the timeline, without their times. */
const hasEvents = (page: Page, events: readonly string[]) =>
  until(async () => {
    const rows = await page.locator('.events li p').allInnerTexts();
    assert.deepEqual(
      rows.map((row) => row.replace(/\s+/g, ' ').trim()),
      events,
    );
  });

/** Measures the map: the names of the nodes that lie wholly within its frame and the window, and the scale. */
const measureMap = (page: Page) =>
  page.locator('.diagram svg').evaluate((svg) => {
    const frame = svg.getBoundingClientRect();
    const tiles = [...svg.querySelectorAll<SVGGElement>('.tile')];
    const seen = tiles.filter((tile) => {
      const { left, right, top, bottom } = tile.getBoundingClientRect();
      return (
        left >= frame.left &&
        right <= frame.right &&
        top >= frame.top &&
        bottom <= Math.min(frame.bottom, innerHeight)
      );
    });
    const { a: scale = 0, e: x = 0 } = tiles[0]?.getCTM() ?? {};
    return { seen: seen.map((tile) => tile.querySelector('title')?.textContent), scale, x };
  });

const showsLegibly = (page: Page, name: string) =>
  until(async () => {
    const { seen, scale } = await measureMap(page);
    assert.ok(seen.includes(name) && 14 * scale >= 11, `${seen} at the scale ${scale}`);
  });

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
      'orders mail unavailable 1',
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

  test('among 40 services the map opens whole, zooms to the trouble, and fits all at one click', async () => {
    await using server = createServer((_, response) => response.writeHead(500).end()).listen(0, '127.0.0.1');
    await once(server, 'listening');
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    // They form a tree with 13 callers. Of its leaves, `service-39` has no instance, and `service-30` fails.
    const names = Array.from({ length: 40 }, (_, i) => `service-${i}`);
    await world.admin.putAll(
      names.slice(13, 39).map((name) => [`${servicesPrefix('fleet', name)}a`, JSON.stringify({ url })]),
    );
    const fleet = await Promise.all(
      names
        .slice(0, 13)
        .map((name, i) => run({ namespace: 'fleet', name, calls: names.slice(3 * i + 1, 3 * i + 4) })),
    );
    // The calls go on, because the map forgets them after half a minute.
    using _calls = setInterval(() => {
      fleet[9]?.fetch('http://service-30.muster/', { method: 'POST' }).then(
        (response) => response.text(),
        () => {},
      );
    }, 100);

    const page = await world.open('#/map?ns=fleet', { viewport: PHONE });
    for (const viewport of [PHONE, DESKTOP]) {
      await page
        .locator('.edge[data-tone=bad]')
        .getByText(/^[\d.]+\/s · 100\s%$/)
        .waitFor();
      await until(async () => (await measureMap(page)).seen.length === 40);
      await page.getByRole('button', { name: 'service-39 unavailable' }).click();
      await showsLegibly(page, 'service-39');
      await page.getByRole('button', { name: 'Fit all' }).click();
      assert.equal((await measureMap(page)).seen.length, 40);
      await page.getByRole('button', { name: 'service-30 failing' }).click();
      await showsLegibly(page, 'service-30');
      if (viewport === DESKTOP) break;
      await page.setViewportSize(DESKTOP);
      await page.reload();
    }
    const before = await measureMap(page);
    await page.keyboard.press('+');
    const zoomed = await measureMap(page);
    assert.ok(zoomed.scale > before.scale);
    await page.keyboard.press('ArrowLeft');
    assert.ok((await measureMap(page)).x > zoomed.x);
    await page.locator('.diagram svg').hover();
    await page.mouse.wheel(0, 200);
    await until(async () => (await measureMap(page)).scale < zoomed.scale);

    await page.route('**/v1/traffic?*', (route) => route.fulfill({ status: 429, json: {} }));
    await page.reload();
    await page.getByText('Rates and errors are missing.').waitFor();
    await page.getByRole('button', { name: 'service-39 unavailable' }).click();
    await showsLegibly(page, 'service-39');
    await checkView(page, 'map-of-40');
    await Promise.all([page, ...fleet].map((one) => one.close()));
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
    await page.getByText('59 of 200 arrows are drawn').waitFor();
    await page.getByLabel('Service', { exact: true }).selectOption('service-199');
    await hasRows(page, 'Calls', ['service-3 service-199 1 of 1 serving 1']);
    await Promise.all([page, ...callers].map((one) => one.close()));
  });

  test('the timeline follows and filters events', async () => {
    const page = await world.open('#/history?ns=past');
    await page.getByText('Nothing has happened yet').waitFor();
    const fields = { url: 'http://10.0.0.7:8080', ttl: '5m', version: '1.4.0', zone: 'a', health: 'passing' };
    await instance('PUT', 'orders/o1', fields);
    await instance('PUT', 'orders/o2', { ...fields, url: 'http://10.0.0.8:8080' });
    await instance('PUT', 'mail/m1', fields);
    await instance('PUT', 'orders/o1', {
      ...fields,
      health: 'critical',
      healthReason: 'The database is away',
    });
    await instance('PATCH', 'orders/o1', { status: 'draining', reason: MARKUP });
    await instance('DELETE', 'orders/o1');
    const drained = `orders/o1 was set to draining by somebody at 127.0.0.1 ${MARKUP}`;
    await hasEvents(page, [
      'orders/o1 deregistered by somebody at 127.0.0.1',
      drained,
      'orders/o1 went from passing to critical The database is away',
      'mail/m1 registered with version 1.4.0',
      'orders/o2 registered with version 1.4.0',
      'orders/o1 registered with version 1.4.0',
    ]);
    await checkView(page, 'history');
    await page.getByLabel('Service', { exact: true }).selectOption('mail');
    await hasEvents(page, ['mail/m1 registered with version 1.4.0']);
    await page.getByLabel('Type').selectOption('Changes by operators');
    await page.getByText('No event matches').waitFor();
    await page.getByLabel('Service', { exact: true }).selectOption('');
    await page.getByLabel('Period').selectOption('Last hour');
    await hasEvents(page, ['orders/o1 deregistered by somebody at 127.0.0.1', drained]);
    await page.evaluate(() =>
      location.assign(`${location.pathname}#/history?ns=past&since=2999-01-01T00:00:00Z`),
    );
    await page.getByText('No event matches').waitFor();
    await page.close();
  });

  test('the events of a large service come in pages', async () => {
    const ids = Array.from({ length: 120 }, (_, i) => `i${100 + i}`);
    await world.admin.putAll(
      ids.map((id) => [servicesPrefix('past', 'wide') + id, '{"url":"http://10.0.0.1"}']),
    );
    const page = await world.open('#/history?ns=past&service=wide');
    for (const _ of [1, 2]) {
      const older = page.getByRole('link', { name: 'Older' });
      const first = await page.locator('.events li').first().textContent();
      await older.click();
      await until(async () => (await page.locator('.events li').first().textContent()) !== first);
    }
    await until(async () => (await page.locator('.events li').count()) === 20);
    await page.close();
  });

  test('a user who may read a part sees that part, and learns of a member that is down', async () => {
    await Promise.all(clients.map((client) => client.close()));
    await world.admin.addUser('ann', { [servicesPrefix('default', 'search')]: 'READ' });
    for (const name of ['storefront', 'search'])
      await run({ name, calls: ['search', 'orders'], auth: await world.admin.addService(name) });
    const page = await world.open('#/map', { user: 'ann' });
    await hasRows(page, 'Calls', [
      'search search 1 of 1 serving 1',
      'Unknown clients search 1 of 1 serving 1',
    ]);
    const [, second] = world.cluster.members;
    await second?.stop();
    await page.getByText(`the clients of member ${second?.name}, which did not report`).waitFor();
    await page.getByRole('link', { name: 'History' }).click();
    await page.getByText('registered').first().waitFor();
    assert.equal(await page.locator('.events').getByText('storefront').count(), 0);
    await page.close();
  });
});

/** The page in a real browser, served by real members: what happens is seen as it happens. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { after, before, describe, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { servicesPrefix } from '@muster/contract';
import { type Browser, chromium, type Page } from 'playwright-core';
import { DASHBOARD } from '../../support/dashboard.ts';
import { debianProgram } from '../../support/debian.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';
import { stressTimeLimit } from '../../support/stress.ts';

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
const SAMPLE = join(ROOT, 'apps/demo/src/services/sample-service.ts');
/** A name that no member advertises. */
const ALIAS = 'board.example';
const FLAGS = [
  '--headless',
  '--no-sandbox',
  '--disable-gpu',
  '--disable-background-networking',
  `--host-resolver-rules=MAP ${ALIAS} 127.0.0.1`,
];

const CHROMIUM = debianProgram('chromium');

let cluster: MusterCluster;
let browser: Browser;
let page: Page;
const sockets: string[] = [];
const faults: string[] = [];

const row = (id: string, state?: string) =>
  page.locator(`[data-instance="${id}"]${state === undefined ? '' : `[data-state="${state}"]`}`);
const line = (text: string) => page.getByRole('log').getByText(text);

async function put(path: string, body: unknown, method = 'PUT'): Promise<void> {
  const response = await fetch(`${cluster.endpoints[1]}${path}`, {
    method,
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(body),
  });
  assert.ok(response.ok, `${path}: ${response.status} ${await response.text()}`);
}

async function startSample(id: string, ...args: string[]) {
  const flags = ['--name', 'orders', '--id', id, '--muster', cluster.endpoints.join(','), ...args];
  const child = spawn(process.execPath, [SAMPLE, ...flags], { stdio: ['ignore', 'pipe', 'inherit'] });
  for await (const text of createInterface({ input: child.stdout }))
    if (text.includes('"msg":"serving"')) break;
  child.stdout.resume();
  return child;
}

describe('the dashboard', { skip: CHROMIUM === undefined }, () => {
  before(async () => {
    cluster = await startMuster(3, { flags: [`--dashboard-dir=${DASHBOARD}`, `--host-whitelist=${ALIAS}`] });
    browser = await chromium.launch({ executablePath: CHROMIUM ?? '', args: FLAGS });
    page = await browser.newPage();
    page.on('websocket', (socket) => sockets.push(socket.url()));
    page.on('pageerror', (error) => faults.push(error.message));
    page.on('console', (message) => message.type() === 'error' && faults.push(message.text()));
    page.on('request', (request) => {
      const { hostname } = new URL(request.url());
      if (hostname !== '127.0.0.1') faults.push(`asks ${hostname}`);
    });
    await page.goto(`${cluster.endpoints[0]}/ui/`);
    await page.getByText('Live').waitFor();
  });
  after(async () => {
    await browser?.close();
    await cluster?.close();
  });

  test('members and the leader are there', async () => {
    const members = page.getByRole('region', { name: 'Members' }).getByRole('listitem');
    await members.nth(2).waitFor();
    assert.equal(await members.count(), 3);
    const leader = cluster.members[await cluster.leader()];
    assert.ok(leader);
    await page.locator('.members [data-leader="true"]').getByText(leader.name, { exact: true }).waitFor();
  });

  test('a registration, a draining and a death are shown as they happen', async () => {
    const child = await startSample('o1', '--linger', '3s');
    await row('o1', 'up').waitFor();
    await line('registered at 127.0.0.1').waitFor();
    const exit = once(child, 'exit');
    child.kill('SIGTERM');
    await row('o1', 'draining').waitFor();
    await line('draining').waitFor();
    await row('o1', 'deregistered').waitFor();
    await line('deregistered').waitFor();
    await exit;
    const killed = await startSample('o2', '--ttl', '2s');
    await row('o2', 'up').waitFor();
    await put('/v1/services/orders/instances/o2', { weight: 7 }, 'PATCH');
    await page.locator('[data-instance="o2"][title^="weight set by an operator"]').waitFor();
    killed.kill('SIGKILL');
    await row('o2', 'expired').waitFor();
    await line('is gone').waitFor();
    await row('o2').waitFor({ state: 'detached' });
  });

  test('a registration is on the page within 100 ms at the median', async () => {
    const times: number[] = [];
    for (let i = 0; i < 11; i++) {
      const shown = page.evaluate(
        (id) =>
          new Promise<number>((resolve) => {
            const look = () => {
              if (!document.querySelector(`[data-instance="${id}"]`)) return;
              observer.disconnect();
              resolve(performance.timeOrigin + performance.now());
            };
            const observer = new MutationObserver(look);
            observer.observe(document.body, { subtree: true, childList: true, attributes: true });
            look();
          }),
        `quick-${i}`,
      );
      const startedAt = performance.timeOrigin + performance.now();
      await put(`/v1/services/quick/instances/quick-${i}`, {
        ttl: '300s',
        address: '10.0.0.1',
        port: 80 + i,
      });
      times.push((await shown) - startedAt);
    }
    stressTimeLimit(times.sort((a, b) => a - b)[5] as number, 100);
  });

  test('keys written and deleted are in the feed, and the revision moves with them', async () => {
    const before = Number(await page.locator('.revision output').textContent());
    await fetch(`${cluster.endpoints[0]}/v1/kv/hello`, { method: 'PUT', body: 'world' });
    await line('= world').waitFor();
    await fetch(`${cluster.endpoints[0]}/v1/kv/hello`, { method: 'DELETE' });
    await line('deleted').waitFor();
    assert.ok(Number(await page.locator('.revision output').textContent()) >= before + 2);
  });

  test('a value that is not an instance document is not counted as up', async () => {
    await put('/v1/services/torn/instances/t1', { ttl: '300s', address: '10.0.0.1', port: 80 });
    const key = btoa(`${servicesPrefix('default', 'torn')}t1`);
    await put('/v3/kv/put', { key, value: btoa('null') }, 'POST');
    await row('t1', 'malformed').waitFor();
    await page.getByRole('article', { name: 'Service torn' }).getByText('0 of 1 up').waitFor();
    await put('/v3/kv/deleterange', { key }, 'POST');
  });

  test('the page is used by keyboard alone', async () => {
    await page.keyboard.press('/');
    await page.keyboard.type('no such');
    await page.getByText('Nothing matches the filter.').waitFor();
    await page.keyboard.press('Escape');
    await row('quick-0').waitFor();
    const hold = page.getByRole('button', { name: 'Hold' });
    await hold.focus();
    await page.keyboard.press('Enter');
    await fetch(`${cluster.endpoints[0]}/v1/kv/held`, { method: 'PUT', body: 'waiting' });
    await page.getByText('held, 1 waiting').waitFor();
    assert.equal(await line('= waiting').count(), 0);
    await page.keyboard.press('Enter');
    await line('= waiting').waitFor();
  });

  test('everything came over one socket, and nothing went wrong', () => {
    assert.deepEqual(
      sockets.map((url) => new URL(url).pathname),
      ['/v1/watch'],
    );
    assert.deepEqual(faults, []);
  });

  test('the page outlives the member that served it', async () => {
    const [first] = cluster.members;
    const aliased = await browser.newPage();
    await aliased.goto(`http://${ALIAS}:${new URL(cluster.endpoints[0] as string).port}/ui/`);
    await aliased.getByText('Live').waitFor();
    await aliased.locator('.members li').nth(2).waitFor();
    await first?.stop('SIGKILL');
    const [second] = (await freePorts(1)).map(String);
    await put(`/v1/services/after/instances/a${second}`, { ttl: '300s' });
    await row(`a${second}`, 'up').waitFor({ timeout: 10_000 });
    await page.locator('.members [data-health="down"]').waitFor({ timeout: 10_000 });
    assert.equal(new URL(page.url()).origin, cluster.endpoints[0]);
    // The others do not take a socket from a page of that name: it is loaded from one of them.
    await aliased.waitForURL((url) => cluster.endpoints.slice(1).includes(url.origin), { timeout: 30_000 });
    await aliased.getByText('Live').waitFor();
    await aliased.close();
    await first?.start();
    await page.locator('.members [data-health="down"]').waitFor({ state: 'detached', timeout: 15_000 });
  });

  test('nothing is cut off on a phone, in either colour', async () => {
    for (const colorScheme of ['light', 'dark'] as const) {
      const phone = await browser.newPage({ viewport: { width: 360, height: 740 }, colorScheme });
      await phone.goto(`${cluster.endpoints[1]}/ui/`);
      await phone.locator('[data-instance="quick-0"]').waitFor();
      const overflow = await phone.evaluate(() => document.documentElement.scrollWidth - innerWidth);
      assert.ok(overflow <= 0, `${overflow} px too wide`);
      await phone.close();
    }
  });

  test('names and addresses are whole on a laptop, and rows end with their cards', async () => {
    const id = 'payments-2042ebe5';
    await put(`/v1/services/shop/instances/${id}`, { url: 'http://localhost:40469/', ttl: '10m' });
    const laptop = await browser.newPage();
    await laptop.goto(`${cluster.endpoints[1]}/ui/`);
    const row = laptop.locator(`[data-instance="${id}"]`);
    await row.getByText('localhost:40469').waitFor();
    for (const width of [1000, 1130, 1280, 1440]) {
      await laptop.setViewportSize({ width, height: 740 });
      const cutOff = await row.evaluate((element) => {
        const right = (one: Element) => one.getBoundingClientRect().right;
        const last = element.lastElementChild as Element;
        const beyond = right(last) > right(element.closest('.card') as Element) ? ['the row'] : [];
        const cells = [...element.querySelectorAll('.id, .address')];
        return [
          ...beyond,
          ...cells.filter((one) => one.scrollWidth > one.clientWidth).map((one) => one.className),
        ];
      });
      assert.deepEqual(cutOff, [], `${width} px`);
    }
    await laptop.close();
  });

  test('three thousand instances are no longer than a page, with trouble at its top', async (t) => {
    const base64 = (text: string) => Buffer.from(text).toString('base64');
    const document = (i: number) =>
      JSON.stringify({ address: '10.9.8.7', port: 1000 + i, health: i === 2345 ? 'critical' : 'passing' });
    for (let at = 0; at < 3000; at += 100) {
      const success = Array.from({ length: 100 }, (_, i) => ({
        requestPut: {
          key: base64(`/muster/default/services/mass-${(at + i) % 150}/i${at + i}`),
          value: base64(document(at + i)),
        },
      }));
      await put('/v3/kv/txn', { success }, 'POST');
    }
    const fresh = await browser.newPage();
    await fresh.goto(`${cluster.endpoints[1]}/ui/`);
    await fresh.locator('[data-instance="i2345"]').waitFor();
    const first = fresh.locator('.service').first();
    assert.equal(await first.locator('[data-instance]').first().getAttribute('data-instance'), 'i2345');
    assert.ok((await fresh.locator('[data-instance]').count()) <= 300);
    await first.getByRole('button', { name: '10 more of 10 instances' }).click();
    assert.equal(await first.locator('[data-instance]').count(), 20);
    await fresh.getByLabel('Filter services').fill('10.9.8.7:3999 passing');
    await fresh.locator('[data-instance="i2999"]').waitFor();
    assert.equal(await fresh.locator('[data-instance]').count(), 1);
    // Nobody has said how old it is, and the page has not seen it come.
    assert.equal(await fresh.locator('[data-instance="i2999"] td').last().textContent(), '');
    await fresh.close();
    const measured = await browser.newPage();
    await measured.goto(`${cluster.endpoints[1]}/ui/`);
    const mark = await measured.waitForFunction(
      () => performance.getEntriesByName('services-shown')[0]?.startTime,
    );
    const shownIn = Number(await mark.jsonValue());
    await measured.close();
    stressTimeLimit(shownIn, 3_000);
    t.diagnostic(`shown after ${shownIn.toFixed(0)} ms`);
    await put(
      '/v3/kv/deleterange',
      {
        key: base64('/muster/default/services/mass-'),
        range_end: base64('/muster/default/services/mass.'),
      },
      'POST',
    );
  });

  test('where users count the page asks who is there, and then shows the same', async () => {
    const origin = cluster.endpoints[1] as string;
    const auth = async (path: string, body: object) => {
      const response = await fetch(`${origin}/v3/auth/${path}`, {
        method: 'POST',
        body: JSON.stringify(body),
      });
      assert.ok(response.ok, `${path}: ${await response.text()}`);
    };
    await auth('user/add', { name: 'root', password: 'pw' });
    await auth('role/add', { name: 'root' });
    await auth('user/grant', { user: 'root', role: 'root' });
    await auth('enable', {});
    const fresh = await browser.newPage();
    // The first time nobody tells it that there are users.
    // Once the page's markup asks, and once its script.
    await fresh.route('**/v1/members', (route) => route.abort(), { times: 2 });
    await fresh.goto(`${origin}/ui/`);
    await fresh.getByLabel('User').fill('root');
    await fresh.getByLabel('Password').fill('wrong');
    await fresh.getByRole('button', { name: 'Log in' }).click();
    await fresh.getByRole('alert').getByText('authentication failed').waitFor();
    await fresh.getByLabel('Password').fill('pw');
    await fresh.getByRole('button', { name: 'Log in' }).click();
    await fresh.getByText('Live').waitFor();
    const members = fresh.getByRole('region', { name: 'Members' }).getByRole('listitem');
    await members.nth(2).waitFor();
    await fresh.close();
  });

  test('a user with permissions for one service sees that one', async () => {
    const origin = cluster.endpoints[1] as string;
    const base64 = (text: string) => Buffer.from(text).toString('base64');
    const call = async (path: string, body: object, headers = {}) => {
      const response = await fetch(`${origin}${path}`, {
        method: 'POST',
        headers,
        body: JSON.stringify(body),
      });
      assert.ok(response.ok, `${path}: ${await response.clone().text()}`);
      return (await response.json()) as { readonly token?: string };
    };
    const { token = '' } = await call('/v3/auth/authenticate', { name: 'root', password: 'pw' });
    const asRoot = { authorization: token };
    const services = '/muster/default/services';
    await call('/v3/auth/role/add', { name: 'reader' }, asRoot);
    const perm = { permType: 0, key: base64(`${services}/own/`), range_end: base64(`${services}/own0`) };
    await call('/v3/auth/role/grant', { name: 'reader', perm }, asRoot);
    await call('/v3/auth/user/add', { name: 'one', password: 'pw' }, asRoot);
    await call('/v3/auth/user/grant', { user: 'one', role: 'reader' }, asRoot);
    const register = (name: string) =>
      call('/v3/kv/put', { key: base64(`${services}/${name}/${name}-1`), value: base64('{}') }, asRoot);
    await register('own');
    await register('other');
    const fresh = await browser.newPage();
    await fresh.goto(`${origin}/ui/`);
    await fresh.getByLabel('User').fill('one');
    await fresh.getByLabel('Password').fill('pw');
    await fresh.getByRole('button', { name: 'Log in' }).click();
    await fresh.locator('[data-instance="own-1"]').waitFor();
    await fresh.getByText('1 service, 1 instance').waitFor();
    await fresh.close();

    // With permissions for all services the page also asks for the keys. It tells of the refusal once.
    const all = { permType: 0, key: base64(`${services}/`), range_end: base64(`${services}0`) };
    await call('/v3/auth/role/grant', { name: 'reader', perm: all }, asRoot);
    const wider = await browser.newPage();
    let refusals = 0;
    const refusedThrice = new Promise<void>((resolve) =>
      wider.on('websocket', (socket) =>
        socket.on('framereceived', ({ payload }) => {
          if (payload.includes('PERMISSION_DENIED') && ++refusals === 3) resolve();
        }),
      ),
    );
    await wider.goto(`${origin}/ui/`);
    await wider.getByLabel('User').fill('one');
    await wider.getByLabel('Password').fill('pw');
    await wider.getByRole('button', { name: 'Log in' }).click();
    await refusedThrice;
    assert.equal(await wider.getByText(/shows no keys|Permission denied/).count(), 1);
    await wider.close();
  });
});

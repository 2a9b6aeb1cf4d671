/** The API viewer at `/docs` in a real browser, and the security policy of the web pages. */
import assert from 'node:assert/strict';
import { after, afterEach, before, beforeEach, describe, test } from 'node:test';
import { type Browser, chromium, type Page } from 'playwright-core';
import { authorize, execute, press } from '../../support/api-page.ts';
import { debianProgram } from '../../support/debian.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { startNginx } from '../../support/proxies.ts';
import { enableAuth } from '../../support/users.ts';

const CHROMIUM = debianProgram('chromium-headless-shell');
const NGINX = debianProgram('nginx');
const FLAGS = ['--headless', '--no-sandbox', '--disable-gpu', '--disable-background-networking'];

let cluster: MusterCluster;
let member: string;
let browser: Browser;
let page: Page;
let asked: string[];
let faults: string[];

describe('the API viewer', { skip: CHROMIUM === undefined }, () => {
  before(async () => {
    cluster = await startMuster(1);
    member = cluster.endpoints[0] as string;
    browser = await chromium.launch({ executablePath: CHROMIUM ?? '', args: FLAGS });
  });
  after(async () => {
    await browser?.close();
    await cluster?.close();
  });
  beforeEach(async () => {
    page = await browser.newPage({ reducedMotion: 'reduce', viewport: { width: 800, height: 400 } });
    asked = [];
    faults = [];
    page.on('request', (request) => asked.push(request.url()));
    page.on('pageerror', (error) => faults.push(error.message));
    page.on('console', (line) => /Content.Security.Policy/i.test(line.text()) && faults.push(line.text()));
  });
  afterEach(() => page.close());

  const assertOnlyAsked = (base: string) => {
    const others = asked.filter((url) => !url.startsWith(`${base}/`) && !/^(data|blob):/.test(url));
    assert.deepEqual([others, faults], [[], []]);
  };

  test('lists every operation, and its forms call the member as they are filled in', async () => {
    await page.goto(`${member}/docs`);
    const { paths } = (await (await fetch(`${member}/openapi.json`)).json()) as { paths: object };
    const operations = Object.values(paths).flatMap((item) =>
      Object.keys(item).filter((k) => k !== 'parameters'),
    );
    await page.locator('.opblock').first().waitFor();
    assert.equal(await page.locator('.opblock').count(), operations.length);
    for (const [id, given] of [
      ['putInstance', { name: 'orders', id: 'o1' }],
      ['putKey', { key: 'flags/dark', body: 'on' }],
    ] as const) {
      const { status, body } = await execute(page, id, given);
      assert.equal(status, 201, body);
    }
    assert.equal(await (await fetch(`${member}/v1/kv/flags/dark`)).text(), 'on');
    assert.ok((await fetch(`${member}/v1/services/orders/instances/o1`)).ok);
    // It would wait for ever for the end of a stream.
    const watch = page.locator('.opblock[id$="-watch"]');
    await press(watch.locator('.opblock-summary-control'));
    await watch.locator('.responses-wrapper').waitFor();
    assert.equal(await watch.locator('.try-out__btn').count(), 0);
    assertOnlyAsked(member);
  });

  test('is not loaded by the console, and neither page can be framed or run an inline script', async () => {
    await page.goto(`${member}/ui/`);
    await page.getByRole('main').waitFor();
    assert.deepEqual(
      asked.filter((url) => /docs|swagger/.test(url)),
      [],
    );
    await page.addScriptTag({ content: 'document.title = "ran"' }).catch(() => {});
    assert.notEqual(await page.title(), 'ran');
    // Pages of this machine may call the member, and still may not frame it.
    await page.goto(`${member.replace('127.0.0.1', 'localhost')}/version`);
    for (const path of ['/', '/ui/', '/ui/index.html', '/docs']) {
      const refused = page.waitForEvent('console', (line) => line.text().includes('frame-ancestors'));
      await page.evaluate((src) => {
        document.body.append(Object.assign(document.createElement('iframe'), { src }));
      }, `${member}${path}`);
      await refused;
    }
  });

  test('works below the path of a proxy', { skip: NGINX === undefined }, async (t) => {
    const proxy = await startNginx(NGINX as string, [member, member, member]);
    t.after(() => proxy.stop());
    await page.goto(`${proxy.bare}/docs`);
    assert.match((await execute(page, 'getStatus')).body, /"raftIndex"/);
    assertOnlyAsked(proxy.bare);
  });

  test('needs no login, and takes a token', async () => {
    await enableAuth(member, 'secret');
    await page.goto(`${member}/docs/`);
    assert.equal((await execute(page, 'listMembers')).status, 401);
    const login = await execute(page, 'login', { body: '{"name":"root","password":"secret"}' });
    await authorize(page, JSON.parse(login.body).token);
    assert.equal((await execute(page, 'getStatus')).status, 200);
    assertOnlyAsked(member);
  });
});

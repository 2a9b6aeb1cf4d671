/** The API viewer at `/docs` in a real browser, and how members and gateways serve their web pages. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, afterEach, before, beforeEach, describe, test } from 'node:test';
import { type Browser, chromium, type Page } from 'playwright-core';
import { debianProgram } from '../../support/debian.ts';
import { startEtcd } from '../../support/etcd.ts';
import { makeGateway } from '../../support/gateway.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';
import { startNginx } from '../../support/proxies.ts';

const CHROMIUM = debianProgram('chromium');
const NGINX = debianProgram('nginx');
const ETCD = debianProgram('etcd');
const FLAGS = ['--headless', '--no-sandbox', '--disable-gpu', '--disable-background-networking'];

let cluster: MusterCluster;
let member: string;
let browser: Browser;
let page: Page;
let asked: string[];
let faults: string[];

/** Executes an operation as its form is filled in at first, apart from `given`. Resolves with the response shown. */
async function execute(id: string, given: Record<string, string> = {}) {
  const operation = page.locator(`.opblock[id$="-${id}"]`);
  if (!(await operation.getAttribute('class'))?.includes('is-open')) {
    await operation.locator('.opblock-summary-control').click();
    await operation.getByRole('button', { name: 'Try it out' }).click();
  } else await operation.getByRole('button', { name: 'Clear' }).click();
  for (const [name, value] of Object.entries(given))
    await operation.locator(name === 'body' ? 'textarea' : `[data-param-name="${name}"] input`).fill(value);
  await operation.getByRole('button', { name: 'Execute' }).click();
  const response = operation.locator('.live-responses-table tbody');
  const status = Number.parseInt((await response.locator('.response-col_status').textContent()) ?? '', 10);
  return { status, body: (await response.locator('pre').first().textContent()) ?? '' };
}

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
    page = await browser.newPage();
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
      const { status, body } = await execute(id, given);
      assert.equal(status, 201, body);
    }
    assert.equal(await (await fetch(`${member}/v1/kv/flags/dark`)).text(), 'on');
    assert.ok((await fetch(`${member}/v1/services/orders/instances/o1`)).ok);
    // It would wait for ever for the end of a stream.
    const watch = page.locator('.opblock[id$="-watch"]');
    await watch.locator('.opblock-summary-control').click();
    await watch.locator('.responses-wrapper').waitFor();
    assert.equal(await watch.getByRole('button', { name: 'Try it out' }).count(), 0);
    assertOnlyAsked(member);
    const folder = process.env.MUSTER_SCREENSHOTS;
    if (folder) await page.screenshot({ path: join(folder, 'docs.png') });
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

  test('is served by a gateway in front of etcd, below the path of a proxy', {
    skip: !ETCD || !NGINX,
  }, async (t) => {
    const etcd = await startEtcd(ETCD as string);
    t.after(() => etcd.stop());
    const gateway = makeGateway((await freePorts(1))[0] as number, [etcd.url]);
    t.after(() => gateway.stop('SIGKILL'));
    await gateway.start();
    const proxy = await startNginx(NGINX as string, [gateway.url, gateway.url, gateway.url]);
    t.after(() => proxy.stop());
    await page.goto(`${proxy.bare}/docs`);
    assert.match((await execute('getStatus')).body, /"version": "3\.4\./);
    assertOnlyAsked(proxy.bare);
    for (const path of ['/ui/', '/sdk.js', '/docs/swagger-ui-bundle.js']) {
      const response = await fetch(`${gateway.url}${path}`);
      assert.equal(await response.text(), await (await fetch(`${member}${path}`)).text());
      if (path.endsWith('.js')) assert.equal(response.headers.get('content-encoding'), 'gzip');
    }
  });

  test('needs no login, and takes a token', async () => {
    for (const [path, body] of [
      ['user/add', { name: 'root', password: 'secret' }],
      ['user/grant', { user: 'root', role: 'root' }],
      ['enable', {}],
    ] as const)
      assert.ok(
        (await fetch(`${member}/v3/auth/${path}`, { method: 'POST', body: JSON.stringify(body) })).ok,
      );
    await page.goto(`${member}/docs/`);
    assert.equal((await execute('getStatus')).status, 401);
    const login = await execute('login', { body: '{"name":"root","password":"secret"}' });
    await page.getByRole('button', { name: 'Authorize', exact: true }).click();
    await page.locator('#auth-bearer-value').fill(JSON.parse(login.body).token);
    await page.keyboard.press('Enter');
    await page.locator('.close-modal').click();
    assert.equal((await execute('getStatus')).status, 200);
    assertOnlyAsked(member);
  });
});

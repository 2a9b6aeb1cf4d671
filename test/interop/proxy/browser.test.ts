/** The `.localhost` addresses of a project's proxy in Chromium: for its developer, and for a foreign site. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { createServer, type RequestListener, type Server } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { createRequire } from 'node:module';
import type { AddressInfo } from 'node:net';
import { dirname, join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { type Client, connect } from '@muster/sdk';
import { type Browser, chromium, type Page } from 'playwright-core';
import { WebSocketServer } from 'ws';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { CertificateAuthority } from '../../support/certificates.ts';
import { Child } from '../../support/child.ts';
import { DASHBOARD } from '../../support/dashboard.ts';
import { debianProgram, skipWithout } from '../../support/debian.ts';
import { addInstance, listen, register, startProxy } from '../../support/musterd-proxy.ts';
import { portsInARow } from '../../support/ports.ts';
import { MUSTERD } from '../../support/programs.ts';
import { stressTest } from '../../support/stress.ts';
import { startSite, visitSite } from './helmet-site.ts';

const VITE = join(dirname(createRequire(DASHBOARD).resolve('vite/package.json')), 'bin/vite.js');
const FOREIGN = 'foreign.example';
const FLAGS = [
  '--no-sandbox',
  '--disable-gpu',
  '--disable-background-networking',
  `--host-resolver-rules=MAP ${FOREIGN} 127.0.0.1`,
];

const MODULE = `document.querySelector('h1').textContent = 'first';\nimport.meta.hot.accept();\n`;

/** Each is a script that sends a request to `url`, and resolves when that has ended. */
const WAYS: Readonly<Record<string, string>> = {
  fetch: `fetch(url).catch(() => {})`,
  'opaque-fetch': `fetch(url, { mode: 'no-cors' }).catch(() => {})`,
  'opaque-post': `fetch(url, { mode: 'no-cors', method: 'POST', body: 'x' }).catch(() => {})`,
  'fetch-with-header': `fetch(url, { headers: { 'x-forwarded-for': '10.0.0.1' } }).catch(() => {})`,
  image: `load('img', { src: url })`,
  frame: `load('iframe', { src: url })`,
  object: `load('object', { data: url })`,
  embed: `load('embed', { src: url, type: 'text/html' })`,
  prefetch: `load('link', { rel: 'prefetch', href: url })`,
  'get-form': `submit(url, 'get')`,
  'post-form': `submit(url, 'post')`,
  websocket: `new Promise((done) => Object.assign(new WebSocket(url.replace('http', 'ws')), { onopen: done, onerror: done }))`,
};
const HELPERS = `
  const add = (tag, properties) => document.body.appendChild(Object.assign(document.createElement(tag), properties));
  const load = (tag, properties) => new Promise((done) => add(tag, { ...properties, onload: done, onerror: done }));
  const submit = (action, method) => new Promise((done) => {
    add('iframe', { name: method }).onload = done;
    add('form', { action, method, target: method }).submit();
  });`;

describe("a project's proxy in a browser", { skip: skipWithout('chromium') }, () => {
  const cwd = temporaryDirectory('vite');
  const children: Child[] = [];
  /** The paths of the requests that have reached the service `orders`. */
  const reached: string[] = [];
  let orders: Server;
  let muster: Client;
  let browser: Browser;
  let port: number;

  const toUrl = (service: string) => `http://${service}.localhost:${port + 2}/`;
  const start = async (args: readonly string[], ready: RegExp) => {
    const child = new Child(process.execPath, [MUSTERD, ...args], { cwd, env: { MUSTER_ENDPOINTS: '' } });
    children.unshift(child);
    await child.ready(async () => assert.match(child.output, ready), 60_000);
  };
  const open = async (url: string) => {
    const page = await browser.newPage();
    await page.goto(url);
    return page;
  };
  /** The server of `orders` also serves the pages of other origins, at its own port. */
  const openPageOf = (host: string) => open(`http://${host}:${(orders.address() as AddressInfo).port}/`);

  async function tryAllWays(page: Page, base = toUrl('orders')): Promise<string[]> {
    reached.length = 0;
    for (const [way, script] of Object.entries(WAYS))
      await page.evaluate(`{ const url = '${base}${way}'; ${HELPERS} ${script}.then(() => {}) }`);
    return Object.keys(WAYS).filter((way) => reached.includes(`/${way}`));
  }

  before(async () => {
    port = await portsInARow(3);
    writeFileSync(join(cwd, 'index.html'), '<h1></h1><script type="module" src="/main.js"></script>');
    writeFileSync(join(cwd, 'main.js'), MODULE);
    const flags = [`--port=${port}`, `--local-proxy=${port + 2}`, `--dashboard-dir=${DASHBOARD}`];
    const vite = ['run', 'web', '--finish=0', '--', process.execPath, VITE, '--port', '$PORT'];
    [browser] = await Promise.all([
      chromium.launch({ executablePath: debianProgram('chromium') ?? '', args: FLAGS }),
      start(flags, /^To stop:/m).then(() => start(vite, /is registered at/)),
    ]);
    const record = (path = '') => reached.push(path.replace(/\?$/, ''));
    orders = createServer((request, response) => {
      record(request.url);
      response.setHeader('content-type', 'text/html').end('<h1>ordered</h1>');
    });
    new WebSocketServer({ server: orders }).on('connection', (_, request) => record(request.url));
    await once(orders.listen(0, '127.0.0.1'), 'listening');
    muster = connect({ endpoints: `http://127.0.0.1:${port}` });
    const url = `http://127.0.0.1:${(orders.address() as AddressInfo).port}`;
    await muster.services.register({ name: 'orders', url, shutdown: false });
  });
  after(async () => {
    await browser?.close();
    await muster?.close();
    orders?.close().closeAllConnections();
    for (const child of children) await child.stop();
  });

  test("reloads a module of Vite's development server, and not the page", async () => {
    const page = await browser.newPage();
    const sockets: string[] = [];
    page.on('websocket', (socket) => sockets.push(new URL(socket.url()).host));
    const connected = page.waitForEvent('console', (message) => message.text() === '[vite] connected.');
    await page.goto(toUrl('web'));
    await Promise.all([connected, page.getByRole('heading', { name: 'first' }).waitFor()]);
    await page.evaluate('globalThis.isSamePage = true');
    // A file that is written in place is empty for a moment, and an empty module accepts no update.
    writeFileSync(join(cwd, 'next.js'), MODULE.replace('first', 'second'));
    renameSync(join(cwd, 'next.js'), join(cwd, 'main.js'));
    await page.getByRole('heading', { name: 'second' }).waitFor();
    assert.equal(await page.evaluate('globalThis.isSamePage'), true);
    // Vite would fall back on its own port.
    assert.deepEqual(sockets, [new URL(toUrl('web')).host]);
  });

  test('lets a local page reach a service in every way, and a foreign page in none', async () => {
    assert.deepEqual(await tryAllWays(await openPageOf('localhost')), Object.keys(WAYS));
    const page = await openPageOf(FOREIGN);
    assert.deepEqual(await tryAllWays(page), []);
    const quiet = await openPageOf(FOREIGN);
    await quiet.setContent('<meta name="referrer" content="no-referrer">');
    assert.deepEqual(await tryAllWays(quiet), []);
  });

  test('lets a foreign page send its window to a service with GET, but not with POST', async () => {
    for (const [method, text] of Object.entries({ get: /ordered/, post: /may not use this proxy/ })) {
      const page = await openPageOf(FOREIGN);
      const form = `<form method="${method}" action="${toUrl('orders')}"><button>go</button></form>`;
      await page.setContent(`<meta name="referrer" content="no-referrer">${form}`);
      await page.getByRole('button').click();
      assert.match(`${await page.locator('h1, pre').textContent()}`, text);
    }
  });

  test("takes an allowed login provider's form through its redirects, but keeps pages from plain TCP", async (t) => {
    const { cert, key } = new CertificateAuthority().issue({ name: FOREIGN });
    const showForm: RequestListener = (_, response) =>
      response
        .setHeader('content-type', 'text/html')
        .end(
          `<form method="post" action="http://app.localhost:${proxy.port}/acs"><button>go</button></form>`,
        );
    const plain = await listen(createServer(showForm));
    const secure = await listen(
      createTlsServer({ cert: readFileSync(cert), key: readFileSync(key) }, showForm),
    );
    const providers = [`http://${FOREIGN}:${plain.port}`, `https://${FOREIGN}:${secure.port}`];

    const app = createServer(({ url }, response) => {
      if (url === '/acs') response.writeHead(307, { location: `http://a.app.localhost:${proxy.port}/login` });
      else if (url === '/login') response.writeHead(302, { location: '/home' });
      response.end(url);
    });
    const { registration } = await addInstance(muster, 'app', app);
    t.after(() => registration.close());
    const store = await register(
      muster,
      'store',
      `tcp://127.0.0.1:${(orders.address() as AddressInfo).port}`,
    );
    t.after(() => store.close());
    const proxy = await startProxy(`http://127.0.0.1:${port}`, [
      `--allowed-origins=${providers},null`,
      '--upstream=store',
    ]);
    t.after(() => proxy.child.stop('SIGKILL'));

    for (const provider of providers) {
      await using page = await browser.newPage({ ignoreHTTPSErrors: true });
      await page.goto(provider);
      await page.getByRole('button').click();
      assert.equal(await page.locator('pre').textContent(), '/home');
    }

    const storeUrl = `http://127.0.0.1:${proxy.findUpstream('store')}/`;
    assert.equal((await fetch(storeUrl)).status, 200);
    assert.deepEqual(await tryAllWays(await openPageOf(FOREIGN), storeUrl), []);
  });

  stressTest('refuses a foreign page at other spellings of a local address', async () => {
    const proxy = await startProxy(`http://127.0.0.1:${port}`, ['--upstream', 'orders']);
    children.unshift(proxy.child);
    for (const host of ['0.0.0.0', '[::ffff:127.0.0.1]', '127.1']) {
      const page = await openPageOf(FOREIGN);
      await page.setContent('<meta name="referrer" content="no-referrer">');
      assert.deepEqual(await tryAllWays(page, `http://${host}:${proxy.findUpstream('orders')}/`), [], host);
    }
  });

  test("follows the links of the proxy's root page", async () => {
    const page = await open(`http://127.0.0.1:${port + 2}/`);
    assert.deepEqual(await page.getByRole('link').allTextContents(), ['orders', 'web']);
    await page.getByRole('link', { name: 'orders' }).click();
    await page.getByRole('heading', { name: 'ordered' }).waitFor();
  });

  stressTest(
    "changes nothing about the forms, logins and cookies of a site with helmet's headers",
    async (t) => {
      const site = await startSite(FOREIGN);
      const registration = await register(muster, 'site', `http://127.0.0.1:${site.port}`);
      t.after(() => registration.close());
      const proxy = await startProxy(`http://127.0.0.1:${port}`, ['--upstream', 'site']);
      t.after(() => proxy.child.stop('SIGKILL'));
      const visit = async (host: string, options = {}) => {
        await using context = await browser.newContext(options);
        return await visitSite(context, host, site.requests);
      };
      const direct = await visit(`localhost:${site.port}`);
      assert.deepEqual(await visit(`site.localhost:${port + 2}`), direct);
      // The browser has the proxy in its settings. The second host is relayed.
      const settings = { proxy: { server: `127.0.0.1:${proxy.port}`, bypass: `<-loopback>,${FOREIGN}` } };
      for (const host of [`site.localhost:${proxy.port}`, `localhost:${site.port}`])
        assert.deepEqual(await visit(host, settings), direct);
      assert.deepEqual(await visit(`localhost:${proxy.findUpstream('site')}`), direct);
    },
  );

  stressTest("follows the console's links, which only the proxy's namespace has", async () => {
    const page = await open(`http://127.0.0.1:${port}/ui/`);
    const link = page.getByRole('link', { name: new URL(toUrl('orders')).host });
    const follow = async () => {
      const [tab] = await Promise.all([page.context().waitForEvent('page'), link.click()]);
      await tab.getByRole('heading', { name: 'ordered' }).waitFor();
      await tab.close();
    };
    await follow();
    await page.getByRole('link', { name: 'orders', exact: true }).click();
    await page.getByRole('heading', { name: 'Instances' }).waitFor();
    await follow();
    await page.goto(`http://127.0.0.1:${port}/ui/#/services/orders?ns=staging`);
    await page.getByText('No instance is registered').waitFor();
    assert.equal(await link.count(), 0);
  });
});

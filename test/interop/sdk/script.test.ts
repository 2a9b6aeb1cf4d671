/** Pages without a bundler: they take the SDK from the member that they talk to. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { after, before, describe, test } from 'node:test';
import { type Browser, chromium } from 'playwright-core';
import { DASHBOARD } from '../../support/dashboard.ts';
import { debianProgram } from '../../support/debian.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';

const CHROMIUM = debianProgram('chromium');
const FLAGS = ['--headless', '--no-sandbox', '--disable-gpu', '--disable-background-networking'];

const document = readFileSync(new URL('../../../docs/reference/access.md', import.meta.url), 'utf8');
const example = /```html\n([\s\S]*?)```/.exec(document)?.[1] ?? '';

describe('a plain page', { skip: CHROMIUM === undefined }, () => {
  let cluster: MusterCluster;
  let browser: Browser;
  let site: Server;
  let member: string;

  before(async () => {
    cluster = await startMuster(1, { flags: [`--dashboard-dir=${DASHBOARD}`] });
    member = cluster.endpoints[0] as string;
    site = createServer((_, res) =>
      res.setHeader('content-type', 'text/html').end(example.replace('http://127.0.0.1:2379', member)),
    );
    await new Promise<void>((resolve) => site.listen(0, '127.0.0.1', resolve));
    const resolver = '--host-resolver-rules=MAP *.example 127.0.0.1';
    browser = await chromium.launch({ executablePath: CHROMIUM ?? '', args: [...FLAGS, resolver] });
  });
  after(async () => {
    await browser?.close();
    await cluster?.close();
    site?.close();
  });

  const register = (id: string) =>
    fetch(`${member}/v1/services/orders/instances/${id}`, {
      method: 'PUT',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ url: `http://${id}/`, ttl: '60s' }),
    });

  test('of this machine shows services as they come, with the script of a member', async () => {
    assert.equal((await register('o1')).status, 201);
    const tab = await browser.newPage();
    await tab.goto(`http://localhost:${(site.address() as AddressInfo).port}/`);
    await tab.getByText('http://o1/', { exact: true }).waitFor();
    assert.equal((await register('o2')).status, 201);
    await tab.getByText('http://o1/ http://o2/', { exact: true }).waitFor();
    await tab.close();
  });

  test('of somebody else does not get the script to work', async () => {
    const tab = await browser.newPage();
    const refused = tab.waitForEvent('requestfailed');
    await tab.goto(`http://evil.example:${(site.address() as AddressInfo).port}/`);
    assert.equal((await refused).url(), `${member}/sdk.js`);
    await tab.close();
  });

  test('gets it once: a browser that has it is told so', async () => {
    const first = await fetch(`${member}/sdk.js`);
    assert.match(first.headers.get('content-type') ?? '', /^text\/javascript/);
    const etag = first.headers.get('etag') ?? '';
    assert.match(etag, /^"/);
    assert.equal((await fetch(`${member}/sdk.js`, { headers: { 'if-none-match': etag } })).status, 304);
  });
});

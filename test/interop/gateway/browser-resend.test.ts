/** Chromium sends a POST again if a connection that it has used before breaks ahead of the response. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { after, before, describe, test } from 'node:test';
import { type Client, connect } from '@muster/sdk';
import { type Browser, chromium, type Page } from 'playwright-core';
import { DASHBOARD } from '../../support/dashboard.ts';
import { debianProgram } from '../../support/debian.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';

const CHROMIUM = debianProgram('chromium');
const FLAGS = ['--headless', '--no-sandbox', '--disable-gpu', '--disable-background-networking'];

describe('a browser loses the response to a write', { skip: CHROMIUM === undefined }, () => {
  let cluster: MusterCluster;
  let browser: Browser;
  let page: Page;
  let direct: Client;
  /** If set, it runs when the member has answered the next POST, and the browser's connection then breaks. */
  let beforeBreak: (() => unknown) | undefined;
  const attempts: unknown[] = [];

  const relay = createServer((sent, answer) => {
    const { method, headers, url } = sent;
    if (method === 'POST') attempts.push(headers['x-attempt-id']);
    const passed = request(`${cluster.endpoints[0]}${url}`, { method, headers }, async (response) => {
      if (method !== 'POST' || beforeBreak === undefined)
        return void response.pipe(answer.writeHead(response.statusCode as number, response.headers));
      response.resume();
      await beforeBreak();
      beforeBreak = undefined;
      sent.socket.destroy();
    });
    sent.pipe(passed.on('error', () => answer.destroy()));
  });

  before(async () => {
    cluster = await startMuster(1, { flags: [`--dashboard-dir=${DASHBOARD}`] });
    direct = connect({ endpoints: cluster.endpoints });
    await once(relay.listen(0, '127.0.0.1'), 'listening');
    browser = await chromium.launch({ executablePath: CHROMIUM ?? '', args: FLAGS });
    page = await browser.newPage();
    // The page has another origin than the relay, so its calls need preflights.
    await page.goto(`${cluster.endpoints[0]}/version`);
    const script = `http://127.0.0.1:${(relay.address() as AddressInfo).port}/sdk.js`;
    await page.evaluate(`import('${script}').then(({ connect }) => { globalThis.muster = connect(); })`);
  });
  after(async () => {
    await browser?.close();
    await direct?.close();
    relay.close().closeAllConnections();
    await cluster?.close();
  });

  async function throughABreak(call: string, meanwhile: () => unknown = () => {}): Promise<unknown> {
    await page.evaluate(`muster.kv.get('opens a connection')`);
    attempts.length = 0;
    beforeBreak = meanwhile;
    const outcome = await page.evaluate(
      `muster.${call}.then(() => 'done', (error) => (error.ambiguous ? 'ambiguous' : error.code))`,
    );
    assert.ok(attempts.length > 1 && attempts[0] === attempts[1], 'Chromium has not sent the POST again');
    return outcome;
  }
  const stored = async (key: string) => (await direct.kv.get(key))?.value;

  test('an update is not applied twice', async () => {
    await direct.kv.put('count', '0');
    const outcome = await throughABreak(`kv.update('count', (count) => String(Number(count) + 1))`);
    assert.deepEqual([outcome, await stored('count')], ['ambiguous', '1']);
  });

  test('the winner of ifAbsent is not told that it has lost', async () => {
    assert.equal(await throughABreak(`kv.put('seat', 'mine', { ifAbsent: true })`), 'ambiguous');
  });

  test('a put does not overwrite a later write', async () => {
    const outcome = await throughABreak(`kv.put('key', 'earlier')`, () => direct.kv.put('key', 'later'));
    assert.deepEqual([outcome, await stored('key')], ['ambiguous', 'later']);
  });

  test('a grant does not take its own lease for that of another client', async () => {
    assert.equal(await throughABreak(`leases.grant('60s')`), 'done');
  });
});

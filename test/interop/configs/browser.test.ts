/** A page shows a live setting with a token that names it. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { connect } from '@muster/sdk';
import { configs, send } from '@muster/sdk/admin';
import { chromium } from 'playwright-core';
import { DASHBOARD } from '../../support/dashboard.ts';
import { debianProgram } from '../../support/debian.ts';
import { startMuster } from '../../support/muster.ts';
import { until } from '../../support/until.ts';
import { enableAuth, PASSWORD } from '../../support/users.ts';

const CHROMIUM = debianProgram('chromium');
const FLAGS = ['--headless', '--no-sandbox', '--disable-gpu', '--disable-background-networking'];

/** Its schema accepts only texts as a title. With `?streams` its WebSockets go to a path that refuses them. */
const writePage = (member: string, token: string) => `<!doctype html><p></p>
<script type="module">
  import { connect } from '${member}/sdk.js';

  if (location.search) {
    window.WebSocket = class extends WebSocket {
      constructor(url, protocols) { super(url + '/blocked', protocols); }
    };
  }
  const muster = connect({ endpoints: '${member}', namespace: 'prod', auth: { token: '${token}' } });
  const validate = (value) => typeof value.title === 'string' ? { value } : { issues: [{ message: 'no', path: ['title'] }] };
  const shop = await muster.config(['shared', 'shop,eu'], { '~standard': { validate } });
  const neighbour = await muster.config('shop').catch(({ code }) => code);
  window.titles = [];
  const show = () => {
    const { title, currency } = shop.value;
    document.querySelector('p').textContent = [title, currency, shop.version, neighbour, shop.invalid && 'invalid'].join(' ');
  };
  shop.on('change', ({ value }) => titles.push(value.title));
  shop.on('change', show);
  shop.on('invalid', show);
  show();
</script>`;

test('a page follows what is promoted, on a socket or on event streams', { skip: !CHROMIUM }, async (t) => {
  const cluster = await startMuster(1, { flags: [`--dashboard-dir=${DASHBOARD}`, '--bcrypt-cost=4'] });
  t.after(cluster.close);
  const [member = ''] = cluster.endpoints;
  await enableAuth(member, PASSWORD);
  await using backend = connect({
    endpoints: member,
    namespace: 'prod',
    auth: { name: 'root', password: PASSWORD },
  });
  const layer = { name: 'shop,eu' };
  const set = (title: unknown, options = {}) =>
    send(backend, configs.set(layer, { text: JSON.stringify({ title }) }, options));
  await send(backend, configs.set({ name: 'shared', ns: 'default' }, { text: '{ "currency": "EUR" }' }));
  await set('one');

  const { token } = await backend.auth.createToken({ configs: ['shared', layer.name] });
  const site = createServer((_, response) =>
    response.setHeader('content-type', 'text/html').end(writePage(member, token)),
  );
  await once(site.listen(0, '127.0.0.1'), 'listening');
  t.after(() => site.close());
  await using browser = await chromium.launch({ executablePath: CHROMIUM ?? '', args: FLAGS });
  const tabs = [await browser.newPage(), await browser.newPage()];
  const url = `http://localhost:${(site.address() as AddressInfo).port}/`;
  await Promise.all(tabs.map((tab, i) => tab.goto(i ? `${url}?streams` : url)));
  const waitForText = (text: string) =>
    Promise.all(tabs.map((tab) => tab.getByText(text, { exact: true }).waitFor()));
  await waitForText('one EUR 1 PERMISSION_DENIED');

  // The pages' schema would refuse this value, but they are not asked.
  const { body: rollout } = await set(2, { wait: '30s' });
  assert.deepEqual([rollout.state, rollout.readers.total], ['promoted', 0]);
  await waitForText('one EUR 1 PERMISSION_DENIED invalid');

  const reader = await backend.config<{ title: unknown }>(layer.name);
  await set('tried', { every: '1h', wait: 0 });
  await until(() => reader.value.title === 'tried');
  await send(backend, configs.endRollout(layer, 'rolled-back'));
  await set('four', { now: true });
  await waitForText('four EUR 4 PERMISSION_DENIED');
  for (const tab of tabs) assert.deepEqual(await tab.evaluate('titles'), ['four']);
});

/** The React example as its readers have it: installed by npm, on an origin of its own, in development mode. */
import assert from 'node:assert/strict';
import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { type Client, connect } from '@muster/sdk';
import { type Browser, chromium, type Page } from 'playwright-core';
import { NAMES } from '../../../apps/dev/src/release/published.ts';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { Child } from '../../support/child.ts';
import { debianProgram } from '../../support/debian.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { install } from '../../support/npm.ts';
import { packed } from '../../support/packed.ts';
import { freePorts } from '../../support/ports.ts';
import { stressTest } from '../../support/stress.ts';
import { createTokenSecretFlag } from '../../support/token-secret.ts';
import { until } from '../../support/until.ts';
import { addUsers, PASSWORD } from '../../support/users.ts';

const EXAMPLE = fileURLToPath(new URL('../../../apps/examples/react/', import.meta.url));
const CHROMIUM = debianProgram('chromium-headless-shell');
const FLAGS = ['--headless', '--no-sandbox', '--disable-gpu', '--disable-background-networking'];

/** Records each event that the example's client gets, on the socket of its hooks. */
const RECORDER = `
import { connect } from '@muster/sdk';
import { muster } from './muster.js';

export const seen = { keys: [], instances: [], stale: 0 };
const orders = await muster.services.discover('orders');
orders.on('change', ({ added, changed }) => {
  for (const instance of [...added, ...changed.map(({ after }) => after)]) seen.instances.push(instance.modRevision);
});
orders.on('stale', () => seen.stale++);
const watch = muster.watch('flags/');
await watch.ready;
(async () => {
  for await (const { entry, cause } of watch) if (entry) seen.keys.push(cause + ' ' + entry.modRevision);
})();

export async function outsideScope() {
  const calls = [muster.kv.get('secret'), muster.kv.put('flags/x', ''), muster.services.discover('billing')];
  return Promise.all(calls.map((call) => call.catch((error) => error.code)));
}

/** Does what StrictMode does to an effect with a client of its own. Resolves with what the page reports as unhandled. */
export async function closeAtOnce() {
  const reported = [];
  const last = new Promise((resolve) =>
    addEventListener('unhandledrejection', ({ reason }) => (reason === 'last' ? resolve() : reported.push(reason.message))),
  );
  const client = connect({ endpoints: import.meta.env.MUSTER_ENDPOINTS });
  client.services.discover('orders').then(() => {});
  (async () => await client.kv.get('pending'))();
  client.watch('flags/').ready.then(() => {});
  client.kv.put('lost', '');
  client.close();
  client.services.discover('afterwards');
  const other = connect({ endpoints: import.meta.env.MUSTER_ENDPOINTS });
  const waiting = other.services.discover('orders').catch((error) => error.code);
  await null;
  other.close();
  const code = await waiting;
  setTimeout(() => Promise.reject('last'));
  await last;
  return { code, reported: reported.map((text) => /pending|lost|afterwards|orders|watch/.exec(text)[0]).sort() };
}
`;

/** Renders a form below an `<Activity>`, in a root of its own. */
const ACTIVITY = `
import { MusterProvider, useKey, useService } from '@muster/sdk/react';
import { Activity, createElement as h } from 'react';
import { createRoot } from 'react-dom/client';
import { muster } from './muster.js';

export const renders = [];
function Tab() {
  const [title, services] = [useKey('flags/title'), useService('orders')];
  renders.push({ hasData: Boolean(title.data && services.data), isStale: title.isStale });
  return renders.at(-1).hasData ? h('input', { 'aria-label': title.data }) : null;
}
const root = createRoot(document.body.appendChild(document.createElement('div')));

export function show(mode) {
  root.render(h(MusterProvider, { client: muster }, h(Activity, { mode }, h(Tab))));
}
`;

/** Lists the instances of all tenants, with a client of its own. */
const TENANTS = `
import { connect } from '@muster/sdk';
import { MusterProvider, useService } from '@muster/sdk/react';
import { createElement as h } from 'react';
import { createRoot } from 'react-dom/client';

function Tenants() {
  const { data = [] } = useService('tenant-*', { zone: 'eu' });
  return h('p', null, 'tenants: ' + data.map(({ service }) => service).sort().join(' '));
}

export function show(token) {
  const client = connect({ endpoints: import.meta.env.MUSTER_ENDPOINTS, auth: { token } });
  const root = createRoot(document.body.appendChild(document.createElement('div')));
  root.render(h(MusterProvider, { client }, h(Tenants)));
  return client.services.discover('ten*').catch((error) => error.code);
}
`;

type Seen = { readonly keys: string[]; readonly instances: number[]; readonly stale: number };
type Tab = { readonly page: Page; readonly urls: string[]; readonly log: string[]; readonly errors: Error[] };

const recorder = <T>({ page }: Tab, member: string) =>
  page.evaluate<T>(`import("/recorder.js").then((recorder) => recorder.${member})`);
const countOf = ({ urls }: Tab, pattern: RegExp) => urls.filter((url) => pattern.test(url)).length;
const tokensOf = (tab: Tab) => countOf(tab, /muster-token/);

describe('the React example, with users and tokens of 5 s', { skip: CHROMIUM === undefined }, () => {
  let cluster: MusterCluster;
  let backend: Child;
  let browser: Browser;
  let writer: Client;
  /** The first has a WebSocket, and the second has to fall back to event streams. */
  let tabs: [Tab, Tab];

  async function open(site: string, hasSockets: boolean): Promise<Tab> {
    const page = await browser.newPage();
    const tab: Tab = { page, urls: [], log: [], errors: [] };
    page.on('request', (request) => tab.urls.push(request.url()));
    page.on('websocket', (socket) => tab.urls.push(socket.url()));
    page.on('console', (message) => tab.log.push(message.text()));
    page.on('pageerror', (error) => tab.errors.push(error));
    // The member refuses an upgrade at this path, as a proxy without WebSockets does at all.
    const blocked = `WebSocket = class extends WebSocket {
      constructor(url, protocols) { super(url.replace('/v1/watch', '/blocked'), protocols); }
    }`;
    if (!hasSockets) await page.addInitScript(blocked);
    await page.goto(site);
    await page.getByText('0 instances of orders', { exact: true }).waitFor();
    await recorder(tab, 'seen');
    return tab;
  }

  before(async () => {
    const cwd = temporaryDirectory('react');
    cpSync(EXAMPLE, cwd, { recursive: true });
    writeFileSync(join(cwd, 'recorder.js'), RECORDER);
    writeFileSync(join(cwd, 'activity.js'), ACTIVITY);
    writeFileSync(join(cwd, 'tenants.js'), TENANTS);
    await install(cwd, [await packed(NAMES.sdk)]);
    cluster = await startMuster(3, { flags: ['--bcrypt-cost=4', createTokenSecretFlag()] });
    const { endpoints } = cluster;
    await addUsers(endpoints[0] as string);
    writer = connect({ endpoints, auth: { name: 'root', password: PASSWORD }, timeout: '60s' });
    const [port] = await freePorts(1);
    const user = { MUSTER_ENDPOINTS: endpoints.join(), MUSTER_USER: 'shop', MUSTER_PASSWORD: PASSWORD };
    const env = { ...user, PORT: `${port}`, TOKEN_TTL: '5s', NODE_ENV: 'development' };
    backend = new Child(process.execPath, ['server.js'], { cwd, env });
    const site = `http://localhost:${port}`;
    browser = await chromium.launch({ executablePath: CHROMIUM ?? '', args: FLAGS });
    await backend.ready(() => fetch(site), 60_000);
    tabs = await Promise.all([open(site, true), open(site, false)]);
  });
  after(async () => {
    await browser?.close();
    await Promise.all([backend?.stop('SIGKILL'), writer?.close()]);
    await cluster?.close();
  });

  test('opens one socket under StrictMode, and can do only what its token allows', async () => {
    assert.equal(countOf(tabs[0], /^ws:.*\/v1\/watch$/), 1);
    assert.ok(countOf(tabs[1], /^http:.*\/v1\/watch\?/) >= 4);
    assert.deepEqual(await recorder(tabs[0], 'outsideScope()'), Array(3).fill('PERMISSION_DENIED'));
  });

  test('keeps the data of hooks below a hidden Activity, as stale, and so the draft of a form', async () => {
    const { page } = tabs[0];
    const run = <T>(code: string) =>
      page.evaluate<T>(`import("/activity.js").then((activity) => activity.${code})`);
    await writer.kv.put('flags/title', 'Order');
    await run('show("visible")');
    await page.getByLabel('Order').fill('half an order');
    await run('renders.splice(0)');

    await run('show("hidden")');
    await page.getByLabel('Order').waitFor({ state: 'hidden' });
    // A subscription ends in the turn of the event loop after its effect.
    await page.evaluate('new Promise((done) => requestIdleCallback(() => setTimeout(done)))');
    await writer.kv.put('flags/title', 'Checkout');
    await run('show("visible")');

    assert.equal(await page.getByLabel('Checkout').inputValue(), 'half an order');
    const renders = await run<{ hasData: boolean; isStale: boolean }[]>('renders');
    assert.ok(renders.every(({ hasData }) => hasData));
    assert.ok(renders.some(({ isStale }) => isStale));
  });

  test('follows services by a prefix, with a token for that prefix alone, on a socket and on a stream', async () => {
    const add = (service: string, zone: string) =>
      writer.kv.put(`/muster/default/services/${service}/a`, JSON.stringify({ url: 'http://a/', zone }));
    const waitFor = (text: string) =>
      Promise.all(tabs.map(({ page }) => page.getByText(text, { exact: true }).waitFor()));
    const { token } = await writer.auth.createToken({ services: ['tenant-*'] });
    await Promise.all([add('tenant-1', 'eu'), add('tenant-2', 'us'), add('tenants', 'eu')]);

    for (const { page } of tabs) {
      const wider = await page.evaluate(`import("/tenants.js").then(({ show }) => show("${token}"))`);
      assert.equal(wider, 'PERMISSION_DENIED');
    }
    await waitFor('tenants: tenant-1');

    await add('tenant-3', 'eu');
    await waitFor('tenants: tenant-1 tenant-3');
  });

  stressTest('misses and repeats no event through a rolling restart', async () => {
    // The history holds what was written, including the writes that were repeated after a lost answer.
    const truth = [writer.watch('flags/'), writer.watch('/muster/default/services/orders/')];
    await Promise.all(truth.map(({ ready }) => ready));
    const [keys, instances] = truth.map(async (watch) => {
      const revisions: number[] = [];
      for await (const change of watch) {
        if (change.type !== 'put') continue;
        assert.equal(change.cause, 'live');
        revisions.push(change.entry.modRevision);
        if (change.entry.value.includes('the-end')) break;
      }
      return revisions;
    });
    const write = async (text: string, id: number) => {
      const instance = JSON.stringify({ url: `http://${text}/`, status: 'up' });
      await writer.kv.put(`/muster/default/services/orders/o${id}`, instance, { idempotent: true });
      await writer.kv.put('flags/banner', text, { idempotent: true });
    };
    let isWriting = true;
    const writing = (async () => {
      for (let n = 0; isWriting; n++) await Promise.all([write(`n${n}`, n % 3), setTimeout(20)]);
    })();
    const renewed = async () => {
      const before = tabs.map(tokensOf);
      await until(() => tabs.every((tab, i) => tokensOf(tab) > (before[i] as number)));
    };
    try {
      await renewed();
      for (const tab of tabs)
        assert.equal((await recorder<Seen>(tab, 'seen')).stale, 0, 'a renewal was seen');
      for (const member of cluster.members) {
        await member.stop('SIGTERM');
        await member.start();
      }
      await renewed();
    } finally {
      isWriting = false;
      await writing;
    }
    for (const id of [1, 2]) await write(`last-${id}`, id);
    await write('the-end', 0);

    const written = { keys: (await keys)?.map((revision) => `live ${revision}`), instances: await instances };
    assert.ok((written.keys?.length ?? 0) > 10);
    for (const tab of tabs) {
      const { page, urls, log, errors } = tab;
      await page.getByRole('heading', { name: 'the-end' }).waitFor();
      await page.getByText('http://the-end/').waitFor();
      await page.getByText('3 instances of orders', { exact: true }).waitFor();
      const shown = await page.getByRole('listitem').allTextContents();
      assert.deepEqual(shown, ['http://the-end/', 'http://last-1/', 'http://last-2/']);
      assert.equal(await page.getByRole('alert').count(), 0);
      const seen = await until(async () => {
        const now = await recorder<Seen>(tab, 'seen');
        return (
          now.keys.at(-1) === written.keys?.at(-1) &&
          now.instances.at(-1) === written.instances?.at(-1) &&
          now
        );
      });
      assert.deepEqual(seen.keys, written.keys);
      // A view that falls behind gets its changes merged, so it may leave a state out, but none comes twice or late.
      const inOrder = written.instances?.filter((revision) => seen.instances.includes(revision));
      assert.deepEqual(seen.instances, inOrder);
      assert.deepEqual(errors, []);
      assert.doesNotMatch([...urls, ...log, backend.output].join('\n'), /eyJ/, 'a token is shown');
    }
  });

  test('drops the reads of a client that an effect closes at once, but reports a lost write and a later call', async () => {
    assert.deepEqual(await recorder(tabs[0], 'closeAtOnce()'), {
      code: 'CLOSED',
      reported: ['afterwards', 'lost'],
    });
  });
});

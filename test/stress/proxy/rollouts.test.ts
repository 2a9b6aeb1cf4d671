/** Chromium loads the pages of two builds of Vite through the proxy, during a rollback and a whole rollout. */
import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { getRollout, patchRollout, send, startRollout } from '@muster/sdk/admin';
import { type Browser, chromium, type Page } from 'playwright-core';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { DASHBOARD } from '../../support/dashboard.ts';
import { debianProgram, skipWithout } from '../../support/debian.ts';
import { awaitCallers } from '../../support/routing.ts';
import { IS_STRESS } from '../../support/stress.ts';
import { setUpStage } from '../../system/proxy/stage.ts';

const service = 'web';
const stage = setUpStage(['--allow-host', 'web.muster']);

/** The page shows the versions of its script and of a file that has the same name in both builds. It loads a further script on demand. */
const createSources = (version: string) => ({
  'index.html': '<link rel="icon" href="data:,"><script type="module" src="/main.js"></script>',
  'main.js': `window.version = '${version}';
    window.askServer = async () => (await fetch('/version.txt', { cache: 'no-store' })).text();
    window.loadLazily = async () => (await import('./lazy.js')).version;`,
  'lazy.js': `export const version = '${version}';`,
  'public/version.txt': version,
});

/** Builds and serves a version, and returns a function that registers it. For an unknown path, `spa` sends the page and `mpa` sends 404. */
async function build(t: TestContext, version: string, appType: 'spa' | 'mpa') {
  const root = temporaryDirectory('vite');
  mkdirSync(join(root, 'public'));
  for (const [name, source] of Object.entries(createSources(version)))
    writeFileSync(join(root, name), source);

  const vite = await import(createRequire(DASHBOARD).resolve('vite'));
  const config = { root, appType, configFile: false, logLevel: 'error' };
  await vite.build(config);
  const server = await vite.preview({
    ...config,
    preview: { host: '127.0.0.1', port: 0, allowedHosts: true },
  });
  t.after(() => server.close());

  const url = `http://127.0.0.1:${server.httpServer.address().port}`;
  return () => stage.muster.services.register({ name: service, url, version, ttl: '10m', shutdown: false });
}

/** Opens a tab with cookies of its own. */
async function openTab(browser: Browser, host: string) {
  const page: Page = await browser.newPage();
  const load = async () => {
    const response = await page.goto(`http://${host}:${stage.proxy.port}/`);
    assert.equal(response?.status(), 200, await response?.text());
    const version = await page.evaluate('window.version');
    assert.ok(version, `a script has failed at ${host}`);
    return version;
  };
  const loadAsStranger = () => page.context().clearCookies().then(load);
  return {
    load,
    loadAsStranger,
    askServer: () =>
      page.evaluate('Promise.all([1, 2, 3, 4].map(askServer)).then((all) => [...new Set(all)].join())'),
    loadLazily: () => page.evaluate('loadLazily()'),
  };
}

test('no script fails while both versions run', {
  skip: skipWithout('chromium'),
  timeout: 180_000,
}, async (t) => {
  const { muster } = stage;
  const readRollout = async () => (await send(muster, getRollout({ service }))).body;
  const change = (sent: Promise<unknown>) => sent.then(() => awaitCallers(muster, service));

  const args = [
    '--no-sandbox',
    '--disable-gpu',
    '--disable-background-networking',
    '--no-proxy-server',
    '--host-resolver-rules=MAP *.muster 127.0.0.1',
  ];
  const browser = await chromium.launch({ executablePath: debianProgram('chromium') as string, args });
  t.after(() => browser.close());
  const registerOld = await build(t, '1', 'spa');
  const registerNew = await build(t, '2', 'mpa');
  const early = await openTab(browser, 'web.localhost');
  // The second origin is not secure, so Chromium sends it no `Sec-Fetch-Dest`.
  const tabs = [await openTab(browser, 'web.localhost'), await openTab(browser, 'web.muster')];

  await registerOld();
  assert.equal(await early.load(), '1');
  await change(send(muster, startRollout({ service }, { version: '2', steps: [50], every: '10m' })));
  await change(registerNew());
  for (const tab of tabs)
    for (const version of '12') {
      while ((await tab.loadAsStranger()) !== version) t.signal.throwIfAborted();
      assert.equal(await tab.askServer(), version);
      assert.equal(await tab.load(), version);
    }

  await change(send(muster, patchRollout({ service }, { state: 'rolled-back' })));
  for (const tab of tabs) {
    assert.equal(await tab.loadLazily(), '2');
    assert.equal(await tab.askServer(), '1');
    assert.equal(await tab.load(), '1');
  }

  // The servers' verdict depends on latencies, so it is awaited only on an idle machine. Elsewhere an operator promotes amid the visits.
  const every = IS_STRESS ? '1s' : '10m';
  let visits = 0;
  await change(send(muster, startRollout({ service }, { version: '2', steps: [40, 50], every })));
  const keepVisiting = async (tab: typeof early) => {
    for (let isRunning = true; isRunning;) {
      const version = await tab.loadAsStranger();
      if (!IS_STRESS && ++visits === 6) await send(muster, patchRollout({ service }, { state: 'promoted' }));
      assert.equal(await tab.loadLazily(), version);
      const answer = await tab.askServer();
      isRunning = (await readRollout()).state === 'running';
      if (isRunning) assert.equal(answer, version);
    }
  };
  await change(Promise.all(tabs.map(keepVisiting)));

  const { state, reason } = await readRollout();
  assert.equal(state, 'promoted', reason);
  assert.equal(await early.loadLazily(), '1');
  assert.equal(await early.load(), '2');
});

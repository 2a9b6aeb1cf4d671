/** The shop as the readers of its README have it: outside of the repository, installed by npm, and used from a browser. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { fileURLToPath } from 'node:url';
import { type Browser, chromium, type Page } from 'playwright-core';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { Child } from '../../support/child.ts';
import { debianProgram } from '../../support/debian.ts';
import { plainEnv, runInClone } from '../../support/packed.ts';
import { freePorts } from '../../support/ports.ts';
import { until } from '../../support/until.ts';

const SHOP = fileURLToPath(new URL('../../../apps/examples/shop/', import.meta.url));
const README = readFileSync(join(SHOP, 'README.md'), 'utf8');
const CHROMIUM = debianProgram('chromium-headless-shell');
const FLAGS = ['--headless', '--no-sandbox', '--disable-gpu', '--disable-background-networking'];

/** What the README shows of `/today`; the numbers of processes are others each time. */
const [, SHOWN = ''] = /^\$ curl localhost:3000\/today\n([\s\S]*?)^```/m.exec(README) ?? [];
const TODAY = new RegExp(`^${SHOWN.replace(/process \d+/g, 'process (\\d+)')}$`);

it('is what the README shows: files, commands, and an answer', () => {
  const files = readdirSync(SHOP).map((name) => readFileSync(join(SHOP, name), 'utf8'));
  const shown = [...README.matchAll(/^```(?:js|html|yaml)\n([\s\S]*?)^```/gm)].map(
    ([, code]) => code as string,
  );
  assert.ok(shown.length >= 4, `${shown.length} files`);
  for (const code of shown) assert.ok(files.includes(code), `no file of apps/examples/shop is:\n${code}`);
  assert.match(SHOWN, /process \d+\n.*process \d+\n$/);
});

/** Runs the README's commands in a stand-in for a clone after `npm run release`. They create `../shop`. */
async function installAsShown(clone: string): Promise<void> {
  const [commands] = /^CLONE=[^`]+/m.exec(README) ?? assert.fail('the README installs nothing');
  // The README ends with copying the example's files and installing again.
  const script = `${commands}cp "$1"/* .\n${commands.trimEnd().split('\n').at(-1)}`;
  await runInClone(clone, script, SHOP);
}

describe('the shop', { skip: CHROMIUM === undefined }, () => {
  const cwd = join(temporaryDirectory('shop'), 'shop');
  const children: Child[] = [];
  let env: NodeJS.ProcessEnv;
  let api: string;
  let browser: Browser;
  let page: Page;

  const npm = (...args: string[]) => {
    const child = new Child('npm', args, { cwd, env });
    children.push(child);
    return child;
  };
  /** What the api has heard from one instance of each service. */
  const today = async () => {
    const answer = await fetch(`${api}/today`);
    const said = await answer.text();
    const [, orders, payments] = TODAY.exec(said) ?? [];
    assert.ok(orders && payments, said);
    return { orders: Number(orders), payments: Number(payments) };
  };
  const shown = (pattern: RegExp) => page.locator('pre', { hasText: pattern }).waitFor();

  before(async () => {
    await installAsShown(join(cwd, '../a clone'));
    // The usual ports may be somebody's.
    const [registryPort, apiPort] = await freePorts(2);
    const registry = `http://127.0.0.1:${registryPort}`;
    api = `http://localhost:${apiPort}`;
    env = {
      ...plainEnv(),
      ETCD_LISTEN_CLIENT_URLS: registry,
      ETCD_ADVERTISE_CLIENT_URLS: registry,
      PORT: String(apiPort),
    };
    browser = await chromium.launch({ executablePath: CHROMIUM ?? '', args: FLAGS });
  });
  after(async () => {
    await browser?.close();
    await Promise.all(children.map((child) => child.stop('SIGKILL')));
  });

  it('answers with what both services said, and shows both on its page', async () => {
    await npm('start').ready(today, 60_000);
    page = await browser.newPage();
    await page.goto(api);
    await shown(/^api at \S+\norders at \S+\npayments at \S+$/);
  });

  it('uses a second instance, which the page shows without being loaded again', async () => {
    const { orders: first } = await today();
    const second = new Child('node', ['orders.js'], { cwd, env });
    children.push(second);
    await shown(/^api at \S+\norders at \S+\norders at \S+\npayments at \S+$/);
    await second.ready(async () => assert.notEqual((await today()).orders, first));
  });

  it('goes on without an instance that is killed', async () => {
    const { orders: killed } = await today();
    process.kill(killed, 'SIGKILL');
    for (let i = 0; i < 20; i++) assert.notEqual((await today()).orders, killed);
  });

  it('replaces a service', async () => {
    const { payments } = await today();
    assert.equal(await npm('exec', '--no', 'musterd', 'restart', 'payments').exited, 'exit code 0');
    assert.notEqual((await today()).payments, payments);
  });

  it('ends with Ctrl-C, and leaves nothing running', async () => {
    const [start] = children as [Child];
    process.kill(-(start.process.pid as number), 'SIGINT');
    await start.exited;
    for (const url of [api, env.ETCD_LISTEN_CLIENT_URLS as string])
      await until(() => assert.rejects(fetch(url)));
  });
});

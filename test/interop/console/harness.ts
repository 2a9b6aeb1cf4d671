/** Real members and Chromium for the tests of the console. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import axe from 'axe-core';
import { type BrowserContextOptions, chromium, type Page } from 'playwright-core';
import { DASHBOARD } from '../../support/dashboard.ts';
import { debianProgram } from '../../support/debian.ts';
import { startMuster } from '../../support/muster.ts';

const CHROMIUM = debianProgram('chromium-headless-shell');
export const DESKTOP = { width: 1400, height: 800 };
export const PHONE = { width: 390, height: 844 };
const PASSWORD = 'secret';

/** A name for 127.0.0.1 that no member advertises. */
export const ALIAS = 'board.example';
/** Pass it to `describe`. */
export const NEEDS_CHROMIUM = { skip: CHROMIUM === undefined };

export type Console = Awaited<ReturnType<typeof startConsole>>;

const base64 = (text: string): string => Buffer.from(text).toString('base64');

function launchChromium() {
  const args = ['--no-sandbox', '--disable-gpu', '--disable-background-networking'];
  return chromium.launch({
    executablePath: CHROMIUM ?? '',
    args: [...args, `--host-resolver-rules=MAP ${ALIAS} 127.0.0.1`],
  });
}

export async function startConsole(size: number, flags: readonly string[] = []) {
  const own = [`--dashboard-dir=${DASHBOARD}`, `--host-whitelist=${ALIAS}`, '--bcrypt-cost=4'];
  const [cluster, browser] = await Promise.all([
    startMuster(size, { flags: [...own, ...flags] }),
    launchChromium(),
  ]);
  const faults: string[] = [];
  return {
    cluster,
    browser,
    /** It calls the last member, so that a test can stop the first, which serves the pages. */
    admin: new Admin(cluster.endpoints.at(-1) as string),
    /** Opens a view such as `#/keys` in a new profile, and logs in if there is a `user`. */
    async open(hash: string, options: BrowserContextOptions & { user?: string; server?: string } = {}) {
      const { user, server = cluster.endpoints[0], ...context } = options;
      const page = await browser.newPage({ viewport: DESKTOP, ...context });
      page.on('pageerror', (error) => faults.push(error.stack ?? error.message));
      page.on('dialog', (dialog) => {
        // The console itself asks only before it discards text, and a test that expects this answers it.
        if (dialog.type() === 'alert') faults.push(`a script ran: ${dialog.message()}`);
      });
      page.on('console', (message) => {
        if (message.text().includes('Content Security Policy')) faults.push(message.text());
      });
      page.on('request', (request) => {
        const { hostname } = new URL(request.url());
        if (!['127.0.0.1', ALIAS, ''].includes(hostname)) faults.push(`asks ${hostname}`);
      });
      await page.goto(`${server}/ui/${hash}`);
      if (user !== undefined) await logIn(page, user);
      return page;
    },
    /** Fails if a page has thrown, broken its security policy, or asked another host. */
    async close() {
      await browser.close();
      await cluster.close();
      assert.deepEqual(faults, []);
    },
  };
}

/** Returns the steps that tests take on one page. `getPage` is asked at each step, so the page may be opened later. */
export function drive(getPage: () => Page) {
  const dialog = () => getPage().getByRole('dialog');
  const press = (name: string) => dialog().getByRole('button', { name, exact: true }).click();
  return {
    dialog,
    /** Clicks a button of the dialog. */
    press,
    go: (hash: string) => getPage().evaluate((to) => location.assign(location.pathname + to), hash),
    button: (name: string) => getPage().getByRole('button', { name, exact: true }),
    editor: () => dialog().locator('textarea'),
    card: (name: string) => getPage().getByRole('region', { name, exact: true }),
    /** Clicks a button of the dialog, and waits until that has closed. */
    async submit(name: string): Promise<void> {
      await press(name);
      await dialog().waitFor({ state: 'detached' });
    },
    /** Cancels a dialog into which something was typed. */
    async discard(): Promise<void> {
      await answer(getPage(), true, () => press('Cancel'));
      await dialog().waitFor({ state: 'detached' });
    },
  };
}

/** Does something that makes the browser ask whether to discard typed text, and answers. */
export async function answer(page: Page, isYes: boolean, action: () => Promise<unknown>): Promise<void> {
  const asked = page
    .waitForEvent('dialog')
    .then((question) => (isYes ? question.accept() : question.dismiss()));
  await Promise.all([asked, action()]);
}

export async function logIn(page: Page, user: string, password = PASSWORD): Promise<void> {
  await page.getByLabel('User', { exact: true }).fill(user);
  await page.getByLabel('Password').fill(password);
  await page.getByRole('dialog').getByRole('button', { name: 'Log in' }).click();
}

/** Prepares the store over HTTP, as root once there are users. */
export class Admin {
  readonly endpoint: string;
  token: string | undefined;

  constructor(endpoint: string) {
    this.endpoint = endpoint;
  }

  /** A string is sent as it is. It resolves with the parsed answer, and fails on a refusal. */
  async call<T = unknown>(method: string, path: string, body?: string | object): Promise<T> {
    const scheme = path.startsWith('/v3/') ? '' : 'Bearer ';
    const response = await fetch(`${this.endpoint}${path}`, {
      method,
      headers: {
        ...(typeof body === 'object' && { 'content-type': 'application/json' }),
        ...(this.token !== undefined && { authorization: scheme + this.token }),
      },
      body: typeof body === 'object' ? JSON.stringify(body) : (body ?? null),
    });
    const text = await response.text();
    assert.ok(response.ok, `${method} ${path}: ${response.status} ${text}`);
    return response.headers.get('content-type')?.includes('json') ? JSON.parse(text) : (text as T);
  }

  /** Writes many keys, in transactions of 128. */
  async putAll(entries: readonly (readonly [key: string, value: string])[]): Promise<void> {
    for (let at = 0; at < entries.length; at += 128) {
      const success = entries
        .slice(at, at + 128)
        .map(([key, value]) => ({ requestPut: { key: base64(key), value: base64(value) } }));
      await this.call('POST', '/v3/kv/txn', { success });
    }
  }

  /** Adds a user for a service, because a caller has the name of its login. Returns the SDK's option `auth`. */
  async addService(name: string): Promise<{ token: string }> {
    await this.addUser(name, { '/muster/': 'READWRITE' });
    const login = { name, password: PASSWORD };
    return { token: (await this.call<{ token: string }>('POST', '/v3/auth/authenticate', login)).token };
  }

  /** Adds a user with permissions on prefixes. The first call adds `root` and enables authentication. */
  async addUser(
    name: string,
    prefixes: Readonly<Record<string, 'READ' | 'WRITE' | 'READWRITE'>>,
  ): Promise<void> {
    const auth = (path: string, body: object) =>
      this.call<{ token: string }>('POST', `/v3/auth/${path}`, body);
    const add = async (user: string) => {
      await auth('user/add', { name: user, password: PASSWORD });
      await auth('role/add', { name: user });
      await auth('user/grant', { user, role: user });
    };
    if (this.token === undefined) {
      await add('root');
      await auth('enable', {});
      this.token = (await auth('authenticate', { name: 'root', password: PASSWORD })).token;
    }
    await add(name);
    for (const [prefix, permType] of Object.entries(prefixes)) {
      const next = prefix.slice(0, -1) + String.fromCharCode(prefix.charCodeAt(prefix.length - 1) + 1);
      const [key, end] = prefix === '' ? ['\0', '\0'] : [prefix, next];
      await auth('role/grant', { name, perm: { permType, key: base64(key), range_end: base64(end) } });
    }
  }
}

/**
 * Checks what the page shows now, at desktop and phone size and in both themes: nothing is wider than the window, and
 * axe-core finds nothing serious. With `MUSTER_SCREENSHOTS=FOLDER` it also saves the four pictures under `name`.
 */
export async function checkView(page: Page, name: string): Promise<void> {
  const folder = process.env.MUSTER_SCREENSHOTS;
  if (await page.evaluate('globalThis.axe === undefined')) await page.evaluate(axe.source);
  for (const [size, colorScheme] of [
    ['phone', 'light'],
    ['phone', 'dark'],
    ['desktop', 'dark'],
    ['desktop', 'light'],
  ] as const) {
    // Two of the four cover each size and each theme.
    const isChecked = (size === 'phone') === (colorScheme === 'dark');
    if (!isChecked && !folder) continue;
    await page.setViewportSize(size === 'phone' ? PHONE : DESKTOP);
    await page.emulateMedia({ colorScheme });
    await page.evaluate(
      () => new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done))),
    );
    if (folder)
      await page.screenshot({ path: join(folder, `${name}-${size}-${colorScheme}.png`), fullPage: true });
    if (!isChecked) continue;
    const overflow = await page.evaluate(() => document.documentElement.scrollWidth - innerWidth);
    assert.ok(overflow <= 0, `${name} is ${overflow} px too wide at ${size} size`);
    const { violations } = await page.evaluate<axe.AxeResults>("axe.run({ resultTypes: ['violations'] })");
    const serious = violations
      .filter(({ impact }) => impact === 'serious' || impact === 'critical')
      .flatMap(({ id, nodes }) => nodes.map((node) => `${id}: ${node.html}\n${node.failureSummary}`));
    assert.deepEqual(serious, [], `${name} at ${size} size, ${colorScheme}`);
  }
}

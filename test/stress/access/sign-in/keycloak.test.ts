/** The recipe for Keycloak in docs/reference/access.md, against the real server. */
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test } from 'node:test';
import type { BrowserContext, Page } from 'playwright-core';
import {
  applyAsRoot,
  logInWith,
  readRecipe,
  runMusterd,
  sleepOverExpiry,
} from '../../../interop/access/sign-in/support.ts';
import { type Console, NEEDS_CHROMIUM, startConsole } from '../../../interop/console/harness.ts';
import { temporaryDirectory } from '../../../support/at-exit.ts';
import { debianProgram } from '../../../support/debian.ts';
import { makeGateway } from '../../../support/gateway.ts';
import { type Keycloak, startKeycloak } from '../../../support/keycloak.ts';
import { freePorts } from '../../../support/ports.ts';
import { addUsers, PASSWORD } from '../../../support/users.ts';

/** Imported users lack the role `offline_access`. */
const REALM = {
  realm: 'company',
  enabled: true,
  groups: [{ name: 'sre' }, { name: 'sales' }],
  users: Object.entries({ ann: 'sre', root: 'sre', eve: 'sales' }).map(([username, group]) => ({
    username,
    firstName: username,
    lastName: 'Example',
    email: `${username}@example.com`,
    emailVerified: username === 'ann',
    enabled: true,
    groups: [group],
    credentials: [{ type: 'password', value: PASSWORD }],
  })),
};

let world: Console;
let keycloak: Keycloak;
let member: string;

const button = (page: Page, name: string) => page.getByRole('button', { name });
const createTerminal = (server = member) => ({
  MUSTER_ENDPOINTS: server,
  XDG_CONFIG_HOME: temporaryDirectory('config'),
});

/** Opens the console in a new tab and signs in. Without a `user`, Keycloak must not ask for a password. */
async function openTab(browser: BrowserContext, user?: string): Promise<Page> {
  const page = await browser.newPage();
  await page.goto(`${member}/ui/`);
  await button(page, 'Sign in with').click();
  if (user) {
    await page.locator('#username').fill(user);
    await page.locator('#password').fill(PASSWORD);
    await page.locator('#kc-login').click();
  }
  return page;
}

const logIn = (browser: BrowserContext, terminal: NodeJS.ProcessEnv) =>
  logInWith(async (url) => (await browser.newPage()).goto(url), terminal, '--timeout=1m');

/** Reloads a tab whose token is due for renewal, and resolves with the status of Keycloak's answer. */
async function renew(page: Page): Promise<number> {
  await page.evaluate(() => {
    const key = `muster-session ${location.origin}`;
    sessionStorage.setItem(
      key,
      String(sessionStorage.getItem(key)).replace(/"askedAtMs":\d+/, '"askedAtMs":0'),
    );
  });
  const [response] = await Promise.all([page.waitForResponse(/\/token$/), page.reload()]);
  await page.getByText('Live', { exact: true }).waitFor();
  return response.status();
}

describe('Keycloak', { skip: NEEDS_CHROMIUM.skip || !debianProgram('mvn') }, () => {
  before(async () => {
    keycloak = await startKeycloak();
    world = await startConsole(1);
    member = world.admin.endpoint;
    await addUsers(member);
    const [commands = '', access = ''] = readRecipe('Keycloak', {
      'https://muster.example.com:2379': member,
      'https://login.example.com': keycloak.url,
    });
    await keycloak.administer(`kcadm.sh create realms -b '${JSON.stringify(REALM)}'\n${commands}`);
    await applyAsRoot(member, access);
  });
  afterEach(async () => {
    for (const context of world.browser.contexts()) await context.close();
  });
  after(() => Promise.all([keycloak?.close(), world?.close()]));

  test('one password signs in two tabs and a terminal, which renew their tokens until one logs out', async () => {
    const [browser, terminal] = [await world.browser.newContext(), createTerminal()];
    const first = await openTab(browser, 'ann');
    await button(first, 'Log out ann@example.com').waitFor();
    const second = await openTab(browser);
    await button(second, 'Log out ann@example.com').waitFor();
    assert.match(await logIn(browser, terminal), /^0: .*as ann@example.com\.\n$/s);
    assert.deepEqual([await renew(first), await renew(second)], [200, 200]);
    sleepOverExpiry(terminal);
    assert.equal(await runMusterd(['ctl', 'put', 'config/a', '1'], terminal), '0: OK\n');

    await button(first, 'Log out').click();
    await first.getByText('has revoked the refresh token').waitFor();
    assert.equal(await renew(second), 400);
    sleepOverExpiry(terminal);
    assert.match(await runMusterd(['ctl', 'get', 'config/a'], terminal), /^1: .*your login has ended/);
  });

  test('a person whom no rule matches sees her groups, also through a gateway', async (t) => {
    const [port = 0] = await freePorts(1);
    const gateway = makeGateway(port, [member], [`--token-user=root:${PASSWORD}`]);
    t.after(() => gateway.stop('SIGKILL'));
    await gateway.start();
    const browser = await world.browser.newContext();
    await (await openTab(browser, 'eve')).getByRole('alert').getByText('groups is "/sales"').waitFor();
    for (const server of [member, gateway.url])
      assert.match(await logIn(browser, createTerminal(server)), /^1: .*groups is "\/sales"/s);
  });

  test('a person without a verified address is not named by her user name', async () => {
    const page = await openTab(await world.browser.newContext(), 'root');
    await button(page, `Log out ${keycloak.url}/realms/company#`).waitFor();
  });

  test('a scope named groups that only other clients may ask for hinders no sign-in', async () => {
    await keycloak.administer(
      'kcadm.sh create client-scopes -r company -s name=groups -s protocol=openid-connect',
    );
    const [browser, terminal] = [await world.browser.newContext(), createTerminal()];
    const [page] = await Promise.all([
      openTab(browser, 'ann'),
      browser.waitForEvent('request', (request) => request.url().includes('error=invalid_scope')),
    ]);
    await button(page, 'Log out ann@example.com').waitFor();
    assert.match(await logIn(browser, terminal), /^0: .*as ann@example.com/s);
    assert.match(await runMusterd(['logout'], terminal), /^0: .*has revoked the refresh token/s);
    assert.equal(await renew(page), 400);
  });
});

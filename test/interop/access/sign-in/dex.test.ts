/** The recipe for Dex in docs/reference/access.md, against an issuer that acts like Dex. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import type { Page } from 'playwright-core';
import { parse } from 'yaml';
import { temporaryDirectory } from '../../../support/at-exit.ts';
import { freePorts } from '../../../support/ports.ts';
import { stressTest } from '../../../support/stress.ts';
import { addUsers } from '../../../support/users.ts';
import { type Console, NEEDS_CHROMIUM, startConsole } from '../../console/harness.ts';
import { startDexLikeIssuer } from './dex-like-issuer.ts';
import { applyAsRoot, logInWith, readRecipe, runMusterd, sleepOverExpiry } from './support.ts';

let world: Console;
let dex: Awaited<ReturnType<typeof startDexLikeIssuer>>;
let access: string;
let callbackPort: number;
let terminal: { MUSTER_ENDPOINTS: string; XDG_CONFIG_HOME: string };

const PUT = ['ctl', 'put', 'config/a', '1'];
const logIn = () => logInWith(fetch, terminal, `--port=${callbackPort}`, '--timeout=1m');
const findLogout = (page: Page) => page.getByRole('button', { name: 'Log out ann@example.com' });

async function openTab(): Promise<Page> {
  const page = await world.open('');
  await page.getByRole('button', { name: 'Sign in with' }).click();
  await findLogout(page).waitFor();
  return page;
}

describe('an issuer like Dex', NEEDS_CHROMIUM, () => {
  before(async () => {
    world = await startConsole(1);
    const member = world.admin.endpoint;
    const ports = await freePorts(2);
    const url = `http://127.0.0.1:${ports[0]}`;
    callbackPort = ports[1] as number;
    const blocks = readRecipe('Dex', {
      ':8250': `:${callbackPort}`,
      'https://muster.example.com:2379': member,
      'https://dex.example.com': url,
    });
    dex = await startDexLikeIssuer(url, parse(blocks[0] as string));
    access = blocks[1] as string;
    terminal = { MUSTER_ENDPOINTS: member, XDG_CONFIG_HOME: temporaryDirectory('config') };
    await addUsers(member);
    await applyAsRoot(member, access);
  });
  after(() => {
    dex?.close();
    return world?.close();
  });

  test('no sign-in depends on the one refresh token, and a logout says what stays valid', async () => {
    assert.match(await logIn(), /^0: .*as ann@example.com.*this lasts until/s);
    const page = await openTab();
    assert.equal(dex.hasGivenRefreshToken(), false);
    assert.equal(await runMusterd(PUT, terminal), '0: OK\n');
    await findLogout(page).click();
    await page.getByRole('dialog').getByText('ID token stays valid until').waitFor();
    const said = await runMusterd(['logout'], terminal);
    assert.match(said, /^0: .*ID token stays valid until/s);
    assert.doesNotMatch(said, /has revoked/);
  });

  stressTest(
    'with offline_access a second sign-in ends the first, and a logout admits that it revokes nothing',
    async () => {
      await applyAsRoot(world.admin.endpoint, `${access}    scopes: [email, groups, offline_access]\n`);
      await logIn();
      const page = await openTab();
      sleepOverExpiry(terminal);
      assert.match(await runMusterd(PUT, terminal), /^1: .*your login has ended: run `musterd login`/);
      await findLogout(page).click();
      await page.getByText(/not revoked.*no revocation endpoint/).waitFor();
      await logIn();
      assert.match(await runMusterd(['logout'], terminal), /^0: .*not revoked.*no revocation endpoint/s);
    },
  );
});

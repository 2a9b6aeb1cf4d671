/** `musterd login` at a real OpenID provider, with Chromium as the person's browser. */
import assert from 'node:assert/strict';
import { globSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { after, before, beforeEach, describe, test } from 'node:test';
import { type Client, connect } from '@muster/sdk';
import { listEvents, send } from '@muster/sdk/admin';
import {
  applyAsRoot,
  awaitEnd,
  describeIssuer,
  ROOT,
  runMusterd,
  sleepOverExpiry,
  startMusterd,
} from '../../../interop/access/sign-in/support.ts';
import { type Console, NEEDS_CHROMIUM, startConsole } from '../../../interop/console/harness.ts';
import { temporaryDirectory } from '../../../support/at-exit.ts';
import { awaitOutput } from '../../../support/musterd-proxy.ts';
import { type OidcIssuer, startOidcProvider } from '../../../support/oidc-provider.ts';
import { stressTest } from '../../../support/stress.ts';
import { until } from '../../../support/until.ts';
import { addUsers } from '../../../support/users.ts';

/** It answers with the token that it has inherited. */
const PROGRAM = `http.createServer((_, out) => out.end(fs.readFileSync(process.env.MUSTER_TOKEN_FILE))).listen(process.env.PORT)`;

let world: Console;
let issuer: OidcIssuer;
let member: string;
let root: Client;
let env: { XDG_CONFIG_HOME: string } & NodeJS.ProcessEnv;

const musterd = (line: string, more = {}) => runMusterd(line.split(' '), { ...env, ...more });
const listFiles = () => globSync(join(env.XDG_CONFIG_HOME, 'muster/logins/*/*'));

/** Resolves with how the command has ended, and with what the browser shows then. */
async function logIn(account: string): Promise<{ ended: string; shown: string }> {
  const browser = join(temporaryDirectory('browser'), 'browser');
  writeFileSync(browser, '#!/bin/sh\necho "$1" >"$0.url"\n', { mode: 0o755 });
  const child = startMusterd(['login'], { ...env, BROWSER: browser });
  const [url] = await awaitOutput(child, /https:\S+(?=\n)/);
  await until(() => readFileSync(`${browser}.url`, 'utf8') === `${url}\n`);
  const stray = await fetch(
    `${new URL(url).searchParams.get('redirect_uri')}?state=guess&error=access_denied`,
  );
  assert.equal(stray.status, 404);
  const page = await world.browser.newPage({ ignoreHTTPSErrors: true });
  await page.goto(url);
  await page.getByRole('link', { name: account }).click();
  const shown = String(await page.getByText(/logged in|has failed/).textContent());
  await page.close();
  return { ended: await awaitEnd(child), shown };
}

describe('musterd login', NEEDS_CHROMIUM, () => {
  before(async () => {
    [world, issuer] = await Promise.all([startConsole(1), startOidcProvider([])]);
    member = world.admin.endpoint;
    await addUsers(member);
    root = connect({ endpoints: member, auth: ROOT });
  });
  beforeEach(() => {
    Object.assign(issuer.settings, { idTokenSeconds: 3600, isDown: false });
    env = {
      MUSTER_ENDPOINTS: member,
      XDG_CONFIG_HOME: temporaryDirectory('config'),
      NODE_EXTRA_CA_CERTS: issuer.ca,
    };
  });
  after(async () => {
    issuer?.close();
    await root?.close();
    await world?.close();
  });

  test('says what keeps it from a login, and stores nothing', async () => {
    assert.match(await musterd('login'), /^1: the registry has no issuer/);
    const rules = [{ claim: 'groups', value: 'sre', role: 'admin' }, ...describeIssuer(issuer).rules];
    await applyAsRoot(member, { issuers: [{ ...describeIssuer(issuer), rules }] });
    const [late, unknown, untrusted, away] = await Promise.all([
      musterd('login --no-browser --timeout 1s'),
      musterd('login --issuer https://other.example'),
      musterd('login', { NODE_EXTRA_CA_CERTS: undefined }),
      musterd('login', { MUSTER_ENDPOINTS: 'http://127.0.0.1:1' }),
    ]);
    assert.match(late, /^1: .*no sign-in came back in time/s);
    assert.equal(unknown, `2: --issuer must name one of: ${issuer.url}\n`);
    assert.match(untrusted, /^1: .*NODE_EXTRA_CA_CERTS/);
    assert.match(away, /^1: .*MUSTER_ENDPOINTS/);
    const refused = await logIn('cancel');
    for (const text of [refused.ended, refused.shown]) assert.match(text, /The person said no/);
    assert.match(
      (await logIn('eve')).ended,
      /^1: .*does not accept this sign-in: .*groups is \[\]; email is "eve@example.com"/s,
    );
    assert.deepEqual(listFiles(), []);
  });

  test('lets the commands act in the name of the person, at that registry only, until the logout', async () => {
    await root.services.register({ name: 'orders', id: 'i1', url: 'http://10.0.0.1' });
    const { ended, shown } = await logIn('ann');
    assert.match(ended, /^0: .*logged in to \S+ as ann@example.com/s);
    assert.match(shown, /You are logged in/);
    const modes = [dirname(listFiles()[0] as string), ...listFiles()].map(
      (path) => statSync(path).mode & 0o777,
    );
    assert.deepEqual(modes, [0o700, 0o600, 0o600]);
    // The same member under another name would accept the token, if it got it.
    const other = member.replace('127.0.0.1', 'localhost');
    const inherited = { MUSTER_TOKEN_FILE: listFiles().find((file) => file.endsWith('token')) };
    const [url, named, doctor, asShop, ...elsewhere] = await Promise.all([
      musterd('url orders'),
      musterd(`ctl --endpoints ${new URL(member).host} put a 1`, { MUSTER_ENDPOINTS: other }),
      musterd('doctor'),
      musterd('ctl put a 2', { MUSTER_USER: 'shop:secret' }),
      musterd(`ctl --endpoints ${other} get a`),
      musterd('url orders', { MUSTER_ENDPOINTS: `${member},${other}` }),
      musterd('url orders', { MUSTER_ENDPOINTS: other, ...inherited }),
    ]);
    assert.deepEqual([url, named], ['0: http://10.0.0.1\n', '0: OK\n']);
    assert.doesNotMatch(doctor, /user name is empty/);
    assert.match(asShop, /permission denied/);
    for (const output of elsewhere) assert.match(output, /^1: .*(user name is empty|run `musterd login`)/);
    assert.match(await musterd('ctl service drain orders i1'), /^0: /);
    const event = await until(
      async () => (await send(root, listEvents({ type: ['override'] }))).body.events[0] ?? false,
    );
    assert.equal(event.user, 'ann@example.com');
    assert.match(
      await musterd('logout'),
      /^0: ann@example.com is logged out.*has revoked the refresh token/s,
    );
    assert.deepEqual([listFiles(), issuer.counts.revoked], [[], 1]);
    assert.match(await musterd('doctor'), /user name is empty/);
  });

  stressTest('is renewed by the commands that run, one at a time, until the issuer ends it', async (t) => {
    issuer.settings.idTokenSeconds = 12;
    await logIn('ann');
    const { refused } = issuer.counts;
    const run = startMusterd(['run', 'mine', '--', process.execPath, '-e', PROGRAM], env);
    const proxy = startMusterd(['proxy', '--listen', '0', '--upstream', 'mine'], env);
    const watch = startMusterd(['ctl', 'watch', 'b', '--rev', '1'], env);
    // The program of a killed `run` would stay, and keep this process alive by its output.
    t.after(() => Promise.all([run.stop(), proxy.stop('SIGKILL'), watch.stop('SIGKILL')]));
    await awaitOutput(run, /is registered at/);
    const [, address] = await awaitOutput(proxy, /mine is at (\S+)\n/);
    const call = async () => (await fetch(`http://${address}/`)).text();
    await root.kv.put('b', 'before');
    await awaitOutput(watch, /before/);
    const first = await call();
    issuer.settings.idTokenSeconds = 3600;
    const headers = { authorization: `Bearer ${first}` };
    await until(async () => (await fetch(`${member}/v1/auth/user`, { headers })).status === 401);
    await root.kv.put('b', 'after');
    await awaitOutput(watch, /after/);
    assert.notEqual(await call(), first);
    // The issuer refuses a refresh token that is used twice.
    assert.equal(issuer.counts.refused, refused);
    // No renewal is under way once the long token has been stored.
    await until(() => listFiles().some((file) => /"lifetimeMs":3599000/.test(readFileSync(file, 'utf8'))));
    await issuer.endSignIns();
    sleepOverExpiry(env);
    for (const child of [run, proxy]) await awaitOutput(child, /your login has ended: run `musterd login`/);
    for (const output of await Promise.all([musterd('ctl get b'), musterd('url mine')]))
      assert.match(output, /^1: .*your login has ended: run `musterd login`/);
  });

  stressTest('outlasts an outage of the issuer, and an expiry between commands', async () => {
    await logIn('ann');
    issuer.settings.isDown = true;
    sleepOverExpiry(env);
    assert.match(
      await musterd('ctl put c 1'),
      /^1: .*cannot be renewed now. The issuer \S+ cannot be reached/,
    );
    issuer.settings.isDown = false;
    const { refreshed } = issuer.counts;
    const outputs = await Promise.all([1, 2, 3].map((i) => musterd(`ctl put c ${i}`)));
    assert.deepEqual([outputs, issuer.counts.refreshed], [Array(3).fill('0: OK\n'), refreshed + 1]);
  });
});

/** People sign in to the console at a real OpenID provider. */
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test } from 'node:test';
import { connect } from '@muster/sdk';
import { listEvents, send } from '@muster/sdk/admin';
import type { Page } from 'playwright-core';
import { CertificateAuthority } from '../../../support/certificates.ts';
import { DASHBOARD } from '../../../support/dashboard.ts';
import { startEtcd } from '../../../support/etcd.ts';
import { makeGateway } from '../../../support/gateway.ts';
import { goProgram } from '../../../support/go.ts';
import { startMuster } from '../../../support/muster.ts';
import { type OidcIssuer, startOidcProvider } from '../../../support/oidc-provider.ts';
import { freePorts } from '../../../support/ports.ts';
import { stressTest } from '../../../support/stress.ts';
import { createTokenSecretFlag } from '../../../support/token-secret.ts';
import { until } from '../../../support/until.ts';
import { addUsers, PASSWORD } from '../../../support/users.ts';
import {
  ALIAS,
  type Console,
  checkView,
  logIn,
  NEEDS_CHROMIUM,
  startConsole,
} from '../../console/harness.ts';
import { applyAsRoot, describeIssuer, ROOT, runMusterd } from './support.ts';

const ETCD = goProgram('etcd-3.7.5');
const VIEW = '#/services/orders?q=i';

let world: Console;
let issuer: OidcIssuer;
let member: string;
let gatewayPort: number;

async function register(endpoints: string, id: string): Promise<void> {
  await using root = connect({ endpoints, auth: ROOT });
  const body = { url: 'http://10.0.0.1', ttl: '10m' };
  await send(root, { method: 'PUT', path: `/v1/services/orders/instances/${id}`, body });
}

const open = (server = member) => world.open(VIEW, { server, ignoreHTTPSErrors: true });
const button = (page: Page, name: string) => page.getByRole('button', { name });
const readSession = (page: Page) =>
  page.evaluate(() => JSON.parse(sessionStorage.getItem(`muster-session ${location.origin}`) ?? '{}'));

async function signIn(page: Page, account: string): Promise<void> {
  await button(page, `Sign in with ${new URL(issuer.url).host}`).click();
  await page.getByRole('link', { name: account }).click();
}

async function signInAndDrain(server: string): Promise<Page> {
  const page = await open(server);
  await signIn(page, 'ann');
  await button(page, 'Log out ann@example.com').waitFor();
  assert.equal(page.url(), `${server}/ui/${VIEW}`);
  await button(page, 'Drain i1').click();
  await page.keyboard.press('Enter');
  await button(page, 'Resume i1').waitFor();
  await using root = connect({ endpoints: server, auth: ROOT });
  const event = await until(
    async () => (await send(root, listEvents({ type: ['override'] }))).body.events[0] ?? false,
  );
  assert.deepEqual([event.instance, event.user], ['i1', 'ann@example.com']);
  await page.getByRole('region', { name: 'Recent events' }).getByText('ann@example.com').waitFor();
  return page;
}

describe('single sign-on in the console', NEEDS_CHROMIUM, () => {
  before(async () => {
    [world, [gatewayPort = 0]] = await Promise.all([startConsole(1), freePorts(1)]);
    member = world.admin.endpoint;
    issuer = await startOidcProvider([member, `http://127.0.0.1:${gatewayPort}`]);
    await addUsers(member);
    await applyAsRoot(member, { issuers: [describeIssuer(issuer)] });
    await register(member, 'i1');
  });
  afterEach(async () => {
    Object.assign(issuer.settings, { idTokenSeconds: 3600, isDown: false });
    for (const context of world.browser.contexts()) await context.close();
  });
  after(() => {
    issuer?.close();
    return world?.close();
  });

  test('an operator signs in, drains an instance under her name, and signs out', async () => {
    const page = await signInAndDrain(member);
    await checkView(page, 'signed-in');
    await page.reload();
    await button(page, 'Resume i1').waitFor();
    const { revoked } = issuer.counts;
    await button(page, 'Log out').click();
    await button(page, 'Sign in with').waitFor();
    await page.getByText('has revoked the refresh token').waitFor();
    await checkView(page, 'sign-in');
    assert.equal(await page.evaluate(() => sessionStorage.length), 0);
    assert.equal(issuer.counts.revoked, revoked + 1);
  });

  stressTest('she does the same through a gateway in front of etcd', { skip: !ETCD }, async (t) => {
    const etcd = await startEtcd(ETCD as string, ['--bcrypt-cost=4']);
    const gateway = makeGateway(
      gatewayPort,
      [etcd.url],
      [`--token-user=root:${PASSWORD}`, createTokenSecretFlag()],
    );
    t.after(() => Promise.all([gateway.stop('SIGKILL'), etcd.stop()]));
    await addUsers(etcd.url);
    await applyAsRoot(etcd.url, { issuers: [describeIssuer(issuer)] });
    await gateway.start();
    await register(gateway.url, 'i1');
    await (await signInAndDrain(gateway.url)).close();
    const refused = await open(gateway.url);
    await signIn(refused, 'eve');
    await refused.getByRole('alert').getByText('email is "eve@example.com"').waitFor();
  });

  test('the request has PKCE and the declared scopes, and a viewer is offered no action', async () => {
    const page = await open();
    // The server's root shows the console too, and has the same redirect URI.
    await page.goto(`${member}/${VIEW}`);
    const asked = page.waitForRequest(/\/auth\?/);
    await signIn(page, 'bob');
    const { scope, code_challenge_method, redirect_uri, state, nonce } = Object.fromEntries(
      new URL((await asked).url()).searchParams,
    );
    assert.deepEqual(
      [scope, code_challenge_method, redirect_uri],
      ['openid email groups offline_access', 'S256', `${member}/ui/`],
    );
    assert.ok(state && nonce);
    await page.getByRole('link', { name: 'i1', exact: true }).first().waitFor();
    await button(page, 'Log out bob@example.com').waitFor();
    assert.equal(await page.getByRole('button', { name: /Drain|Resume/ }).count(), 0);
  });

  stressTest('a sign-in that fails says why, and the password still works', async () => {
    const page = await open();
    const alert = page.getByRole('dialog').getByRole('alert');
    await signIn(page, 'cancel');
    await alert.getByText('has refused the sign-in: The person said no (access_denied)').waitFor();
    await signIn(page, 'eve');
    await alert.getByText(/Muster does not accept this sign-in: .*email is "eve@example.com"/).waitFor();
    assert.equal(page.url(), `${member}/ui/${VIEW}`);
    await checkView(page, 'sign-in-refused');
    await page.goto(`${member}/ui/?code=planted&state=planted`);
    await alert.getByText('This sign-in is over').waitFor();
    await button(page, 'Sign in with').click();
    await page.getByRole('link', { name: 'ann' }).waitFor();
    await page.goto(`${member}/ui/?code=planted&state=planted&iss=${issuer.url}`);
    await alert.getByText('unexpected "state"').waitFor();
    issuer.settings.isDown = true;
    await button(page, 'Sign in with').click();
    await alert.getByText('cannot be reached').waitFor();
    await logIn(page, 'root');
    await button(page, 'Log out root').waitFor();
    const insecure = await open(member.replace('127.0.0.1', ALIAS));
    await button(insecure, 'Sign in with').click();
    await insecure.getByRole('alert').getByText('only on pages with HTTPS').waitFor();
  });

  stressTest(
    'the page outlives its tokens, and asks again once the issuer has ended the sign-in',
    async () => {
      issuer.settings.idTokenSeconds = 6;
      const page = await open();
      await signIn(page, 'ann');
      await button(page, 'Log out ann').waitFor();
      const { refused } = issuer.counts;
      const headers = { authorization: `Bearer ${(await readSession(page)).token}` };
      await until(async () => (await fetch(`${member}/v1/auth/user`, { headers })).status === 401);
      await register(member, 'i2');
      await button(page, 'Drain i2').waitFor();
      assert.deepEqual([await page.getByRole('dialog').count(), issuer.counts.refused], [0, refused]);
      await issuer.endSignIns();
      await page.getByText('Your session has ended').waitFor();
      issuer.settings.idTokenSeconds = 3600;
      await signIn(page, 'ann');
      await button(page, 'Drain i2').waitFor();
    },
  );

  test('a browser with a certificate is logged in without a prompt', async (t) => {
    const authority = new CertificateAuthority();
    const [own, { cert, key }] = [authority.issue({ name: 'member' }), authority.issue({ name: 'carol' })];
    const tls = [`--cert-file=${own.cert}`, `--key-file=${own.key}`, `--trusted-ca-file=${authority.cert}`];
    const secured = await startMuster(1, {
      clientScheme: 'https',
      flags: [
        ...tls,
        '--client-cert-auth',
        '--client-cert-optional',
        `--dashboard-dir=${DASHBOARD}`,
        '--bcrypt-cost=4',
      ],
    });
    t.after(() => secured.close());
    const [server = ''] = secured.endpoints;
    const users = { root: { role: 'admin' }, carol: { role: 'viewer' } };
    await applyAsRoot(server, { users }, `--cacert=${authority.cert}`);
    const env = { MUSTER_ENDPOINTS: server, MUSTER_CACERT: authority.cert };
    assert.match(await runMusterd(['ctl', 'auth', 'enable'], env), /^0: /);
    const clientCertificates = [{ origin: server, certPath: cert, keyPath: key }];
    const page = await world.open('#/keys', { server, ignoreHTTPSErrors: true, clientCertificates });
    await page.getByText('Logged in as carol').waitFor();
    await page.getByText('Live', { exact: true }).waitFor();
    await page.getByText('There are no keys here').or(page.getByRole('table')).waitFor();
    await button(page, 'New key').waitFor({ state: 'detached' });
    await checkView(page, 'certificate');
    assert.equal(await page.getByRole('dialog').count(), 0);
  });
});

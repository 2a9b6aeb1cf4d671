/** What the console says of traffic, events, versions, lanes and locks is what has happened. */
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { hostname } from 'node:os';
import { after, before, describe, type TestContext, test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { promisify } from 'node:util';
import type { EntryResource, Instance, KeyPage, Rollout } from '@muster/contract';
import { connect } from '@muster/sdk';
import type { Page } from 'playwright-core';
import {
  type Console,
  checkView,
  drive,
  NEEDS_CHROMIUM,
  startConsole,
} from '../../interop/console/harness.ts';
import { MUSTERCTL } from '../../support/programs.ts';
import { until } from '../../support/until.ts';

let world: Console;
let page: Page;

const { go, button, dialog, editor, card, press, submit } = drive(() => page);
const call: Console['admin']['call'] = (...args) => world.admin.call(...args);
const at = (name: string) => `/v1/services/${name.replace('/', '/instances/')}`;
const register = (name: string, body: object = {}) =>
  call<{ leaseId: string }>('PUT', at(name), { url: 'http://10.0.0.1:80', ttl: '10m', ...body });
const row = (name: string | RegExp) => page.getByRole('row', { name });
const withEndpoint = (line: string) => [`--endpoints=${world.admin.endpoint}`, ...line.split(' ')];
const ctl = (line: string) => promisify(execFile)(MUSTERCTL, withEndpoint(line), { timeout: 30_000 });

describe('what the console says', NEEDS_CHROMIUM, () => {
  before(async () => {
    world = await startConsole(1, ['--allow-lanes']);
    page = await world.open('#/');
  });
  after(() => world?.close());

  test('the share of failed calls is that since the time beside it', failingShare);
  test('a service with many errors among few calls is not healthy', fewCalls);
  test(
    "the operators' changes include shares, rollouts, rollbacks and removals, and a resume is one",
    changes,
  );
  test("one's own save is never somebody else's", ownSave);
  test('a service with one version offers a rollout, which takes no mistyped version', mistypedVersion);
  test('the search finds and drains an instance in a lane, and not its namesake', lanes);
  test('a holder of ctl lock has a name, and its lease has one spelling', lockHolder);
  test('Resume lists each drain with its reason', drains);
});

/** Starts a service, and returns a function that calls it and has it answer with a status. */
async function startService(t: TestContext, name: string) {
  const server = createServer(({ url = '' }, response) => response.writeHead(Number(url.slice(1))).end());
  const muster = connect({ endpoints: world.admin.endpoint });
  t.after(() => muster.close());
  t.after(() => server.close().closeAllConnections());
  await muster.services.register({ name, id: 'i', server: server.listen(0, '127.0.0.1'), shutdown: false });
  return async (status: number) =>
    (await muster.fetch(`http://${name}.muster/${status}`, { method: 'POST' })).text();
}

async function failingShare(t: TestContext): Promise<void> {
  const ask = await startService(t, 'orders');
  await go('#/');
  // The good calls and the first errors share a slot of ten seconds.
  await setTimeout(10_000 - (Date.now() % 10_000));
  for (let i = 0; i < 500; i++) await ask(200);
  await until(async () => {
    await ask(500);
    return (
      (await row(/^orders/)
        .getByText(/has failed 100\s% of its calls since/)
        .count()) > 0
    );
  });
}

async function fewCalls(t: TestContext): Promise<void> {
  const ask = await startService(t, 'rare');
  for (const status of [500, 200, 500, 200, 500, 200, 500]) await ask(status);
  await row(/^rare recent errors .*57/).waitFor();
  assert.equal(await row(/^rare/).locator('[data-tone=good]').count(), 0);
  assert.match((await ctl('service status')).stdout, /rare, recent errors, 4 of 7 calls failed/);
}

async function changes(): Promise<void> {
  for (const id of ['p1', 'p2']) await register(`prices/${id}`, { version: '1' });
  await call('PUT', '/v1/services/prices/rules', { routes: [{ to: [{ version: '1' }] }] });
  await call('POST', '/v1/services/prices/rollout', { version: '2' });
  await call('PATCH', '/v1/services/prices/rollout', { state: 'rolled-back' });
  for (const patch of [{ weight: 2 }, { status: 'draining' }, { status: null }])
    await call('PATCH', at('prices/p1'), patch);
  await call('DELETE', at('prices/p2'));
  await go('#/history?service=prices');
  await card('Timeline').getByText('registered with version').first().waitFor();
  await page.getByLabel('Type').selectOption('Changes by operators');

  const sentences = card('Timeline').locator('li p');
  await until(async () => (await sentences.count()) === 7);
  assert.deepEqual(
    (await sentences.allInnerTexts()).reverse().map((text) => text.replace(/ by somebody at 127.*/s, '')),
    [
      'prices now sends its calls to version 1',
      'prices sends 5 % of its calls to version 2',
      'prices had version 2 rolled back',
      'prices/p1 was set to weight 2',
      'prices/p1 was set to draining',
      'prices/p1 was resumed',
      'prices/p2 deregistered',
    ],
  );
  const { stdout } = await ctl('events prices --by-operator -w json');
  assert.equal(JSON.parse(stdout).length, 7);
}

async function ownSave(t: TestContext): Promise<void> {
  t.after(() => page.unrouteAll());
  await call('PUT', '/v1/kv/motd', 'a: 1');
  await call('PUT', '/v1/configs/motd?format=yaml', 'a: 1');
  for (const [hash, write, shown] of [
    ['#/keys?key=motd', '**/v1/txn', 'Value'],
    ['#/config/motd', '**/v1/configs/motd?*by=*', 'Text'],
  ] as const) {
    // The response is held back until the page has seen the write, as while readers check a configuration.
    const released = Promise.withResolvers<void>();
    await page.route(write, async (route) => {
      const response = await route.fetch();
      await released.promise;
      await route.fulfill({ response });
    });
    await go(hash);
    await card(shown).getByText('a: 1').waitFor();
    await button('Edit').click();
    await editor().fill('a: 2');
    await press('Save');
    await page
      .locator('main pre.block', { hasText: /^a: 2$/ })
      .first()
      .waitFor();
    assert.doesNotMatch(await dialog().innerText(), /Somebody else/);
    released.resolve();
    await dialog().waitFor({ state: 'detached' });
  }

  // Now the page sees its write only after the editor was opened again.
  const seen = Promise.withResolvers<void>();
  await page.route('**/v1/configs?*', (route) => seen.promise.then(() => route.continue()));
  await button('Edit').click();
  await editor().fill('a: 3');
  await submit('Save');
  await button('Edit').click();
  seen.resolve();
  await dialog().getByText('You have written version 3').waitFor();
  await submit('Cancel');
}

async function mistypedVersion(): Promise<void> {
  await register('stock/s1', { version: '2.1.0' });
  await go('#/services/stock');
  await button('Start a rollout').click();
  const isLater = dialog().getByLabel('Its instances start later');
  const tryVersion = async (version: string, refusal: string, isConfirmed = false) => {
    await dialog().getByLabel('Version', { exact: true }).fill(version);
    if (isConfirmed) await isLater.check();
    await press('Start');
    await dialog().getByRole('alert').getByText(refusal).waitFor();
  };
  await tryVersion('2.1.0', 'All instances have 2.1.0 already');
  await tryVersion('v2.1.0', '2.1.0, as its instances spell it', true);
  await tryVersion('2.2.0', 'Correct the version');
  await dialog().getByText('No instance has the version 2.2.0. They have 2.1.0.').waitFor();
  await checkView(page, 'rollout-dialog');
  await isLater.check();
  await submit('Start');
  assert.equal((await call<Rollout>('GET', '/v1/services/stock/rollout')).version, '2.2.0');

  for (const version of ['1.0', '1.1']) await register(`mail/m${version}`, { version });
  await assert.rejects(ctl('rollout start mail V1.1'), { stderr: /1\.1, as its instances spell it/ });
  assert.match(
    (await ctl('rollout start mail 1.11')).stderr,
    /waits for an instance of 1\.11.* have 1\.0, 1\.1/,
  );
}

async function lanes(): Promise<void> {
  await register('cart/c1');
  await register('cart/c1', { url: 'http://10.9.9.9:80', lane: 'alice' });
  await go('#/services?q=10.9.9.9');
  await row(/c1 in the lane alice/).waitFor();
  await button('Drain 1 instance').click();
  await dialog().getByText('This includes c1 in the lane alice').waitFor();
  await submit('Drain');
  const readStatus = async (query: string) => (await call<Instance>('GET', at('cart/c1') + query)).status;
  assert.deepEqual([await readStatus('?lane=alice'), await readStatus('')], ['draining', 'up']);
}

async function lockHolder(t: TestContext): Promise<void> {
  const hold = (name: string) => {
    const child = spawn(MUSTERCTL, withEndpoint(`lock ${name} -- sleep 600`));
    t.after(() => child.kill() && once(child, 'exit'));
  };
  hold('jobs/report');
  await go('#/locks');
  await row(`jobs/report Holder musterd ctl lock for sleep on ${hostname()}, process`).waitFor();
  hold('jobs');
  await row(/^jobs Waiter 1 behind jobs\/report/).waitFor();

  const [{ lease = '' }] = (await call<KeyPage>('GET', '/v1/kv?prefix=jobs/report/')).items as [
    EntryResource,
  ];
  await page.getByRole('link', { name: lease, exact: true }).click();
  await card('Details').getByText(lease, { exact: true }).waitFor();

  // The lease ends between the page's check and its request, so the server's refusal names it.
  await go('#/locks');
  await page.route(`**/v1/leases/${lease}`, async (route) => {
    if (route.request().method() === 'DELETE') await call('DELETE', `/v1/leases/${lease}`);
    await route.continue();
  });
  t.after(() => page.unrouteAll());
  await button('Revoke').click();
  await press('Revoke');
  await dialog().getByRole('alert').getByText(lease).waitFor();
  await submit('Cancel');

  const { leaseId } = await register('leased/l1');
  await go('#/services/leased/l1');
  await card('Registration').getByText(leaseId).waitFor();
}

async function drains(): Promise<void> {
  for (const reason of ['its disk', 'a power cut']) {
    const name = `tills/t${reason.length}`;
    await register(name);
    await call('PATCH', at(name), { status: 'draining', reason });
  }
  await go('#/services?q=service=tills');
  await button('Resume 2 instances').click();
  await page.getByRole('dialog', { name: 'Resume 0 of 2 instances' }).waitFor();
  await checkView(page, 'resume-dialog');
  for (const reason of ['its disk', 'a power cut']) await dialog().getByLabel(reason).check();
  await submit('Resume');
  await button('Drain 2 instances').waitFor();
}

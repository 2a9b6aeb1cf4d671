/** The console loses neither the text that a person has typed nor what a colleague has done meanwhile. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import type { EntryResource, Instance, LeaseResource, Rollout, Rules } from '@muster/contract';
import type { Page } from 'playwright-core';
import { answer, type Console, drive, NEEDS_CHROMIUM, startConsole } from '../../interop/console/harness.ts';
import { until } from '../../support/until.ts';

let world: Console;
let page: Page;

const { go, button, dialog, editor, card, press, submit } = drive(() => page);
const call: Console['admin']['call'] = (...args) => world.admin.call(...args);
const at = (name: string) => `/v1/services/${name.replace('/', '/instances/')}`;
const register = (name: string, body: object = {}) =>
  call('PUT', at(name), { url: 'http://10.0.0.1:80', ttl: '10m', ...body });
const readOverride = async (name: string) => (await call<Instance>('GET', at(name))).override;
const readEntry = (key: string) => call<EntryResource>('GET', `/v1/entry?key=${key}`);

describe('work in the console', NEEDS_CHROMIUM, () => {
  before(async () => {
    world = await startConsole(1);
    await world.admin.addUser('ann', { '': 'READWRITE' });
    page = await world.open('#/keys', { user: 'ann' });
  });
  after(() => world?.close());

  test("Back, a reload, Escape and Cancel ask before they discard a key's text", async () => {
    await call('PUT', '/v1/kv/motd', 'a: 1');
    await keepsText('#/keys?key=motd', 'Edit');
  });
  test("they do so for a configuration's text", () => keepsText('#/config/typed', 'Create'));
  test('a new key is opened without a question', newKey);
  test('a key that expires during an edit gets a new lease', expiredKey);
  test("Resume of several instances leaves a colleague's drain alone", bulkResume);
  test("an instance's dialog that is out of date changes nothing", outdatedInstance);
  test('a drain of several spares those that have changed since its preview', outdatedPreview);
  test('a filter drains only the instances whose field has exactly that value', exactFilter);
  test('a dialog about rules or a rollout that is out of date changes nothing', outdatedRules);
  test("a configuration's rollback shows a colleague's version before it replaces that", outdatedRollback);
  test('Revoke spares the lease of a holder that has released the lock', outdatedRevocation);
});

/** Confirms the dialog, expects this refusal, and cancels. */
async function expectRefusal(verb: string, refusal: string | RegExp): Promise<void> {
  await press(verb);
  await dialog().getByRole('alert').getByText(refusal).waitFor();
  await submit('Cancel');
}

async function keepsText(hash: string, opener: string): Promise<void> {
  await go('#/locks');
  await go(hash);
  await button(opener).click();
  await editor().fill('a: 2');
  const url = page.url();
  const goBack = () => page.evaluate(() => history.back());
  const escapeTwice = async () => {
    for (const key of ['Escape', 'Escape']) await page.keyboard.press(key);
  };
  const reload = () => page.evaluate(() => location.reload());
  for (const leave of [goBack, reload, escapeTwice, () => press('Cancel')]) {
    await answer(page, false, leave);
    await until(() => page.url() === url);
    await editor().click();
    assert.equal(await editor().inputValue(), 'a: 2');
  }

  await answer(page, true, goBack);
  await page.getByRole('heading', { name: 'Locks' }).waitFor();
}

async function newKey(): Promise<void> {
  await go('#/keys');
  await button('New key').click();
  await dialog().getByLabel('Key', { exact: true }).fill('fresh');
  await editor().fill('new');
  await submit('Create');
  await card('Value').getByText('new').waitFor();
}

async function expiredKey(): Promise<void> {
  await call('PUT', '/v1/kv/session?ttl=10m', 'first');
  const { lease } = await readEntry('session');
  await go('#/keys?key=session');
  await page.getByText('of 10 min').waitFor();
  await Promise.all([page.waitForResponse(`**/v1/leases/${lease}`), button('Edit').click()]);
  await editor().fill('second');
  await call('DELETE', `/v1/leases/${lease}`);
  await dialog().getByText('This key has expired').waitFor();
  await dialog().getByLabel('Expires after').fill('');
  await press('Save anyway');
  await dialog().getByText('Say when the key expires').waitFor();
  await dialog().getByLabel('Expires after').fill('5m');
  await submit('Save');

  const saved = await readEntry('session');
  const { grantedTtl } = await call<LeaseResource>('GET', `/v1/leases/${saved.lease}`);
  assert.deepEqual([saved.value, grantedTtl], ['second', 300]);
}

async function bulkResume(): Promise<void> {
  const names = ['cart/c1', 'cart/c2', 'cart/c3'];
  for (const name of names) await register(name, { zone: 'west' });
  await call('PATCH', at('cart/c1'), { status: 'draining' });
  await go('#/services?q=zone=west');
  await button('Drain 2 instances').click();
  await submit('Drain');
  await button('Resume 3 instances').click();
  assert.equal(
    await dialog()
      .getByLabel(/c1, drained .* by root/)
      .isChecked(),
    false,
  );
  assert.equal(
    await dialog()
      .getByLabel(/c2 and c3, drained .* by ann/)
      .isChecked(),
    true,
  );
  await submit('Resume');
  assert.deepEqual(await Promise.all(names.map(readOverride)), [
    { status: 'draining' },
    undefined,
    undefined,
  ]);
}

async function outdatedInstance(): Promise<void> {
  const maintenance = { status: 'maintenance', reason: 'a new kernel' };
  await register('mail/m1');
  await go('#/services/mail/m1');

  // The colleague's write comes at the last moment, between the page's check and its own write.
  await button('Drain').click();
  await page.route(`**${at('mail/m1')}?*`, async (route) => {
    if (route.request().method() === 'PATCH') await call('PATCH', at('mail/m1'), maintenance);
    await route.continue();
  });
  await expectRefusal('Drain', 'It was set to maintenance meanwhile: “a new kernel”');
  await page.unrouteAll();
  assert.deepEqual(await readOverride('mail/m1'), maintenance);

  await button('Resume').click();
  await call('PATCH', at('mail/m1'), { status: 'draining', reason: 'its disk' });
  await expectRefusal('Resume', 'It was set to draining meanwhile');
  await button('Weight').click();
  await call('PATCH', at('mail/m1'), { weight: 3 });
  await expectRefusal('Set the weight', 'Its weight was set to 3');
  await button('Remove').click();
  await register('mail/m1', { ttl: '20m' });
  await expectRefusal('Remove', 'It has registered again');
  assert.deepEqual(await readOverride('mail/m1'), { status: 'draining', reason: 'its disk', weight: 3 });

  // What the instance reports of itself holds no operator up.
  await card('Health').getByText('its disk').waitFor();
  await button('Resume').click();
  await register('mail/m1', { ttl: '20m', health: 'warning' });
  await submit('Resume');
  assert.deepEqual(await readOverride('mail/m1'), { weight: 3 });
}

async function outdatedPreview(): Promise<void> {
  const names = ['stock/s1', 'stock/s2', 'stock/s3'];
  for (const name of names) await register(name, { version: '7' });
  await go('#/services/stock?q=version=7');
  await button('Drain 3 instances').click();
  await call('PATCH', at('stock/s1'), { status: 'maintenance' });
  await register('stock/s2', { version: '8' });
  await expectRefusal('Drain', '2 of 3 failed');
  assert.deepEqual(await Promise.all(names.map(readOverride)), [
    { status: 'maintenance' },
    undefined,
    { status: 'draining' },
  ]);
}

async function exactFilter(): Promise<void> {
  const instances = {
    lower: { zone: 'a' },
    upper: { zone: 'A' },
    noted: { zone: 'b', metadata: { note: 'was in zone=a once' } },
    bare: {},
  };
  for (const [id, fields] of Object.entries(instances)) await register(`zoned/${id}`, fields);
  const listRows = () => card('Instances').getByRole('rowheader').getByRole('link').allInnerTexts();
  for (const hash of ['#/services', '#/services/zoned']) {
    for (const [word, id] of [
      ['zone=A', 'upper'],
      ['zone=', 'bare'],
      ['zone=a', 'lower'],
    ]) {
      await go(`${hash}?q=${encodeURIComponent(`service=zoned ${word}`)}`);
      await until(async () => (await listRows()).join() === id);
    }
  }
  await button('Drain 1 instance').click();
  await submit('Drain');
  const overrides = await Promise.all(Object.keys(instances).map((id) => readOverride(`zoned/${id}`)));
  assert.deepEqual(overrides, [{ status: 'draining' }, undefined, undefined, undefined]);
}

async function outdatedRules(): Promise<void> {
  const rules = '/v1/services/prices/rules';
  const rollout = '/v1/services/prices/rollout';
  const split = (weight: number) => ({ routes: [{ to: [{ version: '1' }, { version: '2', weight }] }] });
  for (const version of ['1', '2']) await register(`prices/p${version}`, { version });
  await call('PUT', rules, split(2));
  await go('#/services/prices');
  await card('Versions').getByRole('slider').fill('10');
  for (const [weight, opener, verb] of [
    [3, 'Apply', 'Set the share'],
    [4, 'Clear the shares', 'Clear the shares'],
    [5, 'Start a rollout', 'Start'],
  ] as const) {
    await button(opener).click();
    await call('PUT', rules, split(weight));
    await expectRefusal(verb, 'The rules have changed meanwhile');
    assert.deepEqual(await call<Rules>('GET', rules), split(weight));
  }

  await call('POST', rollout, { version: '2', every: '1h' });
  await button('Promote').click();
  await page.route(`**${rollout}?*`, async (route) => {
    if (route.request().method() === 'PATCH') await call('PATCH', rollout, { state: 'rolled-back' });
    await route.continue();
  });
  await expectRefusal('Promote', 'The rollout has changed meanwhile');
  await page.unrouteAll();
  assert.equal((await call<Rollout>('GET', rollout)).state, 'rolled-back');
}

async function outdatedRollback(): Promise<void> {
  const set = (depth: number) => call('PUT', '/v1/configs/search?format=yaml', `depth: ${depth}\n`);
  for (const depth of [1, 2]) await set(depth);
  await go('#/config/search');
  await button('Roll back').click();
  await dialog().locator('ins', { hasText: 'depth: 1' }).waitFor();
  await set(3);
  await press('Roll back');
  await dialog().getByRole('alert').waitFor();
  await dialog().getByText('Somebody else has written version 3').waitFor();
  assert.deepEqual(await call('GET', '/v1/configs/search'), { depth: 3 });
  await submit('Roll back anyway');
  assert.deepEqual(await call('GET', '/v1/configs/search'), { depth: 1 });
}

async function outdatedRevocation(): Promise<void> {
  await call('PUT', '/v1/kv/worker?ttl=10m', 'alive');
  const { lease = '' } = await readEntry('worker');
  const lock = `/v1/kv/invoice/${lease.replace(/^0+/, '')}`;
  await call('PUT', `${lock}?lease=${lease}`, 'worker 7');
  await go('#/locks');
  await button('Revoke').click();
  await call('DELETE', lock);
  await expectRefusal('Revoke', 'Its holder has released it');
  assert.equal((await readEntry('worker')).lease, lease);
}

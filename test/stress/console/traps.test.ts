/** A dialog does what it says, nobody's work is lost, and nothing is hidden or garbled. */
import assert from 'node:assert/strict';
import { after, before, describe, type TestContext, test } from 'node:test';
import type { ConfigHistory, ConfigRollout, Instance, KeyPage, Rollout } from '@muster/contract';
import { connect } from '@muster/sdk';
import type { Page } from 'playwright-core';
import { z } from 'zod';
import { answer, type Console, drive, NEEDS_CHROMIUM, startConsole } from '../../interop/console/harness.ts';
import { authorize, execute } from '../../support/api-page.ts';
import { until } from '../../support/until.ts';
import { checkLegibility, LAPTOP } from './legibility.ts';

let world: Console;
let page: Page;

const { go, button, dialog, editor, card, press, submit, discard } = drive(() => page);
const call: Console['admin']['call'] = (...args) => world.admin.call(...args);
const row = (name: string | RegExp) => page.getByRole('row', { name });
const at = (name: string) => `/v1/services/${name.replace('/', '/instances/')}`;
const register = (name: string, body: object = {}) =>
  call('PUT', at(name), { url: 'http://10.120.33.147:18080', ttl: '10m', ...body });
const readStatuses = (...names: string[]) =>
  Promise.all(names.map(async (name) => (await call<Instance>('GET', at(name))).status));
const set = (name: string, text: string, query = '') =>
  call<ConfigRollout>('PUT', `/v1/configs/${name}?format=yaml${query}`, text);
const get = (name: string) => call('GET', `/v1/configs/${name}`);
const listStates = async (name: string) =>
  (await call<ConfigHistory>('GET', `/v1/configs/${name}/versions`)).versions.map(({ state }) => state);

describe('the console sets no traps', NEEDS_CHROMIUM, () => {
  before(async () => {
    world = await startConsole(1, ['--allow-lanes']);
    page = await world.open('#/', { viewport: LAPTOP });
  });
  after(() => world?.close());

  test('Roll back ends a trial, and undoes it if it was promoted meanwhile', rollBackTrial);
  test("a save during a colleague's trial names that, and replaces it only with consent", saveDuringTrial);
  test('a refused change has its own author, who is not said to have refused it', refusedChange);
  test('a deleted configuration is found again, and brought back', deletedConfig);
  test('a drain warns if the calls would go to a version that was rolled back', drainBesideRollback);
  test(
    'no rollout is proposed for a version that was rolled back, and a share stays with its version',
    proposals,
  );
  test("a service's Drain and Resume include its instances in lanes", lanes);
  test("without logins, Resume ticks one's own drain and not a colleague's later one", anonymousResume);
  test('Cancel asks before it discards what was typed into a field', cancel);
  test("Keys only shows Muster's own records", ownRecords);
  test('all versions are compared, and a change of a share has a reason and a sentence', versions);
  test('a mistyped service is not unavailable, but one that has died is', mistypedService);
  test('no address or label breaks inside a word, at 1,280 px or on a phone', legibility);

  describe('with users', () => {
    before(async () => {
      await page.close();
      for (const user of ['ann', 'bob'])
        await world.admin.addUser(user, { '/muster/': 'READWRITE', 'config/': 'READWRITE' });
      page = await world.open('#/', { user: 'ann' });
    });

    test("no dialog about a secret overwrites a colleague's rotation", secretRotation);
    test('Resume ticks the drain of the user who is signed in', signedInResume);
    test("the API page reads with a viewer's token, and changes nothing", viewerToken);
  });
});

/** Publishes `rate: 1`, and lets a program follow it which takes only numbers. */
async function startReader(t: TestContext, name: string) {
  await set(name, 'rate: 1\n', '&by=alice');
  const muster = connect({ endpoints: world.admin.endpoint });
  t.after(() => muster.close());
  const config = await muster.config(name, z.object({ rate: z.number() }));
  await go(`#/config/${name}`);
  return {
    awaitRate: (rate: number) => until(() => config.value.rate === rate),
    async beginTrial(rate: number): Promise<void> {
      const { layers } = await set(name, `rate: ${rate}\n`, '&every=1h&by=bob&note=more+speed');
      await page.getByRole('button', { name: `Version ${layers[0]?.version} trial` }).waitFor();
      await card('Last change').getByText(`${layers[0]?.version}`, { exact: true }).first().waitFor();
      await button('Promote').waitFor();
    },
  };
}

async function rollBackTrial(t: TestContext): Promise<void> {
  const { awaitRate, beginTrial } = await startReader(t, 'speed');
  await beginTrial(2);
  await awaitRate(2);
  await button('Roll back').click();
  await dialog().getByText('Version 2 by bob is on trial').waitFor();
  await dialog().getByLabel('Note').fill('too fast');
  await submit('Roll back');
  await awaitRate(1);
  assert.deepEqual(await listStates('speed'), ['rolled-back', 'promoted']);
  await card('Last change').getByText('rolled back by hand: too fast').waitFor();

  await beginTrial(3);
  await button('Roll back').click();
  await call('PATCH', '/v1/configs/speed/rollout', { state: 'promoted' });
  await dialog().locator('ins', { hasText: 'rate: 1' }).waitFor();
  await card('Text').getByText('rate: 3').waitFor();
  await submit('Roll back');
  assert.deepEqual(await get('speed'), { rate: 1 });

  // A change that somebody else has stopped must not turn into a step further back.
  await beginTrial(5);
  await button('Roll back').click();
  await call('PATCH', '/v1/configs/speed/rollout', { state: 'rolled-back' });
  await dialog().getByText('no longer under way').waitFor();
  await press('Roll back');
  await dialog().getByRole('alert').getByText('has ended meanwhile').waitFor();
  await submit('Cancel');
}

async function saveDuringTrial(t: TestContext): Promise<void> {
  const { awaitRate, beginTrial } = await startReader(t, 'limit');
  const consent = () => dialog().getByLabel('End that change');
  await beginTrial(2);
  await assert.rejects(set('limit', 'rate: 9\n', '&ifVersion=1'), /412.*under way \(version 2, by bob\)/);
  await assert.rejects(call('POST', '/v1/configs/limit/rollback?ifVersion=2'), /412/);
  await assert.rejects(call('PATCH', '/v1/configs/limit?ifVersion=2', { other: 1 }), /412/);

  await button('Edit').click();
  await editor().fill('rate: 0\n');
  await dialog().getByLabel('Skip the trial').check();
  await dialog().getByText('Version 2 by bob is on trial. more speed').waitFor();
  await press('Save');
  await dialog().getByRole('alert').getByText('Wait for the end of version 2').waitFor();
  await checkLegibility(page, 'save-during-trial');

  // The consent holds for one change.
  await consent().check();
  await beginTrial(3);
  assert.equal(await consent().isChecked(), false);
  await consent().check();
  await submit('Save');
  await awaitRate(0);
  assert.deepEqual(await listStates('limit'), ['promoted', 'replaced', 'replaced', 'promoted']);

  await beginTrial(5);
  await button('Patch').click();
  await dialog().getByLabel('Field').fill('rate');
  await dialog().getByLabel('Value').fill('-1');
  await dialog().getByLabel('Skip the trial').check();
  await consent().check();
  await submit('Patch');
  await awaitRate(-1);
}

async function refusedChange(t: TestContext): Promise<void> {
  await startReader(t, 'strict');
  await assert.rejects(set('strict', 'rate: many\n', '&by=carol'), /CONFIG_REFUSED/);
  await page.getByRole('button', { name: 'Version 2 refused written by carol' }).waitFor();
  await go('#/config');
  await row(/^strict .* refused carol/).waitFor();
  await go('#/history?service=strict');
  await page.getByText('strict was not changed: version 2 was refused. It was written by carol').waitFor();
}

async function deletedConfig(): Promise<void> {
  for (const name of ['retired', 'purged']) await set(name, 'days: 30\n');
  await call('DELETE', '/v1/configs/retired');
  await call('DELETE', '/v1/configs/purged?purge=true');
  await go('#/config');
  await row(/^strict/).waitFor();
  assert.equal(await row(/^retired/).count(), 0);
  await page.getByLabel('Also deleted ones').check();
  await row(/^retired default: deleted/).waitFor();
  assert.equal(await row(/^purged/).count(), 0);

  await go('#/config?q=ret');
  await page.getByRole('link', { name: 'retired', exact: true }).click();
  await page.getByText('The text for default was deleted').waitFor();
  await button('Roll back').click();
  await dialog().locator('ins', { hasText: 'days: 30' }).waitFor();
  await submit('Roll back');
  assert.deepEqual(await get('retired'), { days: 30 });
}

/** Registers `good1` and `good2` with the version 1, and `bad` with the version 2, whose rollout is rolled back. */
async function rollBackVersion(service: string): Promise<void> {
  for (const id of ['good1', 'good2']) await register(`${service}/${id}`, { version: '1' });
  await register(`${service}/bad`, { version: '2' });
  await call('POST', `/v1/services/${service}/rollout`, { version: '2', every: '1h' });
  await call('PATCH', `/v1/services/${service}/rollout`, { state: 'rolled-back', reason: 'wrong prices' });
}

async function drainBesideRollback(): Promise<void> {
  const warning = () => dialog().getByText('Calls to prices would go to version 2, which was rolled back');
  await rollBackVersion('prices');
  for (const hash of ['#/services', '#/services/prices']) {
    await go(`${hash}?q=${encodeURIComponent('service=prices version=1')}`);
    await button('Drain 2 instances').click();
    await row('prices 2 none').waitFor();
    await warning().waitFor();
    await submit('Cancel');
  }

  await go('#/services/prices?q=good1');
  await button('Drain 1 instance').click();
  await row('prices 1 1 of 2').waitFor();
  assert.equal(await warning().count(), 0);
  await submit('Drain');

  await go('#/services/prices/good2');
  for (const action of ['Drain', 'Maintenance', 'Remove']) {
    await button(action).click();
    await warning().waitFor();
    await submit('Cancel');
  }
}

async function proposals(): Promise<void> {
  const version = () => dialog().getByLabel('Version', { exact: true });
  await rollBackVersion('stock');
  await go('#/services/stock');
  await card('Versions').getByText('wrong prices').waitFor();
  await button('Start a rollout').click();
  assert.equal(await version().inputValue(), '');
  await version().fill('2');
  await dialog()
    .getByText(/Version 2 was rolled back.*wrong prices/)
    .waitFor();
  await discard();

  await card('Versions').getByRole('slider', { name: 'Share of 2' }).fill('30');
  await card('Versions').getByLabel('Version to shift').selectOption('1');
  assert.equal(await card('Versions').getByRole('slider', { name: 'Share of 1' }).inputValue(), '100');
  assert.ok(await button('Apply').isDisabled());

  await register('stock/next', { version: '3' });
  await page.reload();
  await card('Versions').getByText('wrong prices').waitFor();
  await button('Start a rollout').click();
  assert.equal(await version().inputValue(), '3');
  await submit('Start');
  assert.equal((await call<Rollout>('GET', '/v1/services/stock/rollout')).version, '3');
}

async function lanes(): Promise<void> {
  const names = ['cart/c1', 'cart/c1?lane=alice', 'cart/c2'];
  await register('cart/c1', { zone: 'west' });
  await register('cart/c1', { zone: 'west', lane: 'alice' });
  await register('cart/c2', { zone: 'east' });
  await go('#/services/cart?q=zone=west');
  await button('Drain 2 instances').click();
  await dialog().getByText('This includes c1 in the lane alice').waitFor();
  await submit('Drain');
  assert.deepEqual(await readStatuses(...names), ['draining', 'draining', 'up']);

  await button('Resume 2 instances').click();
  await submit('Resume');
  assert.deepEqual(await readStatuses(...names), ['up', 'up', 'up']);
}

async function anonymousResume(): Promise<void> {
  const names = ['mail/mine1', 'mail/mine2', 'mail/theirs'];
  for (const name of names) await register(name, { zone: 'north' });
  await go('#/services/mail?q=mine');
  await button('Drain 2 instances').click();
  await submit('Drain');
  // The colleague has the same address, gives no reason either, and comes right afterwards.
  await call('PATCH', at('mail/theirs'), { status: 'draining' });

  await go('#/services?q=zone=north');
  await page.reload();
  await button('Resume 3 instances').click();
  assert.ok(
    await dialog()
      .getByLabel(/mine1 and mine2, drained .* by you/)
      .isChecked(),
  );
  await submit('Resume');
  assert.deepEqual(await readStatuses(...names), ['up', 'up', 'draining']);
}

async function cancel(): Promise<void> {
  await register('typed/t1');
  await go('#/services/typed/t1');
  await button('Drain').click();
  const reason = dialog().getByLabel('Reason');
  await reason.fill('a long story');
  for (const leave of [() => press('Cancel'), () => page.keyboard.press('Escape')]) {
    await answer(page, false, leave);
    await reason.click();
    assert.equal(await reason.inputValue(), 'a long story');
  }

  await reason.fill('');
  await submit('Cancel');
}

async function ownRecords(): Promise<void> {
  await set('kept', 'a: 1\n');
  const changes = page.getByRole('button', { name: /^(Edit|Delete|Create|Restore|New key)$/ });
  for (const prefix of ['/muster-configs/', '/muster-events/']) {
    const { items } = await until(async () => {
      const found = await call<KeyPage>('GET', `/v1/kv?prefix=${prefix}&limit=1`);
      return found.items.length > 0 && found;
    });
    await go(`#/keys?key=${encodeURIComponent(`${items[0]?.key}`)}`);
    await card('Details').getByText('Created at').waitFor();
    await page.getByText(`under ${prefix}, so these keys cannot be changed here`).waitFor();
    assert.equal(await changes.count(), 0);

    await go(`#/keys?prefix=${prefix}`);
    await page.getByRole('table', { name: 'Keys' }).waitFor();
    assert.equal(await changes.count(), 0);
  }

  await go('#/keys');
  await button('New key').click();
  await dialog().getByLabel('Key', { exact: true }).fill('/muster-configs/live/heads/x');
  await press('Create');
  await dialog().getByRole('alert').getByText('cannot be changed here').waitFor();
  await discard();
}

async function versions(): Promise<void> {
  for (const minor of [0, 1, 2, 3])
    await register(`search/search-${minor}`, { version: `2.${minor}.0`, zone: 'eu-central-1a' });
  await go('#/services/search');
  await row('Version 2.0.0 2.1.0 2.2.0 2.3.0').waitFor();
  await row('Intended share 25 % 25 % 25 % 25 %').waitFor();

  await card('Versions').getByRole('slider').fill('20');
  await button('Apply').click();
  await dialog().getByLabel('Reason').fill('a first look');
  await submit('Set the share');
  await card('Recent events')
    .getByText(
      /search now sends 20 % of its calls to version 2.3.0 and 80 % to its other instances .*a first look/,
    )
    .waitFor();
}

async function mistypedService(): Promise<void> {
  await go('#/services/saerch');
  await page.getByText('The namespace default has no service saerch').waitFor();
  assert.doesNotMatch(await page.getByRole('main').innerText(), /unavailable|can be called/);
  await page.getByRole('status').getByRole('link', { name: 'search' }).waitFor();

  await register('gone/g1');
  const { leaseId } = await call<Instance>('GET', at('gone/g1'));
  await call('DELETE', `/v1/leases/${leaseId}`);
  await go('#/services/gone');
  await page.getByText('unavailable', { exact: true }).waitFor();
}

async function legibility(): Promise<void> {
  const url = 'http://search-7d9f.search.default.svc.cluster.local:8080';
  await register('search/search-4', { url, version: '2.3.0', metadata: { commit: '9f3c2ab' } });
  await register('search/alices-copy', { lane: 'alice' });
  await call('PATCH', at('search/search-0'), { status: 'draining', reason: 'replacing its disk' });
  await set(
    'checkout',
    'paymentProvider:\n  timeoutSeconds: 30\n  endpoint: https://payments.example.com/v2/charges\n',
  );
  for (const [name, hash, sign] of [
    ['overview', '#/services?q=search', 'search-4'],
    ['service', '#/services/search', 'Drain alices-copy'],
    ['instance', '#/services/search/search-0', 'Last change'],
    ['configs', '#/config?deleted=1', 'checkout'],
    ['config', '#/config/checkout', 'paymentProvider.endpoint'],
    ['history', '#/history', 'replacing its disk'],
    ['members', '#/members', 'leader'],
  ] as const) {
    await go(hash);
    await page.getByText(sign).or(page.getByLabel(sign)).first().waitFor();
    await checkLegibility(page, name);
  }
}

async function secretRotation(): Promise<void> {
  await set('db', 'password: first\n', '&secret=true');
  // The dialog opens with the page, before the version is known.
  await go('#/config/db?edit=1');
  await editor().fill('password: anns\n');
  const expectConflict = async (verb: string, password: string, refusal = /by root/) => {
    await set('db', `password: ${password}\n`);
    await dialog().getByText('Somebody else has written version').waitFor();
    await press(verb);
    await dialog().getByRole('alert').getByText(refusal).waitFor();
    assert.deepEqual(await get('db'), { password });
  };
  await expectConflict('Save', 'rotated');
  await submit('Save anyway');
  assert.deepEqual(await get('db'), { password: 'anns' });

  for (const [verb, version] of [
    ['Delete', 3],
    ['Roll back', 4],
  ] as const) {
    await card('Layers').getByText(`version ${version}`).waitFor();
    await button(verb).click();
    if (verb === 'Roll back') await dialog().getByRole('table', { name: 'Changed fields' }).waitFor();
    // A rotation also drops the version to which the rollback would return.
    await expectConflict(verb, `after-${version}`, verb === 'Delete' ? /by root/ : /has no version/);
    await submit('Cancel');
  }
}

async function signedInResume(t: TestContext): Promise<void> {
  const names = ['till/ann1', 'till/ann2', 'till/bob1'];
  for (const name of names) await register(name);
  const bobsPage = await world.open('#/services/till?q=bob', { user: 'bob' });
  t.after(() => bobsPage.close());
  const bob = drive(() => bobsPage);
  await go('#/services/till?q=ann');
  await button('Drain 2 instances').click();
  await submit('Drain');
  await bob.button('Drain 1 instance').click();
  await bob.submit('Drain');

  // Ann's drain is known to be hers also in a browser that has not made it.
  await page.evaluate(() => localStorage.clear());
  await bob.go('#/services/till?q=service=till');
  await bob.button('Resume 3 instances').click();
  await go('#/services/till?q=service=till');
  await button('Resume 3 instances').click();
  const readTicks = (own: typeof dialog) =>
    Promise.all(['by ann', 'by bob'].map((author) => own().getByLabel(author).isChecked()));
  assert.deepEqual(await readTicks(dialog), [true, false]);
  assert.deepEqual(await readTicks(bob.dialog), [false, true]);
  await submit('Resume');
  assert.deepEqual(await readStatuses(...names), ['up', 'up', 'draining']);
}

async function viewerToken(): Promise<void> {
  // The access file's role `viewer` has these permissions.
  await world.admin.addUser('vera', { '/muster/': 'READ', 'config/': 'READ' });
  const { token } = await call<{ token: string }>('POST', '/v1/auth/login', {
    name: 'vera',
    password: 'secret',
  });
  await register('viewed/v1');
  await page.setViewportSize({ width: 800, height: 400 });
  await page.goto(`${world.admin.endpoint}/docs`);
  await authorize(page, token);

  const listed = await execute(page, 'listServices');
  assert.deepEqual([listed.status, listed.body.includes('"viewed"')], [200, true]);
  const removal = await execute(page, 'deleteInstance', { name: 'viewed', id: 'v1' });
  assert.deepEqual([removal.status, await readStatuses('viewed/v1')], [403, ['up']]);
}

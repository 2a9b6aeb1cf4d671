/** The console's page of configurations, beside `musterctl` and programs that read them. */
import assert from 'node:assert/strict';
import { after, before, describe, type TestContext, test } from 'node:test';
import type { ConfigHistory } from '@muster/contract';
import type { Page } from 'playwright-core';
import { listPageSizes, startReaders } from '../../support/config-commands.ts';
import { until } from '../../support/until.ts';
import { type Console, checkView, drive, NEEDS_CHROMIUM, startConsole } from './harness.ts';

const MARKUP = '<img src=x onerror=alert(1)>';

let world: Console;
let page: Page;

const { go, button, dialog, editor, card, submit, discard } = drive(() => page);
const row = (table: string, name: string | RegExp) =>
  page.getByRole('table', { name: table, exact: true }).getByRole('row', { name });

const set = (name: string, text: string, query = '') =>
  world.admin.call('PUT', `/v1/configs/${encodeURIComponent(name)}?format=yaml${query}`, text);
const get = (name: string, query = '') =>
  world.admin.call('GET', `/v1/configs/${encodeURIComponent(name)}${query}`);

describe('configurations in the console', NEEDS_CHROMIUM, () => {
  before(async () => {
    world = await startConsole(1);
    page = await world.open('#/config');
  });
  after(() => world.close());

  test('layers are made, and the merged value names the layer of each field', layers);
  test('a mistake and a faster colleague lose no text, and a rollback shows its change first', editing);
  test('a patch makes a layer, a diff compares it, and a rollback undoes it', dailyEdits);
  test('a binary file is shown and edited in hex', binaryFile);
  test('the differences show a change at the end of a long line', longLines);
  test("a change shows its steps and each reader's answer", rollout);
  test('an operator replaces a secret without seeing it', secret);
});

async function layers(): Promise<void> {
  await page.getByText('musterd ctl config set').waitFor();
  await button('New configuration').click();
  await dialog().getByLabel('Name', { exact: true }).fill('shop/limits');
  await button('Continue').click();
  await editor().fill(`# for all\nrate: 10\nid: 12345678901234567890\nbanner: ${MARKUP}\n`);
  await submit('Save');
  await card('Text').getByText('# for all').waitFor();

  await button('New layer').click();
  await dialog().getByLabel('Namespace').fill('prod');
  await button('Continue').click();
  await dialog().getByLabel('Format').selectOption('toml');
  await editor().fill('rate = 20');
  await submit('Save');
  await row('Merged value', 'rate 20 prod').waitFor();
  await row('Merged value', 'id 12345678901234567890 default').waitFor();
  await row('Merged value', MARKUP).waitFor();
  await checkView(page, 'config-layer');

  await set('billing', 'days: 30');
  await go('#/config');
  await row('Configurations', /shop\/limits default: 1 prod: 1/).waitFor();
  await checkView(page, 'configs');
  await page.getByLabel('Name begins with').fill('bil');
  await row('Configurations', /shop/).waitFor({ state: 'detached' });
  await row('Configurations', /billing/).waitFor();

  await go('#/config/shop/limits?ns=prod');
  await button('Delete').click();
  await submit('Delete');
  await row('Merged value', 'rate 10 default').waitFor();
}

async function editing(): Promise<void> {
  await set('search', 'depth: 1\n');
  await go('#/config/search');
  await button('Edit').click();
  await editor().fill('depth: 3\ndepth: 4\n');
  await button('Save').click();
  await dialog()
    .getByText(/line 2/)
    .waitFor();

  await editor().fill('depth: 3\n');
  await dialog().getByLabel('Author').fill('bob');
  await dialog().getByLabel('Note').fill(MARKUP);
  await set('search', 'depth: 2\n');
  await dialog().getByText('Somebody else has written version 2').waitFor();
  await button('Save').click();
  await dialog().getByRole('alert').filter({ hasNotText: 'line 2' }).waitFor();
  assert.deepEqual([await editor().inputValue(), await get('search')], ['depth: 3\n', { depth: 2 }]);
  await submit('Save anyway');
  await page.getByRole('button', { name: `Version 3 current bob ${MARKUP}` }).waitFor();
  await card('Versions').locator('ins', { hasText: 'depth: 3' }).waitFor();
  await checkView(page, 'config');

  for (const [version, depth] of [
    [4, 2],
    [5, 1],
  ]) {
    await button('Roll back').click();
    await dialog()
      .locator('ins', { hasText: `depth: ${depth}` })
      .waitFor();
    await submit('Roll back');
    await page.getByRole('button', { name: `Version ${version} current` }).waitFor();
    assert.deepEqual(await get('search'), { depth });
  }

  await page.getByRole('button', { name: /^Version 3/ }).click();
  await button('Restore').click();
  await submit('Roll back');
  assert.deepEqual(await get('search'), { depth: 3 });
}

async function binaryFile(): Promise<void> {
  const files = [{ name: 'trust', format: 'binary', textBase64: '/wA=' }];
  await world.admin.call('POST', '/v1/configs', { files });
  await go('#/config/trust');
  await card('File').getByText('Binary, 2 bytes').waitFor();

  await button('Edit').click();
  await dialog().getByLabel('Value in hex').fill('ff 00 01');
  await submit('Save');

  await card('File').getByText('Binary, 3 bytes').waitFor();
  assert.deepEqual(await get('trust'), { $base64: '/wAB' });
}

async function dailyEdits(): Promise<void> {
  await set('mail', 'rate: 1\nhost: a\n');
  await set('mail', 'host: b\n', '&ns=staging');
  await go('#/config/mail?ns=prod');
  await button('Patch').click();
  await dialog().getByLabel('Field').fill('rate');
  await dialog().getByLabel('Value').fill('30');
  await submit('Patch');
  await row('Merged value', 'rate 30 prod').waitFor();

  await card('Diff').getByLabel('From').selectOption({ label: 'staging' });
  await card('Diff').getByLabel(/^To/).selectOption({ label: 'prod' });
  await row('Diff', 'rate 1 30').waitFor();
  await row('Diff', 'host "b" "a"').waitFor();
  await checkView(page, 'config-diff');

  await button('Roll back').click();
  await dialog().getByText('this deletes it').waitFor();
  await submit('Roll back');
  await row('Diff', 'rate 1 30').waitFor({ state: 'detached' });
  assert.deepEqual(await get('mail', '?ns=prod'), { rate: 1, host: 'a' });
}

async function longLines(): Promise<void> {
  for (const end of ['before', 'after']) await set('long', `hosts: ${'a.example,'.repeat(2000)}${end}\n`);
  await go('#/config/long');
  await card('Versions').locator('del', { hasText: 'a.example,before' }).waitFor();
  await card('Versions').locator('ins', { hasText: 'a.example,after' }).waitFor();
}

async function rollout(t: TestContext): Promise<void> {
  await set('orders', 'pageSize: 10\n');
  const readers = await startReaders(t, world.cluster.endpoints, { name: 'orders' });
  await go('#/config/orders');
  for (const number of [1, 2, 3]) await row('Readers', `orders/orders-${number} default 1 taken`).waitFor();

  await button('Edit').click();
  await editor().fill('pageSize: many\n');
  await button('Save').click();
  await dialog()
    .getByText(/orders-\d.*pageSize/)
    .waitFor();
  assert.equal(await editor().inputValue(), 'pageSize: many\n');
  await discard();
  await row('Answers to the change', /refused pageSize/)
    .first()
    .waitFor();

  const onTrial = async (text: string) => {
    await set('orders', text, '&every=1h');
    await card('Last change').locator('[aria-current=step]', { hasText: 'try it' }).waitFor();
    await row('Readers', /on trial/).waitFor();
  };
  await onTrial('pageSize: 20\nnewChekout: true\n');
  await card('Last change').getByText('newChekout').waitFor();
  await checkView(page, 'config-trial');
  await button('Stop').click();
  await submit('Stop');
  await row('Readers', /on trial/).waitFor({ state: 'detached' });

  await onTrial('pageSize: 30\n');
  await button('Promote').click();
  await submit('Promote');
  await card('Last change').getByText('3 taken').waitFor();
  await until(() =>
    assert.deepEqual(
      readers.map(listPageSizes).map((sizes) => sizes.at(-1)),
      [30, 30, 30],
    ),
  );
  const { versions } = (await get('orders', '/versions')) as ConfigHistory;
  assert.deepEqual(
    versions.map(({ state }) => state),
    ['promoted', 'rolled-back', 'refused', 'promoted'],
  );

  await set('orders', 'pageSize: 40\n', '&every=1s');
  await card('Last change')
    .getByText(/1 of 3 instances, .* no call has tried the value/)
    .waitFor();
  // An edit of the text before it would be a conflict.
  await card('Text').getByText('pageSize: 40').waitFor();

  await button('Edit').click();
  await editor().fill('pageSize: 50\n');
  await dialog().getByLabel('Calls that the trial must see').fill('500');
  await submit('Save');
  await card('Last change').getByText('the trial needs 500 calls').waitFor();
}

async function secret(): Promise<void> {
  await set('db', 'password: first-s3cret\n', '&secret=true');
  await page.close();
  await world.admin.addUser('olga', { 'config/': 'READWRITE' });
  page = await world.open('#/config/db', { user: 'olga' });
  await page.getByText('You may not read this text').waitFor();
  await row('Merged value', /\(hidden\).* hidden default/).waitFor();

  await button('Edit').click();
  await editor().fill('password: second-s3cret\n');
  await submit('Save');
  await page.getByRole('button', { name: 'Version 2 current olga' }).waitFor();
  await row('Changed fields', '(hidden) changed').waitFor();
  assert.doesNotMatch(await page.content(), /s3cret/);
  assert.deepEqual(await get('db'), { password: 'second-s3cret' });
}

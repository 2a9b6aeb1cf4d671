/** The console's keys and locks, beside `musterctl`, the SDK and a shell. */
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { after, before, describe, test } from 'node:test';
import type { EntryResource } from '@muster/contract';
import { bytesCodec, connect } from '@muster/sdk';
import type { Page } from 'playwright-core';
import {
  type Console,
  checkView,
  drive,
  NEEDS_CHROMIUM,
  startConsole,
} from '../../interop/console/harness.ts';
import { MUSTERCTL } from '../../support/programs.ts';

const MARKUP = '<img src=x onerror=alert(1)>';
const AWKWARD = `it's "$HOME" \`id\` $(id) !! \\n %s\n\tsecond line\n`;

let world: Console;
let muster: ReturnType<typeof connect>;
let page: Page;

const go = (hash: string) => page.evaluate((to) => location.assign(location.pathname + to), hash);
const button = (name: string) => page.getByRole('button', { name, exact: true });
const link = (name: string) => page.getByRole('main').getByRole('link', { name, exact: true });
const { dialog, discard } = drive(() => page);
const editor = () => dialog().locator('textarea');
const card = (name: string) => page.getByRole('region', { name });
const shows = (text: string | RegExp) => page.getByRole('main').getByText(text).first().waitFor();
const textAt = async (key: string) => (await muster.kv.get(key))?.value;

async function openKey(key: string): Promise<void> {
  await go(`#/keys?key=${encodeURIComponent(key)}`);
  await page.getByRole('heading', { name: key, exact: true }).waitFor();
}

async function submit(verb: string): Promise<void> {
  await dialog().getByRole('button', { name: verb, exact: true }).click();
  await dialog().waitFor({ state: 'detached' });
}

function run(program: string, args: readonly string[], input = '', env = {}): Promise<string> {
  return new Promise((resolve, reject) => {
    const options = { timeout: 30_000, env: { ...process.env, ...env } };
    const child = execFile(program, args, options, (error, out) => (error ? reject(error) : resolve(out)));
    child.stdin?.on('error', () => {}).end(input);
  });
}

const ctl = (...args: string[]) => run(MUSTERCTL, [`--endpoints=${world.cluster.endpoints[0]}`, ...args]);

/** Copies the dialog's command, cancels the dialog, and gives the command to a shell. */
async function pasteIntoShell({ isTyped = false, env = {} } = {}): Promise<void> {
  await button('Copy as curl').click();
  await button('Copied').waitFor();
  const command = await page.evaluate(() => navigator.clipboard.readText());
  await (isTyped ? discard() : submit('Cancel'));
  await run('sh', [], command, env);
}

const open = (hash: string, user?: string) =>
  world.open(hash, { permissions: ['clipboard-read', 'clipboard-write'], ...(user && { user }) });

describe('keys and locks in the console', NEEDS_CHROMIUM, () => {
  before(async () => {
    world = await startConsole(1);
    muster = connect({ endpoints: world.cluster.endpoints });
    page = await open('#/keys');
  });
  after(async () => {
    await muster?.close();
    await world?.close();
  });

  test('without data, each view says how to begin', async () => {
    await shows('There are no keys here');
    await go('#/config');
    await shows('musterd ctl config set');
    await go('#/locks');
    await shows('musterd ctl lock');
  });

  test('the tree opens folders, follows changes, pages and jumps', tree);
  test('odd keys have URLs that survive a reload', oddKeys);
  test('a conflict shows the other change and keeps what was typed', conflict);
  test('an edit keeps the lease, line ends and bytes', faithfulEdit);
  test('the history has differences, passes deletions and ends at a compaction', history);
  test('copied commands create, edit and delete a key', copiedCommands);
  test('locks show their holders and waiters in order', locks);
  test('a user sees what they may read, and is offered what they may write', limitedUser);
});

async function tree(): Promise<void> {
  const sessions = Array.from(
    { length: 4200 },
    (_, i) => [`sessions/${String(i).padStart(4, '0')}`, ''] as const,
  );
  await world.admin.putAll([
    ...sessions,
    ['flags/checkout/express', 'true'],
    ['flags/dark-mode', 'on'],
    ['motd', MARKUP],
  ]);
  await go('#/keys');
  await button('Contents of flags/').click();
  await button('Contents of flags/checkout/').click();
  await link('express').waitFor();
  await muster.kv.put('flags/checkout/coupons', 'false', { ttl: '10m' });
  await link('coupons').waitFor();
  await checkView(page, 'keys');
  await button('Contents of sessions/').click();
  await page.reload();
  await link('express').waitFor();
  await link('More in sessions/ …').click();
  await link('Next page').click();
  await link('0120').waitFor();
  assert.equal(await page.locator('tbody tr').count(), 100);
  await muster.kv.delete('sessions/0121');
  await link('0121').waitFor({ state: 'detached' });
  const jump = async (text: string) => {
    await page.getByLabel('Go to a key or prefix').fill(text);
    await page.keyboard.press('Enter');
  };
  await jump('sessions/319');
  await link('3199').waitFor();
  await jump('motd');
  await card('Value').getByText(MARKUP).waitFor();
}

async function oddKeys(): Promise<void> {
  const odd = 'odd//../% #?&+é/';
  await muster.kv.put(odd, 'ends with a slash');
  await muster.kv.put(Buffer.from('odd/\xff/\xfe\n', 'latin1'), 'has bytes');
  await go('#/keys?prefix=odd/');
  for (const name of ['/', '../', '% #?&+é/', `“${odd}”`]) await link(name).click();
  await page.reload();
  await card('Value').getByText('ends with a slash').waitFor();
  for (const name of ['odd', '\\xff/', '\\xfe\\n']) await link(name).click();
  await page.reload();
  await card('Value').getByText('has bytes').waitFor();
  await button('Delete').click();
  await submit('Delete');
  assert.equal((await muster.kv.list('odd/')).items.length, 1);
}

async function conflict(): Promise<void> {
  const limits = (rate: number) =>
    `{"id":12345678901234567890,"rate":${rate},"regions":["eu","us"],"strict":true}`;
  await muster.kv.put('shop/limits', limits(10));
  await openKey('shop/limits');
  await card('Value').getByText('"id": 12345678901234567890').waitFor();
  await button('Edit').click();
  await editor().fill(limits(20));
  // One stray Escape does not discard the text.
  await page.keyboard.press('Escape');
  await muster.kv.put('shop/limits', limits(99));
  await dialog().locator('ins', { hasText: '"rate": 99' }).waitFor();
  await button('Save').click();
  await dialog().getByText('Conflict: nothing was written').waitFor();
  assert.deepEqual([await editor().inputValue(), await textAt('shop/limits')], [limits(20), limits(99)]);
  await checkView(page, 'key-conflict');
  await submit('Save anyway');
  assert.equal(await textAt('shop/limits'), limits(20));
  await card('History').locator('ins', { hasText: '"rate": 20' }).waitFor();
  await checkView(page, 'key');
}

async function faithfulEdit(): Promise<void> {
  const { leaseId } = await muster.kv.put('mixed', '\ufeffone\r\ntwo\nthree\r', { ttl: '10m' });
  await openKey('mixed');
  await shows('of 10 min');
  await button('Edit').click();
  await editor().fill((await editor().inputValue()).replace('two', '2'));
  await submit('Save');
  const { value, lease } = await world.admin.call<EntryResource>('GET', '/v1/entry?key=mixed');
  assert.deepEqual([value, lease], ['\ufeffone\r\n2\nthree\r', leaseId]);

  const bytes = Uint8Array.from({ length: 5000 }, (_, i) => i);
  await muster.kv.put('binary', bytes);
  await openKey('binary');
  await shows('Only the first 4,096 bytes are shown.');
  await button('Edit').click();
  await editor().evaluate((area: HTMLTextAreaElement) => area.setSelectionRange(0, 2));
  await editor().focus();
  await page.keyboard.type('fe');
  await submit('Save');
  assert.deepEqual((await muster.kv.get('binary', { codec: bytesCodec }))?.value, bytes.with(0, 0xfe));
}

async function history(): Promise<void> {
  const { revision: first } = await muster.kv.put('past', 'first life');
  await muster.kv.delete('past');
  await openKey('past');
  await page.getByRole('button', { name: `Revision ${first} created` }).click();
  await button('Restore').click();
  await submit('Save');
  assert.equal(await textAt('past'), 'first life');
  let revision = 0;
  for (let i = 1; i <= 11; i++) ({ revision } = await muster.kv.put('past', `value ${i}`));
  await card('Value').getByText('value 11').waitFor();
  await link('Older').click();
  await link('Look before that').click();
  await card('History').getByText('deleted').waitFor();
  await world.admin.call('POST', '/v3/kv/compaction', { revision: revision - 1 });
  await link('Newest').click();
  await shows('Older revisions were compacted.');
  assert.equal(await card('History').getByRole('listitem').count(), 2);
  await muster.kv.delete('past');
  await card('History').locator('del', { hasText: 'value 11' }).waitFor();
}

async function copiedCommands(): Promise<void> {
  const key = "it's [a] $key";
  await go('#/keys');
  await button('New key').click();
  await dialog().getByLabel('Key', { exact: true }).fill('motd');
  await editor().fill(AWKWARD);
  await button('Create').click();
  await dialog().getByText('exists already').waitFor();
  await dialog().getByLabel('Key', { exact: true }).fill(key);
  await pasteIntoShell({ isTyped: true });
  assert.equal(await textAt(key), AWKWARD);
  await link(key).click();
  // The second is longer than an argument of a program may be.
  for (const value of [`${AWKWARD}€`, AWKWARD + 'long '.repeat(30_000)]) {
    await button('Edit').click();
    await editor().fill(value);
    await pasteIntoShell({ isTyped: true });
    assert.equal(await textAt(key), value);
    await card('Value')
      .getByText(`${Buffer.byteLength(value).toLocaleString('en-US')} bytes`)
      .waitFor();
  }
  await button('Delete').click();
  await pasteIntoShell();
  assert.equal(await textAt(key), undefined);
}

async function locks(): Promise<void> {
  const row = (name: RegExp) => page.getByRole('row', { name });
  // It lies behind the many keys of `sessions/`.
  const held = await muster.lock('shop/invoice', { value: MARKUP });
  await go('#/locks');
  await row(/^shop\/invoice Holder <img.* of 15 s/).waitFor();
  const waiter = spawn(MUSTERCTL, [`--endpoints=${world.cluster.endpoints[0]}`, 'lock', 'shop/invoice']);
  const other = connect({ endpoints: world.cluster.endpoints });
  try {
    await row(/Waiter 1 musterd ctl lock on/).waitFor();
    other.lock('shop/invoice', { value: 'worker 7' }).catch(() => {});
    await row(/Waiter 2 worker 7/).waitFor();
    await muster.semaphore('exports', { places: 2 });
    await row(/^exports semaphore Holder of place 0/).waitFor();
    await shows(/only a part was searched.*sessions\//);
    await checkView(page, 'locks');
    await row(/^shop\/invoice Holder/)
      .getByRole('button', { name: 'Revoke' })
      .click();
    await pasteIntoShell();
    await row(/Holder musterd ctl lock on/).waitFor();
    await row(/Waiter 1 worker 7/).waitFor();
    if (!held.signal.aborted) await once(held.signal, 'abort');
  } finally {
    waiter.kill();
    await other.close();
  }
  await muster.kv.put('/locks/python', 'uuid', { ttl: '1m' });
  await page.getByLabel('Prefix').fill('/locks/');
  await card('Other keys with a lease').getByRole('link', { name: '/locks/python' }).waitFor();
}

async function limitedUser(): Promise<void> {
  await ctl('config', 'set', 'shop/orders', '{}');
  await ctl('config', 'set', 'billing', '{}');
  await Promise.all([muster.close(), page.close()]);
  await world.admin.addUser('eve', {
    'flags/checkout/': 'READWRITE',
    'flags/dark': 'READ',
    'config/shop/': 'READ',
  });
  page = await open('#/keys', 'eve');
  await link('flags/').waitFor();
  assert.deepEqual(await page.locator('tbody th').allInnerTexts(), ['config/', 'flags/']);
  await openKey('motd');
  await shows('You may not read this key');
  await openKey('flags/dark-mode');
  await card('History').getByText('current').waitFor();
  assert.equal(await page.getByRole('button', { name: /Edit|Delete/ }).count(), 0);
  await openKey('flags/checkout/express');
  await button('Edit').click();
  await editor().fill('false');
  const login = { name: 'eve', password: 'secret' };
  const { token } = await world.admin.call<{ token: string }>('POST', '/v1/auth/login', login);
  await pasteIntoShell({ isTyped: true, env: { MUSTER_TOKEN: token } });
  await card('Value').getByText('false').waitFor();
  await go('#/config');
  await link('shop/orders').waitFor();
  assert.equal(await page.locator('tbody tr').count(), 1);
  await link('shop/orders').click();
  await card('Versions').waitFor();
  assert.equal(await page.getByRole('button', { name: /Edit|Roll back/ }).count(), 0);
  await go('#/locks');
  await shows('No lock is held here');
  const { id } = await world.admin.call<{ id: string }>('POST', '/v1/leases', { ttl: 60, id: 'ab' });
  await world.admin.call('PUT', `/v1/kv/flags/checkout/ab?lease=${id}`, 'seen live');
  await shows('seen live');
}

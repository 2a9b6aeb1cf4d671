/** `config apply` and the daily edits, as a team makes them. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { connect, type MusterError } from '@muster/sdk';
import { configs, send } from '@muster/sdk/admin';
import {
  type Commands,
  createCommands,
  listPageSizes,
  startReaders,
  writeFiles,
} from '../../../support/config-commands.ts';
import { type MusterCluster, startMuster } from '../../../support/muster.ts';

/** Returns the folder `config` of a fresh clone. */
function checkOut(repository: string, files: Record<string, string>): string {
  const root = writeFiles({
    '.git/config': `[remote "origin"]\n\turl = git@example.com:acme/${repository}.git\n`,
  });
  return writeFiles(files, join(root, 'config'));
}

describe('a folder of configurations', { concurrency: 2 }, () => {
  let muster: MusterCluster;
  let ctl: Commands;
  before(async () => {
    muster = await startMuster(2);
    ctl = createCommands(muster.endpoints.slice(0, 1));
  });
  after(() => muster?.close());

  const call = (path: string, init?: RequestInit) => fetch(`${muster.endpoints[0]}/v1/configs${path}`, init);
  const put = async (path: string, value: object) => {
    const headers = { prefer: 'wait', 'content-type': 'application/json' };
    assert.equal(
      (await call(`/${path}`, { method: 'PUT', body: JSON.stringify(value), headers })).status,
      200,
    );
  };
  const read = async (path: string) => (await call(`/${path}`)).json();

  test('a fresh clone deletes the layer of a removed file, and nothing that other folders wrote', async () => {
    const files = { 'shop.yaml': 'closed: false', 'prod/basket.yaml': 'size: 1' };
    await ctl.config('apply', checkOut('shop', { ...files, 'prod/shop.yaml': 'closed: true' }));
    await ctl.config('apply', checkOut('billing', { 'prod/bills.yaml': 'days: 30' }));
    await ctl.config('apply', writeFiles({ 'prod/db.env': 'PASSWORD=real' }), '--secret');

    assert.equal(
      await ctl.config('apply', checkOut('shop', files), '--prune'),
      'NAME, NAMESPACE, RESULT, VERSION, CHANGED\nshop, prod, deleted, 2, closed\n2 files unchanged\n',
    );
    assert.deepEqual(await Promise.all(['shop', 'bills', 'db'].map((name) => read(`${name}?ns=prod`))), [
      { closed: false },
      { days: 30 },
      { PASSWORD: 'real' },
    ]);
  });

  test('one folder serves several namespaces, whole or in parts', async () => {
    const flat = writeFiles({ 'mail.yaml': 'rate: 1' });
    for (const ns of ['east', 'default']) await ctl.config('apply', flat, `--namespace=${ns}`);
    assert.equal((await call('/mail?ns=east&source=true')).status, 200);

    const nested = writeFiles({
      'fax.yaml': 'rate: 1',
      'east/fax.yaml': 'rate: 2',
      'east/telex.yaml': 'rate: 2',
    });
    await ctl.config('apply', nested);
    rmSync(join(nested, 'east/fax.yaml'));
    await ctl.config('apply', join(nested, 'east'), '--namespace=east');
    assert.deepEqual(await read('fax?ns=east'), { rate: 1 });
  });

  test('publishes the other files, and fails for each layer that was written by hand', async () => {
    const folder = writeFiles({
      'cart.yaml': 'on: true',
      'search.yaml': 'depth: 1',
      'live/ads.yaml': 'rate: 1',
    });
    await ctl.config('apply', folder);
    await put('cart?ns=live&now=true', { on: false });
    await put('search?by=ann', { depth: 2 });
    writeFiles({ 'live/ads.yaml': 'rate: 2' }, folder);

    for (const flags of [['--dry-run'], []]) {
      const message = await ctl.fail(1, ['apply', folder, ...flags]);
      assert.match(message, /^ {2}search in namespace default was edited by hand \(version 2, by ann\)$/m);
      assert.match(message, /^ {2}cart in namespace live was written by hand, and has no file/m);
    }
    assert.deepEqual([await read('ads?ns=live'), await read('search')], [{ rate: 2 }, { depth: 2 }]);
  });

  test('REST and the SDK fail for drift too, after they have written the rest', async (t) => {
    const client = connect({ endpoints: [...muster.endpoints] });
    t.after(() => client.close());
    await send(client, configs.set({ name: 'flags' }, { text: '1' }));
    const toFiles = (text: string) =>
      ['flags', 'limits'].map((name) => ({ name, format: 'json', text }) as const);

    const body = JSON.stringify({ files: toFiles('2') });
    const headers = { prefer: 'wait', 'content-type': 'application/json' };
    const response = await call('', { method: 'POST', body, headers });
    assert.partialDeepStrictEqual(await response.json(), {
      status: 409,
      layers: [{ name: 'flags', cause: 'edited' }],
    });
    assert.equal(await read('limits'), 2);

    await assert.rejects(
      send(client, configs.apply({ files: toFiles('3'), owner: 'ops' })),
      (error: MusterError) => {
        assert.partialDeepStrictEqual(error.problem, { code: 'CONFLICT', rollout: { state: 'promoted' } });
        return true;
      },
    );
    assert.deepEqual([await read('flags'), await read('limits')], [1, 3]);
  });

  test('a dry run asks the readers at another member, and none takes the value', async (t) => {
    const folder = writeFiles({ 'pages.yaml': 'pageSize: 10' });
    await ctl.config('apply', folder);
    const readers = await startReaders(t, muster.endpoints.slice(1), { name: 'pages', count: 1 });

    writeFiles({ 'pages.yaml': 'pageSize: many' }, folder);
    assert.match(
      await ctl.fail(6, ['apply', folder, '--dry-run']),
      /instance pages-1 of pages refuses it: pageSize/,
    );
    writeFiles({ 'pages.yaml': 'pageSize: 20' }, folder);
    assert.match((await ctl.succeed(['apply', folder, '--dry-run'])).stderr, /Accepted by 1 of 1 reader/);

    assert.deepEqual(readers.map(listPageSizes), [[10]]);
    assert.equal(((await read('pages/versions')) as { versions: unknown[] }).versions.length, 1);
  });

  test('hints at the folder of a namespace for a file that is named like a profile', async () => {
    const folder = writeFiles({ 'till.yml': 'a: 1', 'till-prod.yml': 'a: 2', 'till-db.yml': 'a: 3' });
    const hints = (await ctl.succeed(['apply', folder])).stderr.match(/^Hint: .*/gm);

    assert.equal(hints?.length, 1);
    assert.match(hints[0], /till-prod\.yml .* move it to .*\/prod\/till\.yml$/);
  });

  test('two patches at once both stand, and keep the spelling and the comments', async () => {
    await ctl.succeed(['set', 'disk', '--format=yaml'], {
      input: '# For all\nmode: 0640\nsize: 1\nold: 1\n',
    });
    await Promise.all([
      ctl.config('patch', 'disk', 'size=2', '--remove=old'),
      createCommands(muster.endpoints.slice(1)).config('patch', 'disk', 'debug=off'),
    ]);
    assert.equal(
      await (await call('/disk?source=true')).text(),
      '# For all\nmode: 0640\nsize: 2\ndebug: off\n',
    );

    await call('/disk?ns=prod', { method: 'PATCH', body: '{"size":3}', headers: { prefer: 'wait' } });
    assert.equal(await (await call('/disk?ns=prod&source=true')).text(), 'size: 3\n');
    assert.match(await ctl.fail(128, ['patch', 'disk', 'size=']), /size has no value/);
  });

  test('an empty text and conflict markers are refused, and erase nothing', async () => {
    await put('kept', { a: 1 });
    const folder = writeFiles({
      'kept.yaml': '',
      'prod/kept.properties': '<<<<<<< HEAD\na=1\n=======\na=2\n>>>>>>> fix\n',
    });

    assert.match(
      await ctl.fail(3, ['apply', folder, '--overwrite']),
      /kept\.yaml: .*empty.*kept\.properties: line 1: .*conflict/s,
    );
    assert.match(await ctl.fail(3, ['set', 'kept', '--format=env'], { input: '\n' }), /empty/);
    assert.equal((await call('/kept?format=text', { method: 'PUT', body: '' })).status, 400);
    assert.deepEqual(await read('kept'), { a: 1 });
  });

  test('--if-version stops the slower writer, diff compares namespaces, and rollback undoes a creation', async () => {
    await put('stock?ifVersion=0', { min: 1, max: 5 });
    await put('stock?ns=prod', { max: 9 });
    assert.match(await ctl.fail(1, ['set', 'stock', '{}', '--if-version=7']), /stock is at version 1/);

    const { stdout, stderr } = await ctl.succeed(['diff', 'stock', '--from=staging', '--to=prod']);
    assert.deepEqual([stdout, stderr], ['- max: 5\n+ max: 9\n', 'Note: stock has no layer in staging\n']);
    assert.equal((await call('/stock/diff?from=1&to=prod')).status, 400);

    const undone = await ctl.config('rollback', 'stock', '--namespace=prod', '--if-version=1');
    assert.deepEqual(
      [undone, await read('stock?ns=prod')],
      ['stock in namespace prod is deleted\n', { min: 1, max: 5 }],
    );
  });
});

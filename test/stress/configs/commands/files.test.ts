/** `ctl config` with the files that teams have, while nobody reads. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { type Commands, createCommands, writeFiles } from '../../../support/config-commands.ts';
import { type MusterCluster, startMuster } from '../../../support/muster.ts';

describe('ctl config', { concurrency: 2 }, () => {
  let muster: MusterCluster;
  let ctl: Commands;
  let url: string;
  before(async () => {
    muster = await startMuster(1);
    ctl = createCommands(muster.endpoints);
    url = muster.endpoints[0] as string;
  });
  after(() => muster?.close());

  const read = async (path: string) => (await fetch(`${url}/v1/configs/${path}`)).json();

  test('sets, compares, lists and takes back with the output that scripts read', async () => {
    const first = await ctl.succeed(['set', 'orders', '{"limits":{"rate":10},"on":true}', '--by=ann']);
    assert.equal(first.stdout, 'orders is at version 1\n');
    assert.match(first.stderr, /orders in namespace default/);

    const second = await ctl.succeed(['set', 'orders', '--by=bob', '--note=sale', '-w', 'json'], {
      input: '{"limits":{"rate":20}}\n',
    });
    assert.partialDeepStrictEqual(JSON.parse(second.stdout), { name: 'orders', changed: true, version: 2 });
    assert.equal(await ctl.config('set', 'orders', '{"limits":{"rate":20}}'), 'orders is unchanged\n');
    assert.equal(await ctl.config('get', 'orders'), '{"limits":{"rate":20}}\n');
    assert.equal(await ctl.config('diff', 'orders'), '- limits.rate: 10\n+ limits.rate: 20\n- on: true\n');

    assert.equal(
      await ctl.config('rollback', 'orders', '--by=ann'),
      'orders is at version 3, which is version 1 again\n',
    );
    assert.partialDeepStrictEqual(await ctl.json('history', 'orders'), [
      { version: 3, by: 'ann', note: 'as version 1', restores: 1 },
      { version: 2, by: 'bob', note: 'sale', text: '{"limits":{"rate":20}}' },
      { version: 1, by: 'ann' },
    ]);
  });

  test('takes each format, and prints its source byte for byte', async () => {
    const files = {
      'a.YML': '\uFEFF# why\r\nrate: "5"\r\n',
      'b.env': 'rate=5\n',
      'c.properties': 'rate : 5\n',
      'd.toml': 'rate = "5"\n',
      'e.json': '{ // .NET\n  "rate": "5",\n}',
    };
    const folder = writeFiles(files);
    for (const file of Object.keys(files)) {
      await ctl.config('set', file, '--file', join(folder, file));
      assert.deepEqual(await read(file), { rate: '5' });
    }

    const { stdout, stderr } = await ctl.succeed(['get', 'a.YML', '--source']);
    assert.equal(stdout, files['a.YML']);
    assert.match(stderr, /^rate, default, 1$/m);
  });

  test('writes only the namespace of MUSTER_NAMESPACE, and says so', async () => {
    await ctl.config('set', 'mail', '{"host":"smtp","rate":1}');
    const env = { MUSTER_NAMESPACE: 'staging' };
    const { stdout } = await ctl.succeed(['set', 'mail', '--format=yaml'], { env, input: 'rate: 2' });

    assert.equal(stdout, 'mail in namespace staging is at version 1\n');
    assert.deepEqual(await read('mail'), { host: 'smtp', rate: 1 });
    const source = await ctl.succeed(['get', 'mail', '--source'], { env });
    assert.match(source.stderr, /^host, default, 1\nrate, staging, 1$/m);
  });

  test('applies a folder as a whole, and keeps an edit by hand unless it is told to overwrite it', async () => {
    const folder = writeFiles({
      'shop.yaml': 'rate: 1\nsize: 1',
      'prod/shop.toml': 'rate = 9',
      'prod/old.env': 'A=1',
    });
    assert.match(await ctl.config('apply', folder), /^shop, prod, created, 1, /m);

    writeFiles({ 'shop.yaml': 'rate: 2\nsize: 2' }, folder);
    assert.equal(
      await ctl.config('apply', folder, '--dry-run'),
      'shop in namespace default:\n- rate: 1\n+ rate: 2\n- size: 1\n+ size: 2\nshop in namespace prod:\n- size: 1\n+ size: 2\n',
    );

    await ctl.config('set', 'shop', '{"rate":8}', '--namespace=prod');
    assert.match(
      await ctl.fail(1, ['apply', folder]),
      /shop in namespace prod was edited by hand.*--overwrite/s,
    );
    assert.deepEqual(await read('shop?ns=prod'), { rate: 8, size: 2 });

    rmSync(join(folder, 'prod/old.env'));
    assert.match(await ctl.config('apply', folder, '--overwrite'), /^old, prod, deleted/m);
    assert.deepEqual(await read('shop?ns=prod'), { rate: 9, size: 2 });

    assert.equal(
      await ctl.config('delete', 'shop', '--namespace=prod'),
      'shop in namespace prod is deleted\n',
    );
    const list = await ctl.config('list', '--all');
    assert.match(list, /^shop, default, 2, yaml, /m);
    assert.doesNotMatch(list, /, prod, /);
    assert.match(await ctl.config('list', '--all', '--deleted'), /^shop, prod, \d+, \(deleted\)/m);
  });

  test('names the file, the line and the encoding of what is wrong, and writes nothing', async () => {
    const folder = writeFiles({
      'fine.json': '1',
      'twice.json': '{"rate":1,\n"rate":2}',
      'prod/bad.yaml': 'a: 1\nb: [',
    });
    const mistakes = await ctl.fail(3, ['apply', folder]);
    assert.match(mistakes, /twice\.json: line 2: .*rate/);
    assert.match(mistakes, /bad\.yaml: line 2: /);
    assert.equal((await read('fine')).code, 'NOT_FOUND');

    assert.match(await ctl.fail(3, ['set', 'wrong', '{"rate":1,"rate":2}']), /line 1: .*rate/);
    const latin = Buffer.from('"K\xf6ln"', 'latin1');
    assert.match(await ctl.fail(3, ['set', 'wrong'], { input: latin }), /line 1 .*Windows-1252/);
    const wide = Buffer.from('\uFEFF{}', 'utf16le');
    assert.match(await ctl.fail(3, ['set', 'wrong'], { input: wide }), /UTF-16/);
    assert.match(await ctl.fail(3, ['set', 'wrong', '--format=env']), /standard input.*empty/s);
    assert.match(await ctl.fail(1, ['status', 'wrong']), /there is no configuration wrong/);
  });

  test('takes an argument with a byte order mark, and 900 kB', async () => {
    await ctl.config('set', 'marked', '\uFEFF{"rate":1}');
    assert.equal(
      await (await fetch(`${url}/v1/kv/config/marked`, { headers: { accept: 'text/plain' } })).text(),
      '{"rate":1}',
    );

    const large = { text: 'x'.repeat(900_000) };
    await ctl.succeed(['set', 'large'], { input: JSON.stringify(large) });
    assert.deepEqual(await read('large'), large);
  });

  test("a put of a configuration's key is refused with the way to publish", async () => {
    await ctl.config('set', 'rate', '100');

    const response = await fetch(`${url}/v1/kv/config/rate`, { method: 'PUT', body: '200' });
    const { status, stderr } = await ctl.run(['put', 'config/rate', '300']);

    assert.deepEqual([response.status, status, await read('rate')], [409, 1, 100]);
    for (const text of [await response.text(), stderr]) assert.match(text, /musterd ctl config set rate/);
  });
});

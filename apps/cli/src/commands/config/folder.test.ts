import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { APPLY_BYTES_MAX, readConfigFolder } from './folder.ts';

function makeFolder(t: TestContext, files: Record<string, string | Uint8Array>): string {
  const folder = mkdtempSync(join(tmpdir(), 'muster-config-'));
  t.after(() => rmSync(folder, { recursive: true }));
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), content);
  }
  return folder;
}

async function listLayers(folder: string, ns?: string): Promise<string[]> {
  const { files } = await readConfigFolder(folder, ns);
  return files.map((file) => `${file.ns} ${file.name} ${file.format}`);
}

test('a path gives the namespace, the name and the format, and the text stays as it is', async (t) => {
  const folder = makeFolder(t, {
    'Orders.YML': '\uFEFFrate: 1\r\n',
    'default/tenants/acme.toml': '',
    'edge.conf': '',
    'prod/shop.v1.properties': '',
  });

  assert.deepEqual(await listLayers(folder), [
    'default Orders yaml',
    'default tenants/acme toml',
    'default edge text',
    'prod shop.v1 properties',
  ]);
  const [first] = (await readConfigFolder(folder)).files;
  assert.deepEqual([first?.text, first?.file], ['\uFEFFrate: 1\r\n', join(folder, 'Orders.YML')]);
});

test('hidden files, backups and READMEs are left out, and a hidden .env is named', async (t) => {
  const litter = ['.env', '.git/config.txt', '#a.yaml#', 'a.yaml~', 'a.yaml.ORIG', 'prod/Thumbs.db'];
  const folder = makeFolder(
    t,
    Object.fromEntries(
      [...litter, 'README', 'prod/README.md', 'LICENSE', 'a_BACKUP_12.yaml'].map((name) => [name, '']),
    ),
  );

  assert.deepEqual(await readConfigFolder(folder), { files: [], skipped: [join(folder, '.env')] });
});

test('any other file is a configuration, and keeps an extension that alone tells it from another', async (t) => {
  const texts = [
    'Caddyfile',
    'prompt.md',
    'tls.crt',
    'prod/tls.key',
    'shop.md',
    'shop.yaml',
    'prod/shop.toml',
  ];
  const folder = makeFolder(t, {
    ...Object.fromEntries(texts.map((name) => [name, 'text'])),
    'trust.p12': Uint8Array.of(0x30, 0x82, 0xff),
    'prod/trust.p12': Uint8Array.of(1, 2, 0),
  });

  assert.deepEqual(await listLayers(folder), [
    'default Caddyfile text',
    'prod shop toml',
    'prod tls.key text',
    'prod trust.p12 binary',
    'default prompt text',
    'default shop.md text',
    'default shop yaml',
    'default tls.crt text',
    'default trust.p12 binary',
  ]);
  const { files } = await readConfigFolder(
    folder,
    'default',
    (path, isFolder) => isFolder || path[0] === 'tls.crt',
  );
  assert.deepEqual(
    files.map(({ name }) => name),
    ['tls.crt'],
  );
});

test('a key or a certificate has the same name without its neighbour', async (t) => {
  const folder = makeFolder(t, { 'tls.KEY': 'key', 'edge.crt': 'certificate', 'edge.conf': 'text' });

  assert.deepEqual(await listLayers(folder), [
    'default edge text',
    'default edge.crt text',
    'default tls.KEY text',
  ]);
});

test('a mounted ConfigMap has each file once', async (t) => {
  const folder = makeFolder(t, { '..2027_01_06/orders.json': '1', '..2027_01_06/prod/orders.json': '2' });
  symlinkSync('..2027_01_06', join(folder, '..data'));
  for (const name of ['orders.json', 'prod']) symlinkSync(`..data/${name}`, join(folder, name));

  assert.deepEqual(await listLayers(folder), ['default orders json', 'prod orders json']);
});

test('for another namespace, the top of the folder is that namespace, and nothing lies below', async (t) => {
  const folder = makeFolder(t, { 'orders.json': '1', 'prod/orders.json': '2' });

  assert.deepEqual(await listLayers(join(folder, 'prod'), 'staging'), ['staging orders json']);
  await assert.rejects(
    readConfigFolder(folder, 'staging'),
    /prod.orders\.json: its folder names a namespace/,
  );
});

test('all that is wrong is told at once, with the files', async (t) => {
  const folder = makeFolder(t, {
    'default/orders.json': '1',
    'orders.yaml': '1',
    'orders copy.yaml': '1',
    'my prod/a.json': '1',
    'old.properties': Buffer.from('a=1\ncity=K\xf6ln', 'latin1'),
    'wide.json': Buffer.from('\uFEFF{}', 'utf16le'),
  });
  symlinkSync('gone.json', join(folder, 'broken.json'));
  symlinkSync('.', join(folder, 'loop'));

  const { message, exitCode } = await readConfigFolder(folder).catch((error) => error);
  assert.equal(exitCode, 3);
  for (const problem of [
    /orders\.yaml: .*orders\.json is orders in the namespace default too/,
    /orders copy\.yaml: expected a name/,
    /a\.json: expected a folder that is named as a namespace/,
    /old\.properties: the text is not UTF-8 \(line 2 may be Windows-1252\)/,
    /wide\.json: the text is not UTF-8 \(it is UTF-16\)/,
    /broken\.json: expected a file, a folder, or a link to one/,
    /loop: this link leads to a folder that contains it/,
  ])
    assert.match(message, problem);
});

test('a folder that is missing, or too large, is refused', async (t) => {
  const folder = makeFolder(t, { 'large.txt': '' });
  truncateSync(join(folder, 'large.txt'), APPLY_BYTES_MAX + 1);

  await assert.rejects(readConfigFolder(folder), /32 MiB/);
  await assert.rejects(readConfigFolder(join(folder, 'large.txt')), /it is a file: .* --file/);
  await assert.rejects(readConfigFolder(join(folder, 'none')), /cannot read the folder .*ENOENT/);
});

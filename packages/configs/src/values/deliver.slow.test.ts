import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ConfigFormat } from '@muster/contract';
import { parse as parseToml } from 'smol-toml';
import { readTypedYaml } from '../../../../test/support/yaml.ts';
import {
  checkEnvPromise,
  checkPromise,
  deliverVariables,
  readWithShell,
  toLayer,
} from '../../test/promise.ts';
import { type DeliveryFormat, deliver } from './deliver.ts';
import { closeYaml } from './formats/edit-yaml.ts';
import { parseConfig } from './parse.ts';

type Written = readonly [ConfigFormat, string];

async function get(target: DeliveryFormat | undefined, ...texts: Written[]) {
  const layers = await Promise.all(texts.map(([format, text]) => toLayer(format, text)));
  return JSON.parse(await deliver(layers, target));
}

const merge = (format: Exclude<DeliveryFormat, 'variables'>, ...texts: string[]) =>
  get(format, ...texts.map((text) => [format, text] as const));

test('a layer changes only what it names, for the readers that Node and sh have', async () => {
  const describeTypes = (_: string, value: unknown) =>
    typeof value === 'object' ? value : `${typeof value} ${value}`;
  const readToml = (file: string) =>
    JSON.parse(
      JSON.stringify(parseToml(file.replaceAll('\r', ''), { integersAsBigInt: true }), describeTypes),
    );
  const readProperties = async (file: string) => JSON.parse(await parseConfig('properties', file));

  // This reader would add a line feed to a block scalar that ends a text, unlike those of Python, Java and Go.
  await checkPromise('yaml', (files) => files.map((file) => readTypedYaml(closeYaml(file))), 30);
  await checkPromise('toml', (files) => files.map(readToml), 30);
  await checkPromise('properties', (files) => Promise.all(files.map(readProperties)), 100);
  await checkEnvPromise(readWithShell, 100);
});

test('YAML keeps its spellings, its comments and its line ends', async () => {
  const base =
    '\ufeff# shop\r\ndebug: off\r\nmode: 0640 # rw\r\n404: gone\r\ndb: { host: a }\r\nsize: 20\r\n';
  assert.equal(
    await merge('yaml', base, '# for prod\nsize: 050\ndb:\n  day: !day 2027-01-31\n500: no # why\n'),
    '\ufeff# shop\r\ndebug: off\r\nmode: 0640 # rw\r\n404: gone\r\ndb: { host: a, day: !day 2027-01-31 }\r\n' +
      '# for prod\r\nsize: 050\r\n# why\r\n500: no\r\n',
  );
});

test('an alias keeps its value when a layer changes its anchor', async () => {
  const base = 'a: &a # kept\n  pool: 05\nb:\n  <<: *a\nc: *a\nd: &d on\ne: *d\n';
  assert.equal(
    await merge('yaml', base, 'a: { pool: 9 }\nb: { ssl: yes }'),
    'a: &a # kept\n  pool: 9\nb:\n  <<:\n    pool: 05\n  ssl: yes\nc:\n  pool: 05\nd: &d on\ne: *d\n',
  );
});

test('TOML keeps its dates, and a field goes into the table that has its path', async () => {
  const base = 'day = 2027-01-31 # due\n\n[db.pool]\nsize = 0x10\n\n[[jobs]]\nat = 07:32:00\n';
  assert.equal(
    await merge('toml', base, 'jobs = []\n[db]\nsince = 2026-12-24\npool.idle = 1_000\n'),
    'day = 2027-01-31 # due\njobs = []\n\n[db]\nsince = 2026-12-24\n\n[db.pool]\nsize = 0x10\nidle = 1_000\n\n',
  );
});

test('a list in .properties is replaced as a whole, in a file and in the value', async () => {
  const texts = ['hosts[0]=a\nhosts[1]=b\n# kept\nmode = 0640\n', 'hosts[0]=prod\n'];
  assert.equal(await merge('properties', ...texts), 'hosts[0]=prod\n# kept\nmode = 0640\n');
  assert.deepEqual(await get(undefined, ...texts.map((text) => ['properties', text] as const)), {
    'hosts[0]': 'prod',
    mode: '0640',
  });
});

test('layers in other formats change the text that has the format of the file', async () => {
  const yaml: Written = ['yaml', 'it: {404: a}\nmode: 0640 # rw\nhosts: [a, b]\n'];
  assert.equal(
    await get('yaml', ['toml', 'on = "no"'], yaml, ['json', '{"it":{"404":"no"}}']),
    'it: {404: "no"}\nmode: 0640 # rw\nhosts: [a, b]\n"on": "no"\n',
  );
  assert.equal(
    await get('toml', ['toml', 'it = 2027-01-31\nx = 1\n'], ['json', '{"x":null,"y":1}']),
    'it = 2027-01-31\ny = 1\n',
  );
  assert.equal(
    await get('properties', yaml, ['properties', 'hosts[0]=c']),
    'hosts[0]=c\nit.404=a\nmode=0640',
  );
  assert.equal(
    await get('env', ['yaml', 'db: {pin: 007, user: a}'], ['env', 'DB_USER=b\nkey=2\n']),
    'DB_USER=b\nkey=2\nDB_PIN=007\n',
  );
  assert.equal(await get('yaml', yaml, ['text', 'as: it is']), 'as: it is');
});

const SENDER = `NAME=shop\nSENDER="\${NAME}"\n`;

test('a .env keeps its references, and a line follows those that it refers to', async () => {
  assert.equal(await merge('env', SENDER, 'A=1'), `${SENDER}A=1\n`);
  assert.equal(
    await merge('env', SENDER, `BRAND=b\nNAME=\${BRAND}`),
    `BRAND=b\nNAME=\${BRAND}\nSENDER="\${NAME}"\n`,
  );
  assert.equal(await merge('env', 'FLAGS=-a\n', `FLAGS="\${FLAGS} -v"`), `FLAGS=-a\nFLAGS="\${FLAGS} -v"\n`);
});

test('a variable is its text as written, and the later layer wins however it spells the path', async () => {
  const rows: readonly (readonly [Record<string, string>, ...Written[]])[] = [
    [{ PIN: '004217', DEBUG: 'off', V: '1.10' }, ['yaml', 'pin: 004217\ndebug: off\nv: 1.10\nnone:']],
    [{ MODE: '0o755' }, ['toml', 'mode = 0o755']],
    [{ DB_PASSWORD: 'real' }, ['yaml', 'db: { password: dev }'], ['env', 'DB_PASSWORD=real']],
    [{ DB_HOST: 'b' }, ['properties', 'db.host=a'], ['json', '{"db":{"host":"b"}}']],
    [{ DB_HOST: 'c' }, ['yaml', 'db: { host: a }'], ['env', 'DB_HOST=b'], ['yaml', 'db: { host: c }']],
    [{ TOKEN: '', TAG: '#1', A: 'b' }, ['env', 'TOKEN= # fill this in\nTAG=#1\nA=b\t# why']],
    [
      { http_proxy: 'p', 'Db:Host': 'main', 'Db:Pool': '5' },
      ['env', 'http_proxy=p\nDb:Host=main\nDb:Pool=5'],
    ],
    [{ RATE: '2', rate: '2' }, ['yaml', 'rate: 1'], ['env', 'rate=2']],
    [{ NAME: 'shop', SENDER: 'shop' }, ['env', SENDER]],
    [{ NAME: 'prod', SENDER: 'prod' }, ['env', SENDER], ['yaml', 'name: prod']],
    [{ FLAGS: '-a -v' }, ['env', 'FLAGS=-a'], ['env', `FLAGS="\${FLAGS} -v"`]],
    [{ A: '', B: `x \${A} $A \${C} \${B}` }, ['env', `A=\nB="\${A:-x} \\\${A} $A \${C} \${B}"`]],
    [{ A: '1', B: `\${A}`, C: `\${A}` }, ['env', `A=1\nB='\${A}'`], ['yaml', `c: \${A}`]],
  ];
  for (const [variables, ...texts] of rows) assert.deepEqual(await deliverVariables(...texts), variables);
});

test('references that multiply are refused', async () => {
  const lines = Array.from({ length: 60 }, (_, i) => `A${i + 1}=\${A${i}}\${A${i}}`);
  await assert.rejects(deliverVariables(['env', `A0=x\n${lines.join('\n')}`]), /refers to too much/);
});

test('a file that repeats a long name too often is refused', async () => {
  const json = `{"${'k'.repeat(100_000)}":[${'1,'.repeat(200)}1]}`;
  await assert.rejects(get('properties', ['json', json]), /may have 16777216 characters/);
});

const PROFILES = {
  yaml: 'db: test\n---\nspring.config.activate.on-profile: prod\ndb: prod',
  properties: 'db=test\n#---\nspring.config.activate.on-profile=prod\ndb=prod\n# end',
} as const;

test('several documents arrive as they were written, and their layers follow them', async () => {
  assert.equal(await merge('yaml', PROFILES.yaml), PROFILES.yaml);
  assert.equal(
    await merge('yaml', PROFILES.yaml, '# none', '\ufeffa: off'),
    `${PROFILES.yaml}\n---\na: off\n`,
  );
  assert.equal(
    await merge('properties', PROFILES.properties, '# why\na=1'),
    `${PROFILES.properties}\n# why\n!---\na=1`,
  );
  assert.equal(
    await get('properties', ['yaml', PROFILES.yaml], ['json', '{"a":1}']),
    'db=test\n#---\nspring.config.activate.on-profile=prod\ndb=prod\n#---\na=1\n',
  );

  const conditional = 'spring:\n  config.activate.on-profile: prod\ndb: prod\n';
  assert.equal(await merge('yaml', 'db: test\n', conditional), `db: test\n---\n${conditional}`);
});

test('several documents are no value, no variables and no other file', async () => {
  for (const format of ['yaml', 'properties'] as const) {
    for (const target of [undefined, 'variables', 'toml', 'env'] as const)
      await assert.rejects(get(target, [format, PROFILES[format]], ['json', '{}']), /has several documents/);
  }
});

test('what earlier releases have accepted is still served', async () => {
  const split = { format: 'properties', source: 'a=1\n#---\na=2', json: '{"a":"2"}' } as const;
  const empty = { format: 'yaml', source: '', json: '{}' } as const;
  const marked = { format: 'properties', source: '<<<<<<< HEAD\n', json: '{"<<<<<<<":"HEAD"}' } as const;
  const repeated = { format: 'json', source: '{"b":1,"b":2}', json: '{"b":1,"b":2}' } as const;

  assert.equal(await deliver([split, empty, repeated]), '{"a":"2","b":2}');
  assert.equal(await deliver([split, empty], 'variables'), '[{"name":"A","value":"2","path":"a"}]');
  assert.equal(await deliver([empty, repeated], 'yaml'), '"b: 2\\n"');
  assert.equal(await deliver([marked, repeated], 'properties'), '"<<<<<<< HEAD\\nb=2\\n"');
});

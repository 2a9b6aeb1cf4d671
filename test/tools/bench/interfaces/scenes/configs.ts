/** Configurations with large files, many files and long histories. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { post } from '../../servers.ts';
import { admin, type Case, ctl, curl, page, type Scene, sdk, socket } from '../case.ts';
import { numbered, put, times } from './requests.ts';
import { FORMATS, type Format, lastField, toField, writeText } from './texts.ts';

const publish = (url: string, name: string, format: Format, text: string) =>
  put(url, `/v1/configs/${name}?format=${format}&now=true`, text);

const setByCurl = (format: Format, file: string) =>
  curl(`/v1/configs/shop?format=${format}`, `-X PUT -H 'Prefer: wait' --data-binary @${file}`);
const GET = curl('/v1/configs/shop');
const DIFF = curl('/v1/configs/shop/diff?from=1&to=2');
const HISTORY = curl('/v1/configs/shop/versions');
const SHOP = `{ name: 'shop' }`;

/** Once a text is parsed, its format matters little. So only YAML has these. */
const OTHER_INTERFACES: readonly Case[] = [
  ['get', 'REST', GET, lastField],
  ['get', 'WebSocket', socket({ sel: { config: { names: ['shop'] } } }), lastField, GET],
  ['get', 'SDK', sdk(`print((await muster.config('shop')).value)`), lastField, GET],
  ['get', 'console', page('#/config/shop'), toField(0)],
  ['get with origins', 'command', ctl('config get shop --source'), lastField],
  ['diff', 'REST', DIFF, lastField],
  ['diff', 'SDK', admin(`configs.diff(${SHOP}, { from: 1, to: 2 })`), lastField, DIFF],
  ['diff', 'console', page('#/config/shop?version=2'), toField(9)],
  ['history', 'command', ctl('config history shop'), 'promoted', HISTORY],
  ['set', 'REST', setByCurl('yaml', 'v5'), 'promoted'],
  [
    'set',
    'SDK',
    admin(`configs.set(${SHOP}, { text: read('v6'), format: 'yaml' }, { wait: '1m' })`),
    'promoted',
  ],
  ['apply as a dry run', 'command', ctl('config apply config --overwrite --dry-run'), lastField],
  ['apply', 'command', ctl('config apply config --overwrite'), 'shop'],
];

const buildLargeFile = (format: Format): Scene => ({
  name: `fields in ${format}`,
  sizes: [2000, 20_000],
  async prepare({ url, folder, size }) {
    for (const version of [1, 2]) await publish(url, 'shop', format, writeText(format, size, version));
    for (const version of [3, 4, 5, 6])
      writeFileSync(join(folder, `v${version}`), writeText(format, size, version));
    mkdirSync(join(folder, 'config'));
    writeFileSync(join(folder, `config/shop.${format}`), writeText(format, size, 7));
  },
  cases: [
    [
      'set',
      'command',
      ctl(`config set shop --file v3 --format ${format}`),
      'version',
      setByCurl(format, 'v4'),
    ],
    ['get', 'command', ctl('config get shop'), lastField, GET],
    ['diff', 'command', ctl('config diff shop 1 2'), lastField, DIFF],
    ...(format === 'yaml' ? OTHER_INTERFACES : []),
  ],
});

const toName = (i: number) => numbered('app', i);
const lastName = (size: number) => toName(size - 1);
const FIELDS_OF_A_FILE = 20;

const MANY_FILES: Scene = {
  name: 'files',
  sizes: [100, 1000],
  async prepare({ url, folder, size }) {
    const listFiles = (version: number) =>
      times(size, (i) => ({
        name: toName(i),
        format: 'yaml',
        text: writeText('yaml', FIELDS_OF_A_FILE, version),
      }));
    await post(url, '/v1/configs', { files: listFiles(1) }, 120_000);
    mkdirSync(join(folder, 'config'));
    for (const { name, text } of listFiles(2)) writeFileSync(join(folder, `config/${name}.yaml`), text);
    for (const version of [3, 4, 5])
      writeFileSync(join(folder, `v${version}`), JSON.stringify({ files: listFiles(version) }));
  },
  cases: [
    ['apply as a dry run', 'command', ctl('config apply config --dry-run'), lastName],
    ['apply', 'command', ctl('config apply config --prune'), lastName, curl('/v1/configs', '--json @v3')],
    ['apply', 'REST', curl('/v1/configs', '--json @v4'), lastName],
    ['apply', 'SDK', admin(`configs.apply(JSON.parse(read('v5')), { wait: '1m' })`), lastName],
    ['list', 'REST', curl('/v1/configs?limit=1000'), lastName],
    ['list', 'command', ctl('config list'), lastName, curl('/v1/configs?limit=1000')],
    ['list', 'console', page('#/config'), toName(0)],
    ['get', 'command', ctl(`config get ${toName(0)}`), toField(0), curl(`/v1/configs/${toName(0)}`)],
    ['history', 'command', ctl(`config history ${toName(0)}`), 'promoted'],
    ['set', 'command', ctl(`config set ${toName(0)} '{}'`), 'version'],
  ],
};

const FIELDS_OF_A_VERSION = 500;

/** A history keeps no more than 100 versions. */
const LONG_HISTORY: Scene = {
  name: 'versions',
  sizes: [10, 100],
  async prepare({ url, size }) {
    for (let version = 1; version <= size; version++)
      await publish(url, 'shop', 'json', writeText('json', FIELDS_OF_A_VERSION, version));
  },
  cases: [
    ['history', 'REST', HISTORY, 'promoted'],
    ['history', 'SDK', admin(`configs.history(${SHOP})`), 'promoted', HISTORY],
    ['history', 'command', ctl('config history shop'), 'promoted', HISTORY],
    ['history', 'console', page('#/config/shop'), toField(0)],
    ['diff', 'command', ctl('config diff shop 1 2'), toField(9), DIFF],
    ['get', 'command', ctl('config get shop 1'), toField(9), curl('/v1/configs/shop?version=1')],
    ['rollback', 'command', ctl('config rollback shop 2'), 'version 2 again'],
    ['set', 'command', ctl(`config set shop '{}'`), 'version'],
  ],
};

const FOLDERS = ['command', 'rest', 'sdk'];
const applyOne = (owner: string) =>
  JSON.stringify({ owner, files: [{ name: `${owner}/kept`, format: 'json', text: '{"rate":20}' }] });
const lastIn = (folder: string) => (size: number) => `${folder}/${lastName(size)}`;
const DELETED = curl('/v1/configs?deleted=true&prefix=sdk/&limit=1000');

/** Each interface has a folder, all of whose files have gone since it was applied. */
const REMOVED_FILES: Scene = {
  name: 'removed files',
  sizes: [100, 1000],
  async prepare({ url, folder, size }) {
    const text = writeText('yaml', FIELDS_OF_A_FILE, 1);
    for (const owner of FOLDERS) {
      const files = times(size, (i) => ({ name: `${owner}/${toName(i)}`, format: 'yaml', text }));
      await post(url, '/v1/configs', { owner, files }, 120_000);
    }
    mkdirSync(join(folder, 'config'));
    writeFileSync(join(folder, 'config/kept.json'), '{"rate":20}');
  },
  cases: [
    ['apply', 'command', ctl('config apply config --owner command'), lastIn('command')],
    ['apply', 'REST', curl('/v1/configs', `--json '${applyOne('rest')}'`), lastIn('rest')],
    ['apply', 'SDK', admin(`configs.apply(${applyOne('sdk')})`), lastIn('sdk')],
    ['list', 'REST', DELETED, 'sdk/app'],
    [
      'list',
      'SDK',
      admin(`configs.list({ deleted: true, prefix: 'sdk/', limit: 1000 })`),
      'sdk/app',
      DELETED,
    ],
    ['list', 'command', ctl('config list --deleted'), lastIn('sdk')],
    ['list', 'console', page('#/config?deleted=1'), `command/${toName(0)}`],
  ],
};

export const CONFIG_SCENES = [
  ...(Object.keys(FORMATS) as Format[]).map(buildLargeFile),
  MANY_FILES,
  LONG_HISTORY,
  REMOVED_FILES,
];

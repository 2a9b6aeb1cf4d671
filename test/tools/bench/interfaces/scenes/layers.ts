/** Merging, comparing, patching and purging large layers, and layers that are no text. */
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { admin, ctl, curl, follow, page, type Scene, sdk, sh, socket } from '../case.ts';
import { put } from './requests.ts';
import { lastField, toField, writeText } from './texts.ts';

const SHOP = `{ name: 'shop' }`;
const DIFF = curl('/v1/configs/shop/diff?from=default&to=prod');
const followFile = (format: string) => curl(`/v1/watch?config=base,shop&format=${format}`);
const followAs = (format: string) => socket({ sel: { config: { names: ['base', 'shop'], format } } });
const patchByCurl = (value: string) =>
  curl('/v1/configs/shop', `-X PATCH -H 'Prefer: wait' --json '{"${toField(0)}":"${value}"}'`);
const purgeByCurl = (ns: string) =>
  curl(`/v1/configs/shop?ns=${ns}&purge=true`, `-X DELETE -H 'Prefer: wait'`);

const LAYERS: Scene = {
  name: 'fields in layers',
  sizes: [2000, 20_000],
  async prepare({ url, size }) {
    const layers = ['base?ns=default', 'shop?ns=default', 'shop?ns=prod', 'shop?ns=test', 'shop?ns=dev'];
    for (const [version, layer] of layers.entries())
      await put(url, `/v1/configs/${layer}&format=yaml&now=true`, writeText('yaml', size, version));
  },
  cases: [
    // The member keeps what it has merged, so each of these asks for another result.
    ['merge as YAML', 'WebSocket', followAs('yaml'), lastField],
    ['merge as variables', 'WebSocket', followAs('variables'), lastField],
    ['merge as TOML', 'REST', follow(followFile('toml')), lastField],
    [
      'merge as a file',
      'command',
      sh(
        `musterd run job --job --config base,shop=shop.properties -- sh -c 'cat "$MUSTER_CONFIG_DIR"/shop.properties'`,
      ),
      lastField,
    ],
    ['diff of namespaces', 'REST', DIFF, lastField],
    [
      'diff of namespaces',
      'SDK',
      admin(`configs.diff(${SHOP}, { from: 'default', to: 'prod' })`),
      lastField,
      DIFF,
    ],
    ['diff of namespaces', 'command', ctl('config diff shop --from default --to prod'), lastField, DIFF],
    ['diff of namespaces', 'console', page('#/config/shop?diffTo=prod/'), 'value 9 2'],
    ['patch', 'REST', patchByCurl('a'), 'promoted'],
    ['patch', 'SDK', admin(`configs.patch(${SHOP}, { ${toField(0)}: 'b' })`), 'promoted'],
    ['patch', 'command', ctl(`config patch shop ${toField(0)}=c`), 'version'],
    ['purge', 'REST', purgeByCurl('prod'), 'promoted'],
    ['purge', 'SDK', admin(`configs.delete({ name: 'shop', ns: 'test' }, { purge: true })`), 'promoted'],
    ['purge', 'command', ctl('config delete shop --namespace dev --purge'), 'deleted'],
  ],
};

/** Each file ends with it. Its length and the sizes are multiples of 3, so its base64 ends that of the file. */
const END = 'end of files';
const GET = curl('/v1/configs/logo?source=true');
const READ = `process.getBuiltinModule('fs').readFileSync`;

const BINARY_FILE: Scene = {
  name: 'bytes of a binary file',
  sizes: [90_000, 900_000],
  async prepare({ folder, size }) {
    for (const file of ['v1', 'v2', 'v3'])
      writeFileSync(join(folder, file), Buffer.concat([randomBytes(size - END.length), Buffer.from(END)]));
  },
  cases: [
    [
      'set',
      'REST',
      curl('/v1/configs/logo?format=binary', `-X PUT -H 'Prefer: wait' --data-binary @v1`),
      'promoted',
    ],
    [
      'set',
      'SDK',
      admin(`configs.set({ name: 'logo' }, { text: ${READ}('v2'), format: 'binary' })`),
      'promoted',
    ],
    ['set', 'command', ctl('config set logo --file v3 --format binary'), 'version'],
    ['get', 'REST', GET, END],
    ['get', 'WebSocket', socket({ sel: { config: { names: ['logo'] } } }), btoa(END)],
    ['get', 'SDK', sdk(`print((await muster.config('logo')).value)`), btoa(END)],
    ['get', 'command', ctl('config get logo --source'), END, GET],
    ['get', 'console', page('#/config/logo'), 'File'],
  ],
};

export const LAYER_SCENES = [LAYERS, BINARY_FILE];

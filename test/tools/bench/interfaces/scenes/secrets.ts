/** Large secrets and many secrets, which the member encrypts. Without logins the console gets none. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { admin, ctl, curl, type Scene, sdk, sh, socket } from '../case.ts';
import { numbered, put, sendEach, times } from './requests.ts';
import { lastField, writeText } from './texts.ts';

const toPath = (name: string) => `/v1/configs/${name}?format=env&secret=true`;
const GET = curl('/v1/configs/db');

const LARGE_SECRET: Scene = {
  name: 'fields of a secret',
  sizes: [2000, 20_000],
  async prepare({ url, folder, size }) {
    await put(url, toPath('db'), writeText('env', size, 1));
    for (const version of [2, 3, 4])
      writeFileSync(join(folder, `v${version}`), writeText('env', size, version));
  },
  cases: [
    ['set', 'REST', curl(toPath('db'), `-X PUT -H 'Prefer: wait' --data-binary @v2`), 'promoted'],
    ['set', 'SDK', admin(`configs.set({ name: 'db' }, { text: read('v3'), format: 'env' })`), 'promoted'],
    ['set', 'command', ctl('config set db --file v4 --format env'), 'version'],
    ['get', 'REST', GET, lastField],
    ['get', 'WebSocket', socket({ sel: { config: { names: ['db'] } } }), lastField, GET],
    ['get', 'SDK', sdk(`print((await muster.config('db')).value)`), lastField, GET],
    ['get', 'command', ctl('config get db'), lastField, GET],
    ['diff', 'command', ctl('config diff db'), lastField, curl('/v1/configs/db/diff')],
  ],
};

const FIELDS_OF_A_SECRET = 10;
const toName = (i: number) => numbered('db', i);

const MANY_SECRETS: Scene = {
  name: 'secrets',
  sizes: [100, 1000],
  async prepare({ url, folder, size }) {
    await sendEach(size, (i) => put(url, toPath(toName(i)), writeText('env', FIELDS_OF_A_SECRET, 1)));
    mkdirSync(join(folder, 'config'));
    for (const name of times(size, toName))
      writeFileSync(join(folder, `config/${name}.env`), writeText('env', FIELDS_OF_A_SECRET, 2));
  },
  cases: [
    ['apply', 'command', ctl('config apply config --overwrite'), (size) => toName(size - 1)],
    ['check of the keys', 'REST', curl('/v1/secrets-keys'), 'inUse'],
    // A single member without logins has findings, with which doctor fails.
    ['check of the keys', 'command', sh(`sh -c 'musterd doctor; true'`), 'Checks passed'],
  ],
};

export const SECRET_SCENES = [LARGE_SECRET, MANY_SECRETS];

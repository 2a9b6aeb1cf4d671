/** What layers spell reaches a program under `musterd run`, and a change that a reader could not get is refused. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from '@muster/sdk';
import { Project } from '../../../support/application.ts';
import { temporaryDirectory } from '../../../support/at-exit.ts';
import { writeFiles } from '../../../support/config-commands.ts';
import { startMuster } from '../../../support/muster.ts';
import { awaitOutput } from '../../../support/musterd-proxy.ts';

const SERVER = `
const { PIN, DB_PASSWORD, SENDER, http_proxy, JAVA_OPTS, MUSTER_CONFIG_FILE } = process.env;
const file = MUSTER_CONFIG_FILE && require('node:fs').readFileSync(MUSTER_CONFIG_FILE, 'utf8');
const answer = JSON.stringify({ PIN, DB_PASSWORD, SENDER, http_proxy, JAVA_OPTS, file });
require('node:http').createServer((_, response) => response.end(answer)).listen(process.env.PORT);`;
const PROFILES = 'debug: off\n---\nspring.config.activate.on-profile: cloud\ndebug: on\n';

test('a program gets files and variables as they were written', async (t) => {
  const project = await Project.create({ CACHE_DIRECTORY: temporaryDirectory('cache') });
  t.after(() => project[Symbol.dispose]());
  const files = {
    'config/shared.yml': PROFILES,
    'config/api.yml': 'mode: 0640\n',
    'config/plain.yml': 'pin: 004217\ndb: { password: dev }\njvm_flags: -Xmx1g\n',
    'config/mail.env': `NAME=shop\nSENDER="\${NAME}"\nhttp_proxy= # none\nDB_PASSWORD=real\n`,
  };
  writeFiles({ 'server.cjs': SERVER, ...files }, project.cwd);
  const configs = [{ source: ['shared', 'api'], target: 'app.yml' }, { source: ['plain', 'mail'] }];
  const environment = { JAVA_OPTS: `\${JVM_FLAGS}` };
  project.write({ api: { command: `'${process.execPath}' server.cjs`, configs, environment } });

  await project.up();
  assert.deepEqual(await project.get('api'), {
    PIN: '004217',
    DB_PASSWORD: 'real',
    SENDER: 'shop',
    http_proxy: '',
    JAVA_OPTS: '-Xmx1g',
    file: `${PROFILES}---\nmode: 0640\n`,
  });
});

test('a reader of one value gets no documents, and no layer that would have no effect', async (t) => {
  const { endpoints, close } = await startMuster(1);
  t.after(close);
  const project = await Project.create({
    MUSTER_ENDPOINTS: `${endpoints}`,
    CACHE_DIRECTORY: temporaryDirectory('cache'),
  });
  t.after(() => project[Symbol.dispose]());
  await using muster = connect({ endpoints });
  const publish = async (name: string, format: string, body: string) => {
    const url = `${endpoints[0]}/v1/configs/${name}?format=${format}&now=true`;
    return (await fetch(url, { method: 'PUT', headers: { prefer: 'wait' }, body })).text();
  };

  await publish('shop', 'yaml', PROFILES);
  await assert.rejects(muster.config('shop'), { code: 'INVALID_CONFIG', message: /several documents/ });
  const run = project.spawn(
    'run',
    'api',
    '--config=shop',
    '--',
    process.execPath,
    '-p',
    '"pin " + process.env.PIN',
  );
  await awaitOutput(run, /several documents/);
  await publish('shop', 'yaml', 'pin: 007');
  await awaitOutput(run, /pin 007/);

  await publish('shared', 'yaml', 'db: { host: dev }');
  const config = await muster.config(['shared', 'orders']);
  assert.match(await publish('orders', 'yaml', PROFILES), /refused.*several documents/);
  assert.match(
    await publish('orders', 'properties', 'db.host=prod'),
    /refused.*would not replace the field db\.host/,
  );
  assert.deepEqual(config.value, { db: { host: 'dev' } });
});

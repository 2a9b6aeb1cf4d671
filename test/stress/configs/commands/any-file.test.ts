/** Files in no format of data arrive byte for byte, whichever way they take. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { connect } from '@muster/sdk';
import { configs, send } from '@muster/sdk/admin';
import { Project } from '../../../support/application.ts';
import { temporaryDirectory } from '../../../support/at-exit.ts';
import { createCommands, writeFiles } from '../../../support/config-commands.ts';
import { startMuster } from '../../../support/muster.ts';
import { MUSTERCTL } from '../../../support/programs.ts';
import { until } from '../../../support/until.ts';

const EVERY_BYTE = Buffer.from(Array.from({ length: 256 }, (_, at) => 255 - at));
/** Each file has the name of its configuration, and its content. */
const FILES = {
  Caddyfile: ['Caddyfile', Buffer.from(':80 {\r\n\trespond "é"\r\n}')],
  'prompt.md': ['prompt', Buffer.from('\uFEFFRules\n=======\nBe brief.\n\n')],
  'tls.crt': ['tls.crt', Buffer.from('certificate\n')],
  'tls.key': ['tls.key', Buffer.from('key\n')],
  'trust.p12': ['trust.p12', EVERY_BYTE],
} as const;
const ENTRIES = Object.entries(FILES).map(([file, [name, bytes]]) => ({ file, name, bytes }));

/** Answers with its files in base64. */
const SERVER = `
const { readdirSync, readFileSync } = require('node:fs');
const folder = process.env.MUSTER_CONFIG_DIR;
const read = () => readdirSync(folder).map((file) => [file, readFileSync(folder + '/' + file, 'base64')]);
const answer = JSON.stringify(Object.fromEntries(read()));
require('node:http').createServer((_, response) => response.end(answer)).listen(process.env.PORT);`;

test('up publishes them from its folder, and a program gets them as files, also after a save', async (t) => {
  const project = await Project.create({ CACHE_DIRECTORY: temporaryDirectory('cache') });
  t.after(() => project[Symbol.dispose]());
  const files = Object.fromEntries(ENTRIES.map(({ file, bytes }) => [`config/${file}`, bytes]));
  writeFiles({ 'server.cjs': SERVER, ...files }, project.cwd);
  const entries = ENTRIES.map(({ file, name }) => ({ source: name, target: file }));
  project.write({ api: { command: `'${process.execPath}' server.cjs`, configs: entries } });

  await project.up();

  const expected = Object.fromEntries(ENTRIES.map(({ file, bytes }) => [file, bytes.toString('base64')]));
  assert.deepEqual(await project.get('api'), expected);

  const renewed = EVERY_BYTE.toReversed();
  writeFiles({ 'config/trust.p12': renewed }, project.cwd);
  await until(
    async () => (await project.get('api'))['trust.p12'] === Buffer.from(renewed).toString('base64'),
  );
});

test('the commands, REST and the SDK write and read them', async (t) => {
  const { endpoints, close } = await startMuster(1);
  t.after(close);
  const ctl = createCommands(endpoints);
  await using muster = connect({ endpoints });
  const folder = writeFiles(Object.fromEntries(ENTRIES.map(({ file, bytes }) => [file, bytes])));
  const read = async (name: string) => Buffer.from((await send(muster, configs.bytes({ name }))).body);
  const get = async (...args: string[]) =>
    (
      await promisify(execFile)(MUSTERCTL, [`--endpoints=${endpoints}`, 'config', 'get', ...args], {
        encoding: 'buffer',
      })
    ).stdout;

  await ctl.config('apply', folder);
  for (const { name, bytes } of ENTRIES) assert.deepEqual(await read(name), bytes, name);
  assert.deepEqual(await get('trust.p12', '--namespace=prod'), EVERY_BYTE);
  assert.deepEqual(await get('prompt', '--source'), FILES['prompt.md'][1]);

  await ctl.config('set', 'by-file', '--file', join(folder, 'trust.p12'));
  await ctl.config('set', 'proxy', '--file', join(folder, 'Caddyfile'));
  await send(muster, configs.set({ name: 'by-sdk' }, { text: EVERY_BYTE }));
  const headers = { 'content-type': 'application/octet-stream', prefer: 'wait' };
  await fetch(`${endpoints[0]}/v1/configs/by-rest`, { method: 'PUT', headers, body: EVERY_BYTE });
  for (const name of ['by-file', 'by-sdk', 'by-rest']) assert.deepEqual(await read(name), EVERY_BYTE, name);
  assert.deepEqual(await read('proxy'), FILES.Caddyfile[1]);

  await assert.rejects(
    send(muster, configs.set({ name: 'large' }, { text: new Uint8Array(921_601) })),
    /921600 bytes/,
  );
  await send(muster, configs.set({ name: 'large' }, { text: new Uint8Array(921_600) }));
});

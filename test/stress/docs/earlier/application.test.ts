/** The last release's examples of files for `musterd up`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Project } from '../../../support/application.ts';
import { writeFiles } from '../../../support/config-commands.ts';
import { skipWithout } from '../../../support/debian.ts';
import { freePorts } from '../../../support/ports.ts';
import { findDjangoPrograms } from '../../../support/python.ts';
import { copyEarlierExample, Examples, substitute } from './examples.ts';
import { PLAIN_SERVER, Terminal } from './terminal.ts';

const PAGE = 'docs/reference/application.md';
const gunicornFolder = findDjangoPrograms();
const skip = gunicornFolder === undefined || skipWithout('nginx', 'curl');
const examples = new Examples(import.meta.filename);

test('an env file has comments, quotes and placeholders', async () => {
  using project = await Project.create({ USER: 'ann' });
  writeFiles({ 'app.env': examples.take(PAGE, 'DATABASE_URL=') }, project.cwd);
  project.write({ db: {}, app: { env_file: 'app.env' } });
  await project.up();

  const { PASSWORD, GREETING, DATABASE_URL } = await project.get('app', '/env');
  assert.deepEqual([PASSWORD, GREETING], ['pa$$word', 'Hello,\nann']);
  const [, address] = /^postgres:\/\/app:pa\$\$word@(127\.0\.0\.1:\d+)\/app$/.exec(DATABASE_URL) ?? [];
  assert(address, DATABASE_URL);
  const { pid } = (await (await fetch(`http://${address}/`)).json()) as { pid: number };
  assert.deepEqual([pid], await project.listPids('db'));
});

test('a service has a fixed address, and another keeps its second port through a restart', async () => {
  using project = await Project.create();
  const [web = 0, inspector = 0] = await freePorts(2);
  const file = examples.take(PAGE, 'upstream: web=3000', { 3000: web, 9229: inspector });
  writeFiles({ 'muster.yaml': file, 'server.js': PLAIN_SERVER, 'api.js': PLAIN_SERVER }, project.cwd);
  await project.up();

  assert.deepEqual(await (await fetch(`http://127.0.0.1:${web}/`)).json(), await project.get('web'));
  const { status, output } = await project.command('restart', 'api');
  assert.equal(status, 0, output);
  assert.match(await (await fetch(`http://127.0.0.1:${inspector}/json`)).text(), /api\.js/);
});

test('nginx and gunicorn answer with their settings', { skip }, async () => {
  const terminal = new Terminal();
  terminal.addCommand('gunicorn', `'${gunicornFolder}/gunicorn'`);
  copyEarlierExample('live-settings', terminal.cwd);
  const [edge = 0, api = 0] = await freePorts(2);
  for (const file of ['muster.yaml', 'config/edge.conf'])
    terminal.write({ [file]: substitute(terminal.read(file), { 8080: edge, 8081: api }) });
  using project = await Project.create({ PATH: terminal.env.PATH }, terminal.cwd);
  await project.up();

  await terminal.replay(examples.take('apps/examples/live-settings/README.md', '$ curl', { 8080: edge }));
});

test('no example is left out', { skip }, () => examples.assertAllTaken());

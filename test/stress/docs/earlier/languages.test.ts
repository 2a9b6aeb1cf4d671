/** The last release's lines that build its example applications with the tools of Python, Go and Java. */
import assert from 'node:assert/strict';
import { chownSync } from 'node:fs';
import { dirname } from 'node:path';
import { test } from 'node:test';
import { debianProgram } from '../../../support/debian.ts';
import { portsInARow } from '../../../support/ports.ts';
import { copyEarlierExample, Examples } from './examples.ts';
import { Terminal } from './terminal.ts';

const examples = new Examples(import.meta.filename);

async function build(terminal: Terminal, name: string): Promise<void> {
  copyEarlierExample(name, terminal.cwd);
  const script = terminal.start(examples.take(`apps/examples/${name}/README.md`, 'venv'));
  assert.equal(await script.exited, 'exit code 0', script.output);
}

test('the shop is built, and takes an order through all its parts', async () => {
  await using terminal = new Terminal();
  await build(terminal, 'polyglot-shop');
  terminal.linkPackages();

  const port = await portsInARow(3);
  const up = terminal.start(`exec musterd up --port ${port} --local-proxy ${port + 2}`);
  const order = `curl -fsS -X POST 'storefront.localhost:${port + 2}/orders?product=2'`;
  await up.ready(async () => assert.match(await terminal.run(order), /2900 cents paid/), 180_000);
  await up.stop();
});

test('the notes get their packages and their database', async () => {
  await using terminal = new Terminal();
  // PostgreSQL refuses root.
  const initdb = `${dirname(debianProgram('postgres') ?? '')}/initdb`;
  terminal.addCommand('initdb', `setpriv --reuid=65534 --regid=65534 --clear-groups ${initdb}`);
  chownSync(terminal.cwd, 65534, 65534);
  await build(terminal, 'django-notes');

  assert.match(await terminal.run('.venv/bin/python -m django --version'), /^6\./);
  assert.match(terminal.read('data/PG_VERSION'), /^\d+$/m);
});

test('no example is left out', () => examples.assertAllTaken());

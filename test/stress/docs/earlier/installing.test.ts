/** The last release's lines that install the packages, with the tarballs of today's. */
import assert from 'node:assert/strict';
import { cpSync } from 'node:fs';
import { basename, join } from 'node:path';
import { test } from 'node:test';
import { NAMES } from '../../../../apps/dev/src/release/published.ts';
import { temporaryDirectory } from '../../../support/at-exit.ts';
import { startMuster } from '../../../support/muster.ts';
import { packed, plainEnv } from '../../../support/packed.ts';
import { portsInARow } from '../../../support/ports.ts';
import { createTokenSecretFlag } from '../../../support/token-secret.ts';
import { addUsers, PASSWORD } from '../../../support/users.ts';
import { copyEarlierExample, Examples } from './examples.ts';
import { startRegistry, Terminal } from './terminal.ts';

const examples = new Examples(import.meta.filename);
const CLONE = temporaryDirectory('clone');
for (const name of Object.values(NAMES)) {
  const tarball = await packed(name);
  cpSync(tarball, join(CLONE, 'apps/dev/dist', basename(tarball)));
}

const evaluate = (code: string): string => `node --input-type=module -e "${code}"`;
const LOAD_RESOLVER = evaluate(`console.log(Object.keys(await import('${NAMES.grpc}')).join())`);

/** After the lines of a page, `command` prints `output`. `setUp` makes the project that a page asks for. */
const INSTALLATIONS = [
  { page: 'apps/musterd/README.md', command: 'npx musterd --help', output: /^Usage: musterd/ },
  {
    page: 'apps/musterd/src/test-kit/README.md',
    command: evaluate(`import { startMuster } from '${NAMES.test}';
      const muster = await startMuster();
      await muster.standIn('orders', () => new Response('stood in'));
      console.log(await (await muster.client.fetch('http://orders.muster/')).text());
      await muster.close();`),
    output: /^stood in$/,
  },
  { page: 'packages/grpc-resolver/README.md', command: LOAD_RESOLVER, output: /register/i },
  {
    page: 'docs/guide/grpc.md',
    setUp: 'npm install "$CLONE"/apps/dev/dist/muster-sdk-*.tgz',
    command: `.venv/bin/python -c 'import grpc_health, grpc_tools'; ${LOAD_RESOLVER}`,
    output: /register/i,
  },
];

function createProject(): Terminal {
  const quiet = { npm_config_audit: 'false', npm_config_prefer_offline: 'true', PIP_ONLY_BINARY: ':all:' };
  // This path lacks the terminal's own `musterd`, and `npx` may not fetch one.
  const project = new Terminal({ ...plainEnv(), ...quiet, npm_config_yes: 'false', CLONE });
  project.write({ 'package.json': '{ "private": true }' });
  return project;
}

for (const { page, setUp = '', command, output } of INSTALLATIONS)
  test(`what ${page} installs works`, async () => {
    const project = createProject();
    await project.run(`${setUp}\n${examples.take(page, 'npm install')}`);
    assert.match(await project.run(command), output);
  });

test("the SDK's README installs a registry, and starts it", async () => {
  await using project = createProject();
  await startRegistry(project, examples.take('packages/sdk/README.md', 'npm install'), await portsInARow(2));
  const program = `import { connect } from '${NAMES.sdk}';
    const muster = connect();
    await muster.kv.put('greeting', 'hello');
    await muster.close();`;
  assert.equal(await project.run(`${evaluate(program)}; npx musterd ctl get greeting`), 'greeting\nhello');
});

test('the React example is installed, and hands out tokens', async (t) => {
  const cluster = await startMuster(1, { flags: ['--bcrypt-cost=4', createTokenSecretFlag()] });
  t.after(() => cluster.close());
  const endpoints = String(cluster.endpoints);
  await addUsers(endpoints);
  await using project = createProject();
  copyEarlierExample('react', project.cwd);
  project.env.PORT = String(await portsInARow(1));
  const site = `http://localhost:${project.env.PORT}`;

  const here = { 'http://127.0.0.1:2379': endpoints, '…': PASSWORD };
  const backend = project.start(examples.take('apps/examples/react/README.md', 'npm install', here));
  await backend.ready(() => fetch(site), 180_000);
  const token = await (await fetch(`${site}/muster-token`, { method: 'POST' })).text();
  const headers = { authorization: `Bearer ${token}` };
  assert.equal((await fetch(`${endpoints}/v1/services/orders/instances`, { headers })).status, 200);
  assert.equal((await fetch(`${endpoints}/v1/services/billing/instances`, { headers })).status, 403);
});

test('no example is left out', () => examples.assertAllTaken());

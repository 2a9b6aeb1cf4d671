/** The last release's examples of the SDK that are no whole programs, and of what it reads: rules and answers to probes. */
import assert from 'node:assert/strict';
import { createServer } from 'node:http';
import { connect as connectTcp, createServer as createTcpServer } from 'node:net';
import { after, test } from 'node:test';
import { connect } from '@muster/sdk';
import { chromium } from 'playwright-core';
import { parse } from 'yaml';
import { debianProgram } from '../../../support/debian.ts';
import { startMuster } from '../../../support/muster.ts';
import { listen } from '../../../support/musterd-proxy.ts';
import { portsInARow } from '../../../support/ports.ts';
import { callRest } from '../../../support/reports.ts';
import { createTokenSecretFlag } from '../../../support/token-secret.ts';
import { until } from '../../../support/until.ts';
import { addUsers, PASSWORD } from '../../../support/users.ts';
import { Examples } from './examples.ts';
import { Terminal } from './terminal.ts';

const BROWSERS = 'docs/guide/browsers.md';
const PROBES = 'docs/reference/load-probes.md';
/** Callers do not probe a service whose calls end at once. */
const CALL_MS = 30;
const CHROMIUM = debianProgram('chromium-headless-shell');
const skip = CHROMIUM === undefined;
const examples = new Examples(import.meta.filename);

const cluster = await startMuster(1, { flags: ['--bcrypt-cost=4', createTokenSecretFlag()] });
const endpoints = String(cluster.endpoints);
after(() => cluster.close());

const toMessage = (block: string): string => `${block}\n`.replaceAll('\n', '\r\n');

test('routes send testers, reports and the rest to their instances', async () => {
  await using muster = connect({ endpoints });
  const instances = { small: {}, large: { tags: ['large'] }, canary: { version: '2.0.0' } };
  for (const [id, fields] of Object.entries(instances)) {
    const { port } = await listen(createServer((_, response) => response.end(id)));
    await muster.services.register({
      name: 'routed',
      id,
      address: '127.0.0.1',
      port,
      shutdown: false,
      ...fields,
    });
  }
  const rules = parse(examples.take('docs/reference/rules.md', 'x-tester'));
  await callRest(`${endpoints}/v1/services/routed/rules`, undefined, 'PUT', rules);

  const view = await muster.services.discover('routed');
  const pickMany = (request: object) => Array.from({ length: 1000 }, () => view.pick(request).id);
  assert.deepEqual(new Set(pickMany({ headers: { 'x-tester': 'yes' } })), new Set(['canary']));
  assert.deepEqual(new Set(pickMany({ path: '/reports/7' })), new Set(['large']));
  const canaryCount = pickMany({ path: '/' }).filter((id) => id === 'canary').length;
  // 100 are expected, and 333 without the rules.
  assert(canaryCount > 40 && canaryCount < 180, `${canaryCount} of 1,000`);
});

test('a registered server answers the probe', async () => {
  await using muster = connect({ endpoints });
  const server = createServer((_, response) => response.end('no probe'));
  const { port } = await listen(server);
  await muster.services.register({ name: 'probed', server, shutdown: false });

  const socket = connectTcp(port, '127.0.0.1');
  let answer = '';
  socket.on('data', (chunk) => (answer += chunk));
  socket.write(toMessage(examples.take(PROBES, 'OPTIONS', { '10.0.0.7:8080': `127.0.0.1:${port}` })));
  await until(() => answer.endsWith('\r\n\r\n'));
  socket.destroy();
  assert.match(answer, /^HTTP\/1.1 204 No Content\r\n(.*\r\n)*Muster-Load: requests=\d+, wait=\d+\r\n/i);
});

test('a caller reads the answer to a probe, and prefers the instance with fewer requests', async () => {
  await using muster = connect({ endpoints });
  const answers = {
    shown: examples.take(PROBES, 'Muster-Load'),
    busier: examples.take(PROBES, 'Muster-Load', { 'requests=3': 'requests=300' }),
  };
  for (const [id, answer] of Object.entries(answers)) {
    const response = `${toMessage(`HTTP/1.1 200 OK\nContent-Length: ${id.length}\n`)}${id}`;
    const server = createTcpServer((socket) =>
      socket.on('data', (request) => {
        if (String(request).startsWith('OPTIONS /.well-known/muster-load ')) socket.write(toMessage(answer));
        else setTimeout(() => socket.write(response), CALL_MS);
      }),
    );
    const place = { address: '127.0.0.1', port: (await listen(server)).port };
    await muster.services.register({ name: 'loaded', id, ...place, loadProbes: true, shutdown: false });
  }

  const view = await muster.services.discover('loaded');
  await until(async () => {
    assert.equal(await (await view.fetch('/')).text(), 'shown');
    assert.match(view.explain().last?.why ?? '', /those probed: .*busier reported 300 in flight/);
  });
});

// This test turns authentication on.
test('a page follows a service and a configuration with the token of its backend', { skip }, async (t) => {
  await addUsers(endpoints);
  const port = await portsInARow(1);
  await using backend = new Terminal({ MUSTER_ENDPOINTS: endpoints, MUSTER_PASSWORD: PASSWORD });
  const runAsRoot = (command: string) => backend.run(`MUSTER_USER=root musterd ctl ${command}`);
  await runAsRoot(`config set shop '{"title":"before"}'`);
  backend.linkPackages();
  const script = examples.take(BROWSERS, 'export async function token', {
    'https://muster.example.com': endpoints,
  });
  backend.write({
    'index.html': `<script type="importmap">{ "imports": { "@muster/sdk": "${endpoints}/sdk.js" } }</script>
      <script type="module">${script} console.log('ready');</script>`,
    'server.js': `import { connect } from '@muster/sdk';
      import express from 'express';
      const app = express().use(express.static('.'));
      const requireSession = (request, response, next) => next();
      ${examples.take(BROWSERS, 'createToken')}
      app.listen(${port}, '127.0.0.1');`,
  });
  const site = `http://127.0.0.1:${port}/`;
  await backend.start('MUSTER_USER=shop node server.js').ready(() => fetch(site));

  const args = ['--no-sandbox', '--disable-gpu', '--disable-background-networking'];
  const browser = await chromium.launch({ executablePath: CHROMIUM ?? '', args });
  t.after(() => browser.close());
  const page = await browser.newPage();
  const log: string[] = [];
  page.on('pageerror', (error) => log.push(String(error)));
  page.on('console', async (message) => {
    const values = await Promise.all(message.args().map((value) => value.jsonValue()));
    log.push(JSON.stringify(values));
  });
  const untilLogged = (pattern: RegExp) => until(() => assert.match(log.join('\n'), pattern));
  await page.goto(site);
  await untilLogged(/ready/);

  await runAsRoot(`service register orders --id seen-by-page --url ${site} --permanent`);
  await untilLogged(/"id":"seen-by-page"/);
  await runAsRoot(`config set shop '{"title":"after"}'`);
  await untilLogged(/"title":"after"/);
});

test('no example is left out', { skip }, () => examples.assertAllTaken());

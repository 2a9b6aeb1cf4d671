/** Two developers replace the middle of a chain of three services, each in a lane. */
import assert from 'node:assert/strict';
import { Agent } from 'node:http';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { chromium } from 'playwright-core';
import { Child } from '../../support/child.ts';
import { debianProgram, skipWithout } from '../../support/debian.ts';
import { startMuster } from '../../support/muster.ts';
import { awaitOutput, NO_PROXY_VARIABLES, startProxy } from '../../support/musterd-proxy.ts';
import { MUSTERD } from '../../support/programs.ts';
import { countAnswers, fetchText } from '../../support/routing.ts';

/** It has no code for lanes. Its arguments are its service, its label, and the service that it calls. */
const SERVICE = `
  import { createServer } from 'node:http';
  import { connect } from '@muster/sdk';
  const [name, label, next] = process.argv.slice(1);
  const muster = connect();
  const call = async () => (await muster.dispatcher.request({ origin: 'http://' + next + '.muster', path: '/', method: 'GET' })).body.text();
  const server = createServer(async (request, response) => {
    if (request.url === '/old') response.writeHead(302, { location: 'http://' + request.headers.host + '/' }).end();
    else response.end(next ? label + ' > ' + (await call()) : label);
  });
  await muster.services.register({ name, server: server.listen(0, '127.0.0.1'), ttl: '10m', shutdown: false });
  console.log('is registered');`;
/** It knows nothing of Muster. */
const PLAIN = `http.createServer(async (_, response) => response.end('bob > ' + (await (await fetch(process.env.STOCK_URL)).text()))).listen(process.env.PORT)`;

test("Chromium reaches each lane's copy, and no ordinary call does", {
  skip: skipWithout('chromium-headless-shell'),
}, async (t) => {
  const cluster = await startMuster(1, { flags: ['--allow-lanes'] });
  const children: Child[] = [];
  // SIGKILL would leave the program of `musterd run` running.
  t.after(() => Promise.all(children.map((child) => child.stop())).then(cluster.close));
  const [endpoint = ''] = cluster.endpoints;
  const start = (args: readonly string[], variables = {}) => {
    const env = { ...NO_PROXY_VARIABLES, MUSTER_ENDPOINTS: endpoint, ...variables };
    const child = new Child(process.execPath, args, {
      env,
      cwd: fileURLToPath(new URL('.', import.meta.url)),
    });
    children.push(child);
    return awaitOutput(child, /is registered/);
  };
  const service = ['--input-type=module', '-e', SERVICE];
  const [browser, { port, child }] = await Promise.all([
    chromium.launch({
      executablePath: debianProgram('chromium-headless-shell') ?? '',
      args: ['--no-sandbox', '--disable-gpu', '--disable-background-networking'],
    }),
    startProxy(endpoint),
    start([...service, 'shop', 'shop', 'orders']),
    start([...service, 'orders', 'orders', 'stock']),
    start([...service, 'stock', 'stock']),
    start([...service, 'orders', 'alice', 'stock'], { MUSTER_LANE: 'alice' }),
    start([
      MUSTERD,
      'run',
      'orders',
      '--lane=bob',
      '--upstream=stock',
      '--ttl=10m',
      '--linger=0',
      '--finish=0',
      '--',
      process.execPath,
      '-e',
      PLAIN,
    ]),
  ]);
  t.after(() => Promise.all([browser.close(), child.stop('SIGKILL')]));

  const agent = new Agent({ keepAlive: true });
  const visit = async (host: string, middle: string) => {
    const page = await browser.newPage();
    await page.goto(`http://${host}:${port}/old`);
    assert.equal(page.url(), `http://${host}:${port}/`);
    assert.equal(await page.locator('body').textContent(), `shop > ${middle} > stock`);
    assert.equal(
      await page.evaluate(`fetch('/').then((response) => response.text())`),
      `shop > ${middle} > stock`,
    );
  };
  // Calls in the lanes share all connections with the ordinary ones.
  const ask = async (at: number) => {
    const lane = ['alice.', 'bob.'][at % 22] ?? '';
    return `${lane}: ${await fetchText(agent, port, { host: `shop.${lane}localhost` })}`;
  };
  const callsPerLane = 500;
  const [counts] = await Promise.all([
    countAnswers(22 * callsPerLane, ask),
    visit('shop.alice.localhost', 'alice'),
    visit('shop.bob.localhost', 'bob'),
    visit('shop.localhost', 'orders'),
  ]);
  assert.deepEqual(counts, {
    ': shop > orders > stock': 20 * callsPerLane,
    'alice.: shop > alice > stock': callsPerLane,
    'bob.: shop > bob > stock': callsPerLane,
  });
});

/** Registered servers of each framework pass a request's lane on to their own calls, and to no other request. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { Agent, createServer, type IncomingMessage, request } from 'node:http';
import { connect as connectHttp2 } from 'node:http2';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { after, before, describe, type TestContext, test } from 'node:test';
import { type Client, connect } from '@muster/sdk';
import { WebSocket } from 'ws';
import { NAMES } from '../../../../apps/dev/src/release/published.ts';
import { envOf, installExample } from '../../../interop/calls/stacks/stack.ts';
import { Child } from '../../../support/child.ts';
import { type MusterCluster, startMuster } from '../../../support/muster.ts';
import { awaitOutput, listen } from '../../../support/musterd-proxy.ts';
import { install } from '../../../support/npm.ts';
import { countAnswers } from '../../../support/routing.ts';

/** Each server reads a body, and then calls `stock` in all ways, one from the callback of another. */
const PROGRAM = `
  import { once } from 'node:events';
  import http from 'node:http';
  import http2 from 'node:http2';
  import { serve } from '@hono/node-server';
  import { connect } from '${NAMES.sdk}';
  import axios from 'axios';
  import express from 'express';
  import fastify from 'fastify';
  import { Hono } from 'hono';
  import { WebSocketServer } from 'ws';

  const [muster, url] = [connect(), 'http://stock.muster/'];
  const askTwice = async () => [await (await muster.fetch(url)).text(), (await axios.get(url, { httpAgent: muster.agent, proxy: false })).data];
  const ask = () => new Promise((resolve) =>
    http.get(url, { agent: muster.agent }, (response) => response.resume().on('end', () => resolve(askTwice()))),
  ).then((answers) => [...new Set(answers)].join(' and '));
  const plain = (request, response) => request.resume().on('end', async () => response.end(await ask()));
  const app = fastify().post('/', ask);
  await app.listen({ port: 0, host: '127.0.0.1' });
  const servers = {
    express: express().use(express.json()).post('/', async (_, response) => response.end(await ask())).listen(0),
    fastify: app.server,
    hono: serve({ fetch: new Hono().post('/', (c) => c.req.json().then(ask).then(c.text)).fetch, port: 0, overrideGlobalObjects: false }),
    http: http.createServer(plain).listen(0),
    http2: http2.createServer(plain).listen(0),
    'http2-streams': http2.createServer().on('stream', (stream) => plain(stream, stream)).listen(0),
  };
  new WebSocketServer({ server: servers.http }).on('connection', (socket) => socket.on('message', async () => socket.send(await ask())));
  for (const [name, server] of Object.entries(servers)) await muster.services.register({ name, server, ttl: '10m' });
  console.log('ports', JSON.stringify(Object.entries(servers).map(([name, server]) => [name, server.address().port])));`;
const LANES = ['alice', undefined, 'bob', undefined];
const CALLS = 48;

let cwd: string;
let cluster: MusterCluster;
let muster: Client;

before(async () => {
  [cwd, cluster] = await Promise.all([
    installExample('opentelemetry'),
    startMuster(1, { flags: ['--allow-lanes'] }),
  ]);
  await install(cwd, [
    'axios@1.23.0',
    'express@5.3.0',
    'fastify@5.12.13',
    'hono@5',
    '@hono/node-server@2',
    'ws@8.23.4',
  ]);
  writeFileSync(join(cwd, 'servers.js'), PROGRAM);
  muster = connect({ endpoints: cluster.endpoints });
  for (const lane of new Set(LANES)) {
    const { port } = await listen(
      createServer(({ headers }, response) => response.end(`${lane} ${headers.baggage}`)),
    );
    await muster.services.register({
      name: 'stock',
      url: `http://127.0.0.1:${port}`,
      ttl: '10m',
      ...(lane && { lane }),
    });
  }
});
after(async () => {
  await muster?.close();
  await cluster?.close();
});

/** Returns a function that posts over one connection. The body follows the head in a write of its own. */
function openConnection(t: TestContext, name: string, port: number) {
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  const session = name.startsWith('http2')
    ? connectHttp2(`http://127.0.0.1:${port}`).on('error', () => {})
    : undefined;
  t.after(() => (session ?? agent).destroy());
  return async (baggage: object) => {
    const headers = { 'content-type': 'application/json', ...baggage };
    if (session) return text(session.request({ ':method': 'POST', ...headers }).end('{}'));
    const sent = request({
      agent,
      host: '127.0.0.1',
      port,
      method: 'POST',
      headers: { ...headers, expect: '100-continue' },
    });
    const [response] = await once(
      sent.on('continue', () => sent.end('{}')),
      'response',
    );
    return text(response as IncomingMessage);
  };
}

async function askOverWebSocket(port: number, headers: Record<string, string>): Promise<string> {
  const socket = new WebSocket(`ws://127.0.0.1:${port}/`, { headers });
  const [answer] = await once(
    socket.on('open', () => socket.send('')),
    'message',
  );
  socket.terminate();
  return String(answer);
}

describe('a lane reaches the next service, and no other request', () => {
  const runs = {
    'by itself': [],
    'with OpenTelemetry, which keeps the other baggage': ['--import', './instrumentation.js'],
  };
  for (const [how, flags] of Object.entries(runs))
    test(how, async (t) => {
      const silent = {
        OTEL_TRACES_EXPORTER: 'console',
        OTEL_TRACES_SAMPLER: 'always_off',
        OTEL_METRICS_EXPORTER: 'none',
        OTEL_LOGS_EXPORTER: 'none',
      };
      const child = new Child(process.execPath, [...flags, 'servers.js'], {
        cwd,
        env: { ...envOf(cluster.endpoints), ...silent },
      });
      t.after(() => child.stop('SIGKILL'));
      const ports = new Map<string, number>(
        JSON.parse((await awaitOutput(child, /ports (.*)\n/))[1] as string),
      );
      const ways = [...ports].map(([name, port]) => [name, openConnection(t, name, port)] as const);
      const chat = (headers: object) => askOverWebSocket(ports.get('http') as number, { ...headers });
      for (const [name, post] of [...ways, ['WebSocket', chat] as const]) {
        const counts = await countAnswers(CALLS, async (at) => {
          const lane = LANES[at % LANES.length];
          const answer = await post(lane ? { baggage: `a=1,muster-lane=${lane}` } : {});
          if (lane && flags.length > 0 && name === 'express') assert.match(answer, /a=1/);
          return `${lane}: ${answer.replaceAll(',a=1', '')}`;
        });
        const expected = {
          'undefined: undefined undefined': CALLS / 2,
          'alice: alice muster-lane=alice': CALLS / 4,
          'bob: bob muster-lane=bob': CALLS / 4,
        };
        assert.deepEqual(counts, expected, name);
      }
    });
});

test('a registration puts its client in the lane at once, unless it fails or others are ordinary', async () => {
  await using client = connect({ endpoints: cluster.endpoints });
  const register = (fields: object) =>
    client.services.register({ name: 'own', url: 'http://127.0.0.1:1', ...fields });
  const ask = async () => (await client.fetch('http://stock.muster/')).text();
  await assert.rejects(register({ lane: 'Bob' }));
  assert.equal(client.getLane(), undefined);
  assert.equal((await Promise.all([register({ lane: 'bob' }), ask()]))[1], 'bob muster-lane=bob');
  await register({});
  assert.equal(await ask(), 'undefined undefined');
});

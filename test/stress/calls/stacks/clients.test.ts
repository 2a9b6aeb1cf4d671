/** The HTTP clients that build on `node:http` call services by name, from the packed SDK. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import { text } from 'node:stream/consumers';
import { after, before, describe, type TestContext, test } from 'node:test';
import { type Client, connect } from '@muster/sdk';
import { WebSocket, WebSocketServer } from 'ws';
import { envOf, installExample, rollingRestart, spawnInstance } from '../../../interop/calls/stacks/stack.ts';
import { Child } from '../../../support/child.ts';
import { type MusterCluster, startMuster } from '../../../support/muster.ts';
import { sampleCases } from '../../../support/stress.ts';
import { until } from '../../../support/until.ts';

/** Each of these defines `app`, a listener that makes one call with an example for each request. */
const ordering = (file: string) => `
  import { order } from './${file}';
  const app = (req, res) => order('tea').then((text) => res.end(text), (error) => res.writeHead(502).end(error.stack));`;
const PROXY = `import { app } from './proxy.js';`;
const CHAT = `
  import { openChat } from './ws.js';
  const app = (req, res) => openChat().on('message', (text) => res.end(text));`;
const GREETER = `
  import { create, createFileRegistry } from '@bufbuild/protobuf';
  import { FileDescriptorProtoSchema, file_google_protobuf_wrappers as wrappers } from '@bufbuild/protobuf/wkt';
  import { createClient } from '@connectrpc/connect';
  import { transport } from './connect.js';
  const type = '.google.protobuf.StringValue';
  const service = [{ name: 'Greeter', method: [{ name: 'Greet', inputType: type, outputType: type }] }];
  const file = create(FileDescriptorProtoSchema, { name: 'g.proto', dependency: [wrappers.proto.name], service });
  const client = createClient(createFileRegistry(file, () => wrappers).getService('Greeter'), transport);
  const app = async (req, res) => res.end((await client.greet({ value: 'hello' })).value);`;

describe('calls by name through node:http', () => {
  let cwd: string;
  let cluster: MusterCluster;
  let muster: Client;

  before(async () => {
    [cwd, cluster] = await Promise.all([installExample('clients'), startMuster(1)]);
    muster = connect({ endpoints: cluster.endpoints });
  });
  after(async () => {
    await muster?.close();
    await cluster?.close();
  });

  /** Runs `app` in a process of its own, so that no example profits from another's `install()`. */
  async function startCaller(t: TestContext, app: string) {
    const source = `${app}
      import { createServer } from 'node:http';
      const server = createServer(app).listen(0, '127.0.0.1', () => console.log('port', server.address().port));`;
    const child = new Child(process.execPath, ['--input-type=module', '-e', source], {
      cwd,
      env: envOf(cluster.endpoints),
    });
    t.after(() => child.stop('SIGKILL'));
    await child.ready(async () => assert.match(child.output, /port \d+\n/), 60_000);
    const url = `http://127.0.0.1:${/port (\d+)/.exec(child.output)?.[1]}/orders`;
    return async () => {
      const response = await fetch(url, { method: 'POST', body: 'tea' });
      const body = await response.text();
      assert.equal(response.status, 200, body);
      return body;
    };
  }

  async function serve(t: TestContext, name: string, listener?: RequestListener) {
    const server = createServer(listener).listen(0, '127.0.0.1');
    await once(server, 'listening');
    const registration = await muster.services.register({ name, server, shutdown: false });
    t.after(async () => {
      await registration.close();
      server.close().closeAllConnections();
    });
    return server;
  }

  const apps = { axios: ordering('axios.js'), got: ordering('got.js'), 'http-proxy-middleware': PROXY };
  for (const [name, app] of sampleCases(Object.entries(apps))) {
    test(`a rolling restart fails no call through ${name}`, async (t) => {
      const spawn = () => spawnInstance(cwd, cluster.endpoints, 'orders');
      await rollingRestart({ muster, service: 'orders', spawn, call: await startCaller(t, app) });
    });
  }

  test('node:http and axios pass a dead instance, and report none', async (t) => {
    const calls = [await startCaller(t, ordering('node-http.js')), await startCaller(t, apps.axios)];
    for (const call of calls) await assert.rejects(call(), /no instance of orders/);
    const dead = await muster.services.register({
      name: 'orders',
      url: 'http://127.0.0.1:1',
      shutdown: false,
    });
    t.after(() => dead.close());
    await serve(t, 'orders', async (req, res) => res.end(`got ${await text(req)}`));
    for (const call of calls) {
      await until(call);
      for (let i = 0; i < 20; i++) assert.equal(await call(), 'got {"item":"tea"}');
    }
  });

  test('got and axios survive a server that hangs up on connections that have been idle', async (t) => {
    const used = new WeakSet<object>();
    await serve(t, 'closing', ({ socket }, res) =>
      used.has(socket) ? socket.destroy() : used.add(socket) && res.end('ok'),
    );
    const app = `
      import { connect } from '@muster/sdk';
      import axios from 'axios';
      import got from 'got';
      const [{ agent }, url] = [connect(), 'http://closing.muster/'];
      const get = async () =>
        (await axios.get(url, { httpAgent: agent })).data + (await got(url, { agent: { http: agent }, retry: { limit: 0 } }).text());
      const app = (req, res) => get().then((text) => res.end(text), (error) => res.writeHead(502).end(error.stack));`;
    const call = await startCaller(t, app);
    for (let i = 0; i < 2; i++) assert.equal(await call(), 'okok');
  });

  test('ws opens a socket', async (t) => {
    const server = await serve(t, 'chat');
    new WebSocketServer({ server }).on('connection', (socket) =>
      socket.send('welcome', () => socket.close()),
    );
    assert.equal(await (await startCaller(t, CHAT))(), 'welcome');
  });

  test('@fastify/http-proxy passes on requests and WebSockets, and closes one that finds no instance', async (t) => {
    const source = `import { gateway } from './fastify-proxy.js';
      console.log(await gateway.listen({ host: '127.0.0.1', port: 0 }));`;
    const env = envOf(cluster.endpoints);
    const child = new Child(process.execPath, ['--input-type=module', '-e', source], { cwd, env });
    t.after(() => child.stop('SIGKILL'));
    await child.ready(async () => assert.match(child.output, /http:\S+\n/), 60_000);
    const url = /http:\S+/.exec(child.output)?.[0] as string;
    await serve(t, 'listed'.repeat(20));
    const [code, reason] = await once(new WebSocket(url), 'close');
    assert.match(`${code} ${reason}`, /^1011 no instance of orders/, child.output);
    const server = await serve(t, 'orders', (req, res) => req.pipe(res));
    new WebSocketServer({ server }).on('connection', (socket) =>
      socket.send('welcome', () => socket.close()),
    );
    await until(async () => (await (await fetch(url, { method: 'POST', body: 'tea' })).text()) === 'tea');
    assert.equal(String((await once(new WebSocket(url), 'message'))[0]), 'welcome');
  });

  test('connect-node calls a method', async (t) => {
    await serve(t, 'greeter', (req, res) => req.pipe(res.setHeader('content-type', 'application/proto')));
    assert.equal(await (await startCaller(t, GREETER))(), 'hello');
  });
});

/** A request that has reached nobody waits for an instance that restarts or is still starting. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type RequestListener, request } from 'node:http';
import { createServer as createTcpServer, type Server } from 'node:net';
import { text } from 'node:stream/consumers';
import { describe, test } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';
import { putInstance, send } from '@muster/sdk/admin';
import { WebSocket, WebSocketServer } from 'ws';
import { Child } from '../../support/child.ts';
import { awaitOutput, register } from '../../support/musterd-proxy.ts';
import { freePorts } from '../../support/ports.ts';
import { MUSTERD } from '../../support/programs.ts';
import { until } from '../../support/until.ts';
import { createInstance, openSocket, setUpStage, VERSIONS } from '../../system/proxy/stage.ts';

const stage = setUpStage();
/** Requests are under way for this long before their instance listens. */
const OUTAGE_MS = 700;
const POST = { method: 'POST', body: 'x'.repeat(1_000_000) };

const measure: RequestListener = async (request, response) => response.end(`${(await text(request)).length}`);

/** Registers a port that is closed until `open` gives it to a server. */
async function registerClosed(name: string, scheme = 'http') {
  const [port] = await freePorts(1);
  const url = `${scheme}://127.0.0.1:${port}`;
  const open = async (server: Server) => {
    await pause(OUTAGE_MS);
    server.on('connection', (socket) => socket.unref());
    await once(server.listen(port, '127.0.0.1').unref(), 'listening');
  };
  return { url, open, registration: await register(stage.muster, name, url) };
}

async function postInAllWays(name: string): Promise<void> {
  const [{ muster }, url] = [stage, `http://${name}.muster/`];
  const byAgent = request(url, { method: 'POST', agent: muster.agent }).end(POST.body);
  const answers = await Promise.all([
    ...VERSIONS.map(async (version) => (await stage.call(version, `${name}.muster`, POST)).body),
    muster.fetch(url, POST).then((response) => response.text()),
    once(byAgent, 'response').then(([response]) => text(response)),
  ]);
  assert.deepEqual(answers, Array(4).fill('1000000'));
}

describe('a request waits', { concurrency: true }, () => {
  test('for a closed port, also if a health check notices', async () => {
    const { url, open, registration } = await registerClosed('closed');
    await registration.close();
    const put = (health: 'passing' | 'critical') =>
      send(stage.muster, putInstance({ service: 'closed', id: 'a' }, { url, health, ttl: 600 }));
    await put('passing');
    const marked = pause(OUTAGE_MS / 2).then(() => put('critical'));
    await Promise.all([postInAllWays('closed'), marked, open(createServer(measure))]);
  });

  test('for an instance that deregisters and registers again', async () => {
    const { url, open, registration } = await registerClosed('watched');
    await open(createServer(measure));
    await postInAllWays('watched');
    await using view = await stage.muster.services.discover('watched');
    await registration.close();
    // Calls wait only within 5 s of a deregistration, which one long poll of the observers can use up.
    await until(() => view.all.length === 0);
    const returned = pause(OUTAGE_MS).then(() => register(stage.muster, 'watched', url));
    await Promise.all([postInAllWays('watched'), returned]);
  });

  test('for a program of `musterd run` that does not listen yet', async (t) => {
    const program = `
      const server = require('node:http').createServer((request, response) =>
        request.resume().on('end', () => response.end('1000000')));
      process.on('SIGHUP', () => server.listen(process.env.PORT));
      setInterval(() => {}, 1000);
      console.log('loaded');`;
    const args = [
      MUSTERD,
      'run',
      'late',
      '--linger',
      '0',
      '--finish',
      '0',
      '--',
      process.execPath,
      '-e',
      program,
    ];
    const child = new Child(process.execPath, args, { env: { MUSTER_ENDPOINTS: stage.endpoint } });
    t.after(() => child.stop('SIGTERM'));
    await using view = await stage.muster.services.discover('late');
    await awaitOutput(child, /loaded/);
    await until(() => view.all.length > 0);
    assert.equal(view.all[0]?.status, 'starting');
    assert.deepEqual(await (await fetch(`${stage.endpoint}/v1/sd/prometheus?service=late`)).json(), []);
    await Promise.all([postInAllWays('late'), pause(OUTAGE_MS).then(() => child.process.kill('SIGHUP'))]);
    await until(() => view.all.length === 1);
  });

  test('for a program whose failure to start does not count as a drain', async (t) => {
    const args = [MUSTERD, 'run', 'broken', '--', 'sleep', '600'];
    const child = new Child(process.execPath, args, { env: { MUSTER_ENDPOINTS: stage.endpoint } });
    t.after(() => child.stop('SIGTERM'));
    const scrape = async () => (await fetch(`${stage.endpoint}/metrics`)).text();
    await until(async () => assert.match(await scrape(), /"broken",health="unknown"} 1/));
    child.process.kill('SIGHUP');
    await until(async () => assert.match(await scrape(), /"broken",health="unknown"} 0/));
    assert.match(await scrape(), /muster_service_drained.*"broken"} 0/);
  });

  test('as a call of gRPC', async () => {
    const { open } = await registerClosed('grpc', 'grpc');
    const headers = { 'content-type': 'application/grpc' };
    const answer = stage.call('HTTP/2', 'grpc.muster', { ...POST, headers });
    await open(createInstance('HTTP/2', measure));
    assert.equal((await answer).body, '1000000');
  });

  test('as a WebSocket', async () => {
    const { open } = await registerClosed('chat');
    const server = createServer();
    new WebSocketServer({ server });
    const socket = new WebSocket(`ws://127.0.0.1:${stage.proxy.port}`, { headers: { host: 'chat.muster' } });
    await Promise.all([once(socket, 'open'), open(server)]);
    socket.close();
  });

  test('as a TCP connection', async () => {
    const { open } = await registerClosed('cache', 'tcp');
    const { socket, receive } = openSocket(stage.proxy.port);
    socket.write('CONNECT cache.muster:1 HTTP/1.1\r\n\r\n*1\r\n');
    await open(createTcpServer((peer) => peer.on('error', () => {}).pipe(peer)));
    await receive(/\*1/);
  });

  test('and is never sent once its caller has given up', async () => {
    const [{ open }, { muster }] = [await registerClosed('left'), stage];
    const signal = AbortSignal.timeout(200);
    const { upload, cancel } = stage.open('HTTP/1.1', 'left.muster');
    upload.end();
    await Promise.all([
      assert.rejects(muster.fetch('http://left.muster/', { signal }), { name: 'TimeoutError' }),
      once(request('http://left.muster/', { agent: muster.agent, signal }).end(), 'error'),
    ]);
    cancel();
    const methods = new Set<unknown>();
    const server = createServer(measure).on('request', ({ method }) => methods.add(method));
    await Promise.all([postInAllWays('left'), open(server)]);
    assert.deepEqual([...methods], ['POST']);
  });
});

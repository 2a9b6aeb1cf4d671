/** What the clients of a registered server see when it closes under them. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import http from 'node:http';
import http2 from 'node:http2';
import https from 'node:https';
import net from 'node:net';
import { text } from 'node:stream/consumers';
import { after, before, describe, test } from 'node:test';
import { credentials, Client as GrpcClient, type ServiceError, status } from '@grpc/grpc-js';
import { WebSocket, WebSocketServer } from 'ws';
import { serveV1, type TestServer } from '../../../packages/gateway/test/v1-harness.ts';
import { type Client, connect, type ShutdownOptions } from '../../../packages/sdk/src/node/index.ts';
import { CertificateAuthority } from '../../support/certificates.ts';

let registry: TestServer;
let muster: Client;
let servers = 0;
before(async () => {
  registry = await serveV1({ deps: { queryPeers: async () => [] } });
  muster = connect({ endpoints: `127.0.0.1:${registry.port}` });
});
after(async () => {
  await muster.close();
  await registry.stop();
});

/** Registers a server. `close` resolves when that has no connection left. */
async function serve(server: net.Server, shutdown: ShutdownOptions = {}) {
  const name = `server-${servers++}`;
  await muster.services.register({ name, server: server.listen(0, '127.0.0.1'), shutdown });
  const { port } = server.address() as net.AddressInfo;
  const close = () => Promise.all([once(server, 'close'), new Promise((done) => server.close(done))]);
  return { port, host: `127.0.0.1:${port}`, close };
}

type Response = Pick<http.ServerResponse, 'setHeader' | 'end'> & {
  writeHead(status: number, headers: Record<string, string>): unknown;
  write(text: string): unknown;
};

/** Never finishes by itself. `late` goes on with each response, as an application would that has noticed nothing. */
function createApp(expected: number) {
  const [arrived, responses] = [Promise.withResolvers<void>(), [] as (() => void)[]];
  const handle = ({ url }: { url?: string | undefined }, response: Response) => {
    const isPoll = url === '/poll';
    if (!isPoll) {
      response.writeHead(200, { 'Content-Type': url === '/events' ? 'text/event-stream' : 'text/csv' });
      response.write('first');
    }
    const goOn = () => {
      if (isPoll) response.setHeader('a', 'b');
      response.write('late');
      response.end();
    };
    if (responses.push(goOn) === expected) arrived.resolve();
  };
  return { handle, arrived: arrived.promise, late: () => responses.map((goOn) => goOn()) };
}

describe('a closing server', { concurrency: true }, () => {
  const { cert, key } = new CertificateAuthority().issue({ name: 'server' });
  const identity = { cert: readFileSync(cert), key: readFileSync(key) };
  for (const [scheme, client] of [
    ['http', http],
    ['https', https],
  ] as const) {
    const create = (handle: http.RequestListener) =>
      scheme === 'http' ? http.createServer(handle) : https.createServer(identity, handle);
    const get = async (url: string) =>
      (await once(client.get(url, { rejectUnauthorized: false }), 'response'))[0] as http.IncomingMessage;

    test(`ends event streams, WebSockets and unused connections long before \`finish\`, over ${scheme}`, async () => {
      const app = createApp(1);
      const server = create(app.handle);
      new WebSocketServer({ server }).on('connection', (ws) => {
        const timer = setInterval(() => ws.send('tick'), 5);
        ws.on('close', () => clearInterval(timer));
      });
      const { port, host, close } = await serve(server, { finish: '1h' });
      if (scheme === 'http') net.connect(port, '127.0.0.1').resume();
      const events = await get(`${scheme}://${host}/events`);
      const ws = new WebSocket(`${scheme}://${host}`, { rejectUnauthorized: false });
      await once(ws, 'open');
      const [body, [code]] = await Promise.all([text(events).finally(app.late), once(ws, 'close'), close()]);
      assert.deepEqual([body, code], ['first', 1001]);
    });

    test(`answers a long poll with 503, and does not pass off half a download as whole, over ${scheme}`, async () => {
      const app = createApp(2);
      const { host, close } = await serve(create(app.handle), { finish: '100ms' });
      const poll = get(`${scheme}://${host}/poll`).finally(app.late);
      const cut = assert.rejects(text(await get(`${scheme}://${host}/download`)));
      await app.arrived;
      await Promise.all([close(), cut]);
      assert.equal((await poll).statusCode, 503);
    });
  }

  test('sends GOAWAY over HTTP/2, and ends the streams alike', async () => {
    const app = createApp(3);
    const { host, close } = await serve(http2.createServer(app.handle as never), { finish: '100ms' });
    const session = http2.connect(`http://${host}`);
    const ask = (path: string) =>
      new Promise((resolve) => {
        const stream = session.request({ ':path': path }).on('error', () => {});
        let code: unknown;
        stream.on('response', (headers) => (code = headers[':status'])).resume();
        stream.on('close', () => resolve([code, stream.rstCode]));
      });
    const asked = Promise.all([ask('/events'), ask('/poll').finally(app.late), ask('/download')]);
    await app.arrived;
    await Promise.all([once(session, 'goaway'), close()]);
    assert.deepEqual(await asked, [
      [200, 0],
      [503, 0],
      [200, http2.constants.NGHTTP2_CANCEL],
    ]);
  });

  test('ends gRPC calls with UNAVAILABLE', async () => {
    const [arrived, server] = [Promise.withResolvers<void>(), http2.createServer()];
    server.on('stream', (stream: http2.ServerHttp2Stream, headers) => {
      if (headers[':path'] === '/a/silent') return arrived.resolve();
      stream.respond({ 'content-type': 'application/grpc' }, { waitForTrailers: true });
      stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' })).write(Buffer.alloc(5));
    });
    const { host, close } = await serve(server, { finish: '100ms' });
    const client = new GrpcClient(host, credentials.createInsecure());
    const same = (bytes: Buffer) => bytes;
    const calls = ['/a/begun', '/a/silent'].map((path) =>
      client.makeServerStreamRequest(path, same, same, Buffer.alloc(0)).resume(),
    );
    const errors = calls.map(async (call) => (await once(call, 'error'))[0] as ServiceError);
    await arrived.promise;
    await close();
    for (const { code, details } of await Promise.all(errors))
      assert.deepEqual([code, details], [status.UNAVAILABLE, 'the server is shutting down']);
    client.close();
  });

  test('resets a connection of another protocol that outlasts `finish`', async () => {
    const { port, close } = await serve(
      net.createServer((socket) => socket.write('hello')),
      { finish: '100ms' },
    );
    const socket = net.connect({ port, host: '127.0.0.1', allowHalfOpen: true });
    await once(socket, 'data');
    await Promise.all([assert.rejects(once(socket, 'end'), { code: 'ECONNRESET' }), close()]);
  });

  test('does not pass off half an event stream that answers a POST as whole', async () => {
    const { host, close } = await serve(http.createServer(createApp(1).handle), { finish: '100ms' });
    const [events] = await once(http.request(`http://${host}/events`, { method: 'POST' }).end(), 'response');
    await Promise.all([assert.rejects(text(events)), close()]);
  });

  test('lets a slow reader get all of a response that the application has ended', async () => {
    const body = 'x'.repeat(32 * 2 ** 20);
    const { host, close } = await serve(http.createServer((_, response) => response.end(body)));
    const idle = net.connect(Number(host.split(':')[1]), '127.0.0.1').resume();
    const [response] = await once(http.get(`http://${host}`), 'response');
    const closed = close();
    // The unused connection is ended long after the idle ones.
    await once(idle, 'close');
    assert.equal((await text(response)).length, body.length);
    await closed;
  });

  test('gives a request more time by default than Docker would', async () => {
    const server = http.createServer((_, response) => setTimeout(() => response.end('whole'), 9_000));
    const { host, close } = await serve(server);
    const response = fetch(`http://${host}`);
    await once(server, 'request');
    const [body] = await Promise.all([response.then((answer) => answer.text()), close()]);
    assert.equal(body, 'whole');
  });

  test('listens until each of its names has drained, also for callers that acknowledge nothing', async () => {
    const server = http.createServer();
    let stops = 0;
    const { close } = await serve(server, { stop: () => void stops++ });
    const polled = await muster.services.register({ name: 'polled', server, shutdown: { drain: '1s' } });
    registry.registry.observers.noteLookup({ ns: 'default', name: 'polled' });
    const draining = new Promise((resolve) => polled.on('state', resolve));
    const closed = close();
    await draining;
    // This timer is due before that of the linger, however slow the machine is.
    await new Promise((resolve) => setTimeout(resolve, 500));
    assert.deepEqual([server.listening, stops], [true, 0]);
    await closed;
  });
});

/** Connects and sends requests while the server's process stands still, and exits without their responses. */
const SENDER = `
const sockets = Array.from({ length: 20 }, () => require('node:net').connect(process.argv[1], '127.0.0.1'));
Promise.all(sockets.map((socket) => new Promise((sent) => socket.end('POST /waiting HTTP/1.1\\r\\nhost: a\\r\\n\\r\\n', sent)))).then(() => process.exit());`;

test('a starved server serves the requests that had arrived when it closes', async (t) => {
  let served = 0;
  const server = http.createServer((request, response) =>
    response.end(String(request.url === '/waiting' && ++served)),
  );
  const { port, close } = await serve(server, { linger: '200ms' });
  const kept = net.connect(port, '127.0.0.1');
  kept.write('GET / HTTP/1.1\r\nhost: a\r\n\r\n');
  await once(kept, 'data');
  // The requests arrive in the linger's last moment, with no poll for I/O before its end.
  const { setTimeout: real } = globalThis;
  t.mock.method(globalThis, 'setTimeout', (run: () => void, ms: number) => {
    if (!(ms > 0 && ms <= 200 && server.listening)) return real(run, ms);
    t.mock.restoreAll();
    return real(() => {
      kept.write('POST /waiting HTTP/1.1\r\nhost: a\r\n\r\n');
      execFileSync(process.execPath, ['-e', SENDER, String(port)]);
      run();
    }, ms);
  });
  await close();
  assert.equal(served, 21);
});

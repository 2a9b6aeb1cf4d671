/** What both ends of an event stream or a TCP connection see at a drain. `stop.test.ts` has the WebSockets. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import { createServer as createTcpServer, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { connectWithCalls } from '@muster/sdk/calls';
import { WebSocket, WebSocketServer } from 'ws';
import { ServiceProxy } from '../../../packages/proxy/src/index.ts';
import { startMuster } from '../../support/muster.ts';
import { addInstance, listen, register } from '../../support/musterd-proxy.ts';
import { createInstance, openRequest, openSocket, setUpStage, VERSIONS } from '../../system/proxy/stage.ts';

const stage = setUpStage();
const EVENT_STREAM = { 'content-type': 'text/event-stream' };

describe('a drain', { concurrency: true, timeout: 60_000 }, () => {
  for (const [index, version] of VERSIONS.entries())
    test(`ends an event stream of ${version} between two events, unless it answers a POST`, async () => {
      const server = createInstance(version, () => {});
      const { registration } = await addInstance(stage.muster, `feed-${index}`, server);
      const open = async (method: string, start: string) => {
        const { upload, response } = stage.open(version, `feed-${index}.muster`, { method });
        upload.end();
        const sender: ServerResponse = (await once(server, 'request'))[1];
        sender.writeHead(200, EVENT_STREAM).write(start);
        return { sender, closed: once(sender, 'close'), received: text((await response).body) };
      };
      const busy = await open('GET', 'data: a\n');
      const posted = await open('POST', 'data: a\n\n');
      const idle = await open('GET', 'data: a\n\n');

      await registration.update({ status: 'draining' });
      assert.equal(await idle.received, 'data: a\n\n');

      busy.sender.write('data: b\n\ndata: c');
      posted.sender.end('data: b\n\n');
      assert.equal(await busy.received, 'data: a\ndata: b\n\n');
      assert.equal(await posted.received, 'data: a\n\ndata: b\n\n');
      await Promise.all([idle.closed, busy.closed]);
    });

  /** Opens a TCP connection through the proxy, on which the client has sent `*1`. */
  async function openTcp(name: string) {
    const server = createTcpServer({ allowHalfOpen: true });
    const { registration } = await addInstance(stage.muster, name, server, 'tcp');
    const client = openSocket(stage.proxy.port);
    client.socket.write(`CONNECT ${name}.muster:1 HTTP/1.1\r\n\r\n*1`);
    const peer: Socket = (await once(server, 'connection'))[0];
    await once(
      peer.on('error', () => {}),
      'data',
    );
    return { ...client, peer, drain: () => registration.update({ status: 'draining' }) };
  }
  const readErrorCode = ({ errored }: Socket) => (errored as NodeJS.ErrnoException | null)?.code;

  test('leaves a query and an upload over TCP alone, however long they take', async () => {
    const [query, upload] = await Promise.all([openTcp('query'), openTcp('upload')]);
    const uploaded = text(upload.peer);
    await Promise.all([query.drain(), upload.drain()]);
    for (let i = 0; i < 80; i++) await sleep(100, upload.socket.write('x'));

    upload.socket.end();
    assert.equal(await uploaded, 'x'.repeat(80));
    query.peer.end('late');
    assert.match(await query.ended, /late$/);
    assert.equal(readErrorCode(query.socket), undefined);
  });

  test('ends an idle TCP connection cleanly, after all that its instance still sends', async () => {
    const { socket, ended, peer, drain } = await openTcp('idle');
    peer.write('answer');
    peer.once('end', () => peer.end(', late'));
    await drain();
    assert.match(await ended, /answer, late$/);
    assert.equal(readErrorCode(socket), undefined);
  });

  test('resets a poller whose request it has refused', async () => {
    const { socket, ended, peer, drain } = await openTcp('poller');
    socket.on('data', () => socket.write('*1'));
    peer.pipe(peer).write('*1');
    await drain();
    await ended;
    assert.equal(readErrorCode(socket), 'ECONNRESET');
  });

  test('resets a TCP client whose instance ends without an answer', async () => {
    const [query, idle] = [await openTcp('dies'), await openTcp('witness')];
    idle.peer.pipe(idle.peer).write('answer');
    await query.drain();
    // The proxy has learned of the first drain when it acts on the second.
    await Promise.all([idle.drain(), idle.ended]);

    query.peer.end();
    await query.ended;
    assert.equal(readErrorCode(query.socket), 'ECONNRESET');
  });

  test('by `forget` needs no registry, and spares requests in flight and other services', async (t) => {
    const cluster = await startMuster(1);
    const { muster, calls } = connectWithCalls({ endpoints: cluster.endpoints });
    const proxy = new ServiceProxy({ muster, calls, warn() {} });
    t.after(() => Promise.all([proxy.close(), muster.close(), cluster.close()]));

    const { port: echoPort } = await listen(createTcpServer((peer) => peer.pipe(peer)));
    const openEcho = async (name: string) => {
      await register(muster, name, `tcp://127.0.0.1:${echoPort}`);
      const client = openSocket(await proxy.listen('127.0.0.1', 0, name));
      client.socket.write('*1');
      await client.receive(/1/);
      return client;
    };
    const other = await openEcho('other');
    const store = await openEcho('store');

    const server = createServer();
    new WebSocketServer({ server });
    await addInstance(muster, 'web', server);
    const port = await proxy.listen('127.0.0.1', 0, 'web');
    const chat = new WebSocket(`ws://127.0.0.1:${port}`);
    await once(chat, 'open');
    const { upload, response } = openRequest('HTTP/1.1', port, 'web.muster');
    upload.end();
    const [, sender] = await once(server, 'request');

    await cluster.close();
    calls.forget('store');
    calls.forget('web');
    assert.equal((await once(chat, 'close'))[0], 1001);
    assert.equal(await store.ended, '*1');

    sender.end('whole');
    assert.equal(await text((await response).body), 'whole');
    other.socket.write('*2');
    await other.receive(/2/);
  });
});

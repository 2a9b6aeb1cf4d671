/** What both ends of an event stream or a TCP connection see at a drain. `stop.test.ts` has the WebSockets. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import { createServer as createTcpServer, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { describe, test } from 'node:test';
import { connectWithCalls } from '@muster/sdk/calls';
import { WebSocket, WebSocketServer } from 'ws';
import { ServiceProxy } from '../../../packages/proxy/src/index.ts';
import { startMuster } from '../../support/muster.ts';
import { addInstance, listen, register } from '../../support/musterd-proxy.ts';
import { createInstance, openRequest, openSocket, setUpStage, VERSIONS } from './stage.ts';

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

  test('passes on a late answer over TCP, and ends a connection that its instance keeps open', async () => {
    const server = createTcpServer({ allowHalfOpen: true });
    const { registration } = await addInstance(stage.muster, 'slow', server, 'tcp');
    const { socket, ended } = openSocket(stage.proxy.port);
    socket.write('CONNECT slow.muster:1 HTTP/1.1\r\n\r\n*1\r\n');
    const peer: Socket = (await once(server, 'connection'))[0];
    await once(peer, 'data');
    peer.once('end', () => peer.write('late'));

    await registration.update({ status: 'draining' });
    assert.match(await ended, /late$/);
    assert.ok(socket.readableEnded);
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

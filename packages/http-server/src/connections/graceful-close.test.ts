import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { acceptBacklog, closeServers } from './graceful-close.ts';

test('clients in the backlog of a closing server are answered, even if its process stalls', async () => {
  const server = createServer((socket) => socket.end('answer')).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const clients = Array.from({ length: 50 }, () => connect(port, '127.0.0.1'));
  const answers = clients.map((client) => text(client).catch((error) => String(error)));
  await Promise.all(clients.map((client) => once(client, 'connect')));
  server.once('connection', () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 250));
  await acceptBacklog([server]);
  await closeServers([server], 5_000, () => {});
  assert.deepEqual(new Set(await Promise.all(answers)), new Set(['answer']));
});

test('a client that connects during a long last event-loop iteration is accepted too', async () => {
  const server = createServer((socket) => socket.end('answer')).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const answer = new Promise((resolve) => {
    const connectAndWork = () => {
      resolve(text(connect(port, '127.0.0.1')).catch(String));
      process.nextTick(() => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5));
    };
    setImmediate(() => setImmediate(connectAndWork));
  });
  await acceptBacklog([server]);
  await closeServers([server], 5_000, () => {});
  assert.equal(await answer, 'answer');
});

test('idle connections stay open for as long as a proxy is given to close them itself', async (t) => {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const client = connect((server.address() as AddressInfo).port, '127.0.0.1');
  await once(server, 'connection');
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const closed = closeServers([server], 5_000, () => client.destroy(), 2_000);
  t.mock.timers.tick(1_999);
  await new Promise(setImmediate);
  assert.equal(client.destroyed, false);
  t.mock.timers.tick(1);
  await closed;
});

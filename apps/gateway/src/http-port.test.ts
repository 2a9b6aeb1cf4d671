import assert from 'node:assert/strict';
import { once } from 'node:events';
import { Agent, get, type IncomingMessage, type ServerResponse } from 'node:http';
import { Server } from 'node:net';
import { test } from 'node:test';
import { Places } from '@muster/port';
import { HttpPort } from './http-port.ts';

test('connections in use stay, and idle ones make room', async () => {
  const waiting: ServerResponse[] = [];
  const port = await HttpPort.open({
    urls: ['http://127.0.0.1:0'],
    request: (_, res) => void waiting.push(res),
    upgrade: (_, socket) => void socket.destroy(),
    tls: undefined,
    serverOptions: { maxHeaderSize: 2048, headersTimeout: 1000 },
    places: new Places(1),
  });
  const url = `http://${port.addresses[0]}/`;
  const first = fetch(url);
  while (waiting.length < 1) await new Promise((resolve) => setImmediate(resolve));
  await assert.rejects(fetch(url));
  waiting.shift()?.end('hello');
  assert.equal(await (await first).text(), 'hello');
  const agent = new Agent({ keepAlive: true });
  const next = get(url, { agent });
  while (waiting.length < 1) await new Promise((resolve) => setImmediate(resolve));
  waiting.shift()?.end('again');
  const [response] = (await once(next, 'response')) as [IncomingMessage];
  response.resume();
  agent.destroy();
  await port.close(0);
});

test('the port outlives connections that the machine cannot take, more than once', async (t) => {
  const servers: Server[] = [];
  const { listen } = Server.prototype;
  t.mock.method(Server.prototype, 'listen', function (this: Server, ...args: Parameters<typeof listen>) {
    servers.push(this);
    return listen.apply(this, args);
  });
  const port = await HttpPort.open({
    urls: ['http://127.0.0.1:0'],
    request: (_, res) => void res.end('hello'),
    upgrade: (_, socket) => void socket.destroy(),
    tls: undefined,
    serverOptions: { maxHeaderSize: 2048, headersTimeout: 1000 },
    places: new Places(3),
  });
  for (let i = 0; i < 2; i++) servers[0]?.emit('error', new Error('accept EMFILE'));
  assert.equal(await (await fetch(`http://${port.addresses[0]}/`)).text(), 'hello');
  await port.close(0);
});

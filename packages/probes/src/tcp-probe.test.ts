import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer as createHttpServer } from 'node:http';
import { createServer as createHttp2Server } from 'node:http2';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { describe, type TestContext, test } from 'node:test';
import { createServer as createTlsServer } from 'node:tls';
import { createTcpProbe } from './tcp-probe.ts';

async function listen(t: TestContext, server: Server): Promise<number> {
  server.on('connection', (socket: Socket) => socket.on('error', () => {}));
  t.after(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}

const probe = (scheme: string, port: number) =>
  new Promise((resolve) => createTcpProbe()(`${scheme}://127.0.0.1:${port}`, resolve));

/** Accepts first and connects afterwards, as Docker's forwarder does. */
const createForwarder = (port: number) =>
  createServer((socket) => {
    const target = connect(port, '127.0.0.1').on('error', () => socket.destroy());
    socket.pipe(target).pipe(socket);
  });

describe('a probe through a forwarder', { concurrency: true }, () => {
  const servers: Record<string, [scheme: string, create: () => Server]> = {
    'a server for HTTP, whose handler sees nothing': ['http', () => createHttpServer(() => assert.fail())],
    'a server for HTTP/2': ['http', createHttp2Server],
    'a server for TLS': ['https', createTlsServer],
    'a server that hangs up on HTTP': ['http', () => createServer((one) => one.on('data', () => one.end()))],
    'a database, which is sent nothing': ['tcp', () => createServer((one) => one.on('data', assert.fail))],
    'a server that greets and hangs up': ['tcp', () => createServer((one) => one.end('hello'))],
  };
  for (const [what, [scheme, create]] of Object.entries(servers)) {
    test(`finds ${what}`, async (t) => {
      const port = await listen(t, createForwarder(await listen(t, create())));
      assert.equal(await probe(scheme, port), 'accepted');
    });
  }
});

describe('a probe finds nobody behind a forwarder', { concurrency: true }, () => {
  const forwarders: Record<string, [scheme: string, (socket: Socket) => void]> = {
    'that closes': ['http', (socket) => socket.resume().end()],
    'that resets': ['https', (socket) => socket.resetAndDestroy()],
    'that gives up late': ['http', (socket) => setTimeout(() => socket.destroy(), 600)],
    'of another protocol': ['postgres', (socket) => socket.destroy()],
  };
  for (const [what, [scheme, onConnection]] of Object.entries(forwarders)) {
    test(what, async (t) => {
      assert.equal(await probe(scheme, await listen(t, createServer(onConnection))), 'refused');
    });
  }
});

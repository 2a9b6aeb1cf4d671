import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { test } from 'node:test';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { detectProtocol } from './protocol-detection.ts';

for (const length of [10, 1_000_000]) {
  test(`${length} bytes and the end that arrive while a connection waits for its time slice all reach its reader`, async (t) => {
    const server = createServer({ allowHalfOpen: true }).listen(0, '127.0.0.1');
    t.after(() => server.close());
    await once(server, 'listening');
    const sent = Buffer.concat([Buffer.from('PRI '), randomBytes(length)]);
    const client = connect((server.address() as AddressInfo).port, '127.0.0.1').end(sent);
    const [socket] = (await once(server, 'connection')) as [Socket];
    t.after(() => [client.destroy(), socket.destroy()]);
    const asked = Promise.withResolvers<() => void>();
    const sniffed = Promise.withResolvers<string>();
    detectProtocol(socket, { timeoutMs: 60_000, submit: asked.resolve }, sniffed.resolve);
    const work = await asked.promise;
    for (let i = 0; i < 20; i++) await nextIteration();
    assert.ok(socket.bytesRead < 200_000, 'what it holds meanwhile is bounded');
    work();
    assert.equal(await sniffed.promise, 'http2');
    const read: Buffer[] = [];
    socket.on('data', (piece: Buffer) => read.push(piece));
    await once(socket, 'end');
    assert.ok(Buffer.concat(read).equals(sent));
  });
}

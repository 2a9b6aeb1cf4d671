import assert from 'node:assert/strict';
import { on, once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { test } from 'node:test';
import { MemoryBudget } from '@muster/admission';
import { ManualClock } from '@muster/base/testing';
import { until } from '../../../../test/support/until.ts';
import { serializePipelined } from './pipelining.ts';

async function serve(budget: MemoryBudget, listener: Parameters<typeof serializePipelined>[0]) {
  const clock = new ManualClock();
  const server = createServer(serializePipelined(listener, { budget, clock, stalledMs: 1000 })).listen(
    0,
    '127.0.0.1',
  );
  await once(server, 'listening');
  const socket = connect((server.address() as AddressInfo).port, '127.0.0.1');
  socket.on('error', () => {});
  return {
    clock,
    server,
    socket,
    /** Requests for `/0`, `/1`, … in one piece. */
    send: (count: number) =>
      socket.write(Array.from({ length: count }, (_, i) => `GET /${i} HTTP/1.1\r\nHost: a\r\n\r\n`).join('')),
    close: () => {
      socket.destroy();
      server.close();
    },
  };
}

test('requests sent in one piece are answered in their order, each after the one before', async (t) => {
  const begun: string[] = [];
  const budget = new MemoryBudget();
  const client = await serve(budget, (req, res) => {
    begun.push(req.url as string);
    assert.equal(begun.length, answered + 1);
    setImmediate(() => {
      answered++;
      res.end(req.url);
    });
  });
  t.after(client.close);
  const warnings: Error[] = [];
  const warned = (warning: Error) => warnings.push(warning);
  process.on('warning', warned);
  t.after(() => process.off('warning', warned));
  let answered = 0;
  client.send(300);
  let text = '';
  while (!text.includes('\r\n/299')) text += (await once(client.socket, 'data'))[0];
  assert.deepEqual(
    begun,
    Array.from({ length: 300 }, (_, i) => `/${i}`),
  );
  assert.equal(budget.used, 0);
  assert.deepEqual(warnings, [], 'no listener for each that waits');
});

test('for a client that reads nothing one answer is made, not one for each request', async (t) => {
  const begun: ServerResponse[] = [];
  const budget = new MemoryBudget();
  const client = await serve(budget, (_, res) => {
    begun.push(res);
    res.end(Buffer.alloc(20_000_000));
  });
  t.after(client.close);
  client.socket.pause();
  client.send(200);
  await until(() => budget.used > 0);
  // Whatever else was to begin has had its time.
  const [first] = begun;
  await Promise.race([
    once(first as ServerResponse, 'close'),
    new Promise((resolve) => setTimeout(resolve, 200)),
  ]);
  assert.equal(begun.length, 1);
  client.socket.destroy();
  await until(() => budget.used === 0);
  assert.equal(begun.length, 1);
});

test('who sends requests without end and reads nothing is cut', async (t) => {
  const client = await serve(new MemoryBudget(1_000_000), (_, res) => res.end(Buffer.alloc(20_000_000)));
  t.after(client.close);
  client.socket.pause();
  client.send(2_000);
  client.socket.resume();
  await once(client.socket, 'close');
});

for (const [name, rest] of [
  ['bodies', `Content-Length: 15000\r\n\r\n${'x'.repeat(15_000)}`],
  ['trailers', `Transfer-Encoding: chunked\r\n\r\n0\r\n${'a: b\r\n'.repeat(200)}\r\n`],
]) {
  test(`the ${name} of queued requests are charged until they start`, async (t) => {
    const budget = new MemoryBudget();
    const responses: ServerResponse[] = [];
    let isHeld = true;
    const client = await serve(budget, (req, res) => (isHeld ? responses.push(res) : res.end(req.url)));
    t.after(client.close);
    client.send(1);
    client.socket.write(`POST / HTTP/1.1\r\nHost: a\r\n${rest}`.repeat(10));
    const last = new Promise((resolve) =>
      client.server.on('request', (req) => req.url === '/z' && resolve(0)),
    );
    client.socket.write('GET /z HTTP/1.1\r\nHost: a\r\n\r\n');
    await last;
    assert.ok(budget.used > 10 * 23_000, `${budget.used} bytes`);
    isHeld = false;
    responses[0]?.end();
    for (let text = ''; !text.includes('\r\n/z');) text += (await once(client.socket, 'data'))[0];
    assert.equal(budget.used, 0);
  });
}

test('a connection that is not read because of the requests behind an endless one is closed', async (t) => {
  const client = await serve(new MemoryBudget(), () => {});
  t.after(client.close);
  const arrived = on(client.server, 'request');
  client.send(2);
  await arrived.next();
  const { socket } = (await arrived.next()).value?.[0] ?? {};
  client.clock.advance(5000);
  assert.ok(!socket.destroyed, 'while it is read, its end would be noticed');
  socket.pause();
  client.clock.advance(1000);
  assert.ok(socket.destroyed);
});

test('a connection that is not read stays open while its requests advance', async (t) => {
  const responses: ServerResponse[] = [];
  const client = await serve(new MemoryBudget(), (_, res) => responses.push(res));
  t.after(client.close);
  client.send(5);
  const [{ socket }] = await once(client.server, 'request');
  for (let i = 0; i < 3; i++) {
    await once((responses[i] as ServerResponse).end(), 'close');
    socket.pause();
    client.clock.advance(1000);
    assert.ok(!socket.destroyed);
  }
});

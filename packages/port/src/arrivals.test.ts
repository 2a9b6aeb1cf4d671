import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { test } from 'node:test';
import { deferWork } from './arrivals.ts';
import { Places } from './places.ts';

const CLIENTS = 100;

test('who connects does not wait for a turn full of work behind each connection that another opened', async () => {
  const places = new Places(1000);
  const taken: Socket[] = [];
  const server = createServer((socket) => {
    taken.push(socket);
    places.admit(socket);
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const clients = Array.from({ length: CLIENTS }, () => connect(port, '127.0.0.1'));
  let pieces = 0;
  await new Promise<void>((resolve) => {
    const work = (): void => {
      pieces++;
      if (taken.length < CLIENTS) deferWork(work);
      else resolve();
    };
    deferWork(work);
  });
  // The clients themselves take turns to begin.
  assert.ok(pieces < CLIENTS / 4, `${pieces} pieces of work came between ${CLIENTS} connections`);
  assert.ok(pieces > CLIENTS / 20, `${pieces} pieces of work: it waits for connections without end`);
  for (const socket of [...clients, ...taken]) socket.destroy();
  server.close();
});

test('work that is put off keeps its order, and its promises come before the next', async () => {
  const order: string[] = [];
  await new Promise<void>((resolve) => {
    for (const name of ['a', 'b', 'c']) {
      deferWork(() => {
        order.push(name);
        Promise.resolve().then(() => order.push(`${name} after`));
      });
    }
    deferWork(resolve);
  });
  assert.deepEqual(order, ['a', 'a after', 'b', 'b after', 'c', 'c after']);
});
